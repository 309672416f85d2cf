// Goes back to an earlier release.
import { AUTHOR, config, type Diff, diffOf, type Release, WITHHOLD } from "../api/config";
import { ONCE, useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { cairn } from "../command";
import { Action, type ActionSpec } from "../ui/action";
import { ConfigDiff } from "../ui/diff";
import type { Field } from "../ui/fields";
import { State, Warning } from "../ui/parts";
import { COMMENT, endRollout } from "./config_parts";
import { emergencyFields } from "./protection";
import { OpenAsDraftAction } from "./release_as_draft";

interface Rollback {
  namespace: string;
  to: string;
  base: string;
}

interface Published {
  release: Release;
  warnings: string[];
  unchanged: boolean;
  olderSecrets: string[];
}

const KEEP = "Keep the current values";
const RESTORE = "Restore the earlier values";

const replacesSecret = ({ before, after }: Diff["items"][number]) => before?.secret || after?.secret;

/** Has a field only if the way to the other release can replace a secret. */
export function secretsField(diff: Diff): Record<string, Field> {
  const choice = { label: "Secrets", type: ["Keep them if that is safe", KEEP, RESTORE] };
  return diff.items.some(replacesSecret) || diff.more || diff.parentsChanged ? { choice } : {};
}

export const secretsFlags = (choice?: string) => ({
  "keep-secrets": choice === KEEP,
  "restore-secrets": choice === RESTORE,
});
export const secretsRequest = (choice?: string) => ({
  keepSecrets: choice === KEEP,
  restoreSecrets: choice === RESTORE || undefined,
});

async function rollbackDialog({ namespace, to, base }: Rollback): Promise<Partial<ActionSpec>> {
  const [diff, emergency] = await Promise.all([diffOf({ namespace, from: base, to }), emergencyFields(namespace)]);
  const secrets = diff.items.filter(replacesSecret).map((change) => change.key);
  return {
    text: (
      <>
        {secrets.length > 0 && (
          <Warning>
            These secrets have changed since release {to}: {secrets.join(", ")}. Their earlier values may no longer
            work.
          </Warning>
        )}
        <p>All clients get a new release with these changes.</p>
        <ConfigDiff namespace={namespace} diff={diff} />
      </>
    ),
    fields: {
      ...secretsField(diff),
      comment: COMMENT,
      abort: endRollout(namespace),
      ...emergency,
    },
  };
}

function RollbackAction({ namespace, to, base }: Rollback) {
  return (
    <Action<string>
      label="Roll back"
      needs={[{ config: "publish", namespace }]}
      look="line"
      title={`Roll back to release ${to}?`}
      prepare={() => rollbackDialog({ namespace, to, base })}
      confirm={namespace}
      command={({ comment, abort, choice, emergency }) =>
        cairn("config rollback", [namespace, to], {
          base,
          comment,
          "abort-rollout": Boolean(abort),
          ...secretsFlags(choice),
          emergency,
        })
      }
      run={async ({ comment, abort, choice, emergency }) => {
        const choices = { comment, abortRollout: Boolean(abort), ...secretsRequest(choice) };
        const request = { namespace, to, base, ...choices, emergency: emergency || undefined, author: AUTHOR };
        const { release, warnings, unchanged, olderSecrets } = await config<Published>("rollback", request);
        const keep = choice !== RESTORE && olderSecrets.length > 0;
        if (unchanged && keep) throw new Error("Only secrets differ, so nothing is published while you keep them.");
        const kept = keep ? ", with the current secrets" : "";
        return { message: `Release ${release.number} has the content of release ${to}${kept}.`, warnings };
      }}
    />
  );
}

/** A protection lets only the last change be undone at once. Any other way back needs a draft, or an emergency. */
export function WayBack({
  isProtected,
  isPrevious,
  ...rollback
}: Rollback & { isProtected: boolean; isPrevious: boolean }) {
  const { namespace, to } = rollback;
  const may = useMay();
  const mayBeUndo = isProtected && isPrevious && may({ config: "publish", namespace });
  const trial = { ...rollback, ...WITHHOLD, dryRun: true, keepSecrets: true };
  const isUndo = useQuery(
    [trial, mayBeUndo],
    async () => mayBeUndo && (await config<Published>("rollback", trial).catch(() => undefined))?.release.undo,
    ONCE,
  ).data;
  return (
    <span class="acts">
      {isUndo && <State tone="passing">free undo</State>}
      {isProtected && !isUndo && <OpenAsDraftAction namespace={namespace} number={to} look="line" />}
      {(!isProtected || isUndo || may({ config: "approve", namespace })) && <RollbackAction {...rollback} />}
    </span>
  );
}
