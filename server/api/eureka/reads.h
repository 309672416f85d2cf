// Eureka's reads. They use this member's data, also without a quorum.
//
// Thread safety: the core loop's thread.
// Lifetime:      the context and the worker outlive it.
#ifndef CAIRN_SERVER_API_EUREKA_READS_H_
#define CAIRN_SERVER_API_EUREKA_READS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/lifetime.h"
#include "server/api/eureka/answer.h"
#include "server/api/eureka/view.h"
#include "server/api/shared/protocol.h"
#include "server/api/shared/shared_answers.h"
#include "server/loop/ports.h"

namespace cairn::server::eureka {

inline size_t PrepareForSharing(Document& document) { return document.gzip.size(); }

class Reads {
 public:
  Reads(const ApiContext& context, rpc::RequestWorker& worker, absl::Duration delta_retention);

  // Keeps the view up to date from now on, also while nobody reads. A client that arrives from a failed
  // member needs the recent removals, and would otherwise have to fetch the full list.
  void Follow();

  void GetApplications(const HttpRequest& request, HttpReply reply);
  void GetDelta(const HttpRequest& request, HttpReply reply);
  // Serves "APP" and "APP/ID".
  void GetApplication(const HttpRequest& request, HttpReply reply);
  void GetInstance(const HttpRequest& request, HttpReply reply);
  void GetVip(const HttpRequest& request, HttpReply reply);
  void GetSecureVip(const HttpRequest& request, HttpReply reply);

  // Returns the services whose names equal the application's in any case, as in Application::services. Call
  // it only after a barrier of the registry.
  std::vector<std::string> ServicesOf(const std::string& application);

  void AddMetrics(MetricFamilies* out) const;

 private:
  struct Call {
    Question question;
    HttpReply reply;
    bool accepts_gzip;
    bool is_authorized;
    size_t max_render_bytes;  // in one iteration of the loop
    uint64_t age_ms = 0;      // of this member's data
    std::optional<Visible> visible = std::nullopt;
  };

  bool IsViewCurrent() const { return view_ != nullptr && view_->IsCurrent(); }
  void Begin(Question question, const HttpRequest& request, HttpReply reply);
  // Brings the view up to date, and then answers.
  void Refresh(Call call);
  void Update();
  void Authorize(Call call);
  void Answer(Call call);
  void Send(Document answer, Call call);
  void WaitForChange();

  const ApiContext& context_;
  Loop& loop_;
  rpc::RequestWorker& worker_;
  const absl::Duration delta_retention_;
  std::unique_ptr<View> view_;  // null before the first update
  // The answers of the view in its current state, by question and Visible::id().
  SharedAnswers<Document> answers_;
  size_t inflating_bytes_ = 0;
  std::unique_ptr<Timer> pause_;
  std::unique_ptr<Registry::Wait> wait_;
  uint64_t reads_ = 0;
  uint64_t rendered_ = 0;
  Lifetime lifetime_;
};

// Splits "APP" or "APP/ID", with or without a final slash. An id may contain slashes.
std::pair<std::string, std::string> SplitAppAndId(std::string_view path);

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_READS_H_
