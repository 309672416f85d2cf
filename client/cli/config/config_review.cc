// config draft comment and reject.

#include <cstdint>
#include <memory>
#include <string>

#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/publish_requests.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct ReviewArguments {
  std::string name_space, author, words;
  std::string draft = "draft";
  int64_t draft_revision = 0;
};

int CommentOnDraft(Session& session, const ReviewArguments& arguments) {
  ConfigClient config(session.client());
  // An edit would create a draft whose name is mistyped.
  v1::GetDraftRequest existing;
  existing.set_namespace_(arguments.name_space);
  existing.set_draft(arguments.draft);
  existing.set_withhold_secrets(true);
  if (const auto found = config.GetDraft(existing); !found.ok()) return session.FailOrNo(found.status());
  v1::EditDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_author(arguments.author);
  request.set_comment(arguments.words);
  const auto response = config.EditDraft(request);
  return response.ok() ? PrintDraft(session, *response) : session.Fail(response.status());
}

int TurnDraftDown(Session& session, const ReviewArguments& arguments) {
  v1::RejectDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_author(arguments.author);
  request.set_reason(arguments.words);
  request.set_draft_revision(arguments.draft_revision);
  const auto response = ConfigClient(session.client()).RejectDraft(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"draft", ToJson(response->draft())}});
  } else {
    session.out() << "draft " << Printable(arguments.draft) << " of " << Printable(arguments.name_space)
                  << " is " << RejectionText(response->draft()) << '\n';
  }
  return kExitOk;
}

void AddReviewArguments(CLI::App& command, ReviewArguments* arguments, const std::string& words) {
  AddConfigNamespace(command, &arguments->name_space);
  command.add_option("draft", arguments->draft, "Name of the draft")->capture_default_str();
  command.add_option("-m,--comment", arguments->words, words)->required();
  AddAuthor(command, &arguments->author);
}

}  // namespace

void AddDraftReview(CLI::App& draft, Action* action) {
  const auto commented = std::make_shared<ReviewArguments>();
  CLI::App* comment = draft.add_subcommand("comment", "Say why a draft should be released");
  comment->footer(
      "You become one of its editors. A draft that was turned down waits for a review again.\n\n"
      "Example:\n"
      "  cairn config draft comment acme/prod/shop next -m 'ticket 4711'");
  AddReviewArguments(*comment, commented.get(), "Why; it replaces the draft's comment");
  Runs(comment, action, commented, CommentOnDraft);

  const auto rejected = std::make_shared<ReviewArguments>();
  CLI::App* reject = draft.add_subcommand("reject", "Turn a draft down, and tell its editors why");
  reject->footer(
      "Nobody can publish the draft until its next edit or comment.\n\n"
      "Example:\n"
      "  cairn config draft reject acme/prod/shop next -m 'the database takes only 20 connections'");
  AddReviewArguments(*reject, rejected.get(), "Why, as the draft's editors see it");
  AddDraftRevision(*reject, &rejected->draft_revision);
  Runs(reject, action, rejected, TurnDraftDown);
}

}  // namespace cairn::client
