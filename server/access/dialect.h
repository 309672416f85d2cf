// How the clients of one API present a token, and how they expect a refusal to be worded.
//
// Thread safety: constant data.
#ifndef CAIRN_SERVER_ACCESS_DIALECT_H_
#define CAIRN_SERVER_ACCESS_DIALECT_H_

#include <string_view>

namespace cairn {

namespace server {
struct HttpResponse;
}  // namespace server

struct RefusalText;
struct Route;

struct Dialect {
  std::string_view name;  // in audit events and in `cairn auth callers`
  // The clients compare the whole text of an error, so a refusal names neither the right nor a next step.
  bool has_fixed_texts = false;
  std::string_view token_parameter = {};  // An HTTP request may carry its token in this query parameter.
  // Each of these may rewrite `response`, which arrives as cairn's own JSON error.
  void (*reword_refusal)(const Route&, const RefusalText&, server::HttpResponse* response) = nullptr;
  void (*reword_unavailable)(const Route&, std::string_view why, server::HttpResponse* response) = nullptr;
  // The clients give up a lock after one failed read, so the limit of a user delays reads and never refuses
  // them.
  bool serves_late_reads = false;
  // A GET with doubled slashes reaches the route too, because the imitated server redirects it there.
  bool merges_slashes = false;
};

inline constexpr Dialect kCairnDialect{"cairn"};

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_DIALECT_H_
