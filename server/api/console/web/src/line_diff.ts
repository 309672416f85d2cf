// Compares two texts line by line.
import { diffArrays } from "diff";

export interface DiffLine {
  kind: "same" | "add" | "del";
  /** Counted from 1, in the old text for "del" and in the new text otherwise. */
  number: number;
  text: string;
}

const CONTEXT_LINES = 3;
/** A search takes the square of this, and must not freeze the page. */
const MOST_EDITS = 500;

/** The old and the new place of a line that stays. */
type Pair = [number, number];

/** Returns undefined if the texts differ too much. */
function search(old: string[], now: string[]): Pair[] | undefined {
  // Only the lines that the other text has too can stay.
  const sharedPlaces = (some: string[], others: Set<string>) =>
    [...some.keys()].filter((place) => others.has(some[place] as string));
  const [oldPlaces, nowPlaces] = [sharedPlaces(old, new Set(now)), sharedPlaces(now, new Set(old))];
  const linesAt = (places: number[], lines: string[]) => places.map((place) => lines[place]);
  const changes = diffArrays(linesAt(oldPlaces, old), linesAt(nowPlaces, now), { maxEditLength: MOST_EDITS });
  const pairs: Pair[] = [];
  let [i, j] = [0, 0];
  for (const { added, removed, count } of changes ?? []) {
    for (let k = 0; k < count && !added && !removed; k++) pairs.push([oldPlaces[i + k] ?? 0, nowPlaces[j + k] ?? 0]);
    if (!added) i += count;
    if (!removed) j += count;
  }
  return changes && pairs;
}

/** Of the lines that each text has once, returns the most that have kept their order. That is “patience diff”. */
function anchors(old: string[], now: string[]): Pair[] {
  const placesOf = (lines: string[]) =>
    lines.reduce((places, line, place) => places.set(line, places.has(line) ? -1 : place), new Map<string, number>());
  type Run = { pair: Pair; before?: Run };
  const nowPlaces = placesOf(now);
  // ends[n] is the rising run of n + 1 such lines that ends first in the new text.
  const ends: Run[] = [];
  for (const [line, i] of placesOf(old)) {
    const j = nowPlaces.get(line) ?? -1;
    if (i < 0 || j < 0) continue;
    let low = 0;
    for (let high = ends.length; low < high; ) {
      const middle = (low + high) >> 1;
      if ((ends[middle] as Run).pair[1] < j) low = middle + 1;
      else high = middle;
    }
    ends[low] = { pair: [i, j], before: ends[low - 1] };
  }
  const pairs: Pair[] = [];
  for (let run = ends.at(-1); run; run = run.before) pairs.push(run.pair);
  return pairs.reverse();
}

/** If one search is not enough, it searches between the anchors. A part that still differs too much is replaced. */
function commonLines(old: string[], now: string[]): Pair[] {
  const all = search(old, now);
  if (all) return all;
  const pairs: Pair[] = [];
  let [i, j] = [0, 0];
  for (const [oldEnd, nowEnd] of [...anchors(old, now), [old.length, now.length] as Pair]) {
    const between = i < oldEnd && j < nowEnd ? search(old.slice(i, oldEnd), now.slice(j, nowEnd)) : undefined;
    for (const [a, b] of between ?? []) pairs.push([i + a, j + b]);
    pairs.push([oldEnd, nowEnd]);
    [i, j] = [oldEnd + 1, nowEnd + 1];
  }
  return pairs.slice(0, -1);
}

/** Returns the changed lines and their neighbours. An undefined text has no lines. */
export function lineDiff(before: string | undefined, after: string | undefined): DiffLine[] {
  const old = before?.split("\n") ?? [];
  const now = after?.split("\n") ?? [];
  let start = 0;
  while (start < old.length && old[start] === now[start]) start++;
  let [oldEnd, nowEnd] = [old.length, now.length];
  while (oldEnd > start && nowEnd > start && old[oldEnd - 1] === now[nowEnd - 1]) {
    oldEnd--;
    nowEnd--;
  }

  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  const changeUpTo = (oldPlace: number, nowPlace: number) => {
    while (i < oldPlace) lines.push({ kind: "del", text: old[i] ?? "", number: ++i });
    while (j < nowPlace) lines.push({ kind: "add", text: now[j] ?? "", number: ++j });
  };
  const keep = (count: number) => {
    for (const end = i + count; i < end; i++) lines.push({ kind: "same", text: now[j] ?? "", number: ++j });
  };
  keep(start);
  for (const [oldPlace, nowPlace] of commonLines(old.slice(start, oldEnd), now.slice(start, nowEnd))) {
    changeUpTo(start + oldPlace, start + nowPlace);
    keep(1);
  }
  changeUpTo(oldEnd, nowEnd);
  keep(old.length - oldEnd);
  const near = (at: number) => lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1);
  return lines.filter((_, at) => near(at).some((line) => line.kind !== "same"));
}
