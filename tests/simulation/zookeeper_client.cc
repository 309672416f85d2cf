#include "tests/simulation/zookeeper_client.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/zookeeper/requests.h"
#include "common/zookeeper/responses.h"

namespace cairn::sim {
namespace {

using zookeeper::Code;
using zookeeper::CreateMode;
using zookeeper::Op;

// Nobody deletes these three nodes.
constexpr char kZkCounter[] = "/counter";
constexpr char kZkFolder[] = "/folder";
constexpr char kZkQueue[] = "/queue";
constexpr char kZkLock[] = "/lock";
constexpr char kZkContainer[] = "/container";
constexpr char kZkContained[] = "/container/0";
constexpr char kZkTtlNode[] = "/ttl";
constexpr const char* kZkFiles[] = {"/folder/0", "/folder/1", "/folder/2"};
constexpr const char* kZkReadPaths[] = {kZkCounter, kZkCounter,   kZkFolder,   kZkQueue,    kZkLock,
                                        kZkTtlNode, kZkContainer, kZkFiles[0], kZkFiles[1], kZkFiles[2]};

constexpr int64_t kZkNodeTtlMs = 500;
constexpr size_t kZkMostUnanswered = 60;
// These two count from the end of the faults.
constexpr absl::Duration kZkWritesEnd = absl::Seconds(8);
constexpr absl::Duration kZkSilenceEnds = absl::Seconds(5);

zookeeper::Operation WireFormOf(const ZkOperation& operation) {
  return {.op = operation.op,
          .path = operation.path,
          .data = operation.data,
          .mode = operation.mode,
          .ttl_ms = kZkNodeTtlMs,
          .version = operation.version,
          .watch = operation.watch,
          .watch_kind = static_cast<int32_t>(zookeeper::AddWatchMode::kRecursive)};
}

void ReadZkResult(Op op, zookeeper::JuteReader& in, ZkAnswer* answer) {
  const bool is_create = ZkOperation{.op = op}.is_create();
  if (is_create || op == Op::kGetData) answer->text.emplace(in.String());
  if (op == Op::kGetChildren2) {
    const std::vector<std::string_view> names = in.Strings();
    answer->children.emplace();
    for (const std::string_view name : names) answer->children->emplace(name);
  }
  if (op == Op::kSetData || zookeeper::IsNodeRead(op) || (is_create && op != Op::kCreate)) {
    answer->stat = zookeeper::ReadStat(in);
    answer->stat->ctime_ms = answer->stat->mtime_ms = 0;
  }
}

Code ReadZkMultiResult(zookeeper::JuteReader& in) {
  Code result = Code::kOk;
  for (auto header = zookeeper::ReadMultiHeader(in); in.ok() && !header.done;
       header = zookeeper::ReadMultiHeader(in)) {
    ZkAnswer part;
    ReadZkResult(header.op, in, &part);
    if (header.op == Op::kError) part.code = static_cast<Code>(in.Int());
    if (result == Code::kOk) result = part.code;
  }
  return result;
}

}  // namespace

ZooKeeperClient::ZooKeeperClient(int number, Scheduler& scheduler, Dice& dice, ZooKeeperHistory& history,
                                 Dial dial)
    : number_(number), scheduler_(scheduler), dice_(dice), history_(history), dial_(std::move(dial)) {}

void ZooKeeperClient::Tick() {
  scheduler_.After(dice_.Spread(absl::Milliseconds(5), absl::Milliseconds(400)), [this] {
    Act();
    Tick();
  });
}

void ZooKeeperClient::Act() {
  GiveUpInSilence();
  const absl::Duration now = scheduler_.now();
  if (link_ == nullptr && now >= away_until_) return Connect();
  if (!connection_.has_value() || closes_) return;
  if (!healed_.has_value() && dice_.Chance(0.05)) return Misbehave();
  if (now >= idle_until_ && unanswered_.size() < kZkMostUnanswered) return SendBurst();
  if (now - spoke_ < timeout_ / 3) return;
  zookeeper::AppendRequest({.xid = zookeeper::kPingXid}, &output_);
  Flush();
}

void ZooKeeperClient::Misbehave() {
  const absl::Duration now = scheduler_.now();
  const uint64_t die = dice_.Below(100);
  if (die < 65) {
    // The old connection's requests race with the session's move.
    link_->Stall(dice_.Spread(absl::Microseconds(100), absl::Milliseconds(300)));
    SendBurst();
    Disconnect();
    Connect();
  } else if (die < 82) {
    Disconnect();
    away_until_ = now + dice_.Spread(absl::Milliseconds(200), 2 * timeout_);
  } else if (die < 90) {
    idle_until_ = now + dice_.Between(absl::ZeroDuration(), 2 * timeout_);
  } else if (die < 95) {
    Disconnect();
    ForgetSession();
  } else {
    closes_ = true;
    Queue({{.op = Op::kCloseSession}});
    Flush();
  }
}

// --- Connections and sessions ---

void ZooKeeperClient::Connect() {
  link_ = dial_({[this](std::string_view bytes, ZkFrameTimes times) { OnBytes(bytes, times); },
                 [this] { Disconnect(); }});
  if (link_ == nullptr) return;
  if (session_ == 0) timeout_ = kShortestTimeout + absl::Milliseconds(500 * dice_.Below(5));
  heard_ = scheduler_.now();
  zookeeper::AppendConnect({.last_zxid_seen = last_zxid_,
                            .timeout_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(timeout_)),
                            .session = session_,
                            .password = password_},
                           &output_);
  Flush();
}

void ZooKeeperClient::Disconnect() {
  if (link_ != nullptr) std::exchange(link_, nullptr)->Leave();
  connection_.reset();
  unanswered_.clear();
  input_.clear();
  if (closes_) ForgetSession();
}

bool ZooKeeperClient::GiveUpInSilence() {
  if (link_ == nullptr || scheduler_.now() - heard_ < timeout_ * 2 / 3) return false;
  // A reconnect would hide a connection that is stuck.
  if (healed_.has_value() && heard_ > *healed_ + kZkSilenceEnds && connection_.has_value()) {
    history_.Violate(absl::StrCat("session ", session_, " hears nothing since ", absl::FormatDuration(heard_),
                                  ", and all faults have stopped"));
  }
  Disconnect();
  return true;
}

void ZooKeeperClient::ForgetSession() {
  session_ = last_zxid_ = 0;
  password_.clear();
  holds_lock_ = closes_ = false;
}

// --- Requests ---

void ZooKeeperClient::SendBurst() {
  const bool writes = !healed_.has_value() || scheduler_.now() < *healed_ + kZkWritesEnd;
  // Reads alone run on the member's own state, however old it is.
  const double write_share = writes && dice_.Chance(0.6) ? 0.5 : 0;
  for (uint64_t left = 1 + dice_.Below(dice_.Chance(0.03) ? 50 : 6); left > 0; --left) {
    if (dice_.Chance(write_share)) {
      Queue(DrawWrite());
      continue;
    }
    if (dice_.Chance(0.1)) Queue({{.op = Op::kSync, .path = "/"}});
    Queue({DrawRead()});
  }
  Flush();
}

std::vector<ZkOperation> ZooKeeperClient::DrawWrite() {
  const std::string file = kZkFiles[dice_.Below(std::size(kZkFiles))];
  const uint64_t die = dice_.Below(100);
  if (die < 30) return {Set(kZkCounter)};
  if (die < 40) return {Set(file)};
  if (die < 52) return {Create(file, dice_.Chance(0.5) ? CreateMode::kEphemeral : CreateMode::kPersistent)};
  if (die < 62) return {{.op = Op::kDelete, .path = file}};
  if (die < 70) {
    ZkOperation guarded = Set(kZkCounter);
    guarded.version = last_version_;
    return {Set(kZkFolder), std::move(guarded)};
  }
  if (die < 74) return {{.op = Op::kDelete, .path = file}, Set(kZkCounter)};
  if (die < 77) return {Create(absl::StrCat(kZkQueue, "/n"), CreateMode::kEphemeralSequential)};
  if (die < 80) return {Create(kZkContainer, CreateMode::kContainer)};
  if (die < 82) return {Create(kZkContained, CreateMode::kEphemeral)};
  if (die < 86) return {{.op = Op::kDelete, .path = kZkContained}};
  if (die < 88) return {Create(kZkTtlNode, CreateMode::kTtl)};
  if (std::exchange(holds_lock_, false)) return {{.op = Op::kDelete, .path = kZkLock}};
  return {Create(kZkLock, CreateMode::kEphemeral)};
}

ZkOperation ZooKeeperClient::DrawRead() {
  if (dice_.Chance(0.01)) return {.op = Op::kAddWatch, .path = kZkFolder, .watch = true};
  constexpr Op kReads[] = {Op::kGetData, Op::kExists, Op::kGetChildren2};
  return {.op = kReads[dice_.Below(std::size(kReads))],
          .path = kZkReadPaths[dice_.Below(std::size(kZkReadPaths))],
          .watch = dice_.Chance(0.5)};
}

ZkOperation ZooKeeperClient::Create(std::string path, CreateMode mode) {
  Op op = dice_.Chance(0.5) ? Op::kCreate : Op::kCreate2;
  if (mode == CreateMode::kContainer) op = Op::kCreateContainer;
  if (mode == CreateMode::kTtl) op = Op::kCreateTtl;
  return {.op = op, .path = std::move(path), .data = NewData(), .mode = mode};
}

ZkOperation ZooKeeperClient::Set(std::string path) {
  return {.op = Op::kSetData, .path = std::move(path), .data = NewData()};
}

std::string ZooKeeperClient::NewData() { return absl::StrCat(number_, "-", ++values_); }

void ZooKeeperClient::Queue(std::vector<ZkOperation> operations) {
  const bool sets_watches = operations[0].op == Op::kSetWatches2;
  const ZkRequest request{sets_watches ? zookeeper::kSetWatchesXid : ++last_xid_, std::move(operations)};
  zookeeper::Request wire{.xid = request.xid, .operation = WireFormOf(request.operations[0])};
  if (request.operations.size() > 1) {
    wire.operation = {.op = Op::kMulti};
    for (const ZkOperation& operation : request.operations) wire.parts.push_back(WireFormOf(operation));
  }
  if (sets_watches) {
    wire.watches = history_.WatchesOf(session_);
    wire.watches.zxid = last_zxid_;
  }
  zookeeper::AppendRequest(wire, &output_);
  if (connection_.has_value()) history_.Sent(*connection_, request);
  unanswered_.push_back(request);
  ++requests_;
}

void ZooKeeperClient::Flush() {
  spoke_ = scheduler_.now();
  link_->Write(std::exchange(output_, {}));
}

// --- Answers ---

void ZooKeeperClient::OnBytes(std::string_view bytes, ZkFrameTimes times) {
  if (GiveUpInSilence()) return;
  heard_ = scheduler_.now();
  const std::string input = std::exchange(input_, {}).append(bytes);
  std::string_view rest = input;
  while (const std::optional<std::string_view> frame = zookeeper::TakeFrame(&rest)) {
    zookeeper::JuteReader in(*frame);
    connection_.has_value() ? OnFrame(in, times) : OnHandshake(in, times);
    if (!in.ok()) history_.Violate(absl::StrCat("session ", session_, " gets a frame that is too short"));
    if (link_ == nullptr) return;
  }
  input_ = rest;
}

void ZooKeeperClient::OnHandshake(zookeeper::JuteReader& in, ZkFrameTimes times) {
  const zookeeper::ConnectResponse response = zookeeper::ReadConnectResponse(in);
  if (response.timeout_ms == 0) {
    history_.ToldExpired(session_);
    ForgetSession();
    return Disconnect();
  }
  if (session_ != 0 && response.session != session_)
    history_.Violate(absl::StrCat("session ", session_, " is resumed as session ", response.session));
  session_ = response.session;
  password_ = response.password;
  timeout_ = absl::Milliseconds(response.timeout_ms);
  connection_ = history_.Connected(session_, timeout_);
  history_.Heard(*connection_, times);
  if (last_zxid_ != 0) {
    Queue({{.op = Op::kSetWatches2}});
  } else {
    for (const char* path : {kZkCounter, kZkFolder, kZkQueue}) Queue({Create(path, CreateMode::kPersistent)});
  }
  SendBurst();
}

void ZooKeeperClient::OnFrame(zookeeper::JuteReader& in, ZkFrameTimes times) {
  if (!connection_.has_value()) return;
  const size_t connection = *connection_;
  const zookeeper::ReplyHeader header = zookeeper::ReadReplyHeader(in);
  const bool is_refused = header.code == Code::kSessionExpired || header.code == Code::kSessionMoved;
  if (!is_refused) history_.Heard(connection, times);
  if (header.xid == zookeeper::kEventXid) {
    const zookeeper::WatchEvent event = zookeeper::ReadWatchEvent(in);
    history_.Notified(connection, {event.type, std::string(event.path), header.zxid});
  } else if (header.xid != zookeeper::kPingXid) {
    OnAnswer(header, in);
  }
  if (is_refused || (closes_ && unanswered_.empty())) Disconnect();
}

void ZooKeeperClient::OnAnswer(const zookeeper::ReplyHeader& header, zookeeper::JuteReader& in) {
  if (!connection_.has_value()) return;
  const size_t connection = *connection_;
  ZkAnswer answer{header.xid, header.zxid, header.code};
  if (unanswered_.empty() || unanswered_.front().xid != header.xid)
    return history_.Answered(connection, answer);
  const ZkRequest request = std::move(unanswered_.front());
  unanswered_.pop_front();
  const ZkOperation& first = request.operations[0];
  if (header.code == Code::kOk && request.operations.size() > 1) {
    answer.code = ReadZkMultiResult(in);
  } else if (header.code == Code::kOk) {
    ReadZkResult(first.op, in, &answer);
  }
  history_.Answered(connection, answer);
  ++answers_;
  last_answer_ = scheduler_.now();
  if (header.zxid > 0) last_zxid_ = header.zxid;
  if (first.path == kZkCounter && answer.stat.has_value()) last_version_ = answer.stat->version;
  if (first.path == kZkLock && first.is_create() && answer.code == Code::kOk) {
    holds_lock_ = true;
    ++locks_;
  }
}

}  // namespace cairn::sim
