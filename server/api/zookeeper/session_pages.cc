#include "server/api/zookeeper/session_pages.h"

#include <optional>
#include <string_view>

#include "storage/tables/zookeeper/node_reads.h"
#include "storage/tables/zookeeper/records.h"

namespace cairn::zookeeper {
namespace {

constexpr size_t kEnoughPageNodes = 20'000;
constexpr size_t kEnoughPagePathBytes = 8 << 20;

}  // namespace

absl::StatusOr<SessionPage> ReadSessionPage(server::Kernel& kernel, const Caller& member, int64_t after,
                                            size_t max_sessions) {
  // While the engine refuses a batch, the keys of each lease cost a scan of all tables.
  if (kernel.GetStats().engine_refuses)
    return absl::UnavailableError("zookeeper: this member cannot write to its disk: ask another member");
  SessionPage page;
  size_t nodes = 0;
  size_t bytes = 0;
  const auto read = [&](storage::TableReader& tables) {
    tables.VisitKeysFrom(
        storage::Space::kSystem, kSessionPrefix, SessionKey(after), [&](std::string_view key) {
          const int64_t id = SessionOfKey(key);
          if (id == after) return true;
          page.more = page.sessions.size() >= max_sessions || nodes > kEnoughPageNodes ||
                      bytes > kEnoughPagePathBytes;
          const std::optional<StoredSession> stored = page.more ? std::nullopt : FindSession(tables, id);
          if (!stored.has_value()) return false;
          page.sessions.push_back({id, stored->record.timeout_ms(), EphemeralsOf(tables, stored->lease)});
          nodes += page.sessions.back().ephemerals.size();
          for (const std::string& path : page.sessions.back().ephemerals) bytes += path.size();
          return true;
        });
  };
  if (absl::Status status = kernel.ReadTables(member, read, /*wake=*/nullptr); !status.ok()) return status;
  return page;
}

}  // namespace cairn::zookeeper
