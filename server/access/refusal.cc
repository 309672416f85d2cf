#include "server/access/refusal.h"

namespace cairn {

RefusalText DescribeRefusal(const Route& route, ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  const std::string text(info.text);
  const std::string with_next_step = text + ": " + std::string(info.next_step);
  if (error == ClientError::kAuthRequired) return {info.code, with_next_step};
  if (route.api == Api::kEtcd) return {info.code, text};  // etcd's clients compare the whole text.
  if (error != ClientError::kPermissionDenied && error != ClientError::kUserNotFound) {
    return {GrpcCode::kUnauthenticated, with_next_step};
  }
  return {GrpcCode::kPermissionDenied,
          std::string(InfoOf(ClientError::kPermissionDenied).text) + ": " + route.name + " needs role root"};
}

}  // namespace cairn
