#include "client/agent/files/rendered_files.h"

#include <algorithm>
#include <utility>

namespace cairn::agent {

RenderedFiles::RenderedFiles(client::Client& client, AgentLog& log, std::string snapshot_dir)
    : client_(client), log_(log), snapshot_dir_(std::move(snapshot_dir)) {}

void RenderedFiles::Set(const std::vector<FileConfig>& files) {
  for (auto& [target, host] : files_) {
    if (!host.config().has_value() || std::ranges::count(files, target, &FileConfig::target) > 0) continue;
    log_.Info("file no longer rendered", {{"file", target}});
    host.Set(std::nullopt);
  }
  for (const FileConfig& file : files)
    files_.try_emplace(file.target, client_, log_, snapshot_dir_).first->second.Set(file);
  // Wait a moment, so that the first report knows the files on healthy disks.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  for (auto each = files_.begin(); each != files_.end();) {
    const bool has_ended = each->second.Await(deadline) && !each->second.config().has_value();
    each = has_ended ? files_.erase(each) : std::next(each);
  }
}

void RenderedFiles::Stop() {
  for (auto& [target, host] : files_) host.Set(std::nullopt);
}

bool RenderedFiles::AwaitStop() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  for (auto& [target, host] : files_) {
    if (host.Await(deadline)) continue;
    log_.Warn("the agent ends without waiting for a file's disk", {{"file", target}});
    return false;
  }
  return true;
}

void RenderedFiles::UpdateInstances(const WatchedServices& watched) {
  for (auto& [target, host] : files_) {
    if (!host.config().has_value()) continue;
    ServiceLists lists;
    for (const auto& [name, watch] : host.config()->services) {
      if (auto state = watched.StateOf(watch)) lists.emplace(name, std::move(state));
    }
    host.SetInstances(std::move(lists));
  }
}

void RenderedFiles::UpdateHealth(const LocalServices& services) {
  for (auto& [target, host] : files_) {
    if (host.config().has_value()) host.SetAilment(services.AilmentOf(host.config()->health_of));
  }
}

client::Json RenderedFiles::Report() const {
  client::Json report = client::Json::array();
  for (const auto& [target, host] : files_) host.AddReport(&report);
  return report;
}

}  // namespace cairn::agent
