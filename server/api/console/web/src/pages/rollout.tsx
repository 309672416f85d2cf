// The running or last rollout of a configuration, with live counts.
import { AUTHOR, config, diffOf, type Rollout, releaseOf } from "../api/config";
import { ONCE, useQuery } from "../api/query";
import { cairn } from "../command";
import { count, duration, lastWord, plural, time } from "../format";
import { href, type Params } from "../route";
import { Action } from "../ui/action";
import { ConfigDiff } from "../ui/diff";
import { Bar, Head, Loaded, Section, State, type Tone, Warning } from "../ui/parts";
import { ClientList, RestartWarning } from "./config_client_list";
import { RevealReasons, reasonText } from "./config_clients";
import { configCrumbs } from "./config_parts";
import { emergencyFields } from "./protection";
import { AfterAbortActions } from "./rollout_again";
import { Metrics, metricRule } from "./rollout_metrics";
import { formatStep } from "./rollout_steps";

/** The differences between larger releases load only on their own page. */
const MAX_COMPARED_BYTES = 500_000;
const JSON_BYTES_OF_ITEM = 150;

const isRunning = (rollout: Rollout) => rollout.state === "ROLLOUT_STATE_RUNNING";

function Counts(rollout: Rollout) {
  const { selected, applied, rejected, gone, rejections, lost, unhealthy, plan } = rollout;
  const faults: [label: string, value: number][] = [["Lost", lost]];
  if (rollout.undecided) faults.push(["Just left", rollout.undecided]);
  if (plan.guard?.service) faults.push(["Unhealthy", unhealthy]);
  const named = [
    ...rollout.lostClients.map((id) => ["lost", id]),
    ...rollout.unhealthyInstances.map((id) => ["unhealthy", id]),
  ];
  const counts: [look: string, tone: Tone, label: string, value: number][] = [
    ["applied", "passing", "Applied", applied],
    ["silent", "starting", "Silent", Math.max(0, selected - applied - rejected - gone)],
    ["left", "warning", "Left without a report", gone],
    ["rejected", "critical", "Rejected", rejected],
  ];
  const share = `${count(applied)} of ${plural(selected, "selected client")}`;
  return (
    <Section title={isRunning(rollout) ? `${share} applied the release` : `By its end, ${share} had applied it`}>
      <Bar kind="crowd" total={selected} shares={counts.map(([look, , , value]) => [look, value])} />
      <dl class="legend">
        {counts.map(([look, tone, label, value]) => (
          <div key={look}>
            <dt>
              <State tone={value ? tone : "none"}>{label}</State>
            </dt>
            <dd class="big">{count(value)}</dd>
          </div>
        ))}
        {faults.map(([label, value]) => (
          <div key={label}>
            <dt>
              <State tone={value ? "critical" : "none"}>{label}</State>
            </dt>
            <dd class="big">{count(value)}</dd>
          </div>
        ))}
      </dl>
      <ul class="finds gap">
        {named.map(([kind, id]) => (
          <li key={`${kind} ${id}`}>
            <State tone="critical">{kind}</State>
            <p class="m">{id}</p>
          </li>
        ))}
        {[...new Set(rejections)].map((text) => (
          <li key={text}>
            <State tone="critical">rejected</State>
            <p>{reasonText(text)}</p>
          </li>
        ))}
      </ul>
      <RevealReasons reasons={rejections} />
    </Section>
  );
}

function Canaries({ namespace, rollout: { canaries = [], selected } }: { namespace: string; rollout: Rollout }) {
  if (canaries.length === 0) return null;
  const names = canaries.map((each) => (each.namespace === namespace ? each.id : `${each.id} of ${each.namespace}`));
  return (
    <Section title="Canaries">
      <p class="m canaries">
        {names.join(", ")}
        {names.length < selected && " and others"}
      </p>
    </Section>
  );
}

function guardRules({ plan: { guard, repair }, deadlineInS }: Rollout): string[] {
  const hasDeadline = deadlineInS !== undefined && !repair;
  const deadline = hasDeadline ? [`The step's deadline, in ${duration(deadlineInS)}`] : [];
  if (!guard) return deadline;
  const { maxRejected, maxRejectedPercent, minAppliedPercent, withinS } = guard;
  const { maxLost, maxLostPercent, service, maxUnhealthy, maxUnhealthyPercent } = guard;
  const ifLasting = guard.unhealthyLimitIsImplied ? ", if they do not recover" : "";
  return [
    maxRejected === undefined ? "" : `More than ${plural(maxRejected, "rejection")}`,
    maxRejectedPercent === undefined ? "" : `Rejections by more than ${maxRejectedPercent} % of the selected clients`,
    minAppliedPercent ? `Fewer than ${minAppliedPercent} % applied after ${duration(withinS)} of a step` : "",
    maxLost === undefined ? "" : `More than ${plural(maxLost, "lost client")}`,
    guard.lostLimitIsImplied ? "Canaries that crash when they apply the release, keep crashing, or stay away" : "",
    maxLostPercent === undefined || guard.lostLimitIsImplied
      ? ""
      : `The loss of more than ${maxLostPercent} % of the clients`,
    service ? "" : "More than 10 % unhealthy canaries, if they do not recover",
    maxUnhealthy === undefined ? "" : `More than ${plural(maxUnhealthy, "unhealthy instance")} of ${service}`,
    maxUnhealthyPercent === undefined
      ? ""
      : `More than ${maxUnhealthyPercent} % unhealthy instances of ${service}${ifLasting}`,
    ...(guard.metrics ?? []).map(metricRule),
    ...deadline,
  ].filter(Boolean);
}

/** Returns null if the two releases are too large. */
async function smallDiff(request: { namespace: string; from: string; to: string }) {
  const bytesOf = async (number: string) => {
    const release = await releaseOf(request.namespace, number);
    return release ? Number(release.bytes) + JSON_BYTES_OF_ITEM * release.items : 0;
  };
  const [from, to] = await Promise.all([bytesOf(request.from), bytesOf(request.to)]);
  return from + to > MAX_COMPARED_BYTES ? null : diffOf(request);
}

function Plan({ namespace, rollout }: { namespace: string; rollout: Rollout }) {
  const request = { namespace, from: rollout.base, to: rollout.target };
  const diff = useQuery([request], () => smallDiff(request), ONCE);
  const rules = guardRules(rollout);
  const services = new Set(
    rollout.services?.map(({ service, serviceNamespace }) => service + (serviceNamespace && ` in ${serviceNamespace}`)),
  );
  return (
    <aside class="side">
      <h2>{rules.length ? "What aborts the rollout" : "The rollout has no guard"}</h2>
      {rules.map((rule) => (
        <p key={rule}>{rule}</p>
      ))}
      {services.size > 0 && <p>The guard watches the instances of {[...services].join(", ")}.</p>}
      <h2>What changes</h2>
      <Loaded query={diff}>
        {(changes) =>
          changes ? (
            <ConfigDiff namespace={namespace} diff={changes} />
          ) : (
            <a href={href("diff", request)}>Show the differences</a>
          )
        }
      </Loaded>
    </aside>
  );
}

function PauseAction({ namespace, rollout }: { namespace: string; rollout: Rollout }) {
  const { id } = rollout;
  const resume = rollout.wait === "ROLLOUT_WAIT_PAUSED";
  return (
    <Action
      label={resume ? "Resume" : "Pause"}
      needs={[{ config: "rollout", namespace }]}
      command={() => cairn(`config rollout ${resume ? "resume" : "pause"}`, [namespace], { id })}
      run={async () => {
        await config("pause-rollout", { namespace, id, resume, author: AUTHOR });
        return resume ? "The clock runs again." : "The clock has stopped. The guard goes on.";
      }}
    />
  );
}

function RolloutActions({ namespace, rollout }: { namespace: string; rollout: Rollout }) {
  const { id, base, target, step, plan } = rollout;
  const isLast = step + 1 >= plan.steps.length;
  const fromStep = plan.bakeS ? String(step + 1) : undefined;
  const force = rollout.rejected > 0;
  // The clock may begin the next step while the dialog is open, or a client may reject. The key then closes the dialog.
  const promote = (label: string, complete: boolean, look?: string) => (
    <Action<string>
      key={`${label} ${step} ${force}`}
      label={label}
      needs={[{ config: "rollout", namespace }]}
      look={look}
      title={force ? `${label}, although clients reject the release?` : `${label}?`}
      confirm={force ? namespace : undefined}
      text={`${complete ? "All" : "More"} clients get release ${target}. So far ${count(rollout.applied)} of ${count(rollout.selected)} applied it and ${count(rollout.rejected)} rejected it.`}
      prepare={async () => ({ fields: await emergencyFields(namespace) })}
      command={({ emergency }) =>
        cairn("config rollout promote", [namespace], { id, complete, "from-step": fromStep, force, emergency })
      }
      run={async ({ emergency }) => {
        const { rollout: after } = await config<{ rollout: Rollout }>("promote-rollout", {
          namespace,
          id,
          complete,
          step,
          force,
          emergency: emergency || undefined,
          author: AUTHOR,
        });
        return isRunning(after) ? `Step ${after.step + 1} has begun.` : `All clients get release ${target}.`;
      }}
    />
  );
  return (
    <>
      <Action
        label="Abort"
        needs={[{ config: "rollout", namespace }]}
        title="Abort the rollout?"
        text={`All clients get release ${base} again at once.`}
        fields={{ reason: { label: "Reason" } }}
        confirm={namespace}
        command={({ reason }) => cairn("config rollout abort", [namespace], { id, reason })}
        run={async ({ reason }) => {
          await config("abort-rollout", { namespace, id, reason, author: AUTHOR });
          return "The rollout is aborted.";
        }}
      />
      {Boolean(plan.bakeS) && <PauseAction namespace={namespace} rollout={rollout} />}
      {promote("Complete", true, isLast ? "main" : undefined)}
      {!isLast && promote(`Go to step ${step + 2}`, false, "main")}
    </>
  );
}

const WAITS: Record<string, string> = {
  ROLLOUT_WAIT_NO_CLIENT: "waits for a client that the step selects",
  ROLLOUT_WAIT_NOT_APPLIED: "waits for clients to apply the release",
  ROLLOUT_WAIT_MEMBER: "waits for all members to count their clients",
  ROLLOUT_WAIT_DEPARTURE: "waits to see whether a client that has left comes back",
  ROLLOUT_WAIT_GUARD: "waits for the guard's time",
  ROLLOUT_WAIT_EVIDENCE: "waits for evidence",
  ROLLOUT_WAIT_METRIC: "waits for its metrics",
};

function presentStepText(rollout: Rollout): string {
  const { state, plan, wait, pausedBy, nextStepInS, clockRestarts } = rollout;
  if (!isRunning(rollout) || !plan.bakeS) return lastWord(state);
  if (wait === "ROLLOUT_WAIT_PAUSED") return pausedBy ? `paused by ${pausedBy}` : "paused";
  if (rollout.awaitsRestart) return "waits for a restart of its canaries";
  const again = clockRestarts ? "; it began again, because a member was away" : "";
  return WAITS[wait] ?? `ends in ${duration(nextStepInS)}${again}`;
}

function Steps(rollout: Rollout) {
  const { plan, step, state } = rollout;
  const done = state === "ROLLOUT_STATE_COMPLETED" ? step + 1 : step;
  const labels = [...plan.steps.map((each, at) => `${at + 1}. ${formatStep(each)}`), "Everybody"];
  return (
    <ol class="steps" aria-label="Steps">
      {labels.map((label, at) => (
        <li
          key={label}
          class={at < done ? "done" : at === done ? "now" : undefined}
          aria-current={at === done && "step"}
        >
          <b>{label}</b>
          {at < done ? "done" : at === done && presentStepText(rollout)}
        </li>
      ))}
    </ol>
  );
}

export function RolloutPage({ params: { namespace = "", reasons } }: { params: Params }) {
  const request = { namespace, revealReasons: reasons === "shown" };
  const query = useQuery([request], () => config<{ rollout?: Rollout }>("rollout", request), 1000);
  const rollout = query.data?.rollout;
  let title = "Rollout";
  if (rollout) {
    title = isRunning(rollout)
      ? `Release ${rollout.target} is rolling out`
      : `The rollout of release ${rollout.target} is ${lastWord(rollout.state)}`;
  }
  const lead = rollout && (
    <>
      <span>
        Started by {rollout.author || "an unnamed author"} at {time(rollout.timeMs)}
      </span>
      {rollout.movedBy && <span>Last changed by {rollout.movedBy}</span>}
      {rollout.reason && (
        <span>
          {rollout.movedBy === "guard" ? "When the guard decided" : "Reason"}: {rollout.reason.replace(/^guard: /, "")}
        </span>
      )}
      {rollout.concernedChild && <span>Affected: {rollout.concernedChild}</span>}
    </>
  );
  return (
    <>
      <Head
        title={title}
        crumbs={configCrumbs(namespace)}
        lead={lead}
        command={cairn("config rollout status", [namespace])}
      >
        {rollout && isRunning(rollout) && <RolloutActions namespace={namespace} rollout={rollout} />}
        {rollout?.state === "ROLLOUT_STATE_ABORTED" && <AfterAbortActions namespace={namespace} rollout={rollout} />}
      </Head>
      <Loaded query={query}>
        {({ rollout }) =>
          rollout ? (
            <>
              <Steps {...rollout} />
              {rollout.concern && <Warning>Guard: {rollout.concern}</Warning>}
              <RestartWarning namespace={namespace} />
              {rollout.fetchers && (
                <Warning>
                  Spring clients that only fetch: {rollout.fetchers.unseen} on the release and unguarded,{" "}
                  {rollout.fetchers.judged} judged by health, {rollout.fetchers.behind} without the release so far.
                  {rollout.fetchers.addresses.length > 0 && ` Among them: ${rollout.fetchers.addresses.join(", ")}`}
                </Warning>
              )}
              {rollout.state === "ROLLOUT_STATE_ABORTED" && rollout.movedBy === "guard" && (
                <Warning>
                  Clients have the earlier release again; restart those that are down. Open release {rollout.target} as
                  a draft to correct it. If the cause lay elsewhere, roll it out again as it is.
                </Warning>
              )}
              <Metrics rollout={rollout} />
              <Counts {...rollout} />
              <Canaries namespace={namespace} rollout={rollout} />
              <div class="split">
                <ClientList {...request} />
                <Plan namespace={namespace} rollout={rollout} />
              </div>
            </>
          ) : (
            <p class="more">This configuration has had no rollout.</p>
          )
        }
      </Loaded>
    </>
  );
}
