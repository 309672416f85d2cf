#include "server/wire/http/http_router.h"

#include <utility>

#include "common/check.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {

void HttpRouter::Add(const std::string& method, std::string path, RouteRule rule, HttpHandler handler,
                     size_t max_body_bytes) {
  Route route{
      std::move(handler), max_body_bytes, {method + " " + path, cairn::Route::Kind::kHttp, rule, *dialect_}};
  auto* paths = &exact_;
  if (path.ends_with("/*")) {
    path.pop_back();
    paths = &below_;
  }
  const bool added = (*paths)[path].emplace(method, std::move(route)).second;
  CAIRN_CHECK(added) << method << " " << path << " is registered twice";
}

HttpRouter::Found HttpRouter::Find(std::string_view path) const {
  if (const auto found = exact_.find(path); found != exact_.end()) return {&found->second, path.size()};
  for (size_t slash = path.rfind('/'); slash != std::string_view::npos;
       slash = slash == 0 ? std::string_view::npos : path.rfind('/', slash - 1)) {
    if (const auto found = below_.find(path.substr(0, slash + 1)); found != below_.end())
      return {&found->second, slash + 1};
  }
  return {};
}

const HttpRouter::Route* HttpRouter::RouteOf(const Methods& methods, std::string_view method) {
  const auto found = methods.find(method == "HEAD" ? std::string_view("GET") : method);
  return found == methods.end() ? nullptr : &found->second;
}

void HttpRouter::MendPath(HttpRequest& request) const {
  if (request.path.find("//") == std::string::npos || (request.method != "GET" && request.method != "HEAD") ||
      Find(request.path).methods != nullptr)
    return;
  std::string merged = MergeSlashes(request.path);
  const cairn::Route* route = AccessOf(request.method, merged);
  if (route != nullptr && route->dialect->merges_slashes) request.path = std::move(merged);
}

size_t HttpRouter::MaxBodyBytes(std::string_view method, std::string_view path) const {
  const Found found = Find(path);
  const Route* route = found.methods == nullptr ? nullptr : RouteOf(*found.methods, method);
  return route == nullptr ? kDefaultMaxBodyBytes : route->max_body_bytes;
}

const cairn::Route* HttpRouter::AccessOf(std::string_view method, std::string_view path) const {
  const Found found = Find(path);
  const Route* route = found.methods == nullptr ? nullptr : RouteOf(*found.methods, method);
  return route == nullptr ? nullptr : &route->access;
}

void HttpRouter::Serve(HttpRequest& request, HttpReply reply) const {
  const Found found = Find(request.path);
  if (found.methods == nullptr) {
    if (errors_ == Errors::kText) return reply(HttpResponse::Text(404, "404 page not found\n"));
    return reply(JsonError(absl::NotFoundError("there is nothing at " + request.path),
                           "see docs/protocols/http.md for the paths that there are"));
  }
  if (const Route* route = RouteOf(*found.methods, request.method)) {
    request.below = request.path.substr(found.below);
    reply.TimeInto(times_);
    return route->handler(request, std::move(reply));
  }
  std::string allow;
  for (const auto& [method, handler] : *found.methods) {
    allow += (allow.empty() ? "" : ", ") + method;
    if (method == "GET") allow += ", HEAD";
  }
  HttpResponse refused = HttpResponse::Text(405, "Method Not Allowed\n");
  if (errors_ == Errors::kJson) {
    refused = JsonError(405, absl::UnimplementedError(request.method + " is not served at " + request.path),
                        "use " + allow);
  }
  refused.headers.emplace_back("allow", std::move(allow));
  reply(std::move(refused));
}

std::vector<std::pair<std::string, std::string>> HttpRouter::Routes() const {
  std::vector<std::pair<std::string, std::string>> routes;
  for (const auto& [path, methods] : exact_) {
    for (const auto& [method, route] : methods) routes.emplace_back(method, path);
  }
  for (const auto& [path, methods] : below_) {
    for (const auto& [method, route] : methods) routes.emplace_back(method, path + "*");
  }
  return routes;
}

}  // namespace cairn::server
