// Answers Events.ListEvents: it searches the journal, waits for new events, and shows only what the caller
// may read.
//
// Thread safety: the core loop's thread.
// Lifetime:      the kernel and the journal outlive it.
#ifndef CAIRN_SERVER_API_EVENTS_EVENT_LISTS_H_
#define CAIRN_SERVER_API_EVENTS_EVENT_LISTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/services/journal/journal.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

class EventLists {
 public:
  EventLists(Kernel& kernel, Journal& journal);

  void List(rpc::CallPtr call, const v1::ListEventsRequest& request);
  void Stop();

 private:
  struct Listing {
    rpc::CallPtr call;
    JournalQuery query;  // for the next page of the journal
    size_t limit;
    std::vector<JournalRecordPtr> found = {};  // in the query's order
    std::optional<JournalMarks> present = {};  // when the search began
    Holding place = {};                        // of a call that may wait
    std::unique_ptr<Timer> wait = nullptr;     // null once its time is over
    bool is_reading = false;
  };

  void Read(uint64_t number);
  void OnPage(uint64_t number, const JournalPage& page);
  void Answer(uint64_t number, bool has_more);

  Kernel& kernel_;
  Journal& journal_;
  std::map<uint64_t, Listing> listings_;
  uint64_t last_number_ = 0;
  size_t searches_ = 0;  // at the journal's thread, also those whose callers have left
  bool is_stopped_ = false;
  std::unique_ptr<Timer> news_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_EVENTS_EVENT_LISTS_H_
