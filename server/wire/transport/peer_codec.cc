#include "server/wire/transport/peer_codec.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/ports/snapshot_manifest.h"

namespace cairn::server {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedOutputStream;

constexpr size_t kReadChunkBytes = 64 << 10;
constexpr size_t kKeepBufferBytes = 1 << 20;

// What follows of Raft's messages goes into the next frame. The receiver hears nothing of one that has not
// arrived as a whole, not even that the sender is there.
constexpr size_t kFullFrameBytes = 1 << 20;

constexpr uint32_t BytesTag(int field) {
  return WireFormatLite::MakeTag(field, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);
}
constexpr uint32_t VarintTag(int field) {
  return WireFormatLite::MakeTag(field, WireFormatLite::WIRETYPE_VARINT);
}

void AppendVarint(uint64_t value, std::string* out) {
  uint8_t bytes[10];
  const uint8_t* end = CodedOutputStream::WriteVarint64ToArray(value, bytes);
  out->append(reinterpret_cast<const char*>(bytes), end - bytes);
}

void AppendBytesField(uint32_t tag, std::string_view bytes, std::string* out) {
  AppendVarint(tag, out);
  AppendVarint(bytes.size(), out);
  out->append(bytes);
}

void AppendLittleEndian(uint64_t value, int bytes, char* out) {
  for (int i = 0; i < bytes; ++i) out[i] = static_cast<char>(value >> (8 * i));
}

uint64_t ReadLittleEndian(const char* in, int bytes) {
  uint64_t value = 0;
  for (int i = 0; i < bytes; ++i) value |= static_cast<uint64_t>(static_cast<uint8_t>(in[i])) << (8 * i);
  return value;
}

uint64_t Checksum(uint32_t type, std::string_view body) {
  return XXH3_64bits_withSeed(body.data(), body.size(), (static_cast<uint64_t>(type) << 32) + body.size());
}

// Fills in the header of the frame that begins at `start` and ends with the string.
void FinishFrame(FrameType type, size_t start, std::string* out) {
  const std::string_view body = std::string_view(*out).substr(start + kFrameHeaderBytes);
  const uint32_t type_number = static_cast<uint32_t>(type);
  const uint64_t checksum = Checksum(type_number, body);
  char* header = out->data() + start;
  AppendLittleEndian(body.size(), 4, header);
  AppendLittleEndian(type_number, 4, header + 4);
  AppendLittleEndian(checksum, 8, header + 8);
}

// False: it is too large.
bool FinishBatch(size_t start, std::string* out) {
  if (out->size() - start - kFrameHeaderBytes > kMaxFrameBytes) return false;
  FinishFrame(FrameType::kBatch, start, out);
  return true;
}

// As protobuf does, fields that are zero (the type of a command, the data of a no-op) are left out.
size_t EntrySize(const raft::Entry& entry) {
  size_t size = 2 + CodedOutputStream::VarintSize64(entry.term.value()) +
                CodedOutputStream::VarintSize64(entry.index.value());
  if (entry.type != raft::EntryType::kCommand) size += 2;
  if (entry.size_bytes() > 0) {
    size += 1 + CodedOutputStream::VarintSize64(entry.size_bytes()) + entry.size_bytes();
  }
  return size;
}

void AppendEntry(const raft::Entry& entry, std::string* out) {
  AppendVarint(VarintTag(internal::RaftEntry::kTermFieldNumber), out);
  AppendVarint(entry.term.value(), out);
  AppendVarint(VarintTag(internal::RaftEntry::kIndexFieldNumber), out);
  AppendVarint(entry.index.value(), out);
  if (entry.type != raft::EntryType::kCommand) {
    AppendVarint(VarintTag(internal::RaftEntry::kTypeFieldNumber), out);
    AppendVarint(static_cast<uint32_t>(entry.type), out);
  }
  if (entry.size_bytes() > 0)
    AppendBytesField(BytesTag(internal::RaftEntry::kDataFieldNumber), *entry.data, out);
}

ClientError ErrorFromWire(uint32_t number) {
  // An error that only a newer member knows: the outcome is unknown.
  return number <= 0xff ? InfoOf(static_cast<ClientError>(number)).error : ClientError::kTimeout;
}

void FillIncarnations(const std::vector<raft::Incarnation>& from,
                      google::protobuf::RepeatedPtrField<internal::IncarnationOf>* to) {
  for (const raft::Incarnation& incarnation : from) {
    internal::IncarnationOf* added = to->Add();
    added->set_member_id(incarnation.id.value());
    added->set_incarnation(incarnation.value);
  }
}

absl::StatusOr<raft::Message> DecodeMessage(internal::RaftMessage* in, raft::NodeId from, raft::NodeId to) {
  if (in->type() < static_cast<uint32_t>(raft::MessageType::kAppend) ||
      in->type() > static_cast<uint32_t>(raft::MessageType::kReadIndexReply)) {
    return absl::InvalidArgumentError(absl::StrCat("raft message of unknown type ", in->type()));
  }
  if (in->from() != from.value() || in->to() != to.value()) {
    return absl::InvalidArgumentError(absl::StrCat("raft message from ", absl::Hex(in->from()), " to ",
                                                   absl::Hex(in->to()), " on the connection from ",
                                                   absl::Hex(from.value()), " to ", absl::Hex(to.value())));
  }
  raft::Message out;
  out.type = static_cast<raft::MessageType>(in->type());
  out.from = from;
  out.to = to;
  out.term = raft::Term(in->term());
  out.log_term = raft::Term(in->log_term());
  out.index = raft::LogIndex(in->index());
  out.commit = raft::LogIndex(in->commit());
  out.reject = in->reject();
  out.reject_hint = raft::LogIndex(in->reject_hint());
  out.reject_term = raft::Term(in->reject_term());
  out.context = in->context();
  out.force = in->force();
  // A condition of a later build counts as the worst one.
  out.condition = static_cast<raft::Condition>(
      std::min(in->condition(), static_cast<uint32_t>(raft::Condition::kQuarantined)));
  out.entries.reserve(in->entries_size());
  for (internal::RaftEntry& entry : *in->mutable_entries()) {
    if (entry.type() > static_cast<uint32_t>(raft::EntryType::kConfChange)) {
      return absl::InvalidArgumentError(absl::StrCat("log entry of unknown type ", entry.type()));
    }
    raft::Entry& decoded = out.entries.emplace_back();
    decoded.term = raft::Term(entry.term());
    decoded.index = raft::LogIndex(entry.index());
    decoded.type = static_cast<raft::EntryType>(entry.type());
    if (decoded.index != out.index + out.entries.size()) {
      return absl::InvalidArgumentError(
          absl::StrCat("log entry ", entry.index(), " does not follow ", in->index()));
    }
    if (!entry.data().empty()) decoded.data = std::make_shared<std::string>(std::move(*entry.mutable_data()));
  }
  if (!out.entries.empty() && out.type != raft::MessageType::kAppend) {
    return absl::InvalidArgumentError(absl::StrCat("entries in a raft message of type ", in->type()));
  }
  return out;
}

absl::StatusOr<SnapshotMessage> DecodeSnapshot(internal::SnapshotMessage* in) {
  if (!internal::SnapshotMessage::Kind_IsValid(in->kind())) {
    return absl::InvalidArgumentError(absl::StrCat("snapshot message of unknown kind ", in->kind()));
  }
  SnapshotMessage out;
  out.kind = static_cast<SnapshotMessage::Kind>(in->kind());
  out.snapshot_id = in->snapshot_id();
  if (in->has_manifest()) {
    absl::StatusOr<storage::SnapshotManifest> manifest = storage::FromProto(in->manifest());
    if (!manifest.ok()) return manifest.status();
    out.manifest = std::make_shared<const storage::SnapshotManifest>(*std::move(manifest));
  }
  if ((out.kind == SnapshotMessage::Kind::kOffer) != (out.manifest != nullptr)) {
    return absl::InvalidArgumentError("an offer of a snapshot, and only an offer, has a manifest");
  }
  out.file = in->file();
  out.offset = in->offset();
  out.bytes = in->bytes();
  if (!in->data().empty()) out.data = std::make_shared<std::string>(std::move(*in->mutable_data()));
  out.reason = std::move(*in->mutable_reason());
  return out;
}

}  // namespace

void AppendFrame(FrameType type, const google::protobuf::MessageLite& body, std::string* out) {
  const size_t start = out->size();
  out->append(kFrameHeaderBytes, '\0');
  body.AppendToString(out);
  FinishFrame(type, start, out);
}

void AppendHello(const internal::Hello& hello, std::string* out) {
  AppendFrame(FrameType::kHello, hello, out);
}

void AppendMemberAnswer(const internal::MemberAnswer& answer, std::string* out) {
  AppendFrame(FrameType::kMemberAnswer, answer, out);
}

bool BatchEncoder::Append(const PeerBatch& batch, std::string* out) {
  const size_t before = out->size();
  if (AppendFrames(batch, out)) return true;
  out->resize(before);
  return false;
}

bool BatchEncoder::AppendFrames(const PeerBatch& batch, std::string* out) {
  size_t start = out->size();
  out->append(kFrameHeaderBytes, '\0');
  for (const raft::Message& message : batch.raft) {
    if (out->size() - start >= kFullFrameBytes) {
      if (!FinishBatch(start, out)) return false;
      start = out->size();
      out->append(kFrameHeaderBytes, '\0');
    }
    AppendMessage(message, out);
  }
  for (const raft::Payload& command : batch.forward) {
    AppendBytesField(BytesTag(internal::PeerFrame::kForwardFieldNumber), *command, out);
  }
  for (const SnapshotMessage& message : batch.snapshots) AppendSnapshot(message, out);
  FillRest(batch);
  rest_.AppendToString(out);
  return FinishBatch(start, out);
}

void BatchEncoder::FillRest(const PeerBatch& batch) {
  rest_.Clear();
  rest_.set_forward_term(batch.forward_term.value());
  for (const ForwardRefused& refused : batch.refused) {
    internal::ForwardRefused* added = rest_.add_refused();
    added->set_request_id(refused.request_id);
    added->set_error(static_cast<uint32_t>(refused.error));
  }
  for (const LeaseCall& call : batch.lease_calls) {
    internal::LeaseCall* added = rest_.add_lease_calls();
    added->set_call_id(call.call_id);
    added->set_lease_id(call.lease_id);
    added->set_keep_alive(call.keep_alive);
  }
  for (const LeaseAnswer& answer : batch.lease_answers) {
    internal::LeaseAnswer* added = rest_.add_lease_answers();
    added->set_call_id(answer.call_id);
    added->set_ttl_s(answer.ttl_s);
    added->set_granted_ttl_s(answer.granted_ttl_s);
    added->set_error(static_cast<uint32_t>(answer.error));
  }
  if (!batch.founding.empty()) {
    FillIncarnations(batch.founding, rest_.mutable_founding()->mutable_incarnations());
    rest_.mutable_founding()->set_founded(batch.founded);
  }
  for (const StateHash& hash : batch.state_hashes) {
    internal::StateHash* added = rest_.add_state_hashes();
    added->set_index(hash.index.value());
    added->set_hash(hash.hash);
    added->set_copied_at(hash.copied_at.value());
  }
  for (const MemberCheck& check : batch.member_checks) {
    internal::MemberCheck* added = rest_.add_member_checks();
    added->set_call_id(check.call_id);
    *added->mutable_change() = check.change;
  }
  for (const MemberCheckAnswer& answer : batch.member_check_answers) {
    internal::MemberCheckAnswer* added = rest_.add_member_check_answers();
    added->set_call_id(answer.call_id);
    added->set_error(static_cast<uint32_t>(answer.error));
  }
  for (const PeerQuery& query : batch.queries) {
    internal::PeerQuery* added = rest_.add_queries();
    added->set_call_id(query.call_id);
    added->set_kind(query.kind);
    added->set_question(query.question);
  }
  for (const PeerQueryAnswer& answer : batch.query_answers) {
    internal::PeerQueryAnswer* added = rest_.add_query_answers();
    added->set_call_id(answer.call_id);
    added->set_known(answer.known);
    added->set_answer(answer.answer);
  }
}

// The data, up to some hundred KiB, is copied once, from where it lies into the frame.
void BatchEncoder::AppendSnapshot(const SnapshotMessage& message, std::string* out) {
  snapshot_.Clear();
  snapshot_.set_kind(static_cast<internal::SnapshotMessage::Kind>(message.kind));
  snapshot_.set_snapshot_id(message.snapshot_id);
  if (message.manifest != nullptr) *snapshot_.mutable_manifest() = storage::ToProto(*message.manifest);
  snapshot_.set_file(message.file);
  snapshot_.set_offset(message.offset);
  snapshot_.set_bytes(message.bytes);
  snapshot_.set_reason(message.reason);
  size_t size = snapshot_.ByteSizeLong();
  const size_t data_size = message.data == nullptr ? 0 : message.data->size();
  if (data_size > 0) size += 1 + CodedOutputStream::VarintSize64(data_size) + data_size;
  AppendVarint(BytesTag(internal::PeerFrame::kSnapshotsFieldNumber), out);
  AppendVarint(size, out);
  snapshot_.AppendToString(out);
  if (data_size > 0)
    AppendBytesField(BytesTag(internal::SnapshotMessage::kDataFieldNumber), *message.data, out);
}

void BatchEncoder::AppendMessage(const raft::Message& message, std::string* out) {
  message_.Clear();
  message_.set_type(static_cast<uint32_t>(message.type));
  message_.set_from(message.from.value());
  message_.set_to(message.to.value());
  message_.set_term(message.term.value());
  message_.set_log_term(message.log_term.value());
  message_.set_index(message.index.value());
  message_.set_commit(message.commit.value());
  message_.set_reject(message.reject);
  message_.set_reject_hint(message.reject_hint.value());
  message_.set_reject_term(message.reject_term.value());
  message_.set_context(message.context);
  message_.set_force(message.force);
  message_.set_condition(static_cast<uint32_t>(message.condition));
  size_t size = message_.ByteSizeLong();
  for (const raft::Entry& entry : message.entries) {
    const size_t entry_size = EntrySize(entry);
    size += 1 + CodedOutputStream::VarintSize64(entry_size) + entry_size;
  }
  AppendVarint(BytesTag(internal::PeerFrame::kRaftFieldNumber), out);
  AppendVarint(size, out);
  message_.AppendToString(out);
  for (const raft::Entry& entry : message.entries) {
    AppendVarint(BytesTag(internal::RaftMessage::kEntriesFieldNumber), out);
    AppendVarint(EntrySize(entry), out);
    AppendEntry(entry, out);
  }
}

absl::StatusOr<PeerBatch> DecodeBatch(std::string_view body, raft::NodeId from, raft::NodeId to,
                                      internal::PeerFrame* scratch) {
  if (!scratch->ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return absl::InvalidArgumentError("a batch that is not a PeerFrame");
  }
  PeerBatch batch;
  batch.raft.reserve(scratch->raft_size());
  for (internal::RaftMessage& message : *scratch->mutable_raft()) {
    absl::StatusOr<raft::Message> decoded = DecodeMessage(&message, from, to);
    if (!decoded.ok()) return decoded.status();
    batch.raft.push_back(*std::move(decoded));
  }
  for (std::string& command : *scratch->mutable_forward()) {
    batch.forward.push_back(std::make_shared<std::string>(std::move(command)));
  }
  batch.forward_term = raft::Term(scratch->forward_term());
  for (const internal::ForwardRefused& refused : scratch->refused()) {
    batch.refused.push_back({refused.request_id(), ErrorFromWire(refused.error())});
  }
  for (const internal::LeaseCall& call : scratch->lease_calls()) {
    batch.lease_calls.push_back({call.call_id(), call.lease_id(), call.keep_alive()});
  }
  for (const internal::LeaseAnswer& answer : scratch->lease_answers()) {
    batch.lease_answers.push_back(
        {answer.call_id(), answer.ttl_s(), answer.granted_ttl_s(), ErrorFromWire(answer.error())});
  }
  for (internal::SnapshotMessage& message : *scratch->mutable_snapshots()) {
    absl::StatusOr<SnapshotMessage> decoded = DecodeSnapshot(&message);
    if (!decoded.ok()) return decoded.status();
    batch.snapshots.push_back(*std::move(decoded));
  }
  for (const internal::IncarnationOf& known : scratch->founding().incarnations()) {
    batch.founding.push_back({raft::NodeId(known.member_id()), known.incarnation()});
  }
  batch.founded = scratch->founding().founded();
  for (const internal::StateHash& hash : scratch->state_hashes()) {
    batch.state_hashes.push_back(
        {raft::LogIndex(hash.index()), hash.hash(), raft::LogIndex(hash.copied_at())});
  }
  for (internal::MemberCheck& check : *scratch->mutable_member_checks()) {
    batch.member_checks.push_back({check.call_id(), std::move(*check.mutable_change())});
  }
  for (const internal::MemberCheckAnswer& answer : scratch->member_check_answers()) {
    batch.member_check_answers.push_back({answer.call_id(), ErrorFromWire(answer.error())});
  }
  for (internal::PeerQuery& query : *scratch->mutable_queries()) {
    batch.queries.push_back({query.call_id(), query.kind(), std::move(*query.mutable_question())});
  }
  for (internal::PeerQueryAnswer& answer : *scratch->mutable_query_answers()) {
    batch.query_answers.push_back({answer.call_id(), answer.known(), std::move(*answer.mutable_answer())});
  }
  return batch;
}

std::span<char> FrameReader::Space() {
  if (begin_ == end_) {
    begin_ = end_ = 0;
    if (buffer_.size() > kKeepBufferBytes) std::vector<char>().swap(buffer_);
  }
  const size_t chunk = std::min(kReadChunkBytes, kFrameHeaderBytes + max_body_bytes_);
  if (buffer_.size() - end_ < chunk) {
    if (begin_ > 0) std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
    // Doubling follows what has arrived, never what a header announces.
    if (buffer_.size() - end_ < chunk) buffer_.resize(std::max(end_ + chunk, 2 * end_));
  }
  return std::span<char>(buffer_).subspan(end_);
}

absl::StatusOr<std::optional<Frame>> FrameReader::Next() {
  if (end_ - begin_ < kFrameHeaderBytes) return std::nullopt;
  const char* header = buffer_.data() + begin_;
  const size_t length = ReadLittleEndian(header, 4);
  const uint32_t type = static_cast<uint32_t>(ReadLittleEndian(header + 4, 4));
  if (type < static_cast<uint32_t>(FrameType::kHello) ||
      type > static_cast<uint32_t>(FrameType::kSetAnswer)) {
    return absl::InvalidArgumentError(absl::StrCat("frame of unknown type ", type, ": not a cairn member"));
  }
  if (length > max_body_bytes_) {
    return absl::InvalidArgumentError(
        absl::StrCat("frame of ", length, " bytes, allowed are ", max_body_bytes_));
  }
  if (end_ - begin_ < kFrameHeaderBytes + length) return std::nullopt;
  const std::string_view body(header + kFrameHeaderBytes, length);
  if (ReadLittleEndian(header + 8, 8) != Checksum(type, body)) {
    return absl::DataLossError(absl::StrCat("frame of ", length, " bytes with a wrong checksum"));
  }
  begin_ += kFrameHeaderBytes + length;
  return Frame{static_cast<FrameType>(type), body};
}

}  // namespace cairn::server
