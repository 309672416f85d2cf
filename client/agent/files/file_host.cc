#include "client/agent/files/file_host.h"

#include <utility>

namespace cairn::agent {

FileHost::FileHost(client::Client& client, AgentLog& log, std::string snapshot_dir)
    : client_(client),
      log_(log),
      snapshot_dir_(std::move(snapshot_dir)),
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

void FileHost::Set(const std::optional<FileConfig>& config) {
  const std::lock_guard lock(mutex_);
  if (config == config_ && done_ != asked_) return;
  if (config == config_ && file_.ok()) return (*file_)->LookNow();
  config_ = config;
  lists_.clear();
  ++asked_;
  changed_.notify_all();
}

bool FileHost::Await(std::chrono::steady_clock::time_point deadline) {
  std::unique_lock lock(mutex_);
  return changed_.wait_until(lock, deadline, [this] { return done_ == asked_; });
}

void FileHost::Run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return done_ != asked_; })) {
    const uint64_t number = asked_;
    const std::optional<FileConfig> config = config_;
    auto file = std::exchange(file_, absl::CancelledError());
    lock.unlock();
    file = absl::CancelledError();  // End the old one first, so that only one writes the target.
    if (config.has_value()) {
      file = RenderedFile::Start(client_, log_, *config, snapshot_dir_);
      file.ok() ? log_.Info("rendering", {{"file", config->target}, {"config", config->name_space}})
                : log_.Error("file cannot be rendered",
                             {{"file", config->target}, {"error", std::string(file.status().message())}});
    }
    lock.lock();
    file_ = std::move(file);
    done_ = number;
    if (file_.ok() && done_ == asked_) {
      (*file_)->SetInstances(lists_);
      (*file_)->SetAilment(ailment_);
    }
    changed_.notify_all();
  }
}

void FileHost::SetInstances(ServiceLists lists) {
  const std::lock_guard lock(mutex_);
  lists_ = std::move(lists);
  if (file_.ok() && done_ == asked_) (*file_)->SetInstances(lists_);
}

void FileHost::SetAilment(std::string why) {
  const std::lock_guard lock(mutex_);
  ailment_ = std::move(why);
  if (file_.ok() && done_ == asked_) (*file_)->SetAilment(ailment_);
}

void FileHost::AddReport(client::Json* reports) const {
  const std::lock_guard lock(mutex_);
  if (!config_.has_value()) return;
  if (file_.ok() && done_ == asked_) return reports->push_back((*file_)->Report());
  const std::string error(done_ == asked_ ? file_.status().message() : "the agent waits for the file's disk");
  reports->push_back({{"file", config_->target},
                      {"config", config_->name_space},
                      {"release", 0},
                      {"in_place", false},
                      {"error", error}});
}

}  // namespace cairn::agent
