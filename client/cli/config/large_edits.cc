#include "client/cli/config/large_edits.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "client/error.h"

namespace cairn::client {
namespace {

bool NeedsParts(const v1::ConfigEdit& edit) {
  return edit.set_size() > 1 && edit.ByteSizeLong() > kCallBytes;
}

}  // namespace

absl::StatusOr<v1::EditDraftResponse> EditInParts(ConfigClient& config, v1::EditDraftRequest request,
                                                  const v1::ConfigEdit& edit) {
  absl::StatusOr<v1::EditDraftResponse> response;
  google::protobuf::RepeatedPtrField<std::string> warnings;
  size_t bytes = 0;
  const auto send = [&] {
    response = config.EditDraft(request);
    if (response.ok()) warnings.MergeFrom(response->warnings());
    request.clear_edit();
    request.set_restart(false);
    bytes = 0;
  };
  // The first call takes all but the items.
  *request.mutable_edit() = edit;
  request.mutable_edit()->clear_set();
  for (const v1::ConfigItem& item : edit.set()) {
    const size_t more = item.ByteSizeLong();
    if (bytes > 0 && bytes + more > kCallBytes) {
      send();
      if (!response.ok()) return response;
    }
    *request.mutable_edit()->add_set() = item;
    bytes += more;
  }
  send();
  if (response.ok()) *response->mutable_warnings() = warnings;
  return response;
}

absl::StatusOr<v1::PublishResponse> PublishEdit(Session& session, const PublicationArguments& publication,
                                                const v1::ConfigEdit& edit) {
  ConfigClient config(session.client());
  v1::PublishRequest request;
  FillIn(publication, &request);
  if (!NeedsParts(edit)) {
    *request.mutable_edit() = edit;
    return config.Publish(request);
  }
  request.set_draft(absl::StrFormat("import-%x", absl::ToUnixNanos(absl::Now())));
  v1::EditDraftRequest first;
  first.set_namespace_(publication.name_space);
  first.set_draft(request.draft());
  first.set_author(publication.author);
  const absl::StatusOr<v1::EditDraftResponse> drafted = EditInParts(config, first, edit);
  absl::StatusOr<v1::PublishResponse> published = drafted.ok() ? config.Publish(request) : drafted.status();
  if (published.ok()) published->mutable_warnings()->MergeFrom(drafted->warnings());
  if (published.ok() && !publication.dry_run && !published->unchanged()) return published;
  v1::DiscardDraftRequest discard;
  discard.set_namespace_(publication.name_space);
  discard.set_draft(request.draft());
  const auto discarded = config.DiscardDraft(discard);
  if (!discarded.ok() && !absl::IsNotFound(discarded.status())) {
    session.Note(absl::StrCat("draft ", request.draft(), " is left over: cairn config draft discard ",
                              publication.name_space, " ", request.draft()));
  }
  return published;
}

int ApplyEdit(Session& session, const EditArguments& arguments, const v1::ConfigEdit& edit) {
  const PublicationArguments& publication = arguments.publication;
  if (!arguments.draft.empty()) {
    v1::EditDraftRequest request;
    request.set_namespace_(publication.name_space);
    request.set_draft(arguments.draft);
    request.set_author(publication.author);
    ConfigClient config(session.client());
    const auto response = EditInParts(config, request, edit);
    if (response.ok()) return PrintDraft(session, *response);
    // The first of several parts may be in the draft.
    return session.Fail(NeedsParts(edit) ? WithUnknownOutcome(response.status()) : response.status());
  }
  if (absl::Status confirmed = ConfirmForce(session, publication); !confirmed.ok())
    return session.Fail(confirmed);
  const absl::StatusOr<v1::PublishResponse> published = PublishEdit(session, publication, edit);
  return published.ok() ? PrintPublished(session, *published, publication.dry_run)
                        : FailPublication(session, publication, "", published.status());
}

}  // namespace cairn::client
