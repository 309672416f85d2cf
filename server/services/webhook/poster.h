// Posts events to receivers, on a thread of its own. It signs them by the Standard Webhooks specification,
// and follows no redirect.
//
// Thread safety: the core loop's thread.
// Lifetime:      the loop outlives it. The destructor drops the posts under way.
#ifndef CAIRN_SERVER_SERVICES_WEBHOOK_POSTER_H_
#define CAIRN_SERVER_SERVICES_WEBHOOK_POSTER_H_

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "server/loop/ports.h"
#include "server/services/journal/journal_query.h"
#include "server/services/webhook/receivers_file.h"

namespace cairn::server {

class Poster {
 public:
  struct Batch {
    std::shared_ptr<const Receiver> receiver;
    std::vector<JournalRecordPtr> records;
    absl::Duration time_limit = absl::Seconds(15);  // of each post
    std::shared_ptr<std::atomic<bool>> is_cancelled = std::make_shared<std::atomic<bool>>(false);
  };
  struct Outcome {
    size_t delivered = 0;  // The receiver has accepted so many of the first records.
    std::string problem = {};
    absl::Duration retry_after = absl::ZeroDuration();  // as the receiver has asked
    bool limits_rate = false;
  };

  explicit Poster(Loop& loop);
  ~Poster();

  // Posts one record after the other, until one fails or a second has passed. The thread starts with the
  // first call.
  void Post(Batch batch, absl::AnyInvocable<void(Outcome)> done);

 private:
  class Worker;

  Loop& loop_;
  std::unique_ptr<Worker> worker_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_WEBHOOK_POSTER_H_
