// Remembers which revision of each draft the person has read in this tab, so that no action rests on another one.
import { Store } from "../store";
import { AUTHOR, config, type Description, type Draft, ifFound } from "./config";
import { listEvents } from "./events";

export interface DraftName {
  namespace: string;
  draft: string;
}

export const readRevisions = new Store(new Map<string, string>());

const idOf = ({ namespace, draft }: DraftName) => `${namespace} ${draft}`;

export const readRevisionOf = (name: DraftName) => readRevisions.value.get(idOf(name));

export function markAsRead(name: DraftName, revision: string): void {
  if (readRevisionOf(name) !== revision) readRevisions.set(new Map(readRevisions.value).set(idOf(name), revision));
}

export async function findDraft({ namespace, draft }: DraftName): Promise<Draft | undefined> {
  return (await ifFound(config<Description>("describe", { namespace })))?.drafts.find((each) => each.draft === draft);
}

/** The person knows their own change. So the draft stays read, unless somebody else has changed it before. */
export async function changeDraft(method: string, request: DraftName & Record<string, unknown>): Promise<string[]> {
  const before = await findDraft(request);
  const answer = await config<{ draft: Draft; warnings?: string[] }>(method, { ...request, author: AUTHOR });
  if (!before || before.revision === readRevisionOf(request)) markAsRead(request, answer.draft.revision);
  return answer.warnings ?? [];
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
