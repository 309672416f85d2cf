// The dialog of a rollout's plan. Its call and its command are both made from the plan that `planOf` returns.
import type { Guard, RolloutPlan } from "../api/config";
import { cairn, withInput } from "../command";
import { formatPeriod, parsePeriod } from "../format";
import type { Field } from "../ui/fields";
import { formatStep, parseStep } from "./rollout_steps";

type PlanField = "steps" | "rejected" | "bake" | "service";

/** Without `first`, the fields are empty, so the namespace's guard gives the plan. */
export function planFields(first?: RolloutPlan): Record<PlanField, Field> {
  return {
    steps: {
      label: "Steps",
      type: "lines",
      initial: first?.steps.map(formatStep).join("\n"),
      required: Boolean(first),
      hint: "One step a line: label:KEY=VALUE, zone:ZONE, cidr:NETWORK or 10%. A comma means “and”, and | means “or”. Of several zones, networks or values of one label, one is enough.",
    },
    rejected: {
      label: "Rejections allowed",
      type: "number",
      initial: first?.guard?.maxRejected?.toString(),
      hint: "One more aborts the rollout.",
    },
    bake: {
      label: "Time for each step",
      initial: first?.bakeS ? formatPeriod(first.bakeS) : "",
      hint: "Such as 90s or 10m. The rollout advances while its clients are healthy. If you give steps and no time, you promote each step.",
    },
    service: {
      label: "Service",
      initial: first?.guard?.service,
      hint: "Only if the guard does not find the clients' instances by itself. Their ids must be the clients' ids.",
    },
  };
}

/** The limits that somebody has chosen. The member adds the implied ones again. */
function chosenLimits({ guard }: RolloutPlan, service: string): Partial<Guard> {
  if (!guard) return {};
  const { maxRejectedPercent, minAppliedPercent, withinS, maxLost, maxLostPercent, metrics } = guard;
  const { serviceNamespace, maxUnhealthy, maxUnhealthyPercent } = guard;
  return {
    maxRejectedPercent,
    ...(minAppliedPercent > 0 && { minAppliedPercent, withinS }),
    ...(!guard.lostLimitIsImplied && { maxLost, maxLostPercent }),
    ...(service && serviceNamespace && { serviceNamespace }),
    ...(service && !guard.unhealthyLimitIsImplied && { maxUnhealthy, maxUnhealthyPercent }),
    ...(metrics?.length && { metrics }),
  };
}

export type NewPlan = Omit<RolloutPlan, "guard"> & { guard?: Partial<Guard> };

/** The plan keeps those rules of an `earlier` one that the dialog has no field for. */
export function planOf({ steps, rejected, bake, service }: Record<PlanField, string>, earlier?: RolloutPlan): NewPlan {
  const lines = steps.split("\n").filter((line) => line.trim());
  const guard = {
    ...(earlier && chosenLimits(earlier, service)),
    maxRejected: rejected ? Number(rejected) : undefined,
    service: service || undefined,
  };
  return {
    steps: lines.map(parseStep),
    guard: Object.values(guard).some((value) => value !== undefined) ? guard : undefined,
    bakeS: bake ? parsePeriod(bake) : undefined,
    deadlineS: (bake && earlier?.deadlineS) || undefined,
    requiresRestart: earlier?.requiresRestart || undefined,
  };
}

export function rolloutCommand(words: string[], plan: NewPlan, flags: Record<string, string | boolean>): string {
  const { guard = {} } = plan;
  const limit = (count?: number, percent?: number) => (percent === undefined ? count?.toString() : `${percent}%`);
  const period = (seconds?: number) => (seconds ? formatPeriod(seconds) : undefined);
  const command = cairn("config rollout start", words, {
    step: plan.steps.map((step) => formatStep(step).replace(/(,| \|) /g, (joint) => joint.trim())),
    "max-rejected": limit(guard.maxRejected),
    "max-rejected-percent": limit(guard.maxRejectedPercent),
    "min-applied-percent": limit(guard.minAppliedPercent),
    within: period(guard.withinS),
    "max-lost": limit(guard.maxLost, guard.maxLostPercent),
    bake: period(plan.bakeS),
    deadline: period(plan.deadlineS),
    "require-restart": plan.requiresRestart,
    service: guard.service,
    "service-namespace": guard.serviceNamespace,
    "max-unhealthy": limit(guard.maxUnhealthy, guard.maxUnhealthyPercent),
    metrics: guard.metrics && "/dev/stdin",
    ...flags,
  });
  const entries = guard.metrics?.map(({ name, query, max, min, forS }) => [
    name,
    { query, max, min, for: period(forS) },
  ]);
  return entries ? withInput(command, JSON.stringify(Object.fromEntries(entries))) : command;
}
