#include "server/api/consul/keys/lock_findings.h"

#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "proto/cairn/v1/admin.pb.h"
#include "proto/internal/consul.pb.h"
#include "server/loop/ports.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

class EndlessLockSearch : public std::enable_shared_from_this<EndlessLockSearch> {
 public:
  EndlessLockSearch(const LockFindingsOptions& options, const Caller& caller, v1::DiagnoseResponse* out,
                    std::function<void()> done)
      : options_(options), caller_(caller), out_(out), done_(std::move(done)) {}

  void Start() {
    // Doctor must still answer when the member is overloaded or its disk hangs.
    timer_ = options_.kernel.loop().After(absl::Seconds(1), [this] { Finish(); });
    const auto self = shared_from_this();
    options_.kernel.Scan(
        options_.member,
        {{.space = storage::Space::kSystem, .prefix = storage::ConsulHeldPrefix(), .values = false}},
        [self](storage::Space, std::string_view key, const storage::TableValue& value) {
          const auto [session, held] = storage::SplitConsulHeldKey(key);
          if (value.version != 0) self->keys_.try_emplace(std::string(session), held);
          return self->done_ != nullptr;
        },
        [self](storage::Result&&) { self->keys_.empty() ? self->Finish() : self->ReadSessions(); });
  }

 private:
  static constexpr size_t kNamed = 10;

  void ReadSessions() {
    const auto self = shared_from_this();
    options_.kernel.Scan(
        options_.member, {{.space = storage::Space::kSystem, .prefix = storage::ConsulSessionKey("")}},
        [self](storage::Space, std::string_view key, const storage::TableValue& value) {
          if (self->done_ == nullptr) return false;
          if (value.version != 0 && value.lease == 0)
            self->Judge(std::string(storage::ConsulIdOf(key)), *value.bytes);
          return true;
        },
        [self](storage::Result&&) { self->Finish(); });
  }

  void Judge(const std::string& id, const std::string& record) {
    const auto key = keys_.find(id);
    internal::ConsulSession session;
    // A session with checks ends when one of them fails.
    if (key == keys_.end() || !session.ParseFromString(record) || !session.instances().empty()) return;
    if (++found_ > kNamed) return;
    const bool may_read = options_.kernel.Allows(caller_, {storage::Need::Kind::kRead, key->second});
    Add(absl::StrCat(may_read ? "the lock " + QuotedInMessage(key->second) : "a lock", " stays held if node ",
                     QuotedInMessage(session.node()), " dies, because session ", id, " has no TTL"),
        absl::StrCat("let the program use cairn agent's port for Consul, or give its session a TTL; if the "
                     "holder is dead, free the lock: curl -X PUT ",
                     options_.needs_token ? R"(-H "X-Consul-Token: $CONSUL_HTTP_TOKEN" )" : "", options_.url,
                     "/v1/session/destroy/", id));
  }

  void Add(std::string text, std::string next_step) {
    v1::Finding& finding = *out_->add_findings();
    finding.set_severity(v1::Finding::NOTE);
    finding.set_check("consul-lock");
    finding.set_text(std::move(text));
    finding.set_next_step(std::move(next_step));
  }

  void Finish() {
    if (done_ == nullptr) return;
    if (found_ > kNamed) {
      Add(absl::StrCat(found_ - kNamed, " more sessions without a TTL hold locks"),
          "list them with GET /v1/session/list");
    }
    std::exchange(done_, nullptr)();
  }

  const LockFindingsOptions options_;
  const Caller caller_;
  v1::DiagnoseResponse* const out_;
  std::function<void()> done_;
  std::unique_ptr<Timer> timer_;
  std::map<std::string, std::string> keys_;  // the first one of each session that holds any
  size_t found_ = 0;
};

}  // namespace

void AddLockFindings(const LockFindingsOptions& options, const Caller& caller, v1::DiagnoseResponse* out,
                     std::function<void()> done) {
  std::make_shared<EndlessLockSearch>(options, caller, out, std::move(done))->Start();
}

}  // namespace cairn::server
