#include "server/telemetry/log.h"

#include <spdlog/async_logger.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/details/thread_pool.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>

#include <atomic>
#include <cstdio>
#include <utility>

#include "absl/time/clock.h"

namespace cairn::server {
namespace {

class LineSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit LineSink(std::function<void(std::string_view)> sink) : sink_(std::move(sink)) {}

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::string_view line(message.payload.data(), message.payload.size());
    if (sink_) {
      sink_(line);
      return;
    }
    buffer_.assign(line);
    buffer_.push_back('\n');
    // One call a line: lines of several processes on one terminal do not mix.
    std::fwrite(buffer_.data(), 1, buffer_.size(), stderr);
  }
  void flush_() override {}

 private:
  const std::function<void(std::string_view)> sink_;
  std::string buffer_;
};

class AsyncLogger final : public Logger {
 public:
  explicit AsyncLogger(LogOptions options)
      : level_(options.level),
        format_(options.format),
        pool_(std::make_shared<spdlog::details::thread_pool>(options.queue_lines, 1)),
        logger_(std::make_shared<spdlog::async_logger>(
            "cairn", std::make_shared<LineSink>(std::move(options.sink)), pool_,
            spdlog::async_overflow_policy::overrun_oldest)) {
    logger_->set_level(spdlog::level::trace);
  }

  // Joins the log thread before the sink is destroyed, which gives ThreadSanitizer an order that it can see.
  ~AsyncLogger() override { pool_.reset(); }

  bool Enabled(LogLevel level) const override { return level >= level_; }

 protected:
  void Write(LogLevel level, std::string_view message, std::span<const LogField> fields) override {
    const uint64_t dropped = pool_->overrun_counter();
    uint64_t reported = reported_drops_.load();
    // It only grows: another thread may have looked later and reported more already.
    while (dropped > reported && !reported_drops_.compare_exchange_weak(reported, dropped)) {
    }
    if (dropped > reported) {
      const LogField count[] = {{"lines", dropped - reported}};
      Enqueue(LogLevel::kWarn, "log lines dropped, the log is read too slowly", count);
    }
    Enqueue(level, message, fields);
  }

 private:
  void Enqueue(LogLevel level, std::string_view message, std::span<const LogField> fields) {
    const std::string line = FormatLogLine(format_, absl::Now(), level, message, fields);
    logger_->log(spdlog::level::info, spdlog::string_view_t(line.data(), line.size()));
  }

  const LogLevel level_;
  const LogFormat format_;
  std::atomic<uint64_t> reported_drops_{0};
  // The pool's destructor writes the queued lines.
  std::shared_ptr<spdlog::details::thread_pool> pool_;
  std::shared_ptr<spdlog::async_logger> logger_;
};

}  // namespace

std::unique_ptr<Logger> MakeLogger(LogOptions options) {
  return std::make_unique<AsyncLogger>(std::move(options));
}

}  // namespace cairn::server
