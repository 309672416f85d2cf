// The ways to publish a draft.
import {
  AUTHOR,
  config,
  type DraftDetails,
  type Release,
  type RolloutPlan,
  type StoredGuard,
  WITHHOLD,
} from "../api/config";
import { type DraftName, fateOf, findDraft, forgetDraft } from "../api/drafts";
import { ApiError } from "../api/http";
import { ONCE, useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { cairn } from "../command";
import { go, href } from "../route";
import { Action, type Outcome } from "../ui/action";
import { State, Warning } from "../ui/parts";
import { COMMENT, endRollout } from "./config_parts";
import { guardText } from "./guard_text";
import { demandsText, emergencyField } from "./protection";
import { planFields, planOf, rolloutCommand } from "./rollout_plan";
import { parseStep } from "./rollout_steps";

interface Published {
  release: Release;
  unchanged: boolean;
  rollout?: object;
}

/** Refuses to publish edits that the user has not seen: those that were made after `revision`. */
async function publish(target: DraftName, revision: string, request: object): Promise<Outcome> {
  const draft = await findDraft(target);
  // Somebody else has been quicker, or the answer to an earlier attempt was lost.
  if (!draft) throw new Error((await fateOf(target)) ?? "The draft is gone.");
  if (draft.revision !== revision)
    throw new Error(`${draft.author} has changed the draft. Close this dialog and review it.`);
  const { release, unchanged, rollout } = await config<Published>("publish", {
    ...target,
    ...request,
    draftRevision: revision,
    author: AUTHOR,
  });
  forgetDraft(target);
  go(href(rollout ? "rollout" : "config", { namespace: target.namespace }));
  if (unchanged) return "The draft changes nothing.";
  return `Release ${release.number} is ${rollout ? "rolling out" : "published"}.`;
}

/** The guard that the draft's release would follow, if any. */
function guardOf({ edit, guard }: DraftDetails): StoredGuard | undefined {
  const next = edit.guard ?? guard;
  return next?.plan && next;
}

/** With `isEmergency`, the dialog asks for the reason that overrides a protection. */
function PublishAction({
  revision,
  isEmergency,
  hasGuard,
  ...target
}: DraftName & { revision: string; isEmergency: boolean; hasGuard: boolean }) {
  const { namespace, draft } = target;
  return (
    <Action<string>
      label={isEmergency ? "Publish in an emergency" : "Publish"}
      needs={[{ config: "publish", namespace }, ...(isEmergency ? [{ config: "approve", namespace } as const] : [])]}
      look={isEmergency || hasGuard ? undefined : "main"}
      title={`Publish the draft “${draft}”`}
      text={`All clients get the new release at once${hasGuard ? ", without the guard" : ""}.`}
      fields={{
        ...(isEmergency && { emergency: { ...emergencyField(namespace), required: true } }),
        comment: COMMENT,
        abort: endRollout(namespace),
      }}
      command={({ comment, abort, emergency }) =>
        cairn("config publish", [namespace, draft], {
          "draft-revision": revision,
          comment,
          "abort-rollout": Boolean(abort),
          emergency,
        })
      }
      run={({ comment, abort, emergency }) =>
        publish(target, revision, { comment, abortRollout: Boolean(abort), emergency })
      }
    />
  );
}

const LEAST_BAKE_S = 600;

function RolloutAction({
  revision,
  minBakeS,
  stored,
  ...target
}: DraftName & { revision: string; minBakeS: number; stored?: StoredGuard }) {
  const { namespace, draft } = target;
  const usual: RolloutPlan = {
    steps: ["10%", "50%"].map(parseStep),
    bakeS: Math.max(LEAST_BAKE_S, minBakeS),
    guard: { maxRejected: 0, minAppliedPercent: 0, withinS: 0 },
  };
  return (
    <Action
      label="Roll out in steps"
      look={minBakeS || stored ? "main" : undefined}
      needs={[
        { config: "publish", namespace },
        { config: "rollout", namespace },
      ]}
      title={`Roll out the draft “${draft}”`}
      text={stored && `Leave the fields empty to follow the guard: ${guardText(stored)}`}
      fields={{ ...planFields(stored ? undefined : usual), comment: COMMENT, abort: endRollout(namespace) }}
      command={({ comment, abort, ...plan }) =>
        rolloutCommand([namespace, draft], planOf(plan), {
          "draft-revision": revision,
          comment,
          "abort-rollout": Boolean(abort),
        })
      }
      run={({ comment, abort, ...plan }) =>
        publish(target, revision, { comment, rollout: planOf(plan), abortRollout: Boolean(abort) })
      }
    />
  );
}

interface PublishProps extends DraftName {
  details: DraftDetails;
  current: string;
  /** The release that is rolling out, if any. */
  rollingOut?: string;
}

/** Asks the member for a dry run whenever the draft or the current release changes. */
function Validation({ details, current, rollingOut, ...target }: PublishProps) {
  const abortRollout = useMay()({ config: "rollout", namespace: target.namespace });
  const { demands, draft, reviewObstacle } = details;
  const bake = demands?.minBakeS ? { bakeS: demands.minBakeS } : undefined;
  const terms = demands && {
    draftRevision: draft.revision,
    rollout: abortRollout ? (guardOf(details) ? {} : bake) : undefined,
  };
  const request = { ...target, ...WITHHOLD, ...terms, dryRun: true, abortRollout };
  const { data, error } = useQuery(
    [request, draft.revision, current, rollingOut],
    () =>
      config<{ warnings: string[] }>("publish", request).catch((problem: Error) => {
        if (problem instanceof ApiError && problem.status >= 400 && problem.status < 500) return problem;
        throw problem;
      }),
    ONCE,
  );
  const problem = data instanceof Error ? data : error;
  // A dry run names a protection only after the content has passed.
  if (reviewObstacle && problem?.message.startsWith(`${target.namespace} is protected by `))
    return <State tone="passing">The content passes its checks.</State>;
  if (problem) {
    return (
      <p class="hint st critical" role="alert">
        <span>{problem.message}</span>
      </p>
    );
  }
  if (!data || data instanceof Error) return <p class="hint">Checking…</p>;
  return (
    <>
      {rollingOut ? (
        <Warning>
          The content passes its checks, but{" "}
          <a href={href("rollout", { namespace: target.namespace })}>release {rollingOut} is rolling out</a>. Wait for
          its end, or abort it as you publish.
        </Warning>
      ) : (
        <State tone="passing">The draft can be published.</State>
      )}
      {data.warnings.map((warning) => (
        <Warning key={warning}>{warning}</Warning>
      ))}
    </>
  );
}

export function PublishForm(props: PublishProps) {
  const { details } = props;
  const target = { namespace: props.namespace, draft: props.draft };
  const { demands, reviewObstacle, draft } = details;
  const minBakeS = demands?.minBakeS ?? 0;
  const stored = guardOf(details);
  const needsRollout = minBakeS > 0 || Boolean(stored && demands?.review);
  const mayPublish = useMay()({ config: "publish", namespace: target.namespace });
  return (
    <section class="form well">
      <h2>Publish</h2>
      {demands && <p class="hint">{demandsText(demands)}.</p>}
      {mayPublish ? (
        <Validation {...props} />
      ) : (
        <p class="hint">Somebody with the right “config publish” can publish this draft.</p>
      )}
      {mayPublish && reviewObstacle && <Warning>You cannot release it: {reviewObstacle}.</Warning>}
      <div class="acts">
        <PublishAction
          {...target}
          revision={draft.revision}
          isEmergency={Boolean(reviewObstacle) || needsRollout}
          hasGuard={Boolean(stored)}
        />
        {!reviewObstacle && <RolloutAction {...target} revision={draft.revision} minBakeS={minBakeS} stored={stored} />}
      </div>
    </section>
  );
}
