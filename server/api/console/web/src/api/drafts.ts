// Remembers which revision of each draft the person has read in this tab, so that no action rests on another one.
import { Store } from "../store";
import { AUTHOR, config, type Description, type Draft, ifFound } from "./config";
import { listEvents } from "./events";
import { ApiError } from "./http";
import { identity } from "./rights";

export interface DraftName {
  namespace: string;
  draft: string;
}

export const readRevisions = new Store(new Map<string, string>());
/** The revision of each draft after the person's last change. */
const ownRevisions = new Map<string, string>();

/** Somebody else can log in to the same tab. */
export const idOfDraft = ({ namespace, draft }: DraftName) =>
  JSON.stringify([identity.value?.user, identity.value?.subject, namespace, draft]);

export const readRevisionOf = (name: DraftName) => readRevisions.value.get(idOfDraft(name));

export const isOwnRevision = (draft: Draft) => ownRevisions.get(idOfDraft(draft)) === draft.revision;

export function markAsRead(name: DraftName, revision: string): void {
  if (readRevisionOf(name) !== revision) readRevisions.set(new Map(readRevisions.value).set(idOfDraft(name), revision));
}

/** The next draft with this name is another one. */
export const forgetDraft = (name: DraftName) => readRevisions.value.delete(idOfDraft(name));

export async function findDraft({ namespace, draft }: DraftName): Promise<Draft | undefined> {
  return (await ifFound(config<Description>("describe", { namespace })))?.drafts.find((each) => each.draft === draft);
}

const ATTEMPTS = 3;

/** The person knows their own change. So the draft stays read, unless somebody else has changed it before. */
export async function changeDraft(method: string, request: DraftName & Record<string, unknown>): Promise<string[]> {
  for (let attempt = 1; ; attempt++) {
    const before = await findDraft(request);
    // Only a demanded revision proves that nothing has come in between. The other methods always demand one.
    const adds = method === "edit-draft" && !request.draftRevision;
    const fields = { ...request, author: AUTHOR, ...(adds && { draftRevision: before?.revision }) };
    try {
      const { draft, warnings = [] } = await config<{ draft: Draft; warnings?: string[] }>(method, fields);
      ownRevisions.set(idOfDraft(request), draft.revision);
      if (before ? before.revision === readRevisionOf(request) : (draft.editors?.length ?? 0) <= 1)
        markAsRead(request, draft.revision);
      return warnings;
    } catch (error) {
      const isOvertaken = adds && error instanceof ApiError && error.message.includes("has changed meanwhile");
      if (!isOvertaken || attempt === ATTEMPTS) throw error;
    }
  }
}

const RECENT_EVENTS = 200;

/** Says what has become of a draft that is gone, if the journal knows. */
export async function fateOf({ namespace, draft }: DraftName): Promise<string | undefined> {
  const request = { prefixes: [namespace], kinds: ["draft", "release", "rollout"], limit: RECENT_EVENTS };
  const { events } = await listEvents(request).catch(() => ({ events: [] }));
  const last = events.filter(({ name, item }) => name === namespace && item === draft).at(-1);
  const by = last?.user ? ` by ${last.user}` : "";
  if (last?.type === "draft.discarded") return `The draft was discarded${by}.`;
  if (last?.type === "release.published") return `The draft was published as release ${last.release}${by}.`;
  return last?.type === "rollout.started" ? `The draft was rolled out as release ${last.release}${by}.` : undefined;
}
