#include "server/services/access/sign_on_exchange.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/http/request_text.h"
#include "nlohmann/json.hpp"
#include "server/access/network.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxExchanges = 32;
constexpr size_t kMaxExchangesOfNetwork = 8;
constexpr size_t kMaxExchangeBytes = 16 << 10;

std::string GrantForm(const v1::ExchangeSignOnRequest& request) {
  if (request.code().empty())
    return "grant_type=refresh_token&refresh_token=" + FormEncoded(request.refresh_token());
  return absl::StrCat("grant_type=authorization_code&code=", FormEncoded(request.code()),
                      "&code_verifier=", FormEncoded(request.code_verifier()),
                      "&redirect_uri=", FormEncoded(request.redirect_uri()));
}

std::string FieldOfAnswer(const Document& answer, const char* name) {
  const nlohmann::json json = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  const auto found = json.find(name);
  return found != json.end() && found->is_string() ? found->get<std::string>() : "";
}

bool MayWantSecretInForm(const Document& answer) {
  return (answer.http_status == 400 || answer.http_status == 401) &&
         FieldOfAnswer(answer, "error") != "invalid_grant";
}

absl::StatusOr<v1::ExchangeSignOnResponse> ReadTokens(const absl::StatusOr<Document>& answer,
                                                      const std::string& secret) {
  if (!answer.ok() || answer->http_status >= 500 || answer->http_status == 429) {
    const std::string why =
        answer.ok() ? absl::StrCat("HTTP ", answer->http_status) : std::string(answer.status().message());
    return absl::UnavailableError("cairn: the member cannot get the token from the issuer: " + why);
  }
  v1::ExchangeSignOnResponse response;
  if (answer->http_status == 200) {
    response.set_id_token(FieldOfAnswer(*answer, "id_token"));
    response.set_refresh_token(FieldOfAnswer(*answer, "refresh_token"));
  }
  if (!response.id_token().empty()) return response;
  response.set_refusal(absl::StrCat("its answer has no ID token (HTTP ", answer->http_status, ")"));
  for (const char* name : {"error", "error_description"}) {
    // An issuer may quote the request in its error.
    const std::string text = FieldOfAnswer(*answer, name);
    if (!text.empty() && !absl::StrContains(text, secret) && !absl::StrContains(text, FormEncoded(secret)))
      response.set_refusal(text);
  }
  return response;
}

}  // namespace

void SignOnExchange::Exchange(std::string_view address, const internal::IssuerRecord& issuer,
                              const v1::ExchangeSignOnRequest& request, Done done) {
  if (request.code().empty() == request.refresh_token().empty() ||
      request.code().empty() != request.code_verifier().empty() ||
      request.ByteSizeLong() > kMaxExchangeBytes) {
    return done(absl::InvalidArgumentError(
        "cairn: give either a code with its verifier or a refresh token, of up to 16 KiB"));
  }
  const std::string network = NetworkOf(address);
  if (running_.size() >= kMaxExchanges || running_.count(network) >= kMaxExchangesOfNetwork)
    return done(absl::ResourceExhaustedError("cairn: too many sign-ons are under way: try again"));
  const absl::StatusOr<std::string> secret = secrets_.decrypt(issuer);
  if (!secret.ok()) {
    return done(
        absl::UnavailableError("cairn: this member lacks the key of the client secret: an operator finds "
                               "more with cairn issuer list"));
  }
  Done finish = [this, place = running_.insert(network),
                 done = std::move(done)](absl::StatusOr<v1::ExchangeSignOnResponse> tokens) mutable {
    running_.erase(place);
    done(std::move(tokens));
  };

  // Each issuer accepts the secret in a header or in the form, but some only in the way that the client has
  // registered.
  const std::string id = FormEncoded(issuer.audience());
  DocumentRequest by_header{
      .url = issuer.keys().token_url(), .ca_pem = issuer.ca_pem(), .form = GrantForm(request)};
  DocumentRequest by_form = by_header;
  by_header.basic_login = id + ":" + FormEncoded(*secret);
  absl::StrAppend(&by_form.form, "&client_id=", id, "&client_secret=", FormEncoded(*secret));
  fetch_(std::move(by_header), lifetime_.Guard([this, by_form, secret = *secret, finish = std::move(finish)](
                                                   const absl::StatusOr<Document>& first) mutable {
    if (!first.ok() || !MayWantSecretInForm(*first)) return finish(ReadTokens(first, secret));
    fetch_(by_form, lifetime_.Guard(
                        [secret, finish = std::move(finish)](const absl::StatusOr<Document>& second) mutable {
                          finish(ReadTokens(second, secret));
                        }));
  }));
}

}  // namespace cairn::server
