#include "client/agent/consul/host_services.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "boost/asio/post.hpp"
#include "common/message_text.h"
#include "common/names/consul_host.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {
namespace {

constexpr char kRegisterService[] = "/v1/agent/service/register",
               kRegisterCheck[] = "/v1/agent/check/register";
constexpr std::chrono::seconds kLongestWaitForTurn(10);

// The same request may succeed later.
bool MayPassLater(const HttpAnswer& answer) { return answer.status >= 500 || answer.status == 429; }

std::string CauseOf(const HttpAnswer& answer) {
  constexpr size_t kShownBytes = 400;
  return MessageText(std::string(absl::StripAsciiWhitespace(answer.body.substr(0, kShownBytes))));
}

std::string HeaderLineOf(const char* name) { return absl::StrCat(name, ": true\r\n"); }

}  // namespace

HostServices::HostServices(boost::asio::io_context& io, const ConsulConfig& config, FencedWrites& writes,
                           HostHeartbeat& heartbeat, const FreshLogins& logins, Logger& log)
    : config_(config),
      writes_(writes),
      heartbeat_(heartbeat),
      logins_(logins),
      log_(log),
      file_(io, config.list_file, log),
      list_(file_.Load()),
      folder_disk_(io),
      changes_(io.get_executor()),
      repairs_(io.get_executor()),
      saves_(io.get_executor()),
      due_(io.get_executor()),
      checks_([this, &io] { boost::asio::post(io, [this] { MakeDue(); }); }) {
  checks_.Follow(list_);
  reports_.Follow(list_, /*is_from_disk=*/true, SteadyClock::now());
}

void HostServices::FollowChecks() {
  checks_.Follow(list_);
  reports_.Follow(list_, /*is_from_disk=*/false, SteadyClock::now());
}

void HostServices::MakeDue() {
  is_due_ = true;
  due_.WakeAll();
}

void HostServices::ReloadSoon() {
  files_are_due_ = was_reloaded_ = true;
  MakeDue();
}

std::string HostServices::Summary() const {
  internal::HostList summary = SummaryOf(list_);
  summary.set_arrives(arrives_);
  checks_.AddResults(summary);
  reports_.AddStates(summary, SteadyClock::now());
  return summary.SerializeAsString();
}

void HostServices::OnHeartbeat(bool differs) {
  if (!differs && heartbeat_.takes_lists()) {
    arrives_ = false;
    of_services_.clear();
    of_sync_.clear();
  }
  if (differs || files_are_due_ || !list_.removals().empty()) MakeDue();
}

std::string HostServices::problem() const {
  for (const Problems* problems : {&of_services_, &of_files_}) {
    if (!problems->empty()) return absl::StrCat(problems->begin()->first, ": ", problems->begin()->second);
  }
  return of_sync_.empty() ? file_.problem() : of_sync_;
}

Async<void> HostServices::Run() {
  while (true) {
    while (!std::exchange(is_due_, false)) co_await due_.Wait();
    const TurnQueue::Turn turn = co_await repairs_.Take();
    if (files_are_due_ && heartbeat_.takes_lists()) co_await LoadFiles();
    co_await Repair();
  }
}

ServerCall HostServices::CallWithLogin(std::string target, const std::string& login, std::string body) const {
  return {.method = "PUT",
          .target = std::move(target),
          .headers = HeadersForProgram(login, *logins_.Get()),
          .body = std::move(body)};
}

Async<HttpAnswer> HostServices::Send(ServerCall call, ChangeSource source,
                                     internal::HostDefinition* applied) {
  absl::StrAppend(&call.headers, consul_host::kListHeader, ": ", list_.secret(), "\r\n");
  HttpAnswer answer = co_await writes_.Send(std::move(call));
  const auto type = answer.headers.find("content-type");
  internal::HostChange change;
  if (type == answer.headers.end() || type->second != consul_host::kMessageType ||
      !change.ParseFromString(answer.body))
    co_return answer;
  ApplyChange(change, source, list_);
  FollowChecks();
  if (applied != nullptr) {
    if (!change.defined().stamp().empty()) applied->add_stamps(change.defined().stamp());
    for (const internal::HostCheck& check : change.defined().checks()) applied->add_stamps(check.stamp());
  }
  answer.body = change.answer();
  type->second = "text/plain; charset=utf-8";
  if (answer.body.empty()) answer.headers.erase(type);
  co_return answer;
}

Async<absl::Status> HostServices::Save() {
  const TurnQueue::Turn turn = co_await saves_.Take();
  co_return co_await file_.Save(list_);
}

Async<HttpAnswer> HostServices::Change(ProgramCall request) {
  const SteadyClock::time_point began = SteadyClock::now();
  TurnQueue::Turn turn = co_await changes_.Take();
  const std::string target = request.call.target;
  const ChangeSource source{.login = request.login};
  HttpAnswer answer = OwnConsulAnswer(500, "earlier registrations still wait for the cluster: try again");
  if (SteadyClock::now() - began < kLongestWaitForTurn) {
    // They must not overtake a new registration of their ID.
    std::optional<HttpAnswer> failed = co_await SendRemovals();
    if (failed.has_value()) {
      answer = *std::move(failed);
    } else {
      answer = co_await Send(std::move(request.call), source);
    }
  }
  // A program that ends does not try again, and the host's heartbeat would keep its service forever.
  if (request.kind == ProgramCall::Kind::kDeregistration && MayPassLater(answer)) {
    constexpr int kMostRemovals = 10'000;
    internal::HostRemoval removal;
    removal.set_id(DeregisteredId(request));
    removal.set_target(target);
    removal.set_login(request.login);
    const auto is_same = [&removal](const internal::HostRemoval& other) {
      return other.id() == removal.id() && other.login() == removal.login();
    };
    if (!removal.id().empty() && list_.removals_size() < kMostRemovals &&
        std::ranges::none_of(list_.removals(), is_same))
      *list_.add_removals() = removal;
  }
  turn.reset();
  const absl::Status saved = co_await Save();
  if (saved.ok() || !answer.passes()) co_return answer;
  co_return OwnConsulAnswer(
      500, absl::StrCat("the request has taken effect, but a restart of the agent may undo it: ",
                        saved.message()));
}

Async<HttpAnswer> HostServices::Report(ProgramCall request, const Program& program) {
  HttpAnswer answer = co_await writes_.Send(request.call, &program);
  if (answer.passes() || MayPassLater(answer))
    reports_.Note(request.path, request.call.body, request.login, answer.passes(), SteadyClock::now());
  co_return answer;
}

Async<std::optional<HttpAnswer>> HostServices::SendRemovals() {
  while (!list_.removals().empty()) {
    const internal::HostRemoval removal = list_.removals(0);
    ServerCall call = CallWithLogin(removal.target(), removal.login());
    const ChangeSource source{.login = removal.login()};
    const HttpAnswer answer = co_await Send(std::move(call), source);
    if (MayPassLater(answer)) co_return answer;
    list_.mutable_removals()->erase(list_.removals().begin());
  }
  co_return std::nullopt;
}

Async<internal::HostAdvice> HostServices::Sync() {
  const TurnQueue::Turn turn = co_await changes_.Take();
  internal::HostAdvice advice;
  // The member would remove their services without a look at their logins.
  const bool had_removals = !list_.removals().empty();
  const std::optional<HttpAnswer> failed = co_await SendRemovals();
  if (had_removals) (co_await Save()).IgnoreError();
  if (failed.has_value() || !heartbeat_.takes_lists()) co_return advice;
  ServerCall call = heartbeat_.OwnCall("PUT", consul_host::kSyncPath);
  call.time_limit = absl::Seconds(60);
  call.body = Summary();
  const HttpAnswer answer = co_await writes_.Send(std::move(call));
  const bool is_done = answer.status == 200 && advice.ParseFromString(answer.body);
  const std::string problem =
      is_done ? "" : "the cluster's copy of the host's list is not current: " + CauseOf(answer);
  if (std::exchange(of_sync_, problem).empty() && !is_done)
    log_.Warn("the cluster has not taken the states and services of this host", {{"error", CauseOf(answer)}});
  for (const internal::HostService& released : advice.released())
    log_.Info("a service is no longer this agent's, because it was removed or replaced",
              {{"id", released.id()}});
  if (is_done) {
    ApplyAdvice(advice, list_);
    arrives_ = false;
  }
  FollowChecks();
  (co_await Save()).IgnoreError();
  co_return advice;
}

Async<void> HostServices::Restore(const internal::HostService& named) {
  const TurnQueue::Turn turn = co_await changes_.Take();
  const internal::HostService* listed = FindListed(list_, named);
  if (listed == nullptr || std::ranges::count(list_.removals(), named.id(), &internal::HostRemoval::id) > 0)
    co_return;
  std::vector<ServerCall> calls;
  if (!listed->definition().empty())
    calls.push_back(CallWithLogin(kRegisterService, listed->login(), RegistrationOf(*listed)));
  for (const internal::HostCheck& check : listed->checks()) {
    if (listed->definition().empty() && !check.definition().empty())
      calls.push_back(CallWithLogin(kRegisterCheck, check.login(), check.definition()));
  }
  const std::string name = named.id().empty() ? "the node's checks" : "service " + named.id();
  const ChangeSource source{.is_repair = true};
  for (ServerCall& call : calls) {
    call.headers += HeaderLineOf(consul_host::kRestoreHeader);
    const HttpAnswer answer = co_await Send(std::move(call), source);
    if (answer.status == 404) {  // The checks of an adopted service end with it.
      ForgetListed(named, list_);
    } else if (answer.passes()) {
      log_.Info("registered again, because the cluster lacked it", {{"what", name}});
    } else if (std::exchange(of_services_[name], CauseOf(answer)) != CauseOf(answer)) {
      log_.Warn("cannot be registered again: let its program register it",
                {{"what", name}, {"error", CauseOf(answer)}});
    }
  }
}

Async<void> HostServices::Repair() {
  const internal::HostAdvice advice = co_await Sync();
  for (const internal::HostService& missing : advice.missing()) co_await Restore(missing);
  // The checks of what has returned lack their states.
  if (!advice.missing().empty()) co_await Sync();
}

Async<HttpAnswer> HostServices::SendDefinition(const FileDefinition& definition,
                                               internal::HostDefinition* applied) {
  const TurnQueue::Turn turn = co_await changes_.Take();
  const auto has_script = [&definition](const internal::HostCheck& check) {
    const std::vector<std::string> words(check.command().begin(), check.command().end());
    return absl::StrContains(definition.json, nlohmann::json(words).dump());
  };
  const ChangeSource source{.login = definition.token.empty() ? "" : LoginByToken(definition.token),
                            .file = definition.file,
                            .has_script = has_script};
  ServerCall call =
      CallWithLogin(definition.is_service ? kRegisterService : kRegisterCheck, source.login, definition.json);
  call.headers += HeaderLineOf(consul_host::kFromFileHeader);
  co_return co_await Send(std::move(call), source, applied);
}

Async<absl::StatusOr<FolderDefinitions>> HostServices::ReadFolder() {
  const auto found = std::make_shared<FolderDefinitions>();
  std::function<absl::Status()> read = [found, folder = config_.config_dir,
                                        is_needed = config_.needs_config_dir] {
    absl::StatusOr<FolderDefinitions> result =
        folder.empty() ? FolderDefinitions() : ReadDefinitionFiles(folder);
    if (!result.ok())
      return absl::IsNotFound(result.status()) && !is_needed ? absl::OkStatus() : result.status();
    *found = *std::move(result);
    return absl::OkStatus();
  };
  const absl::Status status = co_await folder_disk_.Run(std::move(read));
  if (!status.ok()) co_return status;
  co_return std::move(*found);
}

// Another registration could end an operator's drain, or undo a removal.
const internal::HostDefinition* HostServices::FindApplied(const internal::HostDefinition& wanted) const {
  const auto found =
      std::ranges::find_if(list_.definitions(), [&wanted](const internal::HostDefinition& one) {
        return one.file() == wanted.file() && one.text() == wanted.text();
      });
  return found == list_.definitions().end() || (was_reloaded_ && !HasAllStamps(list_, *found)) ? nullptr
                                                                                               : &*found;
}

Async<HostServices::Problems> HostServices::LoadFiles() {
  files_are_due_ = false;
  const absl::StatusOr<FolderDefinitions> folder = co_await ReadFolder();
  Problems problems =
      folder.ok() ? folder->problems : Problems{{config_.config_dir, std::string(folder.status().message())}};
  if (absl::IsDeadlineExceeded(folder.status())) files_are_due_ = true;
  std::vector<internal::HostDefinition> applied;
  for (const internal::HostDefinition& former : list_.definitions()) {
    if (!folder.ok() || problems.contains(former.file())) applied.push_back(former);
  }
  for (size_t i = 0; folder.ok() && i < folder->definitions.size(); ++i) {
    const FileDefinition& definition = folder->definitions[i];
    internal::HostDefinition wanted;
    wanted.set_file(definition.file);
    wanted.set_text(definition.json + definition.token);
    if (const internal::HostDefinition* same = FindApplied(wanted)) {
      applied.push_back(*same);
      continue;
    }
    HttpAnswer answer =
        OwnConsulAnswer(500, "the files wait for a working heartbeat, and for feature level 15");
    if (heartbeat_.takes_lists()) answer = co_await SendDefinition(definition, &wanted);
    if (answer.passes()) applied.push_back(wanted);
    if (!answer.passes()) problems.try_emplace(definition.file, CauseOf(answer));
    if (MayPassLater(answer)) files_are_due_ = true;
  }
  const TurnQueue::Turn turn = co_await changes_.Take();
  std::set<std::string> stamps;
  for (const internal::HostDefinition& one : applied) stamps.insert(one.stamps().begin(), one.stamps().end());
  const auto is_gone = [&](const std::string& file, const std::string& stamp) {
    return folder.ok() && !problems.contains(file) && !stamps.contains(stamp);
  };
  ForgetDefinitions(is_gone, list_);
  list_.mutable_definitions()->Assign(applied.begin(), applied.end());
  FollowChecks();
  (co_await Save()).IgnoreError();
  for (const auto& [file, problem] : problems) {
    if (!of_files_.contains(file) || of_files_[file] != problem)
      log_.Error("a file of Consul's definitions is not applied", {{"file", file}, {"error", problem}});
  }
  of_files_ = problems;
  co_return problems;
}

Async<HttpAnswer> HostServices::Reload() {
  (co_await heartbeat_.AwaitNode()).IgnoreError();
  const TurnQueue::Turn turn = co_await repairs_.Take();
  was_reloaded_ = true;
  const Problems problems = co_await LoadFiles();
  co_await Repair();
  if (problems.empty()) co_return HttpAnswer{.status = 200, .reason = "", .location = "", .body = ""};
  co_return OwnConsulAnswer(500, absl::StrCat("all other files are applied, but not these:\n",
                                              absl::StrJoin(problems, "\n", absl::PairFormatter(": "))));
}

}  // namespace cairn::agent
