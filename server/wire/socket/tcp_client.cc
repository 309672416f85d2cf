#include "server/wire/socket/tcp_client.h"

#include "server/access/network.h"

namespace cairn::wire {
namespace {

constexpr absl::Duration kLoginDeadline = absl::Seconds(10);

absl::Status StatusOfRefusal(const Route& route, ClientError error) {
  const RefusalText refusal = DescribeRefusal(&route, {error});
  return {static_cast<absl::StatusCode>(refusal.code), refusal.text};
}

}  // namespace

TcpClient::TcpClient(TcpClients& clients, Socket socket)
    : clients_(&clients),
      place_(clients.open_.insert(clients.open_.end(), this)),
      socket_(std::move(socket)),
      origin_(socket_.MakeOrigin()),
      network_(NetworkOf(origin_.address)),
      login_deadline_(socket_.get_executor()) {
  ++clients.by_network_[network_];
}

void TcpClient::AwaitLoginFor(absl::Duration time) {
  if (clients_ == nullptr) return;
  login_deadline_.expires_after(absl::ToChronoMilliseconds(time));
  login_deadline_.async_wait([weak = weak_from_this()](const boost::system::error_code& cancelled) {
    const std::shared_ptr<TcpClient> late = weak.lock();
    if (!cancelled && late != nullptr && !late->caller_.has_value()) late->Close();
  });
}

void TcpClient::Admit(std::string token, Admitted done) {
  AskGate(std::move(token), Gate::Attempt::kFirst, std::move(done));
}

void TcpClient::AskGate(std::string token, Gate::Attempt attempt, Admitted done) {
  if (clients_ == nullptr) return;
  // The member checks only one caller again, so a second caller could outlive its rights.
  if (caller_.has_value() && !caller_->user().empty())
    return done(absl::FailedPreconditionError("the connection has already logged in"));
  Caller caller = Caller::Anonymous();
  const ClientError error = clients_->gate_.Admit(origin_, clients_->route_, token, attempt, &caller);
  if (error == ClientError::kOk) return done(caller_.emplace(caller));
  const std::optional<Gate::Attempt> next = Gate::AttemptAfter(attempt, error);
  if (!next.has_value()) return done(StatusOfRefusal(clients_->route_, error));
  clients_->gate_.Prepare(
      origin_, clients_->route_, token, *next,
      [self = shared_from_this(), token, next = *next, done = std::move(done)](ClientError refusal) mutable {
        if (self->clients_ == nullptr) return;
        if (refusal != ClientError::kOk) return done(StatusOfRefusal(self->clients_->route_, refusal));
        self->AskGate(std::move(token), next, std::move(done));
      });
}

std::optional<Caller> TcpClient::TryWithoutToken() {
  if (clients_ == nullptr || caller_.has_value()) return caller_;
  Caller caller = Caller::Anonymous();
  if (clients_->gate_.Admit(origin_, clients_->route_, "", Gate::Attempt::kFirst, &caller) ==
      ClientError::kOk)
    caller_ = caller;
  return caller_;
}

void TcpClient::Close() {
  if (clients_ == nullptr) return;
  if (--clients_->by_network_[network_] == 0) clients_->by_network_.erase(network_);
  std::exchange(clients_, nullptr)->open_.erase(place_);
  socket_.close();
  login_deadline_.cancel();
}

std::shared_ptr<TcpClient> TcpClients::Add(Socket socket) {
  auto client = std::make_shared<TcpClient>(*this, std::move(socket));
  // A client that needs a login cannot get one while authentication is off. The final refusal is audited.
  const auto is_shut_out = [&](Gate::Attempt attempt) {
    Caller caller = Caller::Anonymous();
    const ClientError error = gate_.Admit(client->origin_, route_, "", attempt, &caller);
    return error == ClientError::kAuthRequired || error == ClientError::kCertificateRequired;
  };
  if (is_shut_out(Gate::Attempt::kFirst) && is_shut_out(Gate::Attempt::kFinal)) return nullptr;
  client->AwaitLoginFor(kLoginDeadline);
  return client;
}

size_t TcpClients::CountFrom(const std::string& address) const {
  const auto found = by_network_.find(NetworkOf(address));
  return found == by_network_.end() ? 0 : found->second;
}

void TcpClients::Recheck() {
  for (auto next = open_.begin(); next != open_.end();) {
    TcpClient& client = **next++;
    if (client.caller_.has_value() && gate_.Recheck(client.origin_, *client.caller_) != ClientError::kOk)
      client.Close();
  }
}

void TcpClients::CloseAll() {
  while (!open_.empty()) open_.front()->Close();
}

}  // namespace cairn::wire
