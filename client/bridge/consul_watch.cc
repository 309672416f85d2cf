#include "client/bridge/consul_watch.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/bridge/consul_rights.h"
#include "client/bridge/json_fields.h"
#include "common/http/request_text.h"

namespace cairn::client::bridge {
namespace {

// Each new output of any check ends a query too.
constexpr absl::Duration kQueriesApart = absl::Milliseconds(100);

// Returns the names whose texts differ, and keeps the new texts.
std::set<std::string> TakeDifference(NamedTexts fresh, NamedTexts* known) {
  std::vector<NamedTexts::value_type> differing;
  std::ranges::set_symmetric_difference(fresh, *known, std::back_inserter(differing));
  *known = std::move(fresh);
  std::set<std::string> names;
  for (auto& [name, text] : differing) names.insert(std::move(name));
  return names;
}

}  // namespace

ConsulWatch::ConsulWatch(Servers& servers, bool is_cairn, const std::atomic<bool>& stop)
    : servers_(servers), stop_(stop) {
  if (is_cairn) {
    threads_.emplace_back([this] { WatchCairn(); });
    return;
  }
  threads_.emplace_back([this] { WatchCatalog(); });
  for (const char* state : {"critical", "warning"})
    threads_.emplace_back([this, state] { WatchChecks(state); });
}

ConsulWatch::News ConsulWatch::Take(bool waits) {
  std::unique_lock lock(mutex_);
  if (waits && news_.services.empty() && news_.nodes.empty() && news_.registrations.empty())
    changed_.wait_for(lock, std::chrono::milliseconds(200));
  News taken = std::exchange(news_, {});
  for (const auto& [path, status] : failures_) taken.failure.Update(status);
  return taken;
}

void ConsulWatch::Tell(absl::FunctionRef<void(News&)> change) {
  const std::lock_guard lock(mutex_);
  change(news_);
  changed_.notify_one();
}

void ConsulWatch::Repeat(const std::string& path, const std::function<void(const std::string& body)>& take) {
  std::string index = "0";
  std::optional<size_t> server;
  for (absl::Duration pause; Pause(pause, stop_);) {
    const absl::StatusOr<Answer> answer = servers_.Ask(
        {.path = absl::StrCat(path, "?wait=15s&index=", index), .time_limit = absl::Seconds(25)});
    const absl::Status status =
        !answer.ok() || answer->headers.contains("x-consul-index") ? answer.status() : NotConsul(path);
    {
      const std::lock_guard lock(mutex_);
      failures_[path] = status;
    }
    if (!status.ok()) {
      index = "0";
      pause = absl::Seconds(1);
      continue;
    }
    const auto began = std::chrono::steady_clock::now();
    const std::string next = FormEncoded(answer->headers.at("x-consul-index"));
    if (server.value_or(answer->server) != answer->server)
      Tell([](News& news) { news.has_unknown_change = true; });
    server = answer->server;
    if (std::exchange(index, next) != next) take(answer->body);
    // Large answers are fetched less often.
    pause = std::clamp(4 * absl::FromChrono(std::chrono::steady_clock::now() - began), kQueriesApart,
                       absl::Seconds(1));
  }
}

void ConsulWatch::WatchChecks(const std::string& state) {
  NamedTexts known_of_services, known_of_nodes;
  Repeat("/v1/health/state/" + state, [&](const std::string& body) {
    NamedTexts of_services, of_nodes;
    ParseTaking(body, [&](int depth, const Fields& check) {
      if (depth != 1) return false;
      const std::string service = absl::AsciiStrToLower(TextIn(check, "ServiceName")),
                        node = TextIn(check, "Node");
      // The index shows a check that has passed for a moment.
      std::string text = absl::StrCat(node, "/", TextIn(check, "CheckID"), "/", TextIn(check, "ModifyIndex"));
      (service.empty() ? of_nodes : of_services).emplace(service.empty() ? node : service, std::move(text));
      return true;
    });
    Tell([&](News& news) {
      news.services.merge(TakeDifference(std::move(of_services), &known_of_services));
      news.nodes.merge(TakeDifference(std::move(of_nodes), &known_of_nodes));
    });
  });
}

// The summary is that of Consul's own web pages, so it is only a hint. It has each service's nodes and
// tags.
NamedTexts ConsulWatch::ReadSummary() {
  const absl::StatusOr<Answer> answer =
      servers_.Ask({.path = "/v1/internal/ui/services", .accepts = {403, 404, 501}});
  NamedTexts summary;
  if (!answer.ok()) return summary;
  ParseTaking(answer->body, [&summary](int depth, const Fields& service) {
    if (depth != 1) return false;
    // Consul writes the lists in any order.
    Fields sorted = service;
    // An earlier change of health must not pass for the change of the catalog.
    for (const char* count : {"ChecksPassing", "ChecksWarning", "ChecksCritical"}) sorted.erase(count);
    for (Fields& field : sorted) {
      if (field.is_array()) std::sort(field.begin(), field.end());
    }
    summary.emplace(absl::AsciiStrToLower(TextIn(service, "Name")), TextOf(sorted));
    return true;
  });
  return summary;
}

void ConsulWatch::WatchCatalog() {
  NamedTexts known;
  bool is_first = true;
  Repeat("/v1/catalog/services", [&](const std::string&) {
    std::set<std::string> names = TakeDifference(ReadSummary(), &known);
    Tell([&](News& news) {
      news.may_be_incomplete = true;
      if (std::exchange(is_first, false)) return;
      news.has_unknown_change |= names.empty();
      news.registrations.merge(names);
    });
  });
}

void ConsulWatch::WatchCairn() {
  Repeat("/v1/catalog/changed-services", [this](const std::string& body) {
    const Fields names = ParseWhole(body);
    Tell([&names](News& news) {
      news.has_unknown_change |= !names.is_array();
      if (!names.is_array()) return;
      for (const Fields& name : names) {
        if (name.is_string()) news.registrations.insert(absl::AsciiStrToLower(name.get<std::string>()));
      }
    });
  });
}

}  // namespace cairn::client::bridge
