// Compares two texts line by line.
import { diffArrays } from "diff";

export interface DiffLine {
  kind: "same" | "add" | "del";
  /** Counted from 1, in the old text for "del" and in the new text otherwise. */
  number: number;
  text: string;
}

const CONTEXT_LINES = 3;
/** If more lines than this have moved, the search would freeze the page. The whole differing part is then replaced. */
const MOST_MOVED_LINES = 2000;

/** The places of the lines in `some` that `others` has too. Only those can stay. */
function sharedPlaces(some: string[], others: string[]): number[] {
  const known = new Set(others);
  return [...some.keys()].filter((place) => known.has(some[place] as string));
}

/** Returns the old and the new place of each line that stays. */
function commonLines(old: string[], now: string[]): [number, number][] {
  const [oldPlaces, nowPlaces] = [sharedPlaces(old, now), sharedPlaces(now, old)];
  const linesAt = (places: number[], lines: string[]) => places.map((place) => lines[place]);
  const changes = diffArrays(linesAt(oldPlaces, old), linesAt(nowPlaces, now), { maxEditLength: MOST_MOVED_LINES });
  const pairs: [number, number][] = [];
  let [i, j] = [0, 0];
  for (const { added, removed, count } of changes ?? []) {
    for (let k = 0; k < count && !added && !removed; k++) pairs.push([oldPlaces[i + k] ?? 0, nowPlaces[j + k] ?? 0]);
    if (!added) i += count;
    if (!removed) j += count;
  }
  return pairs;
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
