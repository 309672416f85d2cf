#include "client/cli/config/large_edits.h"

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "client/error.h"
#include "common/config_files/import_export.h"
#include "google/protobuf/util/message_differencer.h"

namespace cairn::client {
namespace {

// The values of secrets are withheld, so only their keys count.
bool HasOnly(const v1::ConfigEdit& drafted, const v1::ConfigEdit& edit) {
  const ConfigItems sent = ItemsByKey(edit.set());
  const std::set<std::string> removed(edit.remove().begin(), edit.remove().end());
  const auto was_sent = [&sent](const v1::ConfigItem& item) {
    const auto own = sent.find(item.key());
    return own != sent.end() && item.hidden() == own->second.hidden() &&
           (item.hidden() || item.format() == own->second.format()) &&
           (item.withheld() || (item.value() == own->second.value() && !own->second.secret()));
  };
  return drafted.set_size() == edit.set_size() && std::ranges::all_of(drafted.set(), was_sent) &&
         std::set<std::string>(drafted.remove().begin(), drafted.remove().end()) == removed &&
         drafted.clear() == edit.clear() && drafted.has_schema() == edit.has_schema() &&
         drafted.schema() == edit.schema() && drafted.has_parents() == edit.has_parents() &&
         drafted.parents().SerializeAsString() == edit.parents().SerializeAsString() &&
         drafted.has_guard() == edit.has_guard() &&
         google::protobuf::util::MessageDifferencer::Equals(drafted.guard(), edit.guard());
}

// A user who may only draft must not get an edit published by adding it to this draft.
absl::StatusOr<v1::PublishResponse> PublishOwnDraft(ConfigClient& config, v1::PublishRequest request,
                                                    const v1::ConfigEdit& edit) {
  v1::GetDraftRequest read;
  read.set_namespace_(request.namespace_());
  read.set_draft(request.draft());
  read.set_withhold_secrets(true);
  const absl::StatusOr<v1::GetDraftResponse> drafted = config.GetDraft(read);
  if (!drafted.ok()) return drafted.status();
  if (!HasOnly(drafted->edit(), edit)) {
    return absl::AbortedError(absl::StrCat(request.namespace_(), ": somebody else has edited the draft ",
                                           request.draft(), ", so nothing is published: try again"));
  }
  request.set_draft_revision(drafted->draft().revision());
  return config.Publish(request);
}

}  // namespace

bool NeedsParts(const v1::ConfigEdit& edit) {
  return edit.set_size() + edit.remove_size() > 1 && edit.ByteSizeLong() > kCallBytes;
}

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
  // Returns false if the call that makes room has failed.
  const auto make_room = [&](size_t more) {
    if (bytes > 0 && bytes + more > kCallBytes) {
      send();
      if (!response.ok()) return false;
    }
    bytes += more;
    return true;
  };
  // The first call takes all but the items.
  *request.mutable_edit() = edit;
  request.mutable_edit()->clear_set();
  request.mutable_edit()->clear_remove();
  for (const std::string& key : edit.remove()) {
    if (!make_room(key.size())) return response;
    request.mutable_edit()->add_remove(key);
  }
  for (const v1::ConfigItem& item : edit.set()) {
    if (!make_room(item.ByteSizeLong())) return response;
    *request.mutable_edit()->add_set() = item;
  }
  send();
  if (response.ok()) *response->mutable_warnings() = warnings;
  return response;
}

absl::StatusOr<v1::PublishResponse> PublishEdit(Session& session, const PublicationArguments& publication,
                                                const v1::ConfigEdit& edit, const EditOptions& options) {
  ConfigClient config(session.client());
  v1::PublishRequest request;
  FillIn(publication, &request);
  if (options.rollout != nullptr) *request.mutable_rollout() = *options.rollout;
  if (!NeedsParts(edit)) {
    *request.mutable_edit() = edit;
    return config.Publish(request);
  }
  request.set_draft(!options.draft.empty() ? options.draft
                                           : absl::StrFormat("import-%x", absl::ToUnixNanos(absl::Now())));
  v1::EditDraftRequest first;
  first.set_namespace_(publication.name_space);
  first.set_draft(request.draft());
  first.set_author(publication.author);
  first.set_restart(true);
  const absl::StatusOr<v1::EditDraftResponse> drafted = EditInParts(config, first, edit);
  absl::StatusOr<v1::PublishResponse> published =
      drafted.ok() ? PublishOwnDraft(config, request, edit) : drafted.status();
  for (int at = 0; published.ok() && at < drafted->warnings_size(); ++at) {
    if (std::ranges::count(published->warnings(), drafted->warnings(at)) == 0)
      published->add_warnings(drafted->warnings(at));
  }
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
    if (!publication.comment.empty()) request.set_comment(publication.comment);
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
