#include "server/core/watch/rights_sweep.h"

namespace cairn::server {

void RightsSweep::Start() {
  if (timer_ != nullptr) return;
  pass_version_ = position_.rights_version;
  next_stream_ = 0;
  next_watch_ = kFirstWatch;
  RunSlice();
}

void RightsSweep::RunSlice() {
  timer_.reset();
  slice_ends_ = loop_.Now() + slice_;
  for (auto found = streams_.lower_bound(next_stream_); found != streams_.end();
       found = streams_.lower_bound(next_stream_)) {
    if (found->first != next_stream_) next_watch_ = kFirstWatch;
    next_stream_ = found->first;
    if (!HasTime() || !CheckStream(*found->second)) {
      timer_ = loop_.After(absl::ZeroDuration(), [this] { RunSlice(); });
      return;
    }
    ++next_stream_;
    next_watch_ = kFirstWatch;
  }
  if (pass_version_ != position_.rights_version) Start();
}

bool RightsSweep::CheckStream(WatchStream& stream) {
  if (stream.rights_version == position_.rights_version) return true;
  if (next_watch_ == kFirstWatch) stream_version_ = position_.rights_version;
  for (auto found = stream.watchers.lower_bound(next_watch_); found != stream.watchers.end();) {
    next_watch_ = found->first;
    if (!HasTime()) return false;
    if (owner_.RecheckWatcher(*found->second)) {
      ++found;
    } else if (streams_.contains(next_stream_)) {
      found = stream.watchers.lower_bound(next_watch_);
    } else {
      return true;
    }
  }
  stream.rights_version = stream_version_;
  owner_.OnStreamChecked(stream);
  return true;
}

bool RightsSweep::HasTime() {
  constexpr uint32_t kStepsPerClockRead = 32;
  return ++steps_ % kStepsPerClockRead != 0 || loop_.Now() < slice_ends_;
}

}  // namespace cairn::server
