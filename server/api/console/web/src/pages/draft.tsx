// One draft: its edits, their differences, and the ways to publish them.
import {
  AUTHOR,
  config,
  type Description,
  type Diff,
  type Draft,
  type DraftDetails,
  diffOf,
  ifFound,
  type Release,
  type StoredGuard,
  WITHHOLD,
} from "../api/config";
import { ApiError } from "../api/http";
import { ONCE, useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { cairn } from "../command";
import { time } from "../format";
import { go, href, type Params } from "../route";
import { Action } from "../ui/action";
import { ConfigDiff, changeWord } from "../ui/diff";
import { Head, Loaded, Section, State, Warning } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { COMMENT, configCrumbs, endRollout, SetItemAction } from "./config_parts";
import { Rebase } from "./draft_rebase";
import { Review } from "./draft_review";
import { guardText } from "./guard_text";
import { demandsText, emergencyField } from "./protection";
import { parseStep } from "./rollout_steps";

interface Target {
  namespace: string;
  draft: string;
}

/** Refuses to publish edits that the user has not seen: those that were made after `revision`. */
async function publish(target: Target, revision: string, request: object): Promise<string> {
  const { draft } = await config<{ draft: Draft }>("draft", { ...target, ...WITHHOLD });
  if (draft.revision !== revision)
    throw new Error(`${draft.author} has changed the draft. Close this dialog and review it.`);
  const answer = await config<{ release: Release; unchanged: boolean }>("publish", {
    ...target,
    ...request,
    draftRevision: revision,
    author: AUTHOR,
  });
  return answer.unchanged ? "The draft changes nothing." : `Release ${answer.release.number} is published.`;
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
}: Target & { revision: string; isEmergency: boolean; hasGuard: boolean }) {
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
      run={async ({ comment, abort, emergency }) => {
        const message = await publish(target, revision, { comment, abortRollout: Boolean(abort), emergency });
        go(href("config", { namespace }));
        return message;
      }}
    />
  );
}

function RolloutAction({
  revision,
  minBakeS,
  stored,
  ...target
}: Target & { revision: string; minBakeS: number; stored?: StoredGuard }) {
  const { namespace, draft } = target;
  const lines = (text: string) =>
    text
      .split("\n")
      .map((line) => line.trim())
      .filter(Boolean);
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
      fields={{
        steps: {
          label: "Steps",
          type: "lines",
          initial: stored ? "" : "10%\n50%",
          required: !stored,
          hint: "One step a line: label:KEY=VALUE, zone:ZONE, cidr:NETWORK or 10%. A comma means “and”, and | means “or”. Of several zones, networks or values of one label, one is enough.",
        },
        rejected: {
          label: "Rejections allowed",
          type: "number",
          initial: stored ? "" : "0",
          hint: "One more aborts the rollout.",
        },
        minutes: {
          label: "Minutes for each step",
          type: "number",
          initial: stored ? "" : String(Math.max(10, Math.ceil(minBakeS / 60))),
          hint: "The rollout advances while its clients are healthy. If you give steps and no minutes, you promote each step.",
        },
        service: {
          label: "Service",
          hint: "Only if the guard does not find the clients' instances by itself. Their ids must be the clients' ids.",
        },
        comment: COMMENT,
        abort: endRollout(namespace),
      }}
      command={({ steps, rejected, minutes, service, comment, abort }) =>
        cairn("config rollout start", [namespace, draft], {
          "draft-revision": revision,
          step: lines(steps).map((step) => step.replace(/\s*([,|])\s*/g, "$1")),
          "max-rejected": rejected,
          bake: minutes && `${minutes}m`,
          service,
          comment,
          "abort-rollout": Boolean(abort),
        })
      }
      run={async ({ steps, rejected, minutes, service, comment, abort }) => {
        const bakeS = minutes ? Math.round(60 * Number(minutes)) : undefined;
        if (bakeS !== undefined && !(bakeS > 0)) throw new Error("A step needs more than 0 minutes.");
        const guard = { maxRejected: rejected ? Number(rejected) : undefined, service: service || undefined };
        const rollout = {
          steps: lines(steps).map(parseStep),
          guard: rejected || service ? guard : undefined,
          bakeS,
        };
        const message = await publish(target, revision, { comment, rollout, abortRollout: Boolean(abort) });
        go(href("rollout", { namespace }));
        return message;
      }}
    />
  );
}

/** Asks the member for a dry run whenever the draft or the current release changes. */
function Validation({ version, details, ...target }: Target & { version: string; details: DraftDetails }) {
  const abortRollout = useMay()({ config: "rollout", namespace: target.namespace });
  const { demands, draft, reviewObstacle } = details;
  const bake = demands?.minBakeS ? { bakeS: demands.minBakeS } : undefined;
  const terms = demands && {
    draftRevision: draft.revision,
    rollout: abortRollout ? (guardOf(details) ? {} : bake) : undefined,
  };
  const request = { ...target, ...WITHHOLD, ...terms, dryRun: true, abortRollout };
  const { data, error } = useQuery(
    [request, version],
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
      <State tone="passing">The draft can be published.</State>
      {data.warnings.map((warning) => (
        <Warning key={warning}>{warning}</Warning>
      ))}
    </>
  );
}

function PublishForm({ details, current, ...target }: Target & { details: DraftDetails; current: string }) {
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
        <Validation {...target} details={details} version={`${draft.revision} ${current}`} />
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

/** The differences only say that the parents or the schema change, and a reviewer must see how. */
function NewParentsAndSchema({ diff, edit }: { diff: Diff; edit: DraftDetails["edit"] }) {
  const parents = (edit.parents?.parents ?? []).map(({ namespace, release }) =>
    release === "0" ? namespace : `${namespace}@${release}`,
  );
  return (
    <>
      {diff.parentsChanged && <p>New parents: {parents.join(", ") || "none"}</p>}
      {diff.schemaChanged && <pre class="value">{edit.schema || "The schema is removed."}</pre>}
    </>
  );
}

function DraftActions(target: Target) {
  const { namespace, draft } = target;
  return (
    <>
      <Action
        label="Start over"
        needs={[{ config: "draft", namespace }]}
        title={`Start the draft “${draft}” over?`}
        text="The draft loses its edits and builds on the current release."
        confirm={draft}
        command={() => cairn("config draft restart", [namespace, draft])}
        run={async () => {
          await config("edit-draft", { ...target, restart: true, edit: {}, author: AUTHOR });
          return "The draft is empty.";
        }}
      />
      <Action
        label="Discard"
        needs={[{ config: "draft", namespace }]}
        title={`Discard the draft “${draft}”?`}
        text="The draft and its edits are deleted."
        confirm={draft}
        command={() => cairn("config draft discard", [namespace, draft])}
        run={async () => {
          await config("discard-draft", target);
          go(href("configs"));
          return "The draft is discarded.";
        }}
      />
    </>
  );
}

export function DraftPage({ params: { namespace = "", draft = "draft" } }: { params: Params }) {
  const target = { namespace, draft };
  const query = useQuery([target], async () => {
    // The draft's revision is read first, so the differences are at least as new.
    const details = await config<DraftDetails>("draft", { ...target, ...WITHHOLD });
    // The draft's base can leave the history, and the draft can still be rebased.
    const [diff, { summary }] = await Promise.all([
      ifFound(diffOf(target)),
      config<Description>("describe", { namespace }),
    ]);
    return { info: details.draft, details, diff, current: summary.release };
  });
  const { info, current } = query.data ?? {};
  const seen = { release: current ?? "0", draftRevision: info?.revision };
  const columns: Column<Diff["items"][number]>[] = [
    { head: "Key", class: "m", cell: (change) => change.key },
    { head: "Change", class: "two", width: 90, cell: changeWord },
    {
      head: "Action",
      class: "n tight",
      width: 70,
      cell: ({ before, after }) => (
        <SetItemAction label="Edit" look="line" {...target} item={after ?? before} seen={seen} />
      ),
    },
  ];
  const lead = info && (
    <>
      <span>{info.base === "0" ? "The first release" : `Builds on release ${info.base}`}</span>
      {info.base !== current && <State tone="warning">Release {current} was published in the meantime</State>}
      <span>
        Edited by {info.editors?.join(", ") || info.author || "an unnamed author"} at {time(info.timeMs)}
      </span>
    </>
  );
  return (
    <>
      <Head
        title={`Draft “${draft}”`}
        crumbs={configCrumbs(namespace)}
        lead={lead}
        command={cairn("config diff", [namespace], { draft })}
      >
        {info && <DraftActions {...target} />}
      </Head>
      <Loaded query={query}>
        {({ info, details, diff, current }) => (
          <div class="split half">
            <div class="sections">
              <Section
                title="Edited items"
                aside={<SetItemAction label="Add an item" look="line" {...target} seen={seen} />}
              >
                <Table
                  rows={diff?.items ?? []}
                  columns={columns}
                  id={(change) => change.key}
                  empty={diff ? "The draft changes no item." : "Rebase the draft to see its edits."}
                />
              </Section>
              <Review info={info} />
              {info.base === current ? (
                !info.rejection && <PublishForm {...target} details={details} current={current} />
              ) : (
                <Rebase key={`${info.revision} ${current}`} {...target} seen={seen} />
              )}
            </div>
            <Section title="What changes">
              {diff ? <ConfigDiff diff={diff} /> : <Warning>Release {info.base} has left the history.</Warning>}
              {diff && details.demands && <NewParentsAndSchema diff={diff} edit={details.edit} />}
              {diff?.guardChanged && (
                <>
                  <p>Guard: {guardText(details.guard)}</p>
                  <p>New guard: {guardText(details.edit.guard)}</p>
                </>
              )}
            </Section>
          </div>
        )}
      </Loaded>
    </>
  );
}
