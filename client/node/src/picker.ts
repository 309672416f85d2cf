import type { Instance } from "./instance.js";
import { firstWhere } from "./search.js";

export interface PickOptions {
  /**
   * The caller's zone. Picks spill over to other zones once less than 5/7 of its weight is usable.
   * Unhealthy instances count towards that weight only in a watch with `onlyHealthy: false`.
   */
  fromZone?: string;
  /** The ids of instances that the caller has already tried. */
  avoid?: readonly string[];
}

/** A zone is trusted to carry this multiple of its usual load. */
const ZONE_HEADROOM = 1.4;
/** Steps of this share of a circle, the golden section, spread most evenly over it. */
const GOLDEN_STEP = 0.381966;
const TRIED_STEPS = 64;
const MOST_RETRY_KINDS = 1024;
/** Instances of weight 0 rank behind those of all priorities. */
const LAST_RESORT = 2 ** 32;

/** Returns the healthy instances by rank, the best first. */
function ranked(instances: readonly Instance[]): Instance[][] {
  const ranks = groupBy(
    instances.filter((each) => each.healthy),
    (each) => each.priority + (each.weight > 0 ? 0 : LAST_RESORT),
  );
  return [...ranks].sort(([a], [b]) => a - b).map(([, some]) => some);
}

/** Returns the healthy instances of the best priority. Weight 0 is a last resort. */
export function usable(instances: readonly Instance[]): Instance[] {
  return ranked(instances)[0] ?? [];
}

function groupBy<Key>(instances: readonly Instance[], keyOf: (instance: Instance) => Key): Map<Key, Instance[]> {
  const groups = new Map<Key, Instance[]>();
  for (const each of instances) {
    const key = keyOf(each);
    if (!groups.get(key)?.push(each)) groups.set(key, [each]);
  }
  return groups;
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b);
}

/** A part of a line. */
interface Span {
  start: number;
  size: number;
}

function sizeOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { size }) => sum + size, 0);
}

function inOrder(spans: Span[]): Span[] {
  return spans.sort((a, b) => a.start - b.start);
}

/** The instances of one rank lie side by side, zone after zone, and each is as long as its weight. */
class Line {
  readonly zones = new Map<string, Span>();
  readonly size: number = 0;
  readonly weightOfPoint: number;
  readonly priority: number;
  readonly #instances: Instance[] = [];
  readonly #ends: number[] = [];
  #places: Map<string, number> | undefined;

  constructor(instances: readonly Instance[]) {
    // Equal weights then take strict turns.
    this.weightOfPoint = instances.reduce((unit, each) => gcd(each.weight, unit), 0);
    this.priority = instances[0]?.priority ?? 0;
    for (const [zone, some] of groupBy(instances, (each) => each.zone)) {
      const start = this.size;
      for (const each of some) {
        this.size += each.weight > 0 ? each.weight / this.weightOfPoint : 1;
        this.#instances.push(each);
        this.#ends.push(this.size);
      }
      this.zones.set(zone, { start, size: this.size - start });
    }
  }

  spansOf(ids: readonly string[]): Span[] {
    const spans: Span[] = [];
    for (const id of ids) {
      this.#places ??= new Map(this.#instances.map((each, place) => [each.id, place]));
      const place = this.#places.get(id);
      if (place === undefined) continue;
      const start = place > 0 ? (this.#ends[place - 1] as number) : 0;
      spans.push({ start, size: (this.#ends[place] as number) - start });
    }
    return inOrder(spans);
  }

  /** `point` does not count the holes, which are in order. */
  at(point: number, holes: readonly Span[]): Instance | undefined {
    const shifted = holes.reduce((at, { start, size }) => (at >= start ? at + size : at), point);
    // Most services have equal weights, and need no search.
    if (this.size === this.#instances.length) return this.#instances[shifted];
    return this.#instances[firstWhere(this.#ends, (end) => end > shifted)];
  }
}

/** The largest term of the continued fraction. After a large one, points return to the same places for long. */
function unevenness(step: number, size: number): number {
  if (step === 0) return size === 1 ? 0 : Infinity;
  return Math.max(Math.floor(size / step), unevenness(size % step, step));
}

/** By size. Retries often need the same few. */
const steps = new Map<number, number>();

/** Returns a step that has no common divisor with `size`, and spreads evenly. */
function stepOf(size: number): number {
  const known = steps.get(size);
  if (known !== undefined) return known;
  const first = Math.floor(size * GOLDEN_STEP);
  const scores = Array.from({ length: TRIED_STEPS }, (_, more) => unevenness(first + more, size));
  const best = (first + scores.indexOf(Math.min(...scores))) % size;
  const step = Math.min(best, size - best);
  if (steps.size > MOST_RETRY_KINDS) steps.clear();
  steps.set(size, step);
  return step;
}

/** Gives each point of a line once in each round. It goes on where it was if the line gets another size. */
class Rotation {
  #size = 0;
  #step = 0;

  constructor(private point: number) {}

  next(size: number): number {
    if (size !== this.#size) {
      if (this.#size > 0) this.point = Math.floor(((this.point + Math.random()) / this.#size) * size);
      this.#size = size;
      this.#step = stepOf(size);
    }
    this.point = (this.point + this.#step) % size;
    return this.point;
  }
}

/** Picks in turns by weight. It prepares each list once, so that a pick costs the same in a large service. */
export class Picker {
  /** Each kind of request has its own rotation. Those that avoid ids are kept apart, because they are many. */
  readonly #rotations = new Map<string, Rotation>();
  readonly #retries = new Map<string, Rotation>();
  #instances: readonly Instance[] = [];
  #lines: Line[] = [];
  /** The weight of each zone at a line's priority. Unhealthy instances count too. */
  readonly #zoneWeights = new Map<Line, Map<string, number>>();

  pick(instances: readonly Instance[], { fromZone, avoid }: PickOptions): Instance | undefined {
    if (instances !== this.#instances) {
      this.#instances = instances;
      this.#lines = ranked(instances).map((some) => new Line(some));
      this.#zoneWeights.clear();
    }
    const ids = typeof avoid === "string" ? [avoid] : (avoid ?? []);
    const avoided = ids.length > 1 ? [...new Set(ids)] : ids;
    for (const line of this.#lines) {
      const holes = line.spansOf(avoided);
      const size = line.size - sizeOf(holes);
      if (size === 0) continue;
      const zone = fromZone ? line.zones.get(fromZone) : undefined;
      if (!fromZone || !zone) return line.at(this.#nextPoint("", avoided, size), holes);
      const isInside = ({ start }: Span) => start >= zone.start && start < zone.start + zone.size;
      const inner = holes.filter(isInside);
      const inside = zone.size - sizeOf(inner);
      if (inside === 0 || inside === size) return line.at(this.#nextPoint("", avoided, size), holes);
      if (Math.random() * this.#weightOf(fromZone, line) <= inside * line.weightOfPoint * ZONE_HEADROOM)
        return line.at(zone.start + this.#nextPoint(`in ${fromZone}`, avoided, inside), inner);
      const outer = inOrder([zone, ...holes.filter((hole) => !isInside(hole))]);
      return line.at(this.#nextPoint(`outside ${fromZone}`, avoided, size - inside), outer);
    }
    return undefined;
  }

  #weightOf(zone: string, line: Line): number {
    let weights = this.#zoneWeights.get(line);
    if (!weights) {
      weights = new Map();
      for (const each of this.#instances) {
        if (each.priority === line.priority) weights.set(each.zone, (weights.get(each.zone) ?? 0) + each.weight);
      }
      this.#zoneWeights.set(line, weights);
    }
    return weights.get(zone) ?? 0;
  }

  #nextPoint(side: string, avoided: readonly string[], size: number): number {
    if (this.#retries.size > MOST_RETRY_KINDS) this.#retries.clear();
    const isRetry = avoided.length > 0;
    const rotations = isRetry ? this.#retries : this.#rotations;
    const kind = isRetry ? `${side}\n${avoided.join("\n")}` : side;
    let rotation = rotations.get(kind);
    if (!rotation) {
      // Most retries avoid other ids than the last one, and must not all start at the same instance.
      rotation = new Rotation(isRetry ? Math.floor(Math.random() * size) : 0);
      rotations.set(kind, rotation);
    }
    return rotation.next(size);
  }
}
