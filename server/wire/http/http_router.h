// Which handler serves which method and path of an HTTP door.
//
// Thread safety: none; filled before the server runs, then only read, on the core loop's thread.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_ROUTER_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_ROUTER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/access/route.h"
#include "server/wire/http/http_message.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// `request` is valid during the call only; the reply may be kept.
using HttpHandler = std::function<void(const HttpRequest& request, HttpReply reply)>;

class HttpRouter {
 public:
  static constexpr size_t kDefaultMaxBodyBytes = 64 << 10;

  // How paths and methods that nobody serves are answered.
  enum class Errors { kText, kJson };
  explicit HttpRouter(Errors errors = Errors::kText) : errors_(errors) {}

  // The routes that are added from now on have this dialect.
  void UseDialect(const Dialect& dialect) { dialect_ = &dialect; }

  // `path` is exact, or ends with "/*" and then serves every path below it that nothing more exact serves:
  // HttpRequest::below is the rest. A handler of GET serves HEAD too: the body is left out for it. Each pair
  // of method and path once.
  void Add(const std::string& method, std::string path, RouteRule rule, HttpHandler handler,
           size_t max_body_bytes = kDefaultMaxBodyBytes);

  // Applies Dialect::merges_slashes to a request that no route serves. Call it before the functions below.
  void MendPath(HttpRequest& request) const;

  // Calls the handler, or answers 404, or 405 with the methods that there are. Fills in `below`.
  void Serve(HttpRequest& request, HttpReply reply) const;

  // Null if no handler serves the request. Valid as long as the router.
  const cairn::Route* AccessOf(std::string_view method, std::string_view path) const;

  // What a request's body may have.
  size_t MaxBodyBytes(std::string_view method, std::string_view path) const;
  Errors errors() const { return errors_; }
  // The handlers' times, without streams and requests that wait for a change.
  const rpc::CallTimes& times() const { return *times_; }

  // All pairs of method and path, as added.
  std::vector<std::pair<std::string, std::string>> Routes() const;

 private:
  struct Route {
    HttpHandler handler;
    size_t max_body_bytes = 0;
    cairn::Route access;
  };
  using Methods = std::map<std::string, Route, std::less<>>;
  struct Found {
    const Methods* methods = nullptr;
    size_t below = 0;  // where the rest of the path begins
  };
  Found Find(std::string_view path) const;
  static const Route* RouteOf(const Methods& methods, std::string_view method);

  Errors errors_;
  const Dialect* dialect_ = &kCairnDialect;
  std::map<std::string, Methods, std::less<>> exact_;
  std::map<std::string, Methods, std::less<>> below_;  // by prefix, its last slash included
  // Replies can outlive the router.
  std::shared_ptr<rpc::CallTimes> times_ = std::make_shared<rpc::CallTimes>();
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_ROUTER_H_
