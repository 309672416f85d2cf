#include "client/cli/config/stored_items.h"

#include "absl/strings/str_cat.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/large_edits.h"
#include "client/terminal/text.h"
#include "common/config_files/import_export.h"

namespace cairn::client {

absl::StatusOr<StoredItems> ReadRelease(ConfigClient& config, const std::string& name_space, uint64_t number,
                                        bool reveal) {
  v1::GetReleaseRequest request;
  request.set_namespace_(name_space);
  request.set_number(number);
  request.set_withhold_secrets(!reveal);
  const auto response = config.GetRelease(request);
  if (response.ok()) {
    return StoredItems{response->release().number(), ItemsByKey(response->items()),
                       ToJson(response->header()), response->release()};
  }
  if (number == 0 && absl::IsNotFound(response.status())) return StoredItems();
  return response.status();
}

absl::StatusOr<StoredItems> ReadEffective(ConfigClient& config, const std::string& name_space,
                                          const v1::ConfigClientIdentity& client, bool reveal) {
  v1::GetConfigRequest request;
  request.set_namespace_(name_space);
  *request.mutable_client() = client;
  request.set_withhold_secrets(!reveal);
  const auto response = config.Get(request);
  if (!response.ok()) return response.status();
  return StoredItems{response->release(), ItemsByKey(response->items()), ToJson(response->header()), {}};
}

absl::StatusOr<StoredItems> ReadEditTarget(ConfigClient& config, const EditArguments& arguments) {
  const std::string& name_space = arguments.publication.name_space;
  if (!arguments.draft.empty()) {
    v1::GetDraftRequest request;
    request.set_namespace_(name_space);
    request.set_draft(arguments.draft);
    request.set_items(true);
    request.set_withhold_secrets(true);
    const auto response = config.GetDraft(request);
    if (response.ok()) return StoredItems{response->draft().base(), ItemsByKey(response->items()), {}, {}};
    if (!absl::IsNotFound(response.status())) return response.status();
  }
  return ReadRelease(config, name_space, 0, /*reveal=*/false);
}

void WarnOfOverriddenSecrets(Session& session, const std::string& name_space, const v1::ConfigDiff& diff) {
  ConfigClient config(session.client());
  const StoredItems effective =
      ReadEffective(config, name_space, {}, /*reveal=*/false).value_or(StoredItems());
  for (const v1::ConfigItemChange& change : diff.items()) {
    const auto inherited = effective.items.find(change.key());
    if (change.has_before() || change.after().secret() || change.after().hidden() ||
        inherited == effective.items.end() || !inherited->second.secret() || inherited->second.from().empty())
      continue;
    session.Note(absl::StrCat("warning: every reader gets ", Printable(change.key()), " in clear, although ",
                              Printable(inherited->second.from()), " has a secret there"));
  }
}

absl::Status NoSuchConfiguration(const std::string& name_space) {
  return absl::NotFoundError(absl::StrCat("there is no configuration ", name_space,
                                          ": see cairn config list for those that there are"));
}

int PrintUnchanged(Session& session, const StoredItems& target, const std::string& text, bool dry_run) {
  if (!session.json()) {
    session.out() << text << '\n';
    return kExitOk;
  }
  Json json = {{"unchanged", true}, {"dry_run", dry_run}};
  if (!target.header.is_null()) json.update({{"header", target.header}, {"release", ToJson(target.details)}});
  session.PrintJson(json);
  return kExitOk;
}

int ApplyEdit(Session& session, const EditArguments& arguments, const StoredItems& target,
              const v1::ConfigEdit& edit) {
  EditArguments based = arguments;
  if (!based.publication.base.has_value()) based.publication.base = target.release;
  return ApplyEdit(session, based, edit);
}

}  // namespace cairn::client
