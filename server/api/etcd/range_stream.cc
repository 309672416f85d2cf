#include "server/api/etcd/range_stream.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "common/lifetime.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/parse.h"
#include "storage/mvcc/wire.h"

namespace cairn::server {
namespace {

struct ChunkSummary {
  int64_t pairs = 0;
  std::string last_key;
  bool has_more = false;
};

// Removes the field `more` from the body of a chunk. Parsing the body would copy every value.
ChunkSummary TakeChunkSummary(std::string* body) {
  ChunkSummary summary;
  std::string_view rest = *body;
  std::string_view last_pair;
  while (
      rest.starts_with(static_cast<char>(storage::BytesTag(etcdserverpb::RangeResponse::kKvsFieldNumber)))) {
    const std::string_view field = rest;
    rest.remove_prefix(1);
    uint64_t bytes = 0;
    const bool is_whole = storage::ReadVarint(&rest, &bytes) && bytes <= rest.size();
    CAIRN_CHECK(is_whole) << "a chunk of a range ends within a pair";
    rest.remove_prefix(bytes);
    last_pair = field.substr(0, field.size() - rest.size());
    ++summary.pairs;
  }
  if (summary.pairs > 0) summary.last_key = storage::KeyOfEventWire(last_pair);
  summary.has_more = !rest.empty();
  body->resize(body->size() - rest.size());
  return summary;
}

// Returns etcd's refusal of a request whose answer is not simply the keys in their order, or nothing.
std::string_view WhyNotStreamed(const etcdserverpb::RangeRequest& request) {
  if (request.sort_target() != etcdserverpb::RangeRequest::KEY ||
      request.sort_order() == etcdserverpb::RangeRequest::DESCEND) {
    return "RangeStream does not support custom sort orders";
  }
  const bool filters = request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
                       request.min_create_revision() != 0 || request.max_create_revision() != 0;
  return filters ? "RangeStream does not support revision filters" : "";
}

class RangeStream final : public rpc::StreamHandler {
 public:
  RangeStream(DoorContextPtr door, rpc::CallPtr call) : door_(std::move(door)), call_(std::move(call)) {}

  void OnMessage(std::string_view message) override {
    if (std::exchange(has_request_, true)) return;
    if (!ParseRequest(message, &request_))
      return End(GrpcCode::kInternal, "the message is no etcdserverpb.RangeRequest");
    request_.DiscardUnknownFields();
    Kernel& kernel = door_->kernel();
    if (!request_.serializable() && kernel.role() == MemberRole::kLearner)
      return End(ClientError::kNotSupportedForLearner);
    if (const ClientError error = kernel.store_status().Check(request_); error != ClientError::kOk)
      return End(error);
    if (const std::string_view why = WhyNotStreamed(request_); !why.empty())
      return End(GrpcCode::kUnimplemented, why);
    if (request_.count_only()) return CountAndEnd({});
    ReadChunk();
  }

  void OnHalfClose() override {
    if (!has_request_) End(GrpcCode::kInternal, "the call has no etcdserverpb.RangeRequest");
  }

  void OnCancel(rpc::CancelReason) override { is_over_ = true; }

  void OnWritable() override {
    if (std::exchange(waits_for_client_, false)) ReadChunkLater();
  }

 private:
  // Other calls get their turn between two chunks.
  void ReadChunkLater() {
    door_->kernel().loop().Post(lifetime_.Guard([this] {
      if (is_over_) return;
      waits_for_client_ = !call_->writable();
      if (!waits_for_client_) ReadChunk();
    }));
  }

  void ReadChunk() {
    etcdserverpb::RangeRequest chunk = request_;
    if (request_.limit() > 0) chunk.set_limit(request_.limit() - pairs_);
    door_->kernel().RangeChunk(
        call_->caller(), std::move(chunk), last_key_,
        lifetime_.Guard([this](storage::Result&& result) { OnChunk(std::move(result)); }));
  }

  void OnChunk(storage::Result&& result) {
    if (!Accept(result)) return;
    ChunkSummary summary = TakeChunkSummary(&result.body);
    pairs_ += summary.pairs;
    if (!summary.has_more) return SendLast(std::move(result.body), pairs_);
    if (pairs_ == request_.limit()) return CountAndEnd(std::move(result.body));
    last_key_ = std::move(summary.last_key);
    SendChunk(result.body);
    ReadChunkLater();
  }

  // `count` covers the whole range, also beyond the limit.
  void CountAndEnd(std::string last_pairs) {
    etcdserverpb::RangeRequest count = request_;
    count.set_count_only(true);
    last_pairs_ = std::move(last_pairs);
    door_->kernel().Range(call_->caller(), std::move(count),
                          lifetime_.Guard([this](storage::Result&& result) {
                            if (!Accept(result)) return;
                            etcdserverpb::RangeResponse counted;
                            const bool is_parsed = counted.ParseFromString(result.body);
                            CAIRN_CHECK(is_parsed) << "the store's count does not parse";
                            SendLast(std::move(last_pairs_), counted.count());
                          }));
  }

  // Returns false if the call is over. The first read fixes the revision, so later reads need no quorum.
  bool Accept(const storage::Result& result) {
    if (!is_over_ && result.error != ClientError::kOk) End(result.error);
    if (is_over_) return false;
    if (first_revision_ == storage::Revision(0)) first_revision_ = result.revision;
    if (request_.revision() <= 0) request_.set_revision(first_revision_.value());
    request_.set_serializable(true);
    return true;
  }

  void SendLast(std::string body, int64_t count) {
    const bool has_more = !request_.count_only() && count > pairs_;
    body.insert(0, door_->Header(first_revision_).view());
    storage::AppendIntField(&body, etcdserverpb::RangeResponse::kMoreFieldNumber, has_more ? 1 : 0);
    storage::AppendIntField(&body, etcdserverpb::RangeResponse::kCountFieldNumber, count);
    SendChunk(body);
    End(GrpcCode::kOk, {});
  }

  void SendChunk(std::string_view range_response) {
    std::string message;
    storage::AppendMessageField(&message, etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber,
                                range_response);
    call_->Send(std::move(message));
  }

  void End(ClientError error) { End(InfoOf(error).code, InfoOf(error).text); }
  void End(GrpcCode code, std::string_view text) {
    is_over_ = true;
    call_->Finish(code, text);
  }

  const DoorContextPtr door_;
  const rpc::CallPtr call_;
  etcdserverpb::RangeRequest request_;
  storage::Revision first_revision_;  // the store's revision at the first read
  int64_t pairs_ = 0;                 // read so far
  std::string last_key_;              // empty before the first chunk
  std::string last_pairs_;            // the last chunk, while the range is counted
  bool has_request_ = false;
  bool waits_for_client_ = false;
  bool is_over_ = false;
  Lifetime lifetime_;
};

}  // namespace

void RegisterRangeStream(rpc::Server& server, const DoorContextPtr& door) {
  server.AddStream("/etcdserverpb.KV/RangeStream", {Rule::kByRequest, kStreamsAnswer},
                   [door](rpc::CallPtr call) -> std::unique_ptr<rpc::StreamHandler> {
                     if (door->Refused(*call, OnLearner::kServed)) return nullptr;
                     return std::make_unique<RangeStream>(door, std::move(call));
                   });
}

}  // namespace cairn::server
