#include "server/services/config/system_reads.h"

#include "server/core/kernel/client_status.h"

namespace cairn::server {

void SystemReads::Read(const Caller& caller, std::vector<storage::ScanScope> scopes, Done done) {
  const uint64_t id = next_id_++;
  waiting_.emplace(id, std::move(done));
  const auto records = std::make_shared<Records>();
  kernel_.Scan(
      caller, std::move(scopes),
      [records](storage::Space /*space*/, std::string_view key, const storage::TableValue& value) {
        if (value.version != 0) records->emplace_back(key, value.bytes);
        return true;
      },
      lifetime_.Guard([this, id, records](const storage::Result& result) {
        auto waiting = waiting_.extract(id);
        if (waiting.empty()) return;
        if (result.error == ClientError::kOk) return waiting.mapped()(std::move(*records));
        waiting.mapped()(result.error == ClientError::kCorrupt
                             ? absl::DataLossError("what this member has stored is damaged: use another")
                             : StatusOf(result.error));
      }));
}

void SystemReads::FailAll(const absl::Status& why) {
  for (auto& [id, done] : std::exchange(waiting_, {})) done(why);
}

}  // namespace cairn::server
