// A watch hub over a store in memory, and what one stream gets from it.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_WATCH_HUB_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_WATCH_HUB_FIXTURE_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/core/watch/watch_hub.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/core/watch/fake_sink.h"
#include "tests/unit/server/core/watch/fake_store.h"

namespace cairn::server {

inline const std::string kFromKey("\0", 1);

// A response in a line, as in the names of these tests: "rev=3 id=0: PUT a@3=x DEL b@3".
inline std::string Show(const etcdserverpb::WatchResponse& response) {
  std::string text = absl::StrCat("rev=", response.header().revision(), " id=", response.watch_id());
  if (response.created()) text += " created";
  if (response.canceled()) text += " canceled";
  if (response.compact_revision() != 0) absl::StrAppend(&text, " compact=", response.compact_revision());
  if (!response.cancel_reason().empty()) absl::StrAppend(&text, " (", response.cancel_reason(), ")");
  if (response.fragment()) text += " fragment";
  if (response.events_size() > 0) text += ":";
  for (const mvccpb::Event& event : response.events()) {
    absl::StrAppend(&text, event.type() == mvccpb::Event::PUT ? " PUT " : " DEL ", event.kv().key(), "@",
                    event.kv().mod_revision());
    if (!event.kv().value().empty()) absl::StrAppend(&text, "=", event.kv().value().substr(0, 8));
    if (event.has_prev_kv()) absl::StrAppend(&text, "<", event.prev_kv().value());
  }
  return text;
}

class WatchHubTest : public testing::Test {
 protected:
  WatchHubTest() {
    options_.cluster_id = 0xfedcba9876543210;
    options_.member_id = 77;
    options_.term = [this] { return term_; };
  }

  // Made at the first use, so that a test can set options and write history before.
  WatchHub& hub() {
    if (hub_ == nullptr) hub_ = std::make_unique<WatchHub>(loop_, store_, options_);
    return *hub_;
  }
  WatchStreamId stream() {
    if (stream_ == 0) stream_ = hub().OpenStream(Caller::Anonymous(), &sink_);
    return stream_;
  }

  void Create(const etcdserverpb::WatchCreateRequest& request) {
    etcdserverpb::WatchRequest message;
    *message.mutable_create_request() = request;
    hub().Handle(stream(), message);
  }
  void Watch(const std::string& key, const std::string& end = "", int64_t start = 0) {
    Create(Request(key, end, start));
  }
  static etcdserverpb::WatchCreateRequest Request(const std::string& key, const std::string& end = "",
                                                  int64_t start = 0) {
    etcdserverpb::WatchCreateRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_start_revision(start);
    return request;
  }
  void Cancel(int64_t id) {
    etcdserverpb::WatchRequest message;
    message.mutable_cancel_request()->set_watch_id(id);
    hub().Handle(stream(), message);
  }
  void AskProgress() {
    etcdserverpb::WatchRequest message;
    message.mutable_progress_request();
    hub().Handle(stream(), message);
  }

  void Apply(storage::RevisionEvents events) {
    std::vector<storage::RevisionEvents> batch;
    batch.push_back(std::move(events));
    hub().OnApplied(std::move(batch));
  }
  void Put(const std::string& key, const std::string& value) {
    hub();  // begins with the store as it is before
    Apply(store_.Put(key, value));
  }
  void Delete(const std::string& key) {
    hub();
    Apply(store_.Delete(key));
  }
  void Compact(int64_t at) {
    store_.Compact(storage::Revision(at));
    hub().OnCompacted(storage::Revision(at));
  }

  std::vector<std::string> Seen() {
    std::vector<std::string> lines;
    for (const etcdserverpb::WatchResponse& response : sink_.Take()) lines.push_back(Show(response));
    return lines;
  }
  void Unblock(size_t room = FakeSink::kUnlimited) {
    sink_.SetRoom(room);
    hub().OnWritable(stream());
    loop_.RunUntilIdle();
  }

  FakeLoop loop_;
  FakeStore store_{&loop_};
  FakeSink sink_;
  raft::Term term_{3};
  WatchHubOptions options_;
  std::unique_ptr<WatchHub> hub_;
  WatchStreamId stream_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_WATCH_HUB_FIXTURE_H_
