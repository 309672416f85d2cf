// What the store and the member's core know of a replicated table. Each table implements this in its
// table.cc.
//
// Thread safety: immutable after parsing. Apply runs on the store's thread.

#ifndef CAIRN_STORAGE_TABLES_SHARED_TABLE_RULES_H_
#define CAIRN_STORAGE_TABLES_SHARED_TABLE_RULES_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proto/errors.h"
#include "proto/internal/command.pb.h"
#include "storage/ports/growth.h"
#include "storage/ports/level.h"
#include "storage/ports/need.h"
#include "storage/ports/tables.h"
#include "storage/tables/shared/command_level.h"
#include "storage/tables/shared/holdings.h"

namespace cairn::storage {

// Reads a record of the system space.
using FindRecord = absl::FunctionRef<std::optional<TableValue>(std::string_view key)>;

// The record whose existence lets a command with this fence run (internal::Command).
inline std::string FenceKeyOf(std::string_view fence) { return std::string("kf").append(fence); }

// A parsed command of a table.
class TableCommand {
 public:
  virtual ~TableCommand() = default;

  // `user` is the command's actor. Appends the result to `body`, which is null if nobody waits for it.
  virtual ClientError Apply(std::string_view user, TableTxn* txn, std::string* body) const = 0;
  // Names the rights that the command needs. The store checks them, so a change needs a feature level.
  virtual void VisitNeeds(NeedVisitor visit) const = 0;
  // The bytes that the command may add to the state. Under the NOSPACE alarm, the store refuses every command
  // that has a cost. A change from or to 0 therefore needs a feature level.
  virtual uint64_t Cost() const = 0;
  // Names what the command may add to data that a quota can cover.
  virtual void VisitGrowth(GrowthVisitor /*visit*/) const {}
  // What the command may add to the holdings of its user. A member asks before it proposes the command.
  virtual Holdings AddedHoldings(FindRecord /*find*/) const { return {}; }
  // True for a command without a cost that can add to the history again and again.
  virtual bool Rewrites() const { return false; }
  // No member proposes the command below this level.
  virtual Level NeededLevel() const = 0;
  // Words the command for the audit log, which otherwise lists the needs.
  virtual std::optional<std::string> AuditTarget() const { return std::nullopt; }
  // True for a member's report about its own clients, which a learner may propose too.
  virtual bool IsMembersReport() const { return false; }
  // True for a command that keeps something alive or ends it. It does not wait behind ordinary writes.
  virtual bool IsUrgent() const { return false; }
};

// The base of a table's command. `Field` is the accessor of the table's bytes in internal::Command.
template <typename Message, auto Field>
class TableCommandOf : public TableCommand {
 public:
  template <typename Derived>
  static std::unique_ptr<TableCommand> Parse(const internal::Command& command) {
    auto parsed = std::make_unique<Derived>();
    if (!parsed->message_.ParseFromString((command.*Field)())) return nullptr;
    return parsed;
  }

  Level NeededLevel() const final {
    // Reflection costs memory. The command queue calls this only below the newest level.
    static const CommandLevels levels(*Message::descriptor());
    return levels.Of(message_);
  }

 protected:
  const Message& message() const { return message_; }

  // Calls `apply` with a result to fill, or with null if nobody waits.
  template <typename Result, typename Function>
  static ClientError WithResult(std::string* body, Function apply) {
    if (body == nullptr) return apply(nullptr);
    Result result;
    const ClientError error = apply(&result);
    result.AppendToString(body);
    return error;
  }

 private:
  Message message_;
};

// Where a table keeps the sessions that Need::kEndSession and its like name. Each function returns the prefix
// of system keys that end with a held key, or with the name of the session's creator.
struct SessionKeys {
  std::string (*held)(std::string_view session) = nullptr;
  std::string (*creator)(std::string_view session) = nullptr;
};

// The kind of quota that bounds a table's records.
struct QuotaKeys {
  internal::QuotaRecord::Kind kind = internal::QuotaRecord::KIND_UNSPECIFIED;
  // Returns the prefixes of the system keys that a quota covers, or none if `name` is not valid. The store
  // refuses such a name, so a change of what is valid needs a feature level.
  std::vector<std::string> (*prefixes)(std::string_view name) = nullptr;
};

struct TableRules {
  internal::Command::RequestCase field;
  // Returns null if the bytes do not parse.
  std::unique_ptr<TableCommand> (&parse)(const internal::Command& command);
  // The first bytes of the keys that these rules attach to leases.
  std::string leased_tables = {};
  // Called with the keys of a lease that has ended. A lease holds keys of one TableRules only.
  void (*expire)(std::span<const std::string> keys, TableTxn* txn) = nullptr;
  // Called once before expire(), with the lease's first and last key and the number of its keys.
  void (*note_expiry)(std::string_view first, std::string_view last, size_t keys, TableTxn* txn) = nullptr;
  // Returns the key of the record that the expiry of `key` rewrites, if that can be another and a large one.
  std::string (*rewritten_by_expiry)(std::string_view key) = nullptr;
  // True for the keys whose leases may get more time than was granted. The leader then calls grace_s() with
  // the key's value. This changes only when the leader proposes the expiry, so it needs no feature level.
  bool (*may_have_grace)(std::string_view key) = nullptr;
  int64_t (*grace_s)(const TableValue& value) = nullptr;
  // True if an instance's heartbeats renew the lease of `key`. The leader may expire such a lease late.
  bool (*has_heartbeats)(std::string_view key, FindRecord find) = nullptr;
  // After another table's command or expiry, on_changed gets each changed key that begins with
  // followed_table. A table has one follower at most.
  char followed_table = 0;
  void (*on_changed)(std::string_view key, TableTxn* txn) = nullptr;
  // Returns the prefix of the records that end with the followed record `key`. Each follower has this
  // function.
  std::string (*dependants)(std::string_view key) = nullptr;
  // Removes what the table knows about a key of etcd's space. It must not grant or end a lease.
  void (*on_etcd_key_deleted)(std::string_view key, TableTxn* txn) = nullptr;
  SessionKeys sessions = {};
  QuotaKeys quotas = {};
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_SHARED_TABLE_RULES_H_
