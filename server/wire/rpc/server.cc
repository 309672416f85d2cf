// The server does not use grpc++. It mostly handles small calls and the fan-out of watches, and grpc++ makes
// a call, a streamed event and an idle stream each cost several times more, whatever its options. Tests call
// this server with grpc++, grpcio, grpc-go and grpc-js.
#include "server/wire/rpc/server.h"

#include <algorithm>
#include <string>

#include "common/check.h"
#include "google/protobuf/descriptor.h"
#include "server/wire/rpc/request_shape.h"
#include "server/wire/rpc/server_core.h"

namespace cairn::rpc {
namespace {

void FinishWith(Call& call, const absl::Status& status) {
  call.Finish(static_cast<GrpcCode>(status.code()), std::string(status.message()));
}

}  // namespace

Server::Server(boost::asio::io_context& loop, const ServerOptions& options)
    : core_(std::make_shared<ServerCore>(loop, options)) {}

Server::~Server() { core_->Close(); }

void Server::AddUnary(std::string_view path, RouteRule rule, UnaryHandler handler) {
  core_->router.Add({std::string(path), std::move(handler), nullptr,
                     Route(std::string(path), Route::Kind::kUnary, rule, *dialect_)});
}

void Server::AddStream(std::string_view path, RouteRule rule, StreamFactory factory) {
  core_->router.Add({std::string(path), nullptr, std::move(factory),
                     Route(std::string(path), Route::Kind::kStream, rule, *dialect_)});
}

void Server::SetHttp1Handler(Http1Handler handler) { core_->http1_handler = std::move(handler); }

void Server::SetHttpService(std::shared_ptr<HttpService> service) { core_->http = std::move(service); }

void Server::Take(wire::Socket socket, std::string_view read_so_far) {
  core_->Take(std::move(socket), read_so_far);
}

std::vector<std::string> Server::ServiceNames() const { return core_->router.ServiceNames(); }

absl::StatusOr<uint16_t> Server::Listen(const std::string& address, uint16_t port,
                                        TcpListener::OnTurnedAway on_turned_away, wire::PortTls tls) {
  return core_->Listen(address, port, std::move(on_turned_away), tls);
}

void Server::SetGate(Gate* gate) { core_->gate = gate; }

void Server::RecheckCalls() { core_->RecheckCalls(); }

void Server::Shutdown(absl::Duration grace, absl::AnyInvocable<void()> done) {
  core_->Shutdown(grace, std::move(done));
}

RequestWorker& Server::request_worker() { return core_->request_worker; }

ServerStats Server::stats() const { return core_->stats; }

std::vector<const Method*> Server::methods() const { return core_->router.Methods(); }

void Server::CheckUnaryMethod(std::string_view path, const google::protobuf::Descriptor* request) {
  std::string name(path.substr(std::min<size_t>(1, path.size())));
  std::replace(name.begin(), name.end(), '/', '.');
  const auto* method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
  CAIRN_CHECK(method != nullptr) << "no proto file linked in has a method " << path;
  CAIRN_CHECK(!method->client_streaming() && !method->server_streaming()) << path << " is a streaming method";
  CAIRN_CHECK(method->input_type() == request)
      << path << " takes " << method->input_type()->full_name() << ", not " << request->full_name();
}

void Server::RefuseUnparsable(Call& call, const google::protobuf::Descriptor* request) {
  FinishWith(call, Unparsable(*request));
}

void Server::ServeLarge(ServerCore& core, CallPtr call, std::string_view bytes,
                        std::unique_ptr<google::protobuf::Message> request,
                        absl::AnyInvocable<void(CallPtr, google::protobuf::Message&)> serve) {
  const google::protobuf::Descriptor* type = request->GetDescriptor();
  if (HasFewFields(bytes, *type)) {
    if (!ParseRequest(bytes, request.get())) return RefuseUnparsable(*call, type);
    return serve(std::move(call), *request);
  }
  google::protobuf::Message* const target = request.get();  // `done` owns it until the worker has finished.
  // `done` also owns the call.
  const Caller caller =
      call->caller().WithHangUpCheck([waiting = call.get()] { return waiting->cancelled(); });
  core.request_worker.Run(
      caller, bytes.size(),
      [bytes = std::string(bytes), type, target, limits = core.shape_limits()] {
        absl::Status status = CheckShape(bytes, *type, limits);
        if (status.ok() && !ParseRequest(bytes, target)) status = Unparsable(*type);
        return status;
      },
      [call = std::move(call), request = std::move(request),
       serve = std::move(serve)](const absl::Status& status) mutable {
        if (!status.ok()) return FinishWith(*call, status);
        if (!call->cancelled()) serve(std::move(call), *request);
      });
}

}  // namespace cairn::rpc
