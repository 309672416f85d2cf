// Saves edits into a draft, and asks before they replace somebody else's change.
import { Fragment } from "preact";
import {
  config,
  type Draft,
  findItems,
  type Item,
  ifFound,
  ownItems,
  releaseOf,
  type Seen,
  WITHHOLD,
} from "../api/config";
import { changeDraft, findDraft, isOwnRevision } from "../api/drafts";
import { ApiError } from "../api/http";
import { identity } from "../api/rights";
import { time } from "../format";
import { go, href } from "../route";
import { Conflict, type Outcome } from "../ui/action";
import { ItemDiff } from "../ui/diff";

interface DraftEdit {
  namespace: string;
  draft: string;
  edit: object;
  seen: Seen;
  /** It becomes the draft's reason. */
  comment?: string;
  /** Follows the message. */
  note?: string;
}

const isConflict = (error: unknown): error is ApiError => error instanceof ApiError && error.status === 409;

/** Two people easily choose one name. Their edits would merge, and a review would then need a third person. */
async function askBeforeJoining(request: DraftEdit): Promise<void> {
  const found = request.seen.draftRevision ? undefined : await findDraft(request);
  if (!found || isOwnRevision(found)) return;
  if (found.editors?.length && found.editors.every((editor) => editor === identity.value?.user)) return;
  const editors = found.editors?.join(", ") || found.author || "somebody";
  throw new Conflict(
    `The draft “${found.draft}” has changes by ${editors}, which would be released with yours. As its editor, you could never review it. Choose another name for a draft of your own.`,
    { ...request.seen, draftRevision: "0" },
    undefined,
    "Add to that draft",
  );
}

async function save({ note = "", ...request }: DraftEdit): Promise<Outcome> {
  const { namespace, draft } = request;
  await askBeforeJoining(request);
  const warnings = await changeDraft("edit-draft", { ...request });
  go(href("draft", { namespace, draft }));
  return { message: `The change is in the draft “${draft}”.${note}`, warnings };
}

async function readBoth({ namespace, draft }: DraftEdit) {
  type Found = { draft: Draft; edit: { set: Item[]; remove: string[] } };
  const [released, drafted] = await Promise.all([
    ownItems(namespace),
    ifFound(config<Found>("draft", { namespace, draft, ...WITHHOLD })),
  ]);
  return { released, drafted, seen: { release: released.release, draftRevision: drafted?.draft.revision } };
}

export async function editDraft(request: DraftEdit, accepted?: Seen): Promise<Outcome> {
  try {
    return await save({ ...request, seen: accepted ?? request.seen });
  } catch (error) {
    throw isConflict(error) ? new Conflict(`${error.message}.`, (await readBoth(request)).seen) : error;
  }
}

/** Two secrets never look alike, because their values are withheld. */
const lookAlike = (a?: Item, b?: Item) =>
  !a?.secret && !b?.secret && a?.value === b?.value && a?.format === b?.format && a?.hidden === b?.hidden;

/** Changes one item, which the page has shown as `opened`. A conflict shows what has become of the item. */
export async function editItem(request: DraftEdit, key: string, opened: Item | undefined, accepted?: Seen) {
  const change = (place: string, item?: Item, origin?: { author: string; timeMs: string }) => (
    <Fragment key={place}>
      <header>
        <b>{place}</b>
        <span class="two">{origin && `${origin.author || "An unnamed author"} at ${time(origin.timeMs)}`}</span>
      </header>
      <ItemDiff before={opened} after={item} />
    </Fragment>
  );
  if (opened?.from && !accepted) {
    const [now] = (await findItems({ namespace: request.namespace, key })).items;
    if (now?.from && (now.from !== opened.from || now.release !== opened.release))
      throw new Conflict(`${now.from} has changed the item, so nothing is saved.`, request.seen, change(now.from, now));
  }
  const before = accepted ?? request.seen;
  try {
    return await save({ ...request, seen: before });
  } catch (error) {
    if (!isConflict(error)) throw error;
    const { released, drafted, seen } = await readBoth(request);
    const [inRelease, inDraft] = [released.items.get(key), drafted?.edit.set.find((item) => item.key === key)];
    const was = before.release === "0" ? undefined : (await ownItems(request.namespace, before.release)).items.get(key);
    const isDrafted = inDraft || drafted?.edit.remove.includes(key);
    const release = inRelease?.release ?? seen.release;
    const changes = [
      was?.release !== inRelease?.release &&
        change(`Release ${release}`, inRelease, await releaseOf(request.namespace, release)),
      isDrafted &&
        seen.draftRevision !== before.draftRevision &&
        !lookAlike(opened, inDraft) &&
        change(`The draft “${request.draft}”`, inDraft, drafted?.draft),
    ].filter(Boolean);
    // A rebase writes all edits again without changing them.
    if (!changes.length) return editDraft(request, seen);
    throw new Conflict(`${error.message}.`, seen, changes);
  }
}
