#include <condition_variable>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "boost/asio/post.hpp"
#include "client/agent/checks/probe.h"
#include "common/crypto/system_authorities.h"
#include "common/file.h"
#include "grpcpp/generic/generic_stub.h"
#include "grpcpp/grpcpp.h"
#include "grpcpp/impl/codegen/proto_utils.h"
#include "proto/grpc/health.pb.h"

namespace cairn::agent {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

// A channel of its own each time: an old one would remember that nobody was there, and not look again.
std::shared_ptr<grpc::Channel> Connect(const CheckConfig& check) {
  const bool v6 = check.host.find(':') != std::string::npos;
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
  if (check.tls && !check.tls_server_name.empty()) arguments.SetSslTargetNameOverride(check.tls_server_name);
  if (check.tls && check.tls_skip_verify) {
    grpc::experimental::TlsChannelCredentialsOptions options;
    options.set_verify_server_certs(false);
    options.set_check_call_host(false);
    options.set_certificate_verifier(std::make_shared<grpc::experimental::NoOpCertificateVerifier>());
    credentials = grpc::experimental::TlsCredentials(options);
  } else if (check.tls) {
    credentials = grpc::SslCredentials({.pem_root_certs = ReadWholeFile(SystemAuthoritiesFile()).bytes,
                                        .pem_private_key = "",
                                        .pem_cert_chain = ""});
  }
  return grpc::CreateCustomChannel(
      absl::StrCat(v6 ? absl::StrCat("[", check.host, "]") : check.host, ":", check.port), credentials,
      arguments);
}

CheckResult JudgeGrpc(const grpc::Status& status, const HealthCheckResponse& response) {
  if (!status.ok()) {
    return {CheckResult::Outcome::kFailing,
            absl::StrCat("health check failed with code ", static_cast<int>(status.error_code()), ": ",
                         status.error_message())};
  }
  const bool serving = response.status() == HealthCheckResponse::SERVING;
  return {serving ? CheckResult::Outcome::kPassing : CheckResult::Outcome::kFailing,
          absl::StrCat("it says ", HealthCheckResponse::ServingStatus_Name(response.status()))};
}

// The answer comes on a thread of grpc++'s.
class GrpcProbe final : public Probe {
 public:
  GrpcProbe(boost::asio::io_context& io, const CheckConfig& check, Done done)
      : io_(io), done_(std::make_shared<Done>(std::move(done))), stub_(Connect(check)) {
    request_.set_service(check.path);
    context_.set_deadline(absl::ToChronoTime(absl::Now() + check.timeout));
    stub_.UnaryCall(&context_, "/grpc.health.v1.Health/Check", grpc::StubOptions(), &request_, &response_,
                    [this](const grpc::Status& status) { Answered(status); });
  }

  ~GrpcProbe() override {
    *done_ = nullptr;
    context_.TryCancel();
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return has_ended_; });
  }

 private:
  void Answered(const grpc::Status& status) {
    boost::asio::post(io_, [done = done_, result = JudgeGrpc(status, response_)] {
      if (*done) std::exchange(*done, nullptr)(result);
    });
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
    ended_.notify_all();
  }

  boost::asio::io_context& io_;
  const std::shared_ptr<Done> done_;  // called and emptied on the io_context's thread alone
  grpc::TemplatedGenericStub<HealthCheckRequest, HealthCheckResponse> stub_;
  grpc::ClientContext context_;
  HealthCheckRequest request_;
  HealthCheckResponse response_;
  std::mutex mutex_;
  std::condition_variable ended_;
  bool has_ended_ = false;
};

}  // namespace

std::unique_ptr<Probe> StartGrpcProbe(boost::asio::io_context& io, const CheckConfig& check,
                                      Probe::Done done) {
  return std::make_unique<GrpcProbe>(io, check, std::move(done));
}

}  // namespace cairn::agent
