// What a handler sees of an HTTP request, and what it answers. No HTTP library or version shows here.
//
// Thread safety: value types.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_MESSAGE_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_MESSAGE_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::server {

struct HttpRequest {
  std::string method;  // as sent: "GET"
  std::string path;    // decoded, without the query
  std::string below;   // what a path of the router's that ends with "*" has left of it
  // In order of appearance, decoded; a name without "=" has an empty value.
  std::vector<std::pair<std::string, std::string>> query;
  std::vector<std::pair<std::string, std::string>> headers;  // names in lower case
  std::string body;
  std::string peer;  // "127.0.0.1:40312"

  // The first value of a query parameter or header, or nullptr.
  const std::string* Query(std::string_view name) const;
  const std::string* Header(std::string_view name) const;
  // The parameter has this value at least once.
  bool QueryHas(std::string_view name, std::string_view value) const;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;  // further ones
  std::shared_ptr<const std::string> shared_body = nullptr;  // If it is set, it is sent instead of `body`.

  const std::string& content() const { return shared_body != nullptr ? *shared_body : body; }
  static HttpResponse Text(int status, std::string body) {
    HttpResponse response;
    response.status = status;
    response.body = std::move(body);
    return response;
  }
};

// Splits a request target ("/health?exclude=NOSPACE", or a whole URL) into path and query, decoding both.
// False: it is not well formed (a bad escape, a NUL in the path, no leading slash).
bool ParseTarget(std::string_view target, HttpRequest* request);
// "name=value&…", of a target or as a form in a body, into the query. False: it is none.
bool ParseQuery(std::string_view text, HttpRequest* request);

// Replaces each run of slashes with one.
std::string MergeSlashes(std::string_view path);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_MESSAGE_H_
