// One record of an instance while a command changes it: how it is read, put back and removed, so that leases,
// quiet times and the floor of its service stay in step with it.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_CHANGE_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_CHANGE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/errors.h"
#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/shared/holdings.h"

namespace cairn::storage {

// A stored record; one that does not parse ends the member.
cairn::internal::InstanceRecord ParseInstanceRecord(const TableValue& value);

Holdings HoldingsOfInstance(size_t spec_bytes, int checks);
Holdings HoldingsOfInstance(const cairn::internal::InstanceRecord& record);

class InstanceChange {
 public:
  // `key` is that of an instance.
  InstanceChange(std::string key, TableTxn* txn);

  // Whether it is there, in the life that `generation` names; 0 = whichever there is.
  ClientError Check(int64_t generation) const;

  // Whether it still is as `generation` names it; 0 = it is not there.
  ClientError CheckUnchanged(int64_t generation) const;

  bool found() const { return found_; }
  Revision mod_revision() const { return mod_revision_; }
  const std::string& key() const { return key_; }
  cairn::internal::InstanceRecord& record() { return record_; }
  const cairn::internal::InstanceRecord& record() const { return record_; }

  // Writes the record; whether it is held is decided here. WithLease: with a new lease of `ttl_s` (0 = none)
  // in place of its former one. AfterExpiry: likewise, but the former one is ending by itself.
  void Put();
  void PutWithLease(int64_t ttl_s);
  void PutAfterExpiry(int64_t ttl_s);
  // AfterExpiry: its lease is ending by itself.
  void Delete(cairn::internal::RemovalCause cause);
  void DeleteAfterExpiry();
  // What its checks have come to in their quiet time is forgotten.
  void EndQuiet();
  // Drops a check's count of changes, and the result that it holds (flap_damping.h).
  void ForgetFlaps(std::string_view check);
  // `state` is what the check has come to, shown or not: while it is critical the time runs after which the
  // instance is removed, if the check has one. `anew`: from its beginning.
  void CountCriticalTime(const cairn::internal::CheckRecord& check, cairn::v1::InstanceState state,
                         bool anew = false);
  // Gives a check that its owner reports a whole TTL, in place of what is left of the former one; ends it.
  void BeginTtl(cairn::internal::CheckRecord* check);
  void EndTtl(const cairn::internal::CheckRecord& check);

  void Describe(cairn::internal::RegistryResult* result) const;

 private:
  void Remove(cairn::internal::RemovalCause cause);

  const std::string key_;
  TableTxn* const txn_;
  bool found_ = false;
  Revision mod_revision_;
  cairn::internal::InstanceRecord before_;
  cairn::internal::InstanceRecord record_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_CHANGE_H_
