// A namespace's stored guard, with the names of the options of `cairn config guard`.
import type { StoredGuard } from "../api/config";
import { formatStep } from "./rollout_steps";

/** Exact, because a reviewer compares two guards by it. */
function time(seconds: number | undefined): string | undefined {
  if (!seconds) return undefined;
  return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}

export function guardText({ plan }: StoredGuard = {}): string {
  if (!plan) return "none";
  const { guard } = plan;
  const percent = (value: number | undefined) => (value === undefined ? undefined : `${value}%`);
  const settings: [name: string, value: string | number | undefined][] = [
    ...plan.steps.map((step): [string, string] => ["step", formatStep(step)]),
    ["bake", time(plan.bakeS)],
    ["deadline", time(plan.deadlineS)],
    ["service", guard?.service || undefined],
    ["service-namespace", guard?.serviceNamespace || undefined],
    ["max-rejected", guard?.maxRejected],
    ["max-rejected-percent", guard?.maxRejectedPercent],
    ["max-lost", guard?.maxLost],
    ["max-lost", percent(guard?.maxLostPercent)],
    ["max-unhealthy", guard?.maxUnhealthy],
    ["max-unhealthy", percent(guard?.maxUnhealthyPercent)],
    ["min-applied-percent", guard?.minAppliedPercent || undefined],
    ["within", time(guard?.withinS)],
  ];
  const parts = settings.filter(([, value]) => value !== undefined).map(([name, value]) => `${name} ${value}`);
  if (plan.requiresRestart) parts.push("require-restart");
  for (const { name, query, max, min, forS } of guard?.metrics ?? []) {
    const limit = max === undefined ? `at least ${min}` : `at most ${max}`;
    parts.push(`metric ${name} ${limit}${forS ? ` for ${time(forS)}` : ""}: ${query}`);
  }
  return parts.join("; ") || "the defaults";
}
