// Shows the differences between two texts or two releases.
import { Fragment } from "preact";
import { useMemo } from "preact/hooks";
import type { Diff, Item } from "../api/config";
import { lastWord, plural } from "../format";
import { lineDiff } from "../line_diff";
import { Warning } from "./parts";
import { usePages } from "./table";

const MAX_LINES = 500;

export function TextDiff({ before, after }: { before: string | undefined; after: string | undefined }) {
  const lines = useMemo(() => lineDiff(before, after), [before, after]);
  return (
    <pre>
      {lines.slice(0, MAX_LINES).map(({ kind, number, text }) => (
        <span key={`${kind}${number}`} class={kind} data-n={number}>
          {text}
        </span>
      ))}
      {lines.length > MAX_LINES && <span class="dim">and {plural(lines.length - MAX_LINES, "more line")}</span>}
    </pre>
  );
}

const visibleValue = (item: Item | undefined) => (item && !item.hidden ? item.value : undefined);

const isPlain = (item: Item | undefined) => visibleValue(item) !== undefined && !item?.secret;

export function ItemDiff({ before, after }: { before?: Item; after?: Item }) {
  if (!before?.withheld && !after?.withheld)
    return <TextDiff before={visibleValue(before)} after={visibleValue(after)} />;
  if (after?.withheld && !after.secret) return <p class="hint">You may not read this value of {after.from}.</p>;
  if (isPlain(after)) {
    return (
      <>
        <Warning>The item stops being a secret. Every reader can see this value in clear.</Warning>
        <TextDiff before={undefined} after={after?.value} />
      </>
    );
  }
  // The last value in clear often is the secret's first value.
  const state = isPlain(before) ? "becomes" : after?.withheld ? "is" : "was";
  return <p class="hint">The item {state} a secret, so its values are not shown.</p>;
}

export function changeWord({ before, after }: Diff["items"][number]): string {
  if (!after) return "removed";
  if (before?.secret && isPlain(after)) return "in clear";
  return after.hidden ? "hidden" : before ? "changed" : "added";
}

/** Lists a draft's own changes, and then what it brings from parents. */
function allChanges({ items, inherited = [], overridden = [] }: Diff) {
  return [
    ...items.map((change) => ({ ...change, word: changeWord(change) })),
    ...inherited.map((change) => ({
      ...change,
      word: `${changeWord(change)}, inherited from ${(change.after ?? change.before)?.from}`,
    })),
    ...overridden.map((after) => ({ key: after.key, before: undefined, after, word: `unused, of ${after.from}` })),
  ];
}

export function ConfigDiff({ diff }: { diff: Diff }) {
  const [items, pages] = usePages(useMemo(() => allChanges(diff), [diff]));
  return (
    <>
      {items.length ? (
        <div class="diff">
          {items.map((change) => (
            <Fragment key={`${change.word} ${change.key}`}>
              <header>
                <b class="m cut">{change.key}</b>
                <span class="dim">{lastWord((change.after ?? change.before)?.format ?? "")}</span>
                <span class="two">{change.word}</span>
              </header>
              <ItemDiff before={change.before} after={change.after} />
            </Fragment>
          ))}
        </div>
      ) : (
        <p class="more">No item changes.</p>
      )}
      {pages}
      {diff.parentsChanged && <Warning>The parents change.</Warning>}
      {diff.schemaChanged && <Warning>The schema changes.</Warning>}
      {diff.guardChanged && <Warning>The guard changes.</Warning>}
      {diff.more && <Warning>More items change than one answer can hold.</Warning>}
    </>
  );
}
