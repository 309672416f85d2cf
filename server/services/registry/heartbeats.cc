// Heartbeats: most are a keep-alive of the instance's lease and change nothing. One that names another state,
// or comes for an instance whose TTL has run out, becomes a command.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "proto/internal/registry.pb.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

using cairn::v1::HeartbeatResponse;
using storage::LeaseId;

namespace {

absl::Status CheckReportOfCheck(const cairn::v1::Heartbeat& heartbeat) {
  absl::Status status = CheckIdOfCheck(heartbeat.check());
  if (!status.ok() || heartbeat.state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED) return status;
  return absl::InvalidArgumentError(
      absl::StrCat("it names the check ", heartbeat.check(), " and no state: give the state that it is in"));
}

}  // namespace

// One call until its answer; kept alive by what is under way for it.
class RegistryService::HeartbeatCall : public std::enable_shared_from_this<RegistryService::HeartbeatCall> {
 public:
  HeartbeatCall(RegistryService& service, const Caller& caller, cairn::v1::HeartbeatRequest request,
                Done<HeartbeatResponse> done)
      : service_(service),
        caller_(caller),
        alive_(service.alive_),
        request_(std::move(request)),
        done_(std::move(done)) {
    not_found_.resize(request_.heartbeats_size());
  }

  void Start() {
    Begin();
    for (int i = 0; i < request_.heartbeats_size(); ++i) {
      if (!Handle(i)) unsure_.push_back(i);
    }
    if (!unsure_.empty()) LookAgain();
    End();
  }

 private:
  // Between the two something is under way.
  void Begin() { ++under_way_; }
  void End() {
    if (--under_way_ == 0) Answer();
  }

  const CatalogInstance* Find(int i) const {
    const cairn::v1::InstanceId& id = request_.heartbeats(i).instance();
    return service_.catalog_.FindInstance(NamespaceOrDefault(id.namespace_()), id.service(), id.id());
  }

  // A heartbeat without a generation also means a registration that this member had not applied yet.
  bool MeansLaterGeneration(int i, int64_t tried) const {
    const CatalogInstance* instance = Find(i);
    return request_.heartbeats(i).instance().generation() == 0 && instance != nullptr &&
           instance->shown.generation() > tried;
  }

  // False: this member may simply not have heard of it yet.
  bool Handle(int i) {
    const cairn::v1::Heartbeat& heartbeat = request_.heartbeats(i);
    const CatalogInstance* instance = Find(i);
    if (instance == nullptr) return false;
    const int64_t generation = heartbeat.instance().generation();
    if (generation > instance->shown.generation()) return false;
    if (generation != 0 && generation < instance->shown.generation()) {
      not_found_[i] = true;
      const IdConflicts::Conflict* conflict =
          service_.conflicts_.OnOutdatedHeartbeat(instance->shown, service_.kernel_.loop().Now());
      if (conflict != nullptr && service_.on_conflict_ != nullptr) service_.on_conflict_(*conflict);
      return true;
    }
    // What is called below may change the catalog, and with it what `instance` points to.
    const int64_t current = instance->shown.generation();
    int64_t lease = instance->lease;
    bool expired = instance->shown.expired();
    cairn::v1::InstanceState reported = instance->reported;
    if (!heartbeat.check().empty()) {
      const auto& checks = instance->ttl_checks;
      const auto check = std::find_if(checks.begin(), checks.end(), [&](const CatalogTtlCheck& one) {
        return one.id == heartbeat.check();
      });
      if (check == checks.end()) return false;
      lease = check->lease;
      expired = lease == 0;
      reported = check->reported;
    }
    const bool other_state =
        heartbeat.state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED && heartbeat.state() != reported;
    if (other_state || expired) Report(i, current, /*renew=*/expired);
    if (lease != 0 && !expired) KeepAlive(i, lease, current);
    return true;
  }

  void KeepAlive(int i, int64_t lease, int64_t generation) {
    Begin();
    // The caller has service write on the instance, and needs no right on the lease.
    service_.kernel_.LeaseKeepAlive(member_, LeaseId(lease),
                                    [self = shared_from_this(), i, generation](LeaseTime time) {
                                      const bool gone = time.error == ClientError::kLeaseNotFound ||
                                                        (time.error == ClientError::kOk && time.ttl_s <= 0);
                                      if (gone && *self->alive_) {
                                        // Its TTL has run out, or it was replaced or removed, and this member
                                        // does not know yet. What is the case is decided where the command is
                                        // applied: behind whatever ended the lease.
                                        self->Report(i, generation, /*renew=*/true);
                                      } else if (time.error != ClientError::kOk) {
                                        self->error_ = time.error;
                                      }
                                      self->End();
                                    });
  }

  // `renew`: and then the lease that the instance has by then. Where another heartbeat has revived it, this
  // one changes nothing, and would promise more than is left.
  void Report(int i, int64_t generation, bool renew = false) {
    const cairn::v1::Heartbeat& heartbeat = request_.heartbeats(i);
    internal::RegistryCommand command;
    internal::InstanceReport* report = command.mutable_report();
    report->mutable_key()->set_namespace_(std::string(NamespaceOrDefault(heartbeat.instance().namespace_())));
    report->mutable_key()->set_service(heartbeat.instance().service());
    report->mutable_key()->set_id(heartbeat.instance().id());
    report->mutable_key()->set_generation(generation);
    report->set_state(heartbeat.state());
    report->set_note(heartbeat.note());
    report->set_check(heartbeat.check());
    ++service_.counted_.reports;
    Begin();
    service_.pacer_.Propose(caller_, std::move(command),
                            [self = shared_from_this(), i, generation, renew](storage::Result&& result) {
                              if (result.error == ClientError::kInstanceReplaced && *self->alive_ &&
                                  self->MeansLaterGeneration(i, generation)) {
                                if (!self->Handle(i)) self->not_found_[i] = true;
                              } else if (result.error == ClientError::kInstanceNotFound ||
                                         result.error == ClientError::kInstanceReplaced) {
                                self->not_found_[i] = true;
                              } else if (result.error != ClientError::kOk) {
                                self->error_ = result.error;
                              } else if (renew && *self->alive_ && !self->Handle(i)) {
                                self->not_found_[i] = true;
                              }
                              self->End();
                            });
  }

  void LookAgain() {
    Begin();
    cairn::v1::ReadOptions linearizable;
    service_.Barrier(caller_, linearizable, [self = shared_from_this()](auto header) {
      if (!header.ok()) {
        self->status_ = header.status();
      } else {
        for (const int i : self->unsure_) {
          if (!self->Handle(i)) self->not_found_[i] = true;
        }
      }
      self->End();
    });
  }

  void Answer() {
    if (!*alive_) return done_(TableFeed::Stopping());
    if (status_.ok()) status_ = ServiceStatusOf(error_);
    if (!status_.ok()) return done_(status_);
    HeartbeatResponse response;
    *response.mutable_header() = service_.answerer_.Header(service_.catalog_.revision());
    for (size_t i = 0; i < not_found_.size(); ++i) {
      if (not_found_[i]) response.add_not_found(static_cast<uint32_t>(i));
    }
    service_.counted_.heartbeats_not_found += response.not_found_size();
    done_(std::move(response));
  }

  RegistryService& service_;
  const Caller caller_;
  const Caller member_ = MemberKernel::own().OnBehalfOf(caller_);
  const std::shared_ptr<bool> alive_;
  const cairn::v1::HeartbeatRequest request_;
  Done<HeartbeatResponse> done_;
  std::vector<bool> not_found_;
  std::vector<int> unsure_;
  size_t under_way_ = 0;
  ClientError error_ = ClientError::kOk;  // one of them: the client sends the heartbeats again
  absl::Status status_;
};

void RegistryService::Heartbeat(const Caller& caller, v1::HeartbeatRequest request,
                                Done<HeartbeatResponse> done) {
  absl::Status status = feed_.CheckServing();
  const int count = request.heartbeats_size();
  if (status.ok() && (count < 1 || count > registry_limits::kHeartbeats)) {
    status = absl::InvalidArgumentError(absl::StrCat("heartbeats has ", count, " elements: give 1 to ",
                                                     registry_limits::kHeartbeats, " in one call"));
  }
  for (int i = 0; i < count && status.ok(); ++i) {
    const cairn::v1::Heartbeat& heartbeat = request.heartbeats(i);
    if (heartbeat.state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED)
      status = CheckState("state", heartbeat.state());
    if (status.ok() && !heartbeat.note().empty()) status = CheckNote(heartbeat.note());
    if (status.ok() && !heartbeat.check().empty()) status = CheckReportOfCheck(heartbeat);
    if (!status.ok()) {
      status =
          absl::InvalidArgumentError(absl::StrCat("heartbeats[", i, "]: ", std::string(status.message())));
    }
  }
  if (!status.ok()) return done(status);
  // Until the catalog has been read nobody is known.
  cairn::v1::ReadOptions any;
  any.set_stale(true);
  if (!feed_.ready()) {
    return Barrier(caller, any,
                   [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
                     if (!header.ok()) return done(header.status());
                     Heartbeat(caller, std::move(request), std::move(done));
                   });
  }
  for (const cairn::v1::Heartbeat& heartbeat : request.heartbeats()) {
    if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, heartbeat.instance()), &RegistryService::Heartbeat,
                   request, done))
      return;
  }
  counted_.heartbeats += count;
  heartbeats_.Add(caller.address(),
                  [call = std::make_shared<HeartbeatCall>(*this, caller, std::move(request),
                                                          std::move(done))] { call->Start(); });
}

}  // namespace cairn::server
