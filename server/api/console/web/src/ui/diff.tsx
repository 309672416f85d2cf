// Shows the differences between two texts or two releases.
import { Fragment } from "preact";
import { useMemo, useState } from "preact/hooks";
import { type Diff, type Item, parentsOf, parentsText, type Release } from "../api/config";
import { ONCE, useQuery } from "../api/query";
import { lastWord, plural } from "../format";
import { lineDiff } from "../line_diff";
import { Warning } from "./parts";
import { usePages } from "./table";

/** More lines at once would make the page slow. */
const FIRST_LINES = 500;
const FURTHER_LINES = 5000;

export function TextDiff({ before, after }: { before: string | undefined; after: string | undefined }) {
  const lines = useMemo(() => lineDiff(before, after), [before, after]);
  const [shown, setShown] = useState(FIRST_LINES);
  const rest = lines.length - shown;
  return (
    <pre>
      {lines.slice(0, shown).map(({ kind, number, text }) => (
        <span key={`${kind}${number}`} class={kind} data-n={number}>
          {text}
        </span>
      ))}
      {rest > 0 && (
        <button type="button" class="btn line" onClick={() => setShown(shown + FURTHER_LINES)}>
          {rest > FURTHER_LINES
            ? `Show more of the ${plural(rest, "other line")}`
            : `Show ${plural(rest, "more line")}`}
        </button>
      )}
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

function formatText({ before, after }: Diff["items"][number]): string {
  const formats = [before, after].flatMap((item) => (item && !item.hidden ? lastWord(item.format) : []));
  return [...new Set(formats)].join(" → ");
}

interface ConfigDiffProps {
  namespace: string;
  diff: Diff;
  /** Those of a draft. */
  newParents?: Release["parents"];
}

function ParentsChange({ namespace, diff: { from, to }, newParents }: ConfigDiffProps) {
  const load = () => Promise.all([parentsOf(namespace, from), newParents ?? parentsOf(namespace, to)]);
  const { data } = useQuery([namespace, from, to, newParents], load, ONCE);
  return <Warning>The parents change{data && ` from ${parentsText(data[0])} to ${parentsText(data[1])}`}.</Warning>;
}

export function ConfigDiff(props: ConfigDiffProps) {
  const { diff } = props;
  const [items, pages] = usePages(useMemo(() => allChanges(diff), [diff]));
  return (
    <>
      {items.length ? (
        <div class="diff">
          {items.map((change) => (
            <Fragment key={`${change.word} ${change.key}`}>
              <header>
                <b class="m cut">{change.key}</b>
                <span class="dim">{formatText(change)}</span>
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
      {diff.parentsChanged && <ParentsChange {...props} />}
      {diff.schemaChanged && <Warning>The schema changes.</Warning>}
      {diff.guardChanged && <Warning>The guard changes.</Warning>}
      {diff.more && <Warning>More items change than one answer can hold.</Warning>}
    </>
  );
}
