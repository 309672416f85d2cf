// What an operator asks of a cluster, one call each; the time is what is measured.
#include <string>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/channel.h"
#include "benchmarks/load/workload.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::load {
namespace {

constexpr auto kMaintenancePatience = std::chrono::seconds(120);
constexpr auto kPoll = std::chrono::milliseconds(10);

double Seconds(Clock::duration duration) { return std::chrono::duration<double>(duration).count(); }

// One unary call to the first endpoint.
template <typename Response>
absl::Status CallOnce(const Options& options, std::string_view path,
                      const google::protobuf::MessageLite& request, Response* response) {
  Reactor reactor;
  auto channel = Channel::Connect(reactor, options.endpoints.front(), options.credentials);
  if (!channel.ok()) return channel.status();
  int code = -1;
  (*channel)->Call(path, request.SerializeAsString(), [&](int answered, std::string_view reply) {
    code = answered;
    response->ParseFromArray(reply.data(), static_cast<int>(reply.size()));
    reactor.Stop();
  });
  if (!reactor.Run(Clock::now() + kMaintenancePatience)) return absl::DeadlineExceededError("no answer");
  return code == kOk ? absl::OkStatus() : absl::UnavailableError(absl::StrCat("gRPC status ", code));
}

}  // namespace

absl::Status RunCompact(const Options& options, Meter& meter) {
  etcdserverpb::RangeRequest read;
  read.set_key("no such key");
  etcdserverpb::RangeResponse position;
  absl::Status status = CallOnce(options, "/etcdserverpb.KV/Range", read, &position);
  if (!status.ok()) return status;
  etcdserverpb::CompactionRequest request;
  request.set_revision(position.header().revision());
  request.set_physical(true);
  etcdserverpb::CompactionResponse response;
  const Clock::time_point began = Clock::now();
  status = CallOnce(options, "/etcdserverpb.KV/Compact", request, &response);
  meter.Set("took_s", Seconds(Clock::now() - began));
  return status;
}

absl::Status RunDefragment(const Options& options, Meter& meter) {
  etcdserverpb::DefragmentResponse response;
  const Clock::time_point began = Clock::now();
  const absl::Status status =
      CallOnce(options, "/etcdserverpb.Maintenance/Defragment", etcdserverpb::DefragmentRequest(), &response);
  meter.Set("took_s", Seconds(Clock::now() - began));
  return status;
}

absl::Status RunMemberAdd(const Options& options, Meter& meter) {
  etcdserverpb::MemberAddRequest request;
  request.add_peerurls(options.peer_url);
  etcdserverpb::MemberAddResponse response;
  const absl::Status status = CallOnce(options, "/etcdserverpb.Cluster/MemberAdd", request, &response);
  meter.Set("members", response.members_size());
  return status;
}

absl::Status RunSnapshot(const Options& options, Meter& meter) {
  Reactor reactor;
  auto channel = Channel::Connect(reactor, options.endpoints.front(), options.credentials);
  if (!channel.ok()) return channel.status();
  uint64_t bytes = 0;
  uint64_t remaining = 1;
  int code = -1;
  etcdserverpb::SnapshotResponse part;
  const Clock::time_point began = Clock::now();
  const Channel::StreamId stream = (*channel)->OpenStream(
      "/etcdserverpb.Maintenance/Snapshot",
      [&](std::string_view message) {
        part.ParseFromArray(message.data(), static_cast<int>(message.size()));
        bytes += part.blob().size();
        remaining = part.remaining_bytes();
      },
      [&](int ended) {
        code = ended;
        reactor.Stop();
      });
  (*channel)->Send(stream, etcdserverpb::SnapshotRequest().SerializeAsString(), /*is_last=*/true);
  if (!reactor.Run(began + kMaintenancePatience))
    return absl::DeadlineExceededError("the snapshot does not end");
  meter.Set("took_s", Seconds(Clock::now() - began));
  meter.Set("mib", static_cast<double>(bytes) / (1 << 20));
  if (code != kOk) return absl::UnavailableError(absl::StrCat("gRPC status ", code));
  return remaining == 0 ? absl::OkStatus() : absl::DataLossError("the snapshot ended early");
}

absl::Status RunHasAll(const Options& options, Meter& meter) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string("\0", 1));
  request.set_range_end(std::string("\0", 1));
  request.set_count_only(true);
  request.set_serializable(true);
  const Clock::time_point deadline = Clock::now() + kMaintenancePatience;
  std::string last;
  while (Clock::now() < deadline) {
    etcdserverpb::RangeResponse response;
    const absl::Status status = CallOnce(options, "/etcdserverpb.KV/Range", request, &response);
    last = status.ok() ? absl::StrCat("it has ", response.count(), " of ", options.keys) : status.ToString();
    if (status.ok() && response.count() >= static_cast<int64_t>(options.keys)) {
      meter.Set("monotonic_s", Seconds(Clock::now().time_since_epoch()));
      return absl::OkStatus();
    }
    Reactor().Run(Clock::now() + kPoll);
  }
  return absl::DeadlineExceededError("it does not get all keys: " + last);
}

}  // namespace cairn::load
