// Reads of Consul's keys and sessions from the store, blocking queries among them.
//
// They are linearizable, and fail without a quorum unless they ask for ?stale. Programs keep the name of a
// primary in a key, and a holder would keep a lock that a rival has got since.
//
// A blocking query looks again after each change of a key that its answer depends
// on, and is answered when its index has moved. All who wait for the same look once together, and what they
// get is rendered once. The member makes that look in its own name, and checks each caller before it answers.
//
// The index is the newest revision in which something that was asked for has changed or gone. What was gone
// when its revision was compacted is not known any more, so an answer that might have had it has at least the
// compact revision: an index never goes back. One key that is there needs no such floor.
//
// A key or prefix that does not exist has the index of the latest change of any key, as in Consul. Spring
// Cloud Consul waits for several prefixes in turn and relies on it. Such a query is held for half a second at
// least, or a busy store would keep its client asking without pause.
//
// Thread safety: the core loop's thread.
// Lifetime:      shared by the handlers that use it; what it was given outlives the router.
#ifndef CAIRN_SERVER_API_CONSUL_KEYS_STORE_READS_H_
#define CAIRN_SERVER_API_CONSUL_KEYS_STORE_READS_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/api/consul/shared/blocking_query.h"
#include "server/api/consul/shared/callers.h"
#include "server/api/shared/shared_answers.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/scope_waits.h"
#include "server/core/kernel/system_listener.h"
#include "server/services/registry/registry.h"
#include "server/wire/http/http_reply.h"
#include "server/wire/rpc/request_worker.h"

namespace cairn::server {

struct ConsulStoreOptions {
  Kernel* kernel = nullptr;
  Caller listener =
      Caller::Anonymous();  // follows all changes and reads for the blocking queries of all clients
  Registry* registry = nullptr;
  Random* random = nullptr;
  // As ConsulDoorOptions'.
  ConsulCallers callers;
  std::string datacenter;
  std::function<bool()> leader_is_lost;
  // Held replies; one more is refused with 429.
  size_t max_blocking = 4'000;
  // Of one answer's keys and values; a larger one is refused.
  size_t max_answer_bytes = 32 << 20;
  rpc::RequestWorker* worker = nullptr;  // writes large answers; null: the loop writes all
};

// A record that is there.
struct ConsulRow {
  storage::Space space = storage::Space::kEtcd;
  std::string key;
  storage::TableValue value;
};

struct ConsulFound {
  // A client may have seen a version that a restore has undone. Its index then lies in compacted history, and
  // above that of the key.
  storage::Revision IndexAfter(storage::Revision seen) const {
    return index < seen && seen <= compacted ? compacted : index;
  }

  storage::Revision compacted;
  std::vector<ConsulRow> rows;  // by scope, then key
  storage::Revision index;
  // Set if keys were asked for and there are none: the latest change of any key.
  std::optional<storage::Revision> any_key_index;
  storage::Revision revision;    // of the store when the read began
  uint64_t replaced_states = 0;  // likewise
  int64_t age_ms = 0;            // of what a member without a quorum has
  size_t bytes = 0;              // of the rows' keys and values
};

class StoreReads final : public std::enable_shared_from_this<StoreReads>, private SystemListener {
 public:
  using Scopes = std::vector<storage::ScanScope>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<ConsulFound>)>;
  // Without the headers that all answers have. It may run on the worker, so it must use only its arguments.
  using RenderRows =
      std::function<HttpResponse(const HttpRequest& request, const std::vector<ConsulRow>& rows)>;

  explicit StoreReads(const ConsulStoreOptions& options);
  ~StoreReads() override;

  // Answers the request with what `render` makes of the scopes. The first scope is the one asked about; the
  // others may only change with it, be there with it, or stand in for it.
  void Serve(const HttpRequest& request, Scopes scopes, RenderRows render, HttpReply reply);

  // Once. Linearizable, or what this member has.
  void Find(const Caller& caller, Scopes scopes, bool stale, Done done);

  uint64_t reads() const { return scans_; }
  uint64_t wakes() const { return waits_.woken(); }       // looks that changes have caused
  size_t blocking() const { return blocking_->waiting; }  // queries now

 private:
  struct Read;
  class Held;
  using Asking = std::vector<std::weak_ptr<Held>>;
  struct Answered;

  // Starts a blocking query, if its caller may read the keys.
  void Hold(std::shared_ptr<Read> read, HttpReply reply);
  void Answer(const std::shared_ptr<Read>& read, HttpReply reply);
  // Has a look for the held query, together with all who ask the same until it begins. Until it has ended no
  // other of theirs does.
  void Ask(const std::shared_ptr<Held>& held);
  void PostLook(const std::shared_ptr<Read>& read);
  void LookForAll(const std::shared_ptr<Read>& read);
  // In several turns, each of which does a little of it.
  void TellSome(const std::shared_ptr<Answered>& answered);

  // Without ?stale, it fails as soon as the member's data is too old (quorum_watch.h).
  void Look(const Caller& caller, const std::shared_ptr<Read>& read, Done done);
  void Scan(const Caller& caller, Scopes scopes, int64_t age_ms, Done done);
  bool NeedsWorker(const absl::StatusOr<ConsulFound>& found) const;
  // Takes the rows of `found`. It calls `done` at once if it has written the same rows before.
  void RenderOnWorker(const Caller& caller, std::shared_ptr<Read> read, ConsulFound& found,
                      absl::AnyInvocable<void(HttpResponse)> done);
  static HttpResponse Render(const Read& read, const absl::StatusOr<ConsulFound>& found);
  // With the headers that all answers have.
  HttpResponse Complete(const Read& read, HttpResponse rendered,
                        const absl::StatusOr<ConsulFound>& found) const;

  // --- SystemListener ---
  void OnApplied(std::span<const storage::RevisionEvents> events) override;
  void OnStateLeaving() override {}
  void OnStateReplaced() override;
  void SetOutOfService(std::string_view /*reason*/) override { waits_.WakeAll(); }

  const ConsulStoreOptions options_;
  ScopeWaits waits_;
  // Who waits for a look that has not begun. There is an entry as long as one is posted or under way.
  std::map<std::string, Asking> asking_;
  SharedAnswers<HttpResponse> answers_;  // the large ones
  uint64_t replaced_states_ = 0;
  // The latest change of any key, or a later revision if this member has seen none. 0 before the first read.
  storage::Revision keys_changed_;
  const std::shared_ptr<BlockingQueries> blocking_;
  uint64_t scans_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_KEYS_STORE_READS_H_
