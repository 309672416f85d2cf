// Loads a draft, and shows what has changed since the person has read it.
import { Fragment } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { config, type Description, type DraftDetails, diffOf, ifFound, WITHHOLD } from "../api/config";
import {
  type DraftName,
  fateOf,
  forgetDraft,
  idOfDraft,
  markAsRead,
  readRevisionOf,
  readRevisions,
} from "../api/drafts";
import { time } from "../format";
import { useStore } from "../store";
import { ItemDiff } from "../ui/diff";
import { Warning } from "../ui/parts";
import { PAGE_ROWS } from "../ui/table";

export async function loadDraft(target: DraftName) {
  // The draft's revision is read first, so the differences are at least as new.
  const details = await ifFound(config<DraftDetails>("draft", { ...target, ...WITHHOLD }));
  if (!details) {
    forgetDraft(target);
    return { fate: (await fateOf(target)) ?? "There is no such draft." };
  }
  // The draft's base can leave the history, and the draft can still be rebased.
  const [diff, { summary, rollout }] = await Promise.all([
    ifFound(diffOf(target)),
    config<Description>("describe", { namespace: target.namespace }),
  ]);
  return {
    found: { details, diff, current: summary.release, rollingOut: summary.rollingOut ? rollout?.target : undefined },
  };
}

export type Found = NonNullable<Awaited<ReturnType<typeof loadDraft>>["found"]>;

const readDrafts = new Map<string, Found>();

/** Returns the revision that the person has read: the first one shown, or that of their own or a confirmed change. */
export function useReadRevision(target: DraftName, found?: Found): string | undefined {
  useStore(readRevisions);
  const [shown, read] = [found?.details.draft.revision, readRevisionOf(target)];
  useLayoutEffect(() => void (shown && !read && markAsRead(target, shown)));
  if (!found || !shown) return undefined;
  if (read && BigInt(read) < BigInt(shown)) return read;
  readDrafts.set(idOfDraft(target), found);
  return shown;
}

const differ = (a: unknown, b: unknown) => JSON.stringify(a) !== JSON.stringify(b);

function changesBetween(read: Found, found: Found) {
  const itemsOf = ({ diff }: Found) => new Map(diff?.items.map((change) => [change.key, change]));
  const [earlier, now] = [itemsOf(read), itemsOf(found)];
  const all = [...new Set([...now.keys(), ...earlier.keys()])].map((key) => {
    const [a, b] = [earlier.get(key), now.get(key)];
    return { key, before: a ? a.after : b?.before, after: b ? b.after : a?.before };
  });
  const partsOf = ({ details: { draft, edit } }: Found): Record<string, unknown> => ({
    "the release that it builds on": draft.base,
    "the parents": edit.parents,
    "the schema": edit.schema,
    "the guard": edit.guard,
    "its reason": draft.comment,
    "its rejection": draft.rejection,
  });
  const [was, is] = [partsOf(read), partsOf(found)];
  return {
    items: all.filter(({ before, after }) => differ(before, after)),
    secrets: all.filter(({ before, after }) => before?.secret && after?.secret).map(({ key }) => key),
    parts: Object.keys(is).filter((part) => differ(was[part], is[part])),
  };
}

export function UnreadChange({ found }: { found: Found }) {
  const { draft } = found.details;
  const read = readDrafts.get(idOfDraft(draft));
  const { items = [], secrets = [], parts = [] } = read ? changesBetween(read, found) : {};
  return (
    <section class="form well unread">
      <Warning>
        The draft has changed since you read it, last by {draft.author || "somebody"} at {time(draft.timeMs)}. Read it
        again.
      </Warning>
      {items.length > 0 && (
        <div class="diff">
          {items.slice(0, PAGE_ROWS).map(({ key, ...change }) => (
            <Fragment key={key}>
              <header>
                <b class="m cut">{key}</b>
                <span class="two">since you read it</span>
              </header>
              <ItemDiff {...change} />
            </Fragment>
          ))}
        </div>
      )}
      {items.length > PAGE_ROWS && <p>More items have changed. The whole draft is above.</p>}
      {parts.length > 0 && <p>These have changed: {parts.join(", ")}.</p>}
      {secrets.length > 0 && <p>These secrets may have new values: {secrets.join(", ")}.</p>}
      <div class="acts">
        <button type="button" class="btn main" onClick={() => markAsRead(draft, draft.revision)}>
          I have read the change
        </button>
      </div>
    </section>
  );
}
