// This member's copy of all configurations. The parts of the service read it, wait until it is fresh, and
// change it through the log.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_STORE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_STORE_H_

#include <functional>
#include <string>

#include "common/lifetime.h"
#include "server/core/kernel/fresh_reads.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/config/catalog.h"
#include "server/services/config/config.h"
#include "server/services/config/system_reads.h"

namespace cairn::server {

// The base of the service's parts. A part borrows the references that its constructor gets, and its callbacks
// point to it.
struct ServicePart {
  template <typename Response>
  using Done = Config::Done<Response>;
  using Checked = Config::Checked;

  ServicePart() = default;
  ServicePart(const ServicePart&) = delete;
  ServicePart& operator=(const ServicePart&) = delete;
};

// Puts the namespace before the text of an error that is about it.
absl::Status ConfigStatus(const std::string& name, ClientError error);
absl::Status ConfigStatus(const std::string& name, const absl::Status& status);
absl::Status ConfigIsDamaged();

class ConfigStore : public ServicePart {
 public:
  // `owner` fills the catalog.
  ConfigStore(MemberKernel& kernel, TableFeed::Owner& owner, std::function<int64_t()> wall_clock_ms);

  MemberKernel& kernel() const { return kernel_; }
  ConfigCatalog& catalog() { return catalog_; }
  const ConfigCatalog& catalog() const { return catalog_; }
  Releases& releases() { return releases_; }
  SystemReads& records() { return records_; }
  TableFeed& feed() { return feed_; }
  const TableFeed& feed() const { return feed_; }
  FreshReads& fresh_reads() { return fresh_reads_; }
  int64_t WallClockMs() const { return wall_clock_ms_(); }
  // All parts end together with the store.
  Lifetime::Token token() const { return lifetime_.token(); }

  absl::Status CheckServing() const { return feed_.CheckServing(); }
  // Also checks the form of a namespace's name.
  absl::Status CheckServing(const std::string& name) const;
  v1::ConfigHeader Header() const { return Header(catalog_.revision()); }
  v1::ConfigHeader Header(storage::Revision revision, uint64_t age_ms = 0) const;
  // Returns the error for a release that releases() has not found.
  absl::Status WhyMissing(const std::string& name, uint64_t number) const;
  // Calls back when the catalog is as fresh as `read` asks for.
  void Barrier(const Caller& caller, const v1::ReadOptions& read, Done<v1::ConfigHeader> done);
  using Proposed = absl::AnyInvocable<void(absl::StatusOr<internal::ConfigResult>, storage::Revision)>;
  // Changes of protections and emergencies enter the audit log, whatever their result.
  void Propose(const Caller& caller, internal::ConfigCommand command, Proposed done);
  // For the member's own commands, which their sender repeats if they are lost.
  void ProposeUnwaited(internal::ConfigCommand command);

 private:
  MemberKernel& kernel_;
  const std::function<int64_t()> wall_clock_ms_;
  Releases releases_{kernel_};
  ConfigCatalog catalog_{releases_};
  SystemReads records_{kernel_};
  TableFeed feed_;
  FreshReads fresh_reads_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_STORE_H_
