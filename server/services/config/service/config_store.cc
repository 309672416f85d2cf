#include "server/services/config/service/config_store.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/core/kernel/client_status.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "storage/ports/need_text.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/config_rules.h"
#include "storage/tables/config/deletion.h"

namespace cairn::server {

using internal::ConfigCommand;
using internal::ConfigResult;
using storage::Revision;
using v1::ConfigHeader;
using v1::ReadOptions;

namespace {

// Returns "" for an ordinary write, which the kernel audits if the audit log covers writes.
std::string SecurityEventOf(const ConfigCommand& command) {
  using storage::QuoteName;
  if (command.has_unprotect()) return "unprotect " + QuoteName(command.namespace_());
  if (command.clearance().has_emergency()) {
    return absl::StrCat("emergency in ", QuoteName(command.namespace_()), ": ",
                        QuoteName(command.clearance().emergency().reason()));
  }
  if (command.publish().has_guard()) {
    return absl::StrCat(command.publish().guard().empty() ? "remove" : "store", " the guard of ",
                        QuoteName(command.namespace_()));
  }
  if (!command.has_protect()) return "";
  std::string event = absl::StrCat("protect ", QuoteName(command.namespace_()),
                                   command.protect().review() ? ": review" : ": no review", ", bake ",
                                   absl::FormatDuration(absl::Seconds(command.protect().min_bake_s())));
  for (const std::string& user : command.protect().pipeline_users())
    absl::StrAppend(&event, ", pipeline ", QuoteName(user));
  return event;
}

}  // namespace

absl::Status ConfigIsDamaged() {
  return absl::DataLossError("what this member has stored is damaged: use another");
}

absl::Status ConfigStatus(const std::string& name, const absl::Status& status) {
  return absl::Status(status.code(), absl::StrCat(name, ": ", std::string(status.message())));
}

absl::Status ConfigStatus(const std::string& name, ClientError error) {
  const absl::Status status = ServiceStatusOf(error);
  return InfoOf(error).name.starts_with("kConfig") ? ConfigStatus(name, status) : status;
}

ConfigStore::ConfigStore(MemberKernel& kernel, TableFeed::Owner& owner,
                         std::function<int64_t()> wall_clock_ms)
    : kernel_(kernel),
      wall_clock_ms_(std::move(wall_clock_ms)),
      feed_(kernel, std::string(storage::kConfigInMemory), owner),
      fresh_reads_(kernel, feed_, {config_limits::kWaitingReads, config_limits::kReadTimeLimit}) {}

absl::Status ConfigStore::CheckServing(const std::string& name) const {
  const absl::Status status = CheckServing();
  return status.ok() ? CheckConfigNamespace(name) : status;
}

ConfigHeader ConfigStore::Header(Revision revision, uint64_t age_ms) const {
  ConfigHeader header;
  header.set_cluster_id(kernel_.cluster_id());
  header.set_member_id(kernel_.self().value());
  header.set_revision(revision.value());
  header.set_age_ms(age_ms);
  return header;
}

absl::Status ConfigStore::WhyMissing(const std::string& name, uint64_t number) const {
  if (storage::Keeps(catalog_.HeadOf(name), number)) {
    return ConfigIsDamaged();
  }
  return absl::NotFoundError(absl::StrCat("release ", number, " of ", name,
                                          " is not there (any more): see the history for those that are"));
}

void ConfigStore::Barrier(const Caller& caller, const ReadOptions& read, Done<ConfigHeader> done) {
  const WantedFreshness wanted{read.stale(), read.max_age_ms(), read.min_revision()};
  fresh_reads_.Ask(caller, wanted, [this, done = std::move(done)](absl::StatusOr<Freshness> now) mutable {
    if (!now.ok()) return done(now.status());
    done(Header(now->revision, now->age_ms));
  });
}

void ConfigStore::Propose(const Caller& caller, ConfigCommand command, Proposed done) {
  command.set_now_ms(wall_clock_ms_());
  // The field says nothing while there is no protection. But the log checks a move only if it has the field.
  if (command.clearance().revision() == 0 && !command.has_move_rollout()) command.clear_clearance();
  kernel_.Propose(caller, storage::CommandOf(command),
                  [this, caller, name = command.namespace_(), event = SecurityEventOf(command),
                   alive = lifetime_.token(), done = std::move(done)](storage::Result&& result) mutable {
                    if (alive && !event.empty()) {
                      kernel_.rights().audit().Record({.caller = caller,
                                                       .target = event,
                                                       .result = result.error,
                                                       .revision = result.revision.value()});
                    }
                    if (result.error != ClientError::kOk) {
                      const absl::Status status = ConfigStatus(name, result.error);
                      return done(result.body.empty() ? status : absl::Status(status.code(), result.body),
                                  result.revision);
                    }
                    // The callback would use parts that are gone.
                    if (!alive) return done(absl::UnavailableError("this member stops"), result.revision);
                    ConfigResult parsed;
                    parsed.ParseFromString(result.body);
                    done(std::move(parsed), result.revision);
                  });
}

void ConfigStore::ProposeUnwaited(ConfigCommand command) {
  command.set_now_ms(wall_clock_ms_());
  kernel_.Propose(kernel_.own(), storage::CommandOf(command), [](storage::Result&&) {});
}

}  // namespace cairn::server
