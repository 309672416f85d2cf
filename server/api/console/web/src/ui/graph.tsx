// A line graph over time.
import { time } from "../format";
import { Store, useStore } from "../store";

export interface Series {
  name: string;
  points: [unixMs: number, value: number][];
}

interface GraphProps {
  title: string;
  series: Series[];
  fromMs: number;
  toMs: number;
  /** Combines the series' values at one time into the number above the graph. */
  combine: (...values: number[]) => number;
  format: (value: number) => string;
  unit: string;
}

/** Members take a sample every 10 s. A longer pause is a gap in the line. */
const GAP_MS = 25_000;
const LINES = ["one", "two", "three", "four", "five"];

/** The pointer's position from 0 to 1, which all graphs share. */
const pointer = new Store<number | undefined>(undefined);

function valueAt({ points }: Series, unixMs: number): number[] {
  const near = points.filter(([at]) => at <= unixMs && at > unixMs - GAP_MS);
  return near.slice(-1).map(([, value]) => value);
}

export function Graph({ title, series, fromMs, toMs, combine, format, unit }: GraphProps) {
  const position = useStore(pointer);
  const highest = Math.max(0, ...series.flatMap(({ points }) => points.map(([, value]) => value)));
  const top = 2 ** Math.ceil(Math.log2(Math.max(1, highest * 1.05)));
  const path = ({ points }: Series) =>
    points.map(([at, value], index) => {
      const starts = at - (points[index - 1]?.[0] ?? 0) > GAP_MS;
      return `${starts ? "M" : "L"}${(100 * (at - fromMs)) / (toMs - fromMs)} ${100 - (100 * value) / top}h0`;
    });
  const moment = fromMs + (position ?? 1) * (toMs - fromMs);
  const values = series.flatMap((each) => valueAt(each, moment));
  return (
    <figure class="graph">
      <figcaption>
        <span>{title}</span>
        <span class="big">
          {values.length ? format(combine(...values)) : "–"} <small>{unit}</small>
        </span>
      </figcaption>
      <div
        class="plot"
        onPointerMove={({ clientX, currentTarget }) => {
          const box = currentTarget.getBoundingClientRect();
          pointer.set((clientX - box.left) / box.width);
        }}
        onPointerLeave={() => pointer.set(undefined)}
      >
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path class="top" d="M0 0H100" />
          {series.map((each, at) => (
            <path key={each.name} class={`line ${LINES[at % LINES.length]}`} d={path(each).join("")} />
          ))}
        </svg>
        <span>{format(top)}</span>
        {position !== undefined && <i style={{ left: `${100 * position}%` }} />}
      </div>
      <p class="axis">
        <span>{time(fromMs)}</span>
        {series.map(({ name }, at) => (
          <span key={name} class={`key ${LINES[at % LINES.length]}`}>
            {name}
          </span>
        ))}
        <span>{time(moment)}</span>
      </p>
    </figure>
  );
}
