#include "client/cli/config/rollout_options.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/cli/config/rollout_metrics.h"
#include "client/cli/config/rollout_syntax.h"
#include "client/terminal/service_text.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

constexpr uint32_t kMostWithinS = 86'400;

// Parses "3" or "10%", and passes it to one of the two setters. An empty text sets no limit.
absl::Status SetLimit(const char* option, const std::string& text, v1::RolloutGuard* guard,
                      void (v1::RolloutGuard::*set_count)(uint32_t),
                      void (v1::RolloutGuard::*set_percent)(double)) {
  absl::string_view number = text;
  uint32_t count = 0;
  double percent = 0;
  if (absl::SimpleAtoi(text, &count)) {
    (guard->*set_count)(count);
  } else if (absl::ConsumeSuffix(&number, "%") && absl::SimpleAtod(number, &percent) && percent >= 0 &&
             percent <= 100) {
    (guard->*set_percent)(percent);
  } else if (!text.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(option, " '", text, "': write a number such as 1, or a percentage such as 10%"));
  }
  return absl::OkStatus();
}

absl::Status ParseLimitsOnFaults(const RolloutOptions& options, v1::RolloutGuard* guard) {
  using Guard = v1::RolloutGuard;
  guard->set_service(options.service);
  guard->set_service_namespace(options.service_namespace);
  absl::Status status =
      SetLimit("--max-lost", options.max_lost, guard, &Guard::set_max_lost, &Guard::set_max_lost_percent);
  status.Update(SetLimit("--max-unhealthy", options.max_unhealthy, guard, &Guard::set_max_unhealthy,
                         &Guard::set_max_unhealthy_percent));
  return status;
}

}  // namespace

void AddRolloutOptions(CLI::App& command, RolloutOptions* options) {
  command.add_option("--step", options->steps, "Whom a step selects; once for each step")
      ->allow_extra_args(false);
  command.add_option("--bake", options->bake,
                     "Go to the next step after this time, as in 10m, if the guard holds");
  command.add_option(
      "--deadline", options->deadline,
      "Abort when a step has not ended after this time, as in 1h, unless it waits for a restart");
  command
      .add_option("--metrics", options->metrics_file,
                  "A YAML file with Prometheus queries and their limits, which each step must keep")
      ->type_name("FILE");
  command.add_flag("--require-restart", options->require_restart,
                   "If the canaries need a restart to use it, abort unless one restarts before the deadline");
  command
      .add_option("--max-lost", options->max_lost,
                  "Abort when more clients die with the release; a number, or N%")
      ->type_name("LIMIT");
  CLI::Option* service = command.add_option(
      "--service", options->service,
      "Watch only this service, whose instance ids are the clients' ids. Otherwise the guard looks for them");
  command
      .add_option("--service-namespace", options->service_namespace,
                  "The service's namespace, if not default")
      ->needs(service);
  command
      .add_option("--max-unhealthy", options->max_unhealthy,
                  "Abort as soon as more instances of the named service fail on the release; a number, or N%")
      ->type_name("LIMIT");
  command.add_option("--max-rejected", options->max_rejected,
                     "Abort when more clients than this reject it; 0 when left out");
  command
      .add_option("--max-rejected-percent", options->max_rejected_percent,
                  "Abort when more than this share of the selected clients rejects it")
      ->check(CLI::Range(0.0, 100.0));
  CLI::Option* applied =
      command
          .add_option("--min-applied-percent", options->min_applied_percent,
                      "Abort unless this share of the selected clients has applied it --within")
          ->check(CLI::Range(0.0, 100.0));
  CLI::Option* within =
      command.add_option("--within", options->within, "Time after each step begins, as in 60s");
  applied->needs(within);
  within->needs(applied);
}

absl::StatusOr<v1::RolloutPlan> PlanOf(const RolloutOptions& options) {
  v1::RolloutPlan plan;
  for (const std::string& text : options.steps) {
    absl::StatusOr<v1::RolloutStep> step = ParseStep(text);
    if (!step.ok()) return step.status();
    *plan.add_steps() = *std::move(step);
  }
  if (!options.bake.empty()) {
    const absl::Duration bake = PeriodOrZero(options.bake);
    if (bake < absl::Seconds(1) || bake > absl::Hours(7 * 24)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--bake ", Quoted(options.bake), " is not a time from 1s to 7d: write it like 90s, 10m or 1d"));
    }
    plan.set_bake_s(static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(bake, absl::Seconds(1)))));
  }
  if (!options.deadline.empty()) {
    const absl::Duration deadline = PeriodOrZero(options.deadline);
    if (deadline < absl::Seconds(plan.bake_s() + 30) || deadline > absl::Hours(30 * 24)) {
      return absl::InvalidArgumentError(
          absl::StrCat("--deadline ", Quoted(options.deadline),
                       " is not a time from 30s above the bake up to 30d: write it like 45m or 1d"));
    }
    plan.set_deadline_s(static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(deadline, absl::Seconds(1)))));
  }
  if (options.repair) plan.set_repair(true);
  if (options.require_restart) plan.set_requires_restart(true);
  v1::RolloutGuard guard;
  if (absl::Status status = ParseLimitsOnFaults(options, &guard); !status.ok()) return status;
  if (options.max_rejected.has_value()) guard.set_max_rejected(*options.max_rejected);
  if (options.max_rejected_percent.has_value()) guard.set_max_rejected_percent(*options.max_rejected_percent);
  if (options.min_applied_percent != 0) {
    const absl::StatusOr<uint32_t> within = ParseSeconds(options.within);
    if (!within.ok()) return within.status();
    if (*within > kMostWithinS) return absl::InvalidArgumentError("--within is up to a day");
    guard.set_min_applied_percent(options.min_applied_percent);
    guard.set_within_s(*within);
  }
  const absl::StatusOr<std::vector<v1::RolloutMetric>> metrics =
      options.metrics_file.has_value() ? ReadMetricsFile(*options.metrics_file) : options.metrics;
  if (!metrics.ok()) return metrics.status();
  guard.mutable_metrics()->Assign(metrics->begin(), metrics->end());
  if (guard.ByteSizeLong() > 0) *plan.mutable_guard() = guard;
  return plan;
}

}  // namespace cairn::client
