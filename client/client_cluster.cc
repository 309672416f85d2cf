// The part of Client that is about the cluster rather than its keys.
#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "grpcpp/completion_queue.h"
#include "grpcpp/support/async_stream.h"

namespace cairn::client {
namespace {

// The member flushes before it sends, which may take its time on a slow disk.
constexpr absl::Duration kShortestSnapshotSilence = absl::Seconds(30);

// Reads a stream of snapshot parts, none of which may take longer than `silence`.
class SnapshotReader {
 public:
  SnapshotReader(const Endpoint& endpoint, const std::string& token, bool needs_leader,
                 absl::Duration silence)
      : silence_(silence) {
    AddToken(context_, token);
    context_.AddMetadata("cairn-snapshot-format", "cairn");  // A proxy may replace the user agent.
    if (needs_leader) context_.AddMetadata("hasleader", "true");
    stream_ =
        endpoint.maintenance().PrepareAsyncSnapshot(&context_, etcdserverpb::SnapshotRequest(), &queue_);
    stream_->StartCall(this);
    open_ = Wait();
  }
  ~SnapshotReader() {
    context_.TryCancel();
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  // False: no more parts; Finish says why.
  bool Read(etcdserverpb::SnapshotResponse* part) {
    if (!open_) return false;
    stream_->Read(part, this);
    return Wait();
  }

  grpc::Status Finish() {
    if (silent_) {
      return {grpc::StatusCode::DEADLINE_EXCEEDED,
              absl::StrCat("the member has sent nothing for ", absl::FormatDuration(silence_))};
    }
    stream_->Finish(&end_, this);
    return Wait() ? end_ : grpc::Status(grpc::StatusCode::UNAVAILABLE, "the stream broke off");
  }

 private:
  bool Wait() {
    void* tag = nullptr;
    bool ok = false;
    const auto deadline = std::chrono::system_clock::now() + absl::ToChronoMicroseconds(silence_);
    if (queue_.AsyncNext(&tag, &ok, deadline) == grpc::CompletionQueue::TIMEOUT) {
      silent_ = true;
      return false;
    }
    return ok;
  }

  const absl::Duration silence_;
  bool open_ = false;
  bool silent_ = false;
  grpc::ClientContext context_;
  grpc::Status end_;
  grpc::CompletionQueue queue_;  // drained before what its events refer to
  std::unique_ptr<grpc::ClientAsyncReader<etcdserverpb::SnapshotResponse>> stream_;
};

}  // namespace

absl::StatusOr<etcdserverpb::MemberListResponse> Client::MemberList(bool linearizable) {
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(linearizable);
  return Call<etcdserverpb::MemberListResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.cluster().MemberList(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::MemberAddResponse> Client::MemberAdd(
    const etcdserverpb::MemberAddRequest& request) {
  return Call<etcdserverpb::MemberAddResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.cluster().MemberAdd(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::MemberRemoveResponse> Client::MemberRemove(uint64_t id) {
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(id);
  return Call<etcdserverpb::MemberRemoveResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.cluster().MemberRemove(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::MemberUpdateResponse> Client::MemberUpdate(
    const etcdserverpb::MemberUpdateRequest& request) {
  return Call<etcdserverpb::MemberUpdateResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.cluster().MemberUpdate(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::MemberPromoteResponse> Client::MemberPromote(uint64_t id) {
  etcdserverpb::MemberPromoteRequest request;
  request.set_id(id);
  return Call<etcdserverpb::MemberPromoteResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.cluster().MemberPromote(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::StatusResponse> Client::Status() {
  return Call<etcdserverpb::StatusResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.maintenance().Status(&context, etcdserverpb::StatusRequest(), response);
      });
}

absl::StatusOr<etcdserverpb::AlarmResponse> Client::Alarms() {
  return Call<etcdserverpb::AlarmResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.maintenance().Alarm(&context, etcdserverpb::AlarmRequest(), response);
      });
}

absl::StatusOr<etcdserverpb::AlarmResponse> Client::DisarmAlarms(uint64_t member,
                                                                 etcdserverpb::AlarmType type) {
  etcdserverpb::AlarmRequest request;
  request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_memberid(member);
  request.set_alarm(type);
  return Call<etcdserverpb::AlarmResponse>(CallKind::kWrite,
                                           [&](auto& context, auto& endpoint, auto* response) {
                                             return endpoint.maintenance().Alarm(&context, request, response);
                                           });
}

absl::StatusOr<etcdserverpb::DefragmentResponse> Client::Defragment() {
  return Call<etcdserverpb::DefragmentResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.maintenance().Defragment(&context, etcdserverpb::DefragmentRequest(), response);
      });
}

absl::StatusOr<etcdserverpb::HashKVResponse> Client::HashKv(int64_t revision) {
  etcdserverpb::HashKVRequest request;
  request.set_revision(revision);
  return Call<etcdserverpb::HashKVResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.maintenance().HashKV(&context, request, response);
      });
}

absl::Status Client::MoveLeader(uint64_t target) {
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(target);
  return Run(CallKind::kWrite, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
    etcdserverpb::MoveLeaderResponse response;
    return endpoint.maintenance().MoveLeader(&context, request, &response);
  });
}

absl::Status Client::Snapshot(const OnSnapshotPart& on_part, bool needs_leader) {
  const absl::Duration silence = std::max(options_.timeout, kShortestSnapshotSilence);
  // Each member is asked only once, so it gets its share of the timeout for a slow handshake.
  const absl::Duration connect_limit =
      std::max(options_.connect_timeout, options_.timeout / endpoints_.size());
  absl::Status last, leaderless;
  int new_logins = 0;
  for (size_t asked = 0; asked < endpoints_.size();) {
    const Endpoint& endpoint = endpoints_.current();
    if (endpoint.Connect(std::chrono::system_clock::now() + absl::ToChronoMicroseconds(connect_limit))) {
      const absl::StatusOr<std::string> token = Token();
      if (!token.ok()) return token.status();
      etcdserverpb::SnapshotResponse part;  // outlives the reader, which may still be reading into it
      SnapshotReader reader(endpoint, *token, needs_leader, silence);
      bool begun = false;
      while (reader.Read(&part)) {
        begun = true;
        if (absl::Status taken = on_part(part); !taken.ok()) return taken;
      }
      const grpc::Status finish = reader.Finish();
      if (!begun && login_.ForgetIfRefused(*token, finish) && ++new_logins <= kMaxNewLogins) continue;
      const absl::Status end = ToAbslStatus(finish, /*outcome_unknown=*/false);
      if (begun || end.ok()) return end;  // whatever keeps this member from beginning may not keep the next
      (IsNoLeader(end) ? leaderless : last) = end;
    }
    endpoints_.MoveOnFrom(endpoint);
    ++asked;
  }
  if (last.ok() && leaderless.ok()) return endpoints_.NoConnection(patience());
  // Who is not there does not count; who has a leader and refuses does.
  const bool silent = last.ok() || absl::IsUnavailable(last) || absl::IsDeadlineExceeded(last);
  return silent && !leaderless.ok() ? leaderless : last;
}

absl::StatusOr<v1::ListMembersResponse> Client::ListMembers() {
  return Call<v1::ListMembersResponse>(CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
    return endpoint.admin().ListMembers(&context, v1::ListMembersRequest(), response);
  });
}

absl::StatusOr<v1::AddMemberResponse> Client::AddMember(const v1::AddMemberRequest& request) {
  return Call<v1::AddMemberResponse>(CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
    return endpoint.admin().AddMember(&context, request, response);
  });
}

absl::StatusOr<v1::ReplaceMemberResponse> Client::ReplaceMember(const v1::ReplaceMemberRequest& request) {
  return Call<v1::ReplaceMemberResponse>(CallKind::kWrite,
                                         [&](auto& context, auto& endpoint, auto* response) {
                                           return endpoint.admin().ReplaceMember(&context, request, response);
                                         });
}

absl::StatusOr<v1::GetIntegrityResponse> Client::GetIntegrity() {
  return Call<v1::GetIntegrityResponse>(CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
    return endpoint.admin().GetIntegrity(&context, v1::GetIntegrityRequest(), response);
  });
}

absl::StatusOr<v1::DiagnoseResponse> Client::Diagnose() {
  return Call<v1::DiagnoseResponse>(CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
    return endpoint.admin().Diagnose(&context, v1::DiagnoseRequest(), response);
  });
}

absl::StatusOr<v1::GetUpgradeResponse> Client::GetUpgrade() {
  return Call<v1::GetUpgradeResponse>(CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
    return endpoint.admin().GetUpgrade(&context, v1::GetUpgradeRequest(), response);
  });
}

absl::StatusOr<v1::FinishUpgradeResponse> Client::FinishUpgrade() {
  return Call<v1::FinishUpgradeResponse>(
      CallKind::kRepeatableWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.admin().FinishUpgrade(&context, v1::FinishUpgradeRequest(), response);
      });
}

}  // namespace cairn::client
