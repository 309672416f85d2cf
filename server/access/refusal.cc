#include "server/access/refusal.h"

namespace cairn {

RefusalText DescribeRefusal(const Route* route, const Refusal& refusal) {
  const ErrorInfo& info = InfoOf(refusal.error);
  const std::string text(info.text);
  const std::string with_next_step = text + ": " + std::string(info.next_step);
  if (refusal.error == ClientError::kAuthRequired || refusal.error == ClientError::kCertificateRequired)
    return {info.code, with_next_step, refusal.error};
  if (refusal.error == ClientError::kRateLimit && route != nullptr) {
    // etcd's Go client opens a stream again only after UNAVAILABLE.
    if (route->is_stream) return {GrpcCode::kUnavailable, with_next_step, refusal.error};
    if (route->dialect->has_fixed_texts)
      return {info.code, std::string(InfoOf(ClientError::kTooManyRequests).text), refusal.error};
  }
  if (route != nullptr && route->dialect->has_fixed_texts) return {info.code, text, refusal.error};
  switch (refusal.error) {
    case ClientError::kPermissionDenied:
    case ClientError::kUserNotFound: {
      const bool by_rule = refusal.missing_right.empty() && route != nullptr;
      return {GrpcCode::kPermissionDenied,
              std::string(InfoOf(ClientError::kPermissionDenied).text) + ": " +
                  (route == nullptr ? "the call" : route->name) + " needs " +
                  (by_rule ? std::string(RightOf(route->rule)) : refusal.missing_right),
              refusal.error};
    }
    case ClientError::kUserEmpty:
    case ClientError::kInvalidAuthToken:
    case ClientError::kAuthOldRevision:
    case ClientError::kAuthFailed:
    case ClientError::kNoPasswordUser:
      return {GrpcCode::kUnauthenticated, with_next_step, refusal.error};
    default:
      return {info.code, with_next_step, refusal.error};
  }
}

}  // namespace cairn
