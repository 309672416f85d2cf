// The C++ client of test_languages.py. xds_clients.py describes its input and output.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "grpcpp/create_channel.h"
#include "grpcpp/generic/generic_stub.h"

namespace {

struct Call {
  std::string id;
  grpc::ClientContext context;
  grpc::ByteBuffer request;
  grpc::ByteBuffer response;
};

void Print(const Call& call, const grpc::Status& status) {
  std::string text = status.error_message();
  std::replace(text.begin(), text.end(), '\n', ' ');
  grpc::Slice answer;
  if (status.ok() && call.response.DumpToSingleSlice(&answer).ok()) text.assign(answer.begin(), answer.end());
  static std::mutex mutex;
  const std::lock_guard<std::mutex> lock(mutex);
  std::cout << call.id << ' ' << status.error_code() << ' ' << text << '\n' << std::flush;
}

}  // namespace

int main() {
  std::cin.tie(nullptr);  // Otherwise each read would flush std::cout without the lock.
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels;
  std::string id;
  std::string target;
  std::string method;
  std::string key;
  int seconds = 0;
  while (std::cin >> id >> target >> method >> key >> seconds) {
    std::shared_ptr<grpc::Channel>& channel = channels[target];
    if (channel == nullptr) channel = grpc::CreateChannel(target, grpc::InsecureChannelCredentials());
    const auto call = std::make_shared<Call>();
    call->id = id;
    call->context.AddMetadata("cairn-key", key);
    call->context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(seconds));
    const grpc::Slice request(key);
    call->request = grpc::ByteBuffer(&request, 1);
    grpc::GenericStub(channel).UnaryCall(&call->context, "/" + method, {}, &call->request, &call->response,
                                         [call](const grpc::Status& status) { Print(*call, status); });
  }
  std::_Exit(0);  // Calls may still run.
}
