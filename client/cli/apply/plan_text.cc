#include "client/cli/apply/plan_text.h"

#include <array>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/guard_text.h"
#include "client/terminal/text.h"

namespace cairn::client::apply {
namespace {

// In the order of the enums.
constexpr auto kActionNames =
    std::to_array({"publish", "follow", "abort", "record", "delete", "change", "guard"});
constexpr auto kOutcomeNames =
    std::to_array({"planned", "refused", "done", "rolling-out", "aborted", "held", "skipped", "failed"});

std::string ParentsText(const Content& content) {
  std::vector<std::string> names;
  names.reserve(content.parents.size());
  for (const v1::ConfigParent& parent : content.parents) names.push_back(ParentText(parent));
  return names.empty() ? "none" : absl::StrJoin(names, ", ");
}

// A reviewer needs the lines of the schema too, so it is shown like an item.
void PrintChanges(Session& session, const Step& step) {
  const Content& before = step.state->current.content;
  const Content& after = step.declared->content;
  v1::ConfigDiff shown;
  *shown.mutable_items() = step.diff.items();
  if (step.diff.schema_changed()) {
    v1::ConfigItemChange& change = *shown.add_items();
    change.set_key("the schema");
    const auto fill = [](const std::string& schema, v1::ConfigItem* item) {
      item->set_format(v1::CONFIG_FORMAT_JSON);
      item->set_value(schema);
    };
    if (!before.schema.empty()) fill(before.schema, change.mutable_before());
    if (!after.schema.empty()) fill(after.schema, change.mutable_after());
  }
  if (!shown.items().empty()) PrintDiff(session.out(), shown, session.colours());
  if (step.diff.parents_changed())
    session.out() << "parents  " << ParentsText(before) << " → " << ParentsText(after) << '\n';
}

}  // namespace

std::string StepTitle(const Step& step) {
  if (step.action == Step::Action::kChangeRights) {
    const bool is_quota = std::string_view(step.kind) == "quota";  // Its name is quoted already.
    return absl::StrCat(step.kind, " ", is_quota ? step.name : Printable(step.name), ": ", step.change);
  }
  const std::string rollout = absl::StrCat("the rollout of release ", step.state->rollout.target());
  switch (step.action) {
    case Step::Action::kFollow:
      return absl::StrCat(step.completes ? "complete " : "follow ", rollout, " of ", step.name);
    case Step::Action::kAbort:
      return absl::StrCat("abort ", rollout, " of ", step.name);
    case Step::Action::kRecord:
      return absl::StrCat("record that ", step.name, " agrees with the folder, in an equal release");
    case Step::Action::kGuard:
      return absl::StrCat(step.declared->rollout.has_value() ? "store" : "remove", " the guard of ",
                          step.name);
    case Step::Action::kDelete:
      return absl::StrCat("delete ", step.name, " with its history, drafts and secrets");
    default:
      return absl::StrCat(step.rollout != nullptr ? "roll out " : "publish ", step.name);
  }
}

void PrintSteps(Session& session, const Plan& plan) {
  if (session.json()) return;
  for (const Step& step : plan.steps) {
    session.out() << "== " << StepTitle(step) << '\n';
    if (step.action == Step::Action::kPublish) PrintChanges(session, step);
    if (step.guard.has_value())
      session.out() << "guard    " << GuardText(step.state->guard) << " → " << GuardText(*step.guard) << '\n';
    if (step.action == Step::Action::kDelete && !step.state->followers.empty())
      session.out() << "in use by " << step.state->followers << '\n';
    if (step.action == Step::Action::kDelete && !step.state->children.empty())
      session.out() << "children  " << absl::StrJoin(step.state->children, ", ") << '\n';
    if (step.outcome == Step::Outcome::kRefused) session.out() << "refused: " << step.problem << '\n';
  }
  for (const Step& step : plan.withheld)
    session.out() << "== " << StepTitle(step) << "\nrefused: " << step.problem << '\n';
  for (const std::string& name : plan.undeclared)
    session.out() << "not in the folder, and left alone: " << name << '\n';
  session.out().flush();
}

void PrintOutcome(Session& session, const Step& step) {
  if (step.outcome == Step::Outcome::kSkipped)
    return session.Note(absl::StrCat("warning: ", step.name, ": ", step.problem));
  if (session.json()) return;
  const std::string release = absl::StrCat("release ", step.release, " of ", step.name);
  if (step.outcome == Step::Outcome::kHeld) {
    session.out() << "held " << step.name << ": " << step.problem;
  } else if (step.outcome == Step::Outcome::kRollingOut) {
    session.out() << release
                  << (step.awaits_restart ? " waits for a restart of its canaries" : " is rolling out");
  } else if (step.outcome == Step::Outcome::kAborted) {
    session.out() << release << " was aborted";
  } else if (step.release != 0) {
    session.out() << "published " << release;
  } else {
    session.out() << "done: " << StepTitle(step);
  }
  session.out() << '\n' << std::flush;
}

Json PlanToJson(const Plan& plan) {
  Json steps = Json::array();
  const auto add = [&steps](const Step& step) {
    Json json = {{"kind", step.kind},
                 {"name", step.name},
                 {"action", kActionNames.at(static_cast<size_t>(step.action))},
                 {"text", StepTitle(step)},
                 {"outcome", kOutcomeNames.at(static_cast<size_t>(step.outcome))}};
    if (step.action == Step::Action::kPublish) json["diff"] = ToJson(step.diff);
    if (step.guard.has_value()) json["guard"] = ToJson(*step.guard);
    if (step.action == Step::Action::kDelete && !step.state->followers.empty())
      json["in_use_by"] = step.state->followers;
    if (step.action == Step::Action::kDelete && !step.state->children.empty())
      json["children"] = step.state->children;
    if (step.release != 0) json["release"] = step.release;
    if (!step.problem.empty()) json["problem"] = step.problem;
    steps.push_back(std::move(json));
  };
  for (const Step& step : plan.steps) add(step);
  for (const Step& step : plan.withheld) add(step);
  return {{"steps", std::move(steps)}, {"undeclared", plan.undeclared}, {"unchanged", plan.unchanged}};
}

}  // namespace cairn::client::apply
