#include "server/api/zookeeper/connection.h"

#include "absl/strings/str_cat.h"

namespace cairn::zookeeper {
namespace {

// Beyond this size, the connection makes no more answers.
constexpr size_t kEnoughOutputBytes = 1 << 20;
constexpr size_t kMaxUnsentEventBytes = 16 << 20;
constexpr size_t kMaxConnectFrameBytes = 1024;
// Other connections get their turn after this many requests.
constexpr int kRequestsPerTurn = 256;

}  // namespace

Connection::Connection(Hub& hub, Link& link, Peer peer)
    : hub_(hub), link_(link), id_(hub.Add(this)), access_(hub, std::move(peer)) {
  stats_.opened_at = stats_.sent_at = kernel().loop().Now();
}

void Connection::OnInput(std::string_view bytes) {
  if (phase_ != Phase::kOpen) return;
  inbox_.Append(bytes);
  if (session_.lease.has_value()) session_.lease->OnHeard();
  Resume();
}

void Connection::OnEndOfInput() {
  if (session_.id == 0) return Close();
  if (phase_ == Phase::kOpen) phase_ = Phase::kInputEnded;
  Resume();
}

void Connection::Close() {
  const Phase before = std::exchange(phase_, Phase::kClosed);
  if (before == Phase::kClosed) return;
  lifetime_.End();
  LeaveSession(/*was_ending=*/before == Phase::kEnding);
  hub_.Remove(id_, session_.id);
  access_.SetWatches(0);
  link_.Close();
}

void Connection::EndAfterOutput() {
  if (!is_closed()) phase_ = Phase::kEnding;
}

void Connection::Drop(std::string_view why) {
  if (is_closed()) return;
  hub_.LogDrop(access_.peer().address, session_.id, why);
  EndAfterOutput();
  Close();
}

void Connection::Wake() {
  if (!is_closed() && !std::exchange(turn_.is_scheduled, true)) hub_.Wake(id_);
}

void Connection::Resume() {
  if (is_closed() || std::exchange(turn_.is_running, true)) return;
  turn_.is_scheduled = false;
  hub_.Dispatch();
  int steps = 0;
  while (takes_requests() && !waiting_ && Unsent() < kEnoughOutputBytes && Step()) {
    if (!std::exchange(turn_.has_read_much, false) && ++steps < kRequestsPerTurn) continue;
    Wake();
    break;
  }
  turn_.is_running = false;
  if (is_closed()) return;
  inbox_.Shrink();
  access_.SetWatches(hub_.watches().PathsOf(id_).size());
  const bool was_full = Unsent() >= kEnoughOutputBytes;
  Flush();
  if (!is_closed()) hub_.CountUnsent(id_, Unsent());
  if (is_closed()) return;
  if (was_full && Unsent() < kEnoughOutputBytes) Wake();
}

bool Connection::Step() {
  std::string_view input = inbox_.bytes();
  if (input.size() < sizeof(int32_t)) return false;
  const auto size = static_cast<uint32_t>(JuteReader(input).Int());
  if (session_.id == 0 && size > kMaxConnectFrameBytes) {
    Drop("the first frame is no ZooKeeper handshake: check the client's port, and whether it uses TLS");
    return false;
  }
  if (size > hub_.options().max_frame_bytes) {
    Drop(absl::StrCat("a frame has ", size, " bytes: send less, or raise --zookeeper-max-frame-bytes"));
    return false;
  }
  const std::optional<std::string_view> frame = TakeFrame(&input);
  if (!frame.has_value()) return false;
  if (session_.id == 0) {
    Handshake(*frame);
  } else if (const std::optional<Request> request = DecodeRequest(*frame)) {
    Handle(*request);
  } else {
    Drop(absl::StrCat("a frame of ", size, " bytes is malformed"));
  }
  return true;
}

void Connection::Handle(const Request& request) {
  const Op op = request.operation.op;
  switch (op) {
    case Op::kPing:
      return Answer(request.xid, Code::kOk);
    case Op::kCloseSession:
      return CloseSession(request.xid);
    case Op::kAuth:
      return Authenticate(request);
    case Op::kSasl:
      return FailAuthentication(request.xid, "cairn has no SASL: use a certificate or the scheme digest");
    case Op::kWhoAmI:
      return TellIdentities(request.xid);
    case Op::kReconfig:
      return Answer(request.xid, Code::kReconfigDisabled);
    default:
      break;
  }
  if (IsDelayed(op) || !Admit(request)) return;
  if (first_.lacks_space) return Answer(request.xid, Code::kQuotaExceeded);
  if (IsWrite(op)) return ProposeRequests();
  if (IsNodeRead(op)) return ReadOne(request);
  switch (op) {
    case Op::kMultiRead:
      turn_.has_read_much = true;
      return ReadMany(request);
    case Op::kGetEphemerals:
      return ListEphemerals(request);
    case Op::kSync:
      return AnswerSync(request);
    case Op::kSetWatches:
    case Op::kSetWatches2:
      turn_.has_read_much = true;
      return SetWatches(request);
    case Op::kAddWatch:
      return AddWatch(request);
    case Op::kCheckWatches:
    case Op::kRemoveWatches:
      return RemoveWatches(request);
    default:
      hub_.LogDrop(access_.peer().address, session_.id,
                   absl::StrCat("opcode ", static_cast<int32_t>(op), " is unknown"));
      Answer(request.xid, Code::kUnimplemented);
      EndAfterOutput();
  }
}

void Connection::Consume() {
  if (is_closed()) return;
  const bool was_full = inbox_.IsFull();
  const std::string_view frame = inbox_.Pop();
  if (was_full && !inbox_.IsFull()) link_.ResumeInput();
  single_bytes_ -= std::min(single_bytes_, frame.size());
  first_ = {};
  if (stats_.received++ > 0) {  // The first frame is the handshake.
    JuteReader header(frame.substr(sizeof(int32_t)));
    if (const int32_t xid = header.Int(); xid >= 0) stats_.last_xid = xid;
    stats_.last_op = static_cast<Op>(header.Int());
  }
  ++stats_.sent;
  access_.Count(&Usage::calls);
  ++hub_.stats().received;
  ++hub_.stats().sent;
}

void Connection::Answer(int32_t xid, Code code) {
  if (is_closed()) return;
  Reply(xid, &output_).Finish(hub_.zxid(), code);
  Consume();
}

void Connection::Flush() {
  // The answer to closeSession needs no lease.
  if (!output_.empty() && (!session_.lease.has_value() || session_.lease->MaySend())) {
    access_.Count(&Usage::sent_bytes, output_.size());
    link_.Send(&output_);
    stats_.sent_at = kernel().loop().Now();
    stats_.last_zxid = hub_.zxid();
  }
  if (Unsent() > 0) return;
  unsent_event_bytes_ = 0;
  if (output_.capacity() > kIdleBufferBytes) std::string().swap(output_);
  const bool is_drained = phase_ == Phase::kInputEnded && !waiting_ && !inbox_.HasFrame();
  if (phase_ == Phase::kEnding || is_drained) Close();
}

void Connection::Sync() {
  kernel().LinearizableBarrier(hub_.dependencies().member, Await([this](ClientError error) {
                                 first_.synced = true;
                                 if (error != ClientError::kOk) Drop(InfoOf(error).text);
                               }));
}

void Connection::Notify(const WatchEvent& event, int64_t zxid) {
  if (!takes_requests()) return;
  const size_t before = output_.size();
  AppendWatchEvent(event, zxid, &output_);
  ++stats_.sent;
  ++hub_.stats().sent;
  ++hub_.stats().events;
  unsent_event_bytes_ = std::min(unsent_event_bytes_ + output_.size() - before, Unsent());
  if (unsent_event_bytes_ > kMaxUnsentEventBytes)
    return Drop("16 MiB of events are unsent: the client must read faster, or watch less");
  Wake();
}

void Connection::OnSessionChanged(uint64_t epoch) {
  if (epoch == 0 ? !session_.is_closing : epoch > session_.epoch) Close();
}

}  // namespace cairn::zookeeper
