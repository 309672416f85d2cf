// The words of a review: why the editors want a draft, and why a reviewer has turned it down.
import type { Draft, Seen } from "../api/config";
import { changeDraft, fateOf, findDraft } from "../api/drafts";
import { cairn } from "../command";
import { time } from "../format";
import { Action, Conflict } from "../ui/action";
import { Section, Warning } from "../ui/parts";

/** A new reason replaces the old one and answers a rejection, so the person must have seen both. */
async function giveReason(shown: Draft, comment: string, accepted?: Seen): Promise<string> {
  const { namespace, draft } = shown;
  const now = await findDraft(shown);
  if (!now) throw new Error((await fateOf(shown)) ?? "The draft is gone.");
  if (now.revision !== accepted?.draftRevision) {
    const seen = { release: now.base, draftRevision: now.revision };
    if (now.rejection && now.rejection.timeMs !== shown.rejection?.timeMs) {
      const { author, reason } = now.rejection;
      throw new Conflict(`${author || "A reviewer"} has just turned it down: ${reason}`, seen, undefined, "Ask again");
    }
    if (now.comment !== shown.comment) throw new Conflict(`Somebody has just given this reason: ${now.comment}`, seen);
  }
  await changeDraft("edit-draft", { namespace, draft, edit: {}, comment, draftRevision: now.revision });
  return "The draft has its reason.";
}

/** `revision` is the one that the person has read. */
export function Review({ info, revision }: { info: Draft; revision: string }) {
  const { namespace, draft, comment, rejection } = info;
  const actions = (
    <div class="acts">
      <Action
        label={rejection ? "Ask again" : "Give a reason"}
        look="line"
        needs={[{ config: "draft", namespace }]}
        title={`Why should the draft “${draft}” be released?`}
        fields={{ comment: { label: "Reason", type: "lines", initial: comment, required: true } }}
        command={(values) => cairn("config draft comment", [namespace, draft], values)}
        run={(values, accepted) => giveReason(info, values.comment, accepted)}
      />
      {!rejection && (
        <Action
          label="Turn down"
          look="line"
          needs={[
            { config: "draft", namespace },
            { config: "publish", namespace },
          ]}
          title={`Turn the draft “${draft}” down`}
          text="Its editors see your reason. Nobody can publish the draft until its next edit."
          fields={{ reason: { label: "Reason", type: "lines", required: true } }}
          command={({ reason }) =>
            cairn("config draft reject", [namespace, draft], { "draft-revision": revision, comment: reason })
          }
          run={async ({ reason }) => {
            await changeDraft("reject-draft", { namespace, draft, reason, draftRevision: revision });
            return "The draft is turned down.";
          }}
        />
      )}
    </div>
  );
  return (
    <Section title="Why" aside={actions}>
      <p class={comment ? undefined : "hint"}>{comment || "Its editors have given no reason."}</p>
      {rejection && (
        <Warning>
          {rejection.author || "A reviewer"} has turned it down at {time(rejection.timeMs)}: {rejection.reason}
        </Warning>
      )}
    </Section>
  );
}
