// Draws each metric of a rollout over its steps, with its limit.
import type { Metric, MetricState, Rollout } from "../api/config";
import { duration, time } from "../format";
import { Section, State } from "../ui/parts";

type Point = MetricState["points"][number];

/** Members send the largest number in place of infinity. */
const isInfinite = (value: number) => Math.abs(value) >= Number.MAX_VALUE;

function numberText(value: number): string {
  if (isInfinite(value)) return value < 0 ? "-Inf" : "+Inf";
  return value.toLocaleString("en", { maximumSignificantDigits: 4 });
}

function limitText({ max, min = 0 }: Metric): string {
  return max === undefined ? `at least ${min}` : `at most ${max}`;
}

export function metricRule({ name, max, min, forS }: Metric): string {
  return `${name} ${max === undefined ? `below ${min}` : `above ${max}`} for ${duration(forS)} of a step`;
}

function Plot({ limit, points }: { limit: number; points: Point[] }) {
  const values = [0, limit, ...points.flatMap(({ value = 0 }) => (isInfinite(value) ? [] : [value]))];
  const low = Math.min(...values);
  const span = 1.15 * (Math.max(...values) - low) || 1;
  const y = (value: number) => Math.min(100, Math.max(0, 100 - 100 * ((value - low) / span)));
  const x = ({ atS }: Point) => (100 * atS) / Math.max(1, points.at(-1)?.atS ?? 1);
  const line = points.map((point, at) =>
    point.value === undefined
      ? ""
      : `${points[at - 1]?.value === undefined ? "M" : "L"}${x(point)} ${y(point.value)}h0`,
  );
  const firsts = points.filter((point, at) => point.step !== points[at - 1]?.step);
  return (
    <div class="plot">
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
        {firsts.map((point) => (
          <path key={point.step} class="top" d={`M${x(point)} 0V100`} />
        ))}
        <path class="line limit" d={`M0 ${y(limit)}H100`} />
        <path class="line one" d={line.join("")} />
      </svg>
      {firsts.map((point) => (
        <span key={point.step} class="step" style={{ left: `${Math.min(x(point), 96)}%` }}>
          {firsts.length > 4 ? "" : "Step "}
          {point.step + 1}
        </span>
      ))}
    </div>
  );
}

function MetricFigure({ metric, state, rollout }: { metric: Metric; state?: MetricState; rollout: Rollout }) {
  const { value, before, problem = "", points = [] } = state ?? {};
  const limit = metric.max ?? metric.min ?? 0;
  const isBeyond = value !== undefined && (metric.max === undefined ? value < limit : value > limit);
  const beyondS = rollout.state === "ROLLOUT_STATE_RUNNING" ? Number(state?.beyondMs ?? 0) / 1000 : 0;
  return (
    <figure class="graph">
      <figcaption>
        <span>{metric.name}</span>
        <span class="big">{value === undefined ? "–" : numberText(value)}</span>
      </figcaption>
      <Plot limit={limit} points={points} />
      <p class="axis">
        <span>{time(rollout.timeMs)}</span>
        <span class="key limit">{limitText(metric)}</span>
        <span>{time(Number(rollout.timeMs) + 1000 * (points.at(-1)?.atS ?? 0))}</span>
      </p>
      <p>
        {value === undefined ? (
          <State tone="warning">no value</State>
        ) : (
          <State tone={isBeyond ? "critical" : "passing"}>{isBeyond ? "beyond its limit" : "within its limit"}</State>
        )}{" "}
        {problem && `${problem}. `}
        {before !== undefined && `It was ${numberText(before)} before the rollout. `}
        {beyondS > 0 && `${duration(beyondS)} of the ${duration(metric.forS)} that abort have passed.`}
      </p>
      <details>
        <summary>Query</summary>
        <p class="m">{metric.query}</p>
      </details>
    </figure>
  );
}

export function Metrics({ rollout }: { rollout: Rollout }) {
  const metrics = rollout.plan.guard?.metrics ?? [];
  if (metrics.length === 0) return null;
  return (
    <Section title="Metrics">
      <div class="metrics">
        {metrics.map((metric, at) => (
          <MetricFigure key={metric.name} metric={metric} state={rollout.metrics?.[at]} rollout={rollout} />
        ))}
      </div>
    </Section>
  );
}
