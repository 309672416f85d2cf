import type { Instance } from "./instance.js";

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

/** Returns the healthy instances of the best priority. Weight 0 is a last resort. */
export function usable(instances: readonly Instance[]): Instance[] {
  const healthy = instances.filter((each) => each.healthy);
  const weighted = healthy.filter((each) => each.weight > 0);
  const candidates = weighted.length > 0 ? weighted : healthy;
  const best = candidates.reduce((lowest, each) => Math.min(lowest, each.priority), Infinity);
  return candidates.filter((each) => each.priority === best);
}

function weightOf(instances: readonly Instance[]): number {
  return instances.reduce((sum, each) => sum + each.weight, 0);
}

function preferZone(candidates: Instance[], all: readonly Instance[], zone: string): Instance[] {
  const inside = candidates.filter((each) => each.zone === zone);
  if (inside.length === 0 || inside.length === candidates.length) return candidates;
  const whole = weightOf(all.filter((each) => each.zone === zone && each.priority === inside[0]?.priority));
  const stays = Math.random() * whole <= weightOf(inside) * ZONE_HEADROOM;
  return stays ? inside : candidates.filter((each) => each.zone !== zone);
}

/** Smooth weighted round robin: each pick credits all candidates with their weights, and debits the richest. */
export class Picker {
  readonly #credits = new WeakMap<Instance, number>();

  pick(instances: readonly Instance[], { fromZone, avoid }: PickOptions): Instance | undefined {
    let candidates = usable(avoid ? instances.filter((each) => !avoid.includes(each.id)) : instances);
    if (fromZone) candidates = preferZone(candidates, instances, fromZone);
    let richest: Instance | undefined;
    let most = -Infinity;
    let total = 0;
    for (const each of candidates) {
      const weight = each.weight || 1;
      const credit = (this.#credits.get(each) ?? 0) + weight;
      this.#credits.set(each, credit);
      total += weight;
      if (credit > most) [richest, most] = [each, credit];
    }
    if (richest) this.#credits.set(richest, most - total);
    return richest;
  }
}
