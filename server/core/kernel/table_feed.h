// Keeps a view in memory of those records of the system space whose keys have a prefix: reads them from the
// store when the member starts and when its state is replaced, and follows what is applied.
//
// Thread safety: the core loop's thread.
// Lifetime:      kernel and owner outlive it.
#ifndef CAIRN_SERVER_CORE_KERNEL_TABLE_FEED_H_
#define CAIRN_SERVER_CORE_KERNEL_TABLE_FEED_H_

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/system_listener.h"
#include "server/loop/ports.h"

namespace cairn::server {

class TableFeed final : private SystemListener {
 public:
  // Must not propose from within these calls.
  class Owner {
   public:
    virtual ~Owner() = default;
    // Begin anew, with what the store has at `revision`: OnStored for each record, OnChanged and OnAdvanced
    // for what was applied meanwhile, then OnRead.
    virtual void OnReading(storage::Revision revision) = 0;
    virtual void OnStored(std::string_view key, std::string_view value, storage::Revision mod_revision) = 0;
    virtual void OnRead() = 0;
    // A record as of `revision`; `value` nullptr: it is gone.
    virtual void OnChanged(std::string_view key, const std::string_view* value,
                           storage::Revision revision) = 0;
    // All changes up to `revision` have been told: once for what was applied together.
    virtual void OnAdvanced(storage::Revision revision) = 0;
    // Nothing can be read until OnRead. `was_ready`: the view was whole.
    virtual void OnLeaving(bool was_ready) = 0;
    // The member stops or is out of service. All waiting requests must end with `why`.
    virtual void FailAll(const absl::Status& why) = 0;
    virtual storage::Revision revision() const = 0;
  };

  TableFeed(MemberKernel& kernel, std::string prefix, Owner& owner);
  ~TableFeed() override;
  TableFeed(const TableFeed&) = delete;
  TableFeed& operator=(const TableFeed&) = delete;

  void Start();
  void Stop();
  bool stopped() const { return stopped_; }
  static absl::Status Stopping() { return absl::UnavailableError("this member stops: use another"); }

  // Returns OK, or the reason why the service refuses all requests.
  absl::Status CheckServing() const { return serving_; }
  storage::Revision revision() const { return owner_.revision(); }
  // Whether the view is whole.
  bool ready() const { return ready_; }
  // Valid during Owner::OnChanged(). May be null, as RevisionEvents::author.
  const storage::ChangeAuthor* author() const { return author_; }

 private:
  void OnApplied(std::span<const storage::RevisionEvents> events) override;
  void OnStateLeaving() override;
  void OnStateReplaced() override;
  void SetOutOfService(std::string_view reason) override;

  void Refuse(const absl::Status& why);
  void BeginScan(storage::Store& store);
  void ScanSlice(uint64_t scan);
  void EndScan();
  bool IsOurs(const storage::Event& event) const;
  void Apply(std::span<const storage::RevisionEvents> events);

  MemberKernel& kernel_;
  const std::string prefix_;
  Owner& owner_;
  const storage::ChangeAuthor* author_ = nullptr;
  bool ready_ = false;
  bool stopped_ = false;
  absl::Status serving_;
  std::unique_ptr<storage::ReadRun> scan_;
  uint64_t scan_number_ = 0;  // so that what wakes an earlier one is passed over
  std::unique_ptr<Timer> retry_timer_;
  std::vector<storage::RevisionEvents> applied_meanwhile_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_TABLE_FEED_H_
