// The cluster's state: one sentence, the findings of `cairn doctor`, graphs and members.
import { useRef } from "preact/hooks";
import { ApiError, call } from "../api/http";
import { useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { cairn } from "../command";
import { count, duration, hexId, plural, size } from "../format";
import { href, type Params } from "../route";
import { Action } from "../ui/action";
import { Graph } from "../ui/graph";
import { Bar, Choice, Loaded, Section, State, type Tone, usePage } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { Workloads } from "./overview_workloads";
import { OwnOverview } from "./own_overview";
import { WaitingDrafts } from "./protection";

// proto/cairn/v1/overview.proto describes the fields.
interface Sample {
  unixMs: string;
  requestsPerS: number;
  requestP99Ms: number;
  memoryBytes: string;
}

interface Member {
  memberId: string;
  name: string;
  clientUrls: string[];
  learner: boolean;
  observer: boolean;
  stateAgeMs: string;
  problem: string;
  version: string;
  lag: string;
  diskBytes: string;
  liveBytes: string;
  quotaBytes: string;
  diskFreeBytes: string;
  alarms: string[];
  samples: Sample[];
}

interface Overview {
  leader: string;
  members: Member[];
  findings: { severity: string; check: string; memberId: string; text: string; nextStep: string }[];
}

const SEVERITIES: Record<string, Tone> = { CRITICAL: "critical", WARNING: "warning", NOTE: "starting" };

const nameOf = (member: Member) => member.name || hexId(member.memberId);
const newestSample = (member: Member) => Number(member.samples.at(-1)?.unixMs ?? 0);

/** Asks only for the samples that `known` lacks. */
async function loadOverview(spanMs: number, known: Member[]): Promise<Overview> {
  const newest = known.filter((member) => !member.problem).map(newestSample);
  const after = Math.max(Date.now() - spanMs, newest.length ? Math.min(...newest) : 0);
  const overview = await call<Overview>("/cairn.v1.Overview/GetOverview", { samplesAfterUnixMs: String(after) });
  for (const member of overview.members) {
    const first = Number(member.samples[0]?.unixMs ?? Number.POSITIVE_INFINITY);
    const older = known.find((each) => each.memberId === member.memberId)?.samples ?? [];
    const isKept = ({ unixMs }: Sample) => Number(unixMs) < first && Number(unixMs) > Date.now() - spanMs;
    member.samples = [...older.filter(isKept), ...member.samples];
  }
  return overview;
}

function verdict({ leader, members, findings }: Overview): [headline: string, detail: string] {
  const voters = members.filter((member) => !member.learner);
  const up = voters.filter((member) => !member.problem).length;
  const spare = up - Math.floor(voters.length / 2) - 1;
  const answering = `${up} of ${plural(voters.length, "voting member")} ${up === 1 ? "answers" : "answer"}.`;
  const has = (severity: string) => findings.some((finding) => finding.severity === severity);
  if (spare < 0) return ["The cluster has no quorum", `${answering} Writes fail until a majority is back.`];
  if (leader === "0") return ["The cluster has no leader", `${answering} Writes wait for an election.`];
  if (members.some((member) => member.alarms.length)) return ["An alarm is raised", answering];
  if (spare === 0 && up < voters.length) return ["One more failure stops all writes", answering];
  const margin = spare ? `The cluster survives the loss of ${plural(spare, "member")}.` : "No member may fail.";
  const headline = has("CRITICAL") ? "needs help now" : has("WARNING") ? "works, but needs attention" : "is healthy";
  return [`The cluster ${headline}`, `${answering} ${margin}`];
}

/** Draws the members as a cairn with the leader on top. Members that do not answer lie beside it. */
function Stones({ leader, members }: Overview) {
  const standing = members.filter((member) => !member.problem);
  standing.sort((a, b) => Number(a.memberId === leader) - Number(b.memberId === leader));
  const fallen = members.filter((member) => member.problem);
  const height = 34 * Math.max(standing.length, fallen.length) + 8;
  const stone = (member: Member, middle: number, level: number, width: number, look: string) => (
    <g key={member.memberId} class={look} transform={`translate(${middle} ${height - 6 - 34 * level})`}>
      <path
        d="M-50-13C-50-28-26-31-4-31C30-31 50-25 50-13C50-3 36 0 0 0C-37 0-50-2-50-13Z"
        transform={`scale(${width / 100} 1)`}
      />
      <text y="-11">{nameOf(member).slice(0, Math.floor(width / 9))}</text>
    </g>
  );
  const middle = fallen.length ? 80 : 116;
  return (
    <svg class="stack" viewBox={`0 0 232 ${height}`} aria-hidden="true">
      {standing.map((member, level) => {
        const width = 148 - (72 * level) / Math.max(2, standing.length - 1);
        return stone(member, middle + (level % 2 ? 4 : -2), level, width, member.memberId === leader ? "lead" : "");
      })}
      {fallen.map((member, level) => stone(member, 194, level, 68, "gone"))}
      <path class="soil" d={`M4 ${height - 3}H228`} />
    </svg>
  );
}

function Findings({ findings, members }: Overview) {
  const open = findings.filter((finding) => SEVERITIES[finding.severity]);
  if (!open.length) return null;
  return (
    <Section title="What to do, the worst first">
      <ul class="finds">
        {open.map(({ severity, memberId, text, nextStep }) => {
          const member = members.find((each) => each.memberId === memberId);
          return (
            <li key={`${memberId} ${text}`}>
              <State tone={SEVERITIES[severity] ?? "lost"}>{severity.toLowerCase()}</State>
              <p>
                {member && !text.startsWith(nameOf(member)) && <b>{nameOf(member)}: </b>}
                {text}
              </p>
              {nextStep && <p class="next">{nextStep}</p>}
            </li>
          );
        })}
      </ul>
    </Section>
  );
}

function Alarms({ members }: { members: Member[] }) {
  const alarms = members.flatMap((member) => member.alarms.map((alarm) => ({ member, alarm })));
  if (!alarms.length) return null;
  return (
    <Section title="Alarms">
      <ul class="finds">
        {alarms.map(({ member, alarm }) => (
          <li key={`${member.memberId} ${alarm}`}>
            <State tone="critical">alarm</State>
            <p>
              <b>{nameOf(member)}</b> has raised {alarm}.{" "}
              {alarm === "NOSPACE" && <a href={href("usage")}>See what fills the store.</a>}
            </p>
            <Action
              label="Clear the alarm"
              needs={[{ cluster: "operate" }]}
              title={`Clear ${alarm} of ${nameOf(member)}?`}
              text="Remove the cause first, or the member raises the alarm again."
              confirm={nameOf(member)}
              command={() => cairn("alarm disarm", [], { member: nameOf(member), type: alarm.toLowerCase() })}
              run={async () => {
                await call("/v3/maintenance/alarm", { action: "DEACTIVATE", memberID: member.memberId, alarm });
                return "The alarm is cleared.";
              }}
            />
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Graphs({ members, spanMs }: { members: Member[]; spanMs: number }) {
  const toMs = Math.max(...members.map(newestSample));
  if (!toMs) return <p class="more">The members take their first samples 10 seconds after they start.</p>;
  // A young cluster's samples fill the graph's width too.
  const oldest = Math.min(
    ...members.flatMap((member) => member.samples.slice(0, 1).map((each) => Number(each.unixMs))),
  );
  const span = { fromMs: Math.max(toMs - spanMs, Math.min(oldest, toMs - 60_000)), toMs };
  const series = (value: (sample: Sample) => number) =>
    members.map((member) => ({
      name: nameOf(member),
      points: member.samples.map((sample): [number, number] => [Number(sample.unixMs), value(sample)]),
    }));
  const sum = (...values: number[]) => values.reduce((a, b) => a + b);
  const ms = (value: number) => `${count(value)} ms`;
  return (
    <div class="graphs">
      <Graph
        {...span}
        title="Requests"
        unit="a second, in all"
        series={series((each) => each.requestsPerS)}
        combine={sum}
        format={count}
      />
      <Graph
        {...span}
        title="Request latency"
        unit="p99, slowest"
        series={series((each) => each.requestP99Ms)}
        combine={Math.max}
        format={ms}
      />
      <Graph
        {...span}
        title="Memory"
        unit="the largest"
        series={series((each) => Number(each.memoryBytes))}
        combine={Math.max}
        format={size}
      />
    </div>
  );
}

function memberColumns(leader: string, hasObservers: boolean): Column<Member>[] {
  const known = (cell: Column<Member>["cell"]) => (member: Member) => (member.problem ? "–" : cell(member));
  const state = (member: Member): [Tone, string] => {
    if (member.problem) return ["critical", "no answer"];
    if (member.memberId === leader) return ["passing", "leader"];
    if (!member.observer) return ["passing", member.learner ? "learner" : "follower"];
    const age = Math.ceil(Number(member.stateAgeMs) / 1000);
    return age > 0 ? ["warning", `observer, ${duration(age)} old`] : ["passing", "observer"];
  };
  return [
    {
      head: "Member",
      cell: (member) => (
        <>
          <b class="m">{nameOf(member)}</b>
          <span class="small">{member.problem || `lag ${count(member.lag)} · ${size(member.diskFreeBytes)} free`}</span>
        </>
      ),
    },
    {
      head: "State",
      width: hasObservers ? 190 : 130,
      cell: (member) => {
        const [tone, text] = state(member);
        return <State tone={tone}>{text}</State>;
      },
    },
    { head: "Address", class: "m two l", width: 200, cell: (member) => member.clientUrls.join(", ") },
    { head: "Lag", class: "n s", width: 64, cell: known((member) => count(member.lag)) },
    {
      head: "Data of quota",
      class: "n s",
      width: 230,
      cell: known(({ liveBytes, quotaBytes }) => (
        <>
          {size(liveBytes)} of {size(quotaBytes)}
          <Bar kind="bar inline" total={Number(quotaBytes)} shares={[["used", Number(liveBytes)]]} />
        </>
      )),
    },
    { head: "On disk", class: "n l", width: 92, cell: known((member) => size(member.diskBytes)) },
    { head: "Disk free", class: "n s", width: 92, cell: known((member) => size(member.diskFreeBytes)) },
    { head: "Version", class: "two l", width: 190, cell: known((member) => member.version) },
  ];
}

/** A refusal would be a failure in the audit log, so the page does not ask for what it cannot get. */
export function OverviewPage({ params }: { params: Params }) {
  return useMay()({ cluster: "read" }) ? <ClusterOverview params={params} /> : <OwnOverview />;
}

function ClusterOverview({ params }: { params: Params }) {
  usePage("Overview", cairn("doctor"));
  // An hour of samples would be most of the first view's bytes.
  const spanMs = (params.span === "hour" ? 60 : 15) * 60_000;
  const known = useRef({ spanMs, members: [] as Member[] });
  const query = useQuery([spanMs], async () => {
    const overview = await loadOverview(spanMs, known.current.spanMs === spanMs ? known.current.members : []);
    known.current = { spanMs, members: overview.members };
    return overview;
  });
  if (query.error instanceof ApiError && query.error.lacksRight) return <OwnOverview />;
  return (
    <Loaded query={query}>
      {(overview) => {
        const [headline, detail] = verdict(overview);
        return (
          <>
            <header class="verdict">
              <Stones {...overview} />
              <div>
                <h1>{headline}</h1>
                <p>{detail}</p>
              </div>
            </header>
            <Findings {...overview} />
            <Alarms members={overview.members} />
            <WaitingDrafts />
            <Workloads />
            <Section title="Load" aside={<Choice param="span" choices={{ "": "15 minutes", hour: "1 hour" }} />}>
              <Graphs members={overview.members} spanMs={spanMs} />
            </Section>
            <Section title="Members">
              <Table
                rows={overview.members}
                columns={memberColumns(
                  overview.leader,
                  overview.members.some((member) => member.observer),
                )}
                id={(member) => member.memberId}
                empty=""
              />
            </Section>
          </>
        );
      }}
    </Loaded>
  );
}
