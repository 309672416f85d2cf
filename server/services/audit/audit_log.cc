#include "server/services/audit/audit_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "common/absl_view.h"
#include "common/json_writer.h"
#include "common/shown_text.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

std::string_view NameOfLogin(const Caller& caller) {
  constexpr std::string_view kNames[] = {"none",        "certificate", "password", "session token",
                                         "fixed token", "none",        "jwt"};
  return caller.is_member() ? "member" : kNames[static_cast<size_t>(caller.login_kind())];
}

// A stranger chooses the name of a failed login, and a confused client sends its token there.
std::string ShownName(std::string_view name) {
  if (name.starts_with("eyJ") && std::ranges::count(name, '.') == 2) return "(a JWT)";
  constexpr size_t kMaxShownNameBytes = 256;
  name = name.substr(0, kMaxShownNameBytes);
  return IsUtf8(name) ? std::string(name) : absl::CHexEscape(ToAbsl(name));
}

void AppendAuditField(std::string_view name, std::string_view text, std::string* line) {
  line->append(",\"").append(name).append("\":");
  AppendJsonString(text, line);
}

}  // namespace

AuditLog::AuditLog(MemberKernel& kernel, Journal& journal, Logger& log, Options options)
    : kernel_(kernel), journal_(journal), log_(log), options_(std::move(options)) {
  journal_.AddListener([this](const JournalRecord& record, const v1::Event& event) {
    if (event.has_audit() && record.source() == kernel_.self().value()) Remember(event.audit());
  });
}

AuditLog::~AuditLog() { kernel_.rights().audit().SetSink(AuditScope::kNothing, nullptr); }

absl::Status AuditLog::Start() {
  if (!options_.file.empty()) {
    absl::StatusOr<std::unique_ptr<AuditFile>> file = AuditFile::Open({options_.file});
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
  }
  // A command with several requests has a line for each in its target. Names in a target are escaped.
  kernel_.rights().audit().SetSink(options_.scope, [this](const AuditEntry& entry) {
    if (entry.target.empty()) return Record(entry);
    AuditEntry one = entry;
    for (const absl::string_view line : absl::StrSplit(ToAbsl(entry.target), '\n')) {
      one.target = {line.data(), line.size()};
      Record(one);
    }
  });
  return absl::OkStatus();
}

void AuditLog::Record(const AuditEntry& entry) {
  ++events_;
  LogLimiter& limiter = entry.result == ClientError::kAuthFailed ? failed_logins_ : refusals_;
  const bool is_within_limit = !entry.is_refusal || limiter.Allow(kernel_.loop().Now());
  if (!is_within_limit) CountFlood();
  if (file_ == nullptr && !is_within_limit) {
    ++left_out_of_log_;
    return;
  }
  v1::AuditEvent event = EventOf(entry);
  file_ == nullptr ? WriteToLog(event) : WriteToFile(event);
  if (!is_within_limit) return;
  if (entry.is_routine) return Remember(event);
  v1::Event recorded;
  recorded.set_type(entry.is_refusal ? "audit.refusal" : "audit.call");
  recorded.set_automatic(entry.caller.is_member());
  *recorded.mutable_audit() = std::move(event);
  journal_.AddOwn(entry.is_refusal ? JournalRecord::REFUSALS : JournalRecord::AUDIT, recorded);
}

// The journal loads one lane after the other, so events do not always come in the order of time.
void AuditLog::Remember(const v1::AuditEvent& event) {
  recent_.insert(std::ranges::lower_bound(recent_, event.unix_ms(), std::greater(), &v1::AuditEvent::unix_ms),
                 event);
  if (recent_.size() <= kMaxRecent) return;
  forgotten_until_ = std::max(forgotten_until_, absl::FromUnixMillis(recent_.back().unix_ms()));
  recent_.pop_back();
}

absl::Time AuditLog::complete_since() const {
  return std::max(forgotten_until_, absl::FromUnixMillis(journal_.CompleteSinceMs(JournalRecord::AUDIT)));
}

void AuditLog::CountFlood() {
  if (flood_++ > 0) return;
  flood_timer_ = kernel_.loop().After(absl::Seconds(10), [this] {
    v1::Event sum;
    sum.set_type("audit.flood");
    sum.set_automatic(true);
    sum.set_item(options_.member_name);
    sum.set_count(std::exchange(flood_, 0));
    journal_.AddOwn(JournalRecord::REFUSALS, sum);
  });
}

v1::AuditEvent AuditLog::EventOf(const AuditEntry& entry) const {
  const Caller& caller = entry.caller;
  const storage::StoreStatus& store = kernel_.store_status();
  v1::AuditEvent event;
  event.set_unix_ms(absl::ToUnixMillis(absl::Now()));
  event.set_member(options_.member_name);
  event.set_index(store.applied_index().value());
  event.set_revision(entry.revision != 0 ? entry.revision : store.revision().value());
  event.set_user(ShownName(caller.user()));
  event.set_login(std::string(NameOfLogin(caller)));
  if (const JwtLogin* jwt = caller.jwt()) {
    event.set_subject(absl::StrCat(jwt->issuer, ":", jwt->subject));
    event.set_claimed_name(jwt->claimed_name);
  }
  event.set_address(std::string(caller.address()));
  event.set_api(std::string(caller.route() == nullptr ? kCairnDialect.name : caller.route()->dialect->name));
  if (caller.route() != nullptr) event.set_call(caller.route()->name);
  event.set_target(std::string(entry.target));
  event.set_result(entry.result == ClientError::kOk ? "ok" : std::string(InfoOf(entry.result).text));
  return event;
}

void AuditLog::WriteToLog(const v1::AuditEvent& event) {
  std::string login = event.login();
  if (!event.subject().empty()) absl::StrAppend(&login, " ", event.subject());
  if (!event.claimed_name().empty()) absl::StrAppend(&login, " \"", event.claimed_name(), "\"");
  log_.Info("audit", {{"member", event.member()},
                      {"index", event.index()},
                      {"revision", event.revision()},
                      {"user", event.user()},
                      {"login", login},
                      {"address", event.address()},
                      {"api", event.api()},
                      {"call", event.call()},
                      {"target", event.target()},
                      {"result", event.result()}});
}

void AuditLog::WriteToFile(const v1::AuditEvent& event) {
  std::string line = absl::StrCat(
      R"({"time":")",
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(event.unix_ms()), absl::UTCTimeZone()),
      "\"");
  AppendAuditField("member", event.member(), &line);
  absl::StrAppend(&line, R"(,"index":)", event.index(), R"(,"revision":)", event.revision());
  AppendAuditField("user", event.user(), &line);
  AppendAuditField("login", event.login(), &line);
  if (!event.subject().empty()) AppendAuditField("subject", event.subject(), &line);
  if (!event.claimed_name().empty()) AppendAuditField("claimed_name", event.claimed_name(), &line);
  AppendAuditField("address", event.address(), &line);
  AppendAuditField("api", event.api(), &line);
  AppendAuditField("call", event.call(), &line);
  AppendAuditField("target", event.target(), &line);
  AppendAuditField("result", event.result(), &line);
  line.push_back('}');
  file_->Append(ShownJson(line));

  const uint64_t dropped = file_->dropped();
  if (dropped == drops_warned_of_ || kernel_.loop().Now() - warned_at_ < absl::Minutes(1)) return;
  warned_at_ = kernel_.loop().Now();
  log_.Warn(
      "the audit log drops lines, because its disk is full or slow: free space, or move --audit-log to "
      "another disk",
      {{"file", options_.file}, {"dropped", dropped}});
  drops_warned_of_ = dropped;
}

void AuditLog::AddMetrics(MetricFamilies* out) const {
  out->Counter("cairn_audit_events_total", "Audit events of this member.", events_);
  out->Counter("cairn_audit_dropped_total",
               "Audit events that were not written: refusals above 10 a second in the log, or lines that the "
               "audit file's disk did not take.",
               file_ == nullptr ? left_out_of_log_ : file_->dropped());
}

}  // namespace cairn::server
