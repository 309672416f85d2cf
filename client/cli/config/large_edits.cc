#include "client/cli/config/large_edits.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"

namespace cairn::client {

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
  for (const std::string& key : edit.remove()) request.mutable_edit()->add_remove(key);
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
  if (edit.ByteSizeLong() <= kCallBytes) {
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

}  // namespace cairn::client
