// People edit and publish while root changes protections, members lag and leaders change. The judge replays
// the log's revisions, and knows who wrote an item from the item's key.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "server/services/config/service/config_service.h"
#include "storage/tables/config/config_keys.h"
#include "tests/simulation/judge.h"
#include "tests/simulation/network.h"
#include "tests/simulation/table_listener.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::sim {
namespace {

constexpr char kGuardedShop[] = "acme/prod/shop";
constexpr char kSharedLibrary[] = "lib/prod/db";  // The shop follows it at times.
constexpr char kUnguardedShop[] = "acme/test/shop";

// What one revision has done.
struct ConfigRevision {
  std::optional<v1::ConfigProtection> protection;  // without demands after its removal
  std::optional<bool> shop_follows;
  std::string name;  // of a new release
  internal::ConfigReleaseRecord release;
  std::set<std::string> writers;
  uint32_t bake_s = 0;
};

ConfigRevision ReadConfigRevision(const storage::RevisionEvents& applied) {
  ConfigRevision read;
  std::vector<v1::ConfigItem> items;
  for (const storage::Event& event : applied.events) {
    if (!TableListener::IsSystem(event)) continue;
    if (event.key.starts_with(storage::kConfigProtections))
      read.protection =
          event.is_delete ? v1::ConfigProtection() : TableListener::RecordOf<v1::ConfigProtection>(event);
    if (event.is_delete) continue;
    if (event.key.starts_with("csp")) {
      const auto part = TableListener::RecordOf<internal::ConfigPart>(event);
      items.insert(items.end(), part.items().begin(), part.items().end());
    }
    for (const char* name : {kGuardedShop, kSharedLibrary}) {
      if (event.key.starts_with(storage::ConfigReleasePrefix(name))) {
        const auto record = TableListener::RecordOf<internal::ConfigReleaseRecord>(event);
        if (record.revision() == applied.revision.value())
          std::tie(read.name, read.release) = std::tie(name, record);
      }
      if (event.key != storage::ConfigHeadKey(name)) continue;
      const auto head = TableListener::RecordOf<internal::ConfigHead>(event);
      v1::RolloutPlan plan;
      if (head.rollout().id() == applied.revision.value()) plan.ParseFromString(head.rollout().plan());
      read.bake_s = plan.bake_s();
      if (name == kGuardedShop) read.shop_follows = !head.parents().empty() || !head.target_parents().empty();
    }
  }
  for (const v1::ConfigItem& item : items) {
    if (item.release() == read.release.number())
      read.writers.insert(item.key().substr(0, item.key().find('-')));
  }
  return read;
}

class ProtectionWorld final : server::SystemListener {
 public:
  explicit ProtectionWorld(uint64_t seed) : dice_(seed) {
    members_ = MakeFounders(3, scheduler_, network_, dice_);
    services_.resize(members_.size());
    for (size_t member = 0; member < members_.size(); ++member) Start(member);
    Pass(absl::Seconds(5));
    for (const char* user : {"root", "ann", "bob"}) {
      MustDo(absl::Substitute("auth {add_user {user: '$0'}}", user));
      MustDo(absl::Substitute("auth {grant_role {user: '$0' role: 'root'}}", user));
    }
    MustDo("auth {set_enabled: true}");
    Pass(absl::Seconds(1));
    for (const char* name : {kGuardedShop, kSharedLibrary, kUnguardedShop})
      PublishEdit(name, /*bakes=*/false);
    Pass(absl::Seconds(1));
  }
  ~ProtectionWorld() override {
    for (size_t member = 0; member < members_.size(); ++member) Kill(member);
  }

  // Returns the first miss, or "".
  std::string Play() {
    for (int round = 0; round < 30; ++round) {
      Disturb();
      for (int call = 0; call < 40; ++call) {
        Act();
        Pass(dice_.Between(absl::ZeroDuration(), absl::Milliseconds(dice_.Chance(0.5) ? 2 : 150)));
      }
    }
    network_.HealAll();
    Pass(absl::Seconds(10));
    return wrong_refusal_.empty() ? JudgeReleases() : wrong_refusal_;
  }

 private:
  void OnApplied(std::span<const storage::RevisionEvents> events) override {
    for (const storage::RevisionEvents& applied : events) {
      if (!log_.contains(applied.revision.value()))
        log_[applied.revision.value()] = ReadConfigRevision(applied);
    }
  }
  void OnStateLeaving() override {}
  void OnStateReplaced() override {}
  void SetOutOfService(std::string_view) override {}

  std::string JudgeReleases() const {
    v1::ConfigProtection protection;
    bool shop_follows = false;
    int guarded = 0;
    for (const auto& [revision, done] : log_) {
      const bool is_covered = done.name == kGuardedShop || (done.name == kSharedLibrary && shop_follows);
      if (is_covered && !done.writers.empty()) {
        const std::string which =
            absl::StrCat("release ", done.release.number(), " of ", done.name, " at revision ", revision);
        if (protection.review() && done.writers.contains(done.release.author()))
          return which + " lacks its review";
        if (done.bake_s < protection.min_bake_s()) return which + " lacks its bake";
        guarded += protection.review() || protection.min_bake_s() > 0;
      }
      protection = done.protection.value_or(protection);
      shop_follows = done.shop_follows.value_or(shop_follows);
    }
    return guarded == 0 ? "no release has passed a protection" : "";
  }

  static Caller CallerOf(const std::string& user) {
    return Caller(std::make_shared<const Login>(Login{.user = user}), nullptr);
  }
  std::string AnyPerson() { return dice_.Chance(0.5) ? "ann" : "bob"; }
  server::ConfigService& AnyService() { return *services_[dice_.Below(services_.size())]; }

  void Act() {
    const std::string name = dice_.Chance(0.5) ? kGuardedShop : kSharedLibrary;
    const uint64_t die = dice_.Below(100);
    if (die < 8) return ChangeProtection();
    if (die < 45) return PublishEdit(name, dice_.Chance(0.3));
    if (die < 50) return PublishEdit(kUnguardedShop, /*bakes=*/false);
    if (die < 72) return EditDraft(name);
    ReviewDraft(name);
  }

  void ChangeProtection() {
    if (dice_.Chance(0.4)) {
      v1::UnprotectRequest request;
      request.set_scope("acme/prod");
      return AnyService().Unprotect(CallerOf("root"), request, [](const auto&) {});
    }
    v1::ProtectRequest request;
    v1::ConfigProtection& protection = *request.mutable_protection();
    protection.set_scope("acme/prod");
    protection.set_review(dice_.Chance(0.7));
    protection.set_min_bake_s(!protection.review() || dice_.Chance(0.3) ? 60 : 0);
    AnyService().Protect(CallerOf("root"), request, [](const auto&) {});
  }

  // Each edit adds a key of its own, so no release is an undo.
  v1::ConfigEdit NewEdit(const std::string& name, const std::string& person) {
    v1::ConfigEdit edit;
    edit.add_set()->set_key(absl::StrCat(person, "-", ++edits_));
    edit.mutable_set(0)->set_secret(false);  // A member then plans on its own state, however old that is.
    if (name != kGuardedShop || edits_ < 10 || dice_.Chance(0.5)) return edit;
    edit.mutable_parents();
    if (dice_.Chance(0.5)) edit.mutable_parents()->add_parents()->set_namespace_(kSharedLibrary);
    return edit;
  }

  static v1::PublishRequest RequestFor(const std::string& name, bool bakes) {
    v1::PublishRequest request;
    request.set_namespace_(name);
    request.set_abort_rollout(true);
    if (bakes) request.mutable_rollout()->set_bake_s(60);
    return request;
  }

  void PublishEdit(const std::string& name, bool bakes) {
    const std::string person = AnyPerson();
    v1::PublishRequest request = RequestFor(name, bakes);
    *request.mutable_edit() = NewEdit(name, person);
    AnyService().Publish(CallerOf(person), request, [this, name](const auto& answer) {
      if (name == kUnguardedShop && absl::IsFailedPrecondition(answer.status()))
        wrong_refusal_ = "a namespace without a protection is refused: " + answer.status().ToString();
    });
  }

  void EditDraft(const std::string& name) {
    const std::string person = AnyPerson();
    v1::EditDraftRequest request;
    request.set_namespace_(name);
    request.set_restart(dice_.Chance(0.5));
    *request.mutable_edit() = NewEdit(name, person);
    AnyService().EditDraft(CallerOf(person), request, [](const auto&) {});
  }

  // Rebases the draft, and then publishes the revision that the rebase has shown.
  void ReviewDraft(const std::string& name) {
    const Caller caller = CallerOf(AnyPerson());
    v1::RebaseDraftRequest rebase;
    rebase.set_namespace_(name);
    AnyService().RebaseDraft(caller, rebase, [this, name, caller](const auto& rebased) {
      if (!rebased.ok()) return;
      v1::PublishRequest request = RequestFor(name, dice_.Chance(0.6));
      request.set_draft("draft");
      request.set_draft_revision(rebased->draft().revision());
      scheduler_.After(dice_.Between(absl::ZeroDuration(), absl::Milliseconds(30)), [this, caller, request] {
        AnyService().Publish(caller, request, [](const auto&) {});
      });
    });
  }

  void Disturb() {
    network_.HealAll();
    const size_t member = dice_.Below(members_.size());
    const uint64_t die = dice_.Below(4);
    if (die == 0) network_.Lag(members_[member]->id(), absl::Milliseconds(400));
    for (size_t at = 0; at < members_.size() && (die == 1 || die == 2); ++at) {
      if (!members_[at]->leads()) continue;
      if (die == 1) return members_[at]->node().HandOver([] {});
      Kill(at);
      return Start(at);
    }
  }

  void Start(size_t member) {
    Member& started = *members_[member];
    started.on_open = [this, &started] {
      started.node().AddSystemListener(server::MemberKernel::own(), this);
    };
    started.Start();
    server::ConfigOptions options;
    options.wall_clock_ms = [this] { return absl::ToInt64Milliseconds(scheduler_.now()); };
    services_[member] =
        std::make_unique<server::ConfigService>(started.node(), started.node().queries(), options);
  }

  void Kill(size_t member) {
    services_[member].reset();
    members_[member]->node().RemoveSystemListener(this);
    members_[member]->Crash(/*silent=*/false);
  }

  void MustDo(const std::string& command) {
    std::optional<ClientError> answer;
    members_[0]->node().Propose(Caller::Anonymous(), storage::CommandFromText(command),
                                [&answer](storage::Result&& result) { answer = result.error; });
    while (!answer.has_value()) scheduler_.RunNext();
    CAIRN_CHECK(answer == ClientError::kOk) << command;
  }

  void Pass(absl::Duration time) {
    bool is_over = false;
    scheduler_.After(time, [&is_over] { is_over = true; });
    while (!is_over && scheduler_.RunNext()) {
    }
  }

  Scheduler scheduler_;
  Dice dice_;
  Network network_{scheduler_, dice_};
  std::map<int64_t, ConfigRevision> log_;
  std::string wrong_refusal_;
  int edits_ = 0;
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<std::unique_ptr<server::ConfigService>> services_;
};

const JudgeRow kProtectionRows[] = {
    {"Edits, protections, parents and publications race. No release breaks a protection before it in the "
     "log.",
     [](uint64_t seed) { return ProtectionWorld(seed).Play(); }},
};

}  // namespace

std::span<const JudgeRow> ProtectionRows() { return kProtectionRows; }

}  // namespace cairn::sim
