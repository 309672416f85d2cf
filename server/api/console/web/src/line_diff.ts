// Compares two texts line by line.
export interface DiffLine {
  kind: "same" | "add" | "del";
  /** Counted from 1, in the old text for "del" and in the new text otherwise. */
  number: number;
  text: string;
}

const CONTEXT_LINES = 3;
/** If more pairs of lines than this differ, the whole differing part counts as replaced. */
const MAX_PAIRS = 1_000_000;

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

  // common(i, j) is the length of the longest common subsequence from line i of `old` and line j of `now` on.
  const width = nowEnd - start + 1;
  const pairs = (oldEnd - start + 1) * width;
  const table = new Uint32Array(pairs <= MAX_PAIRS ? pairs : 0);
  const common = (i: number, j: number) => table[(i - start) * width + j - start] ?? 0;
  for (let i = oldEnd - 1; table.length && i >= start; i--) {
    for (let j = nowEnd - 1; j >= start; j--) {
      const length = old[i] === now[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
      table[(i - start) * width + j - start] = length;
    }
  }

  const lines: DiffLine[] = [];
  for (let i = 0, j = 0; i < old.length || j < now.length; ) {
    const inPart = i < oldEnd || j < nowEnd;
    if (!inPart || (i < oldEnd && j < nowEnd && old[i] === now[j])) {
      i++;
      lines.push({ kind: "same", text: now[j] ?? "", number: ++j });
    } else if (i < oldEnd && (j === nowEnd || common(i + 1, j) >= common(i, j + 1))) {
      lines.push({ kind: "del", text: old[i] ?? "", number: ++i });
    } else {
      lines.push({ kind: "add", text: now[j] ?? "", number: ++j });
    }
  }
  const near = (at: number) => lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1);
  return lines.filter((_, at) => near(at).some((line) => line.kind !== "same"));
}
