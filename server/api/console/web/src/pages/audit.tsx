// The last 1,000 audit events of each member.
import { useRef } from "preact/hooks";
import { access } from "../api/access";
import { useQuery } from "../api/query";
import type { Unanswered } from "../api/registry";
import { cairn } from "../command";
import { plural, time, ZONE } from "../format";
import { hrefWith, offsetOf, type Params } from "../route";
import { Choice, Facts, Head, Loaded, MissingMembers, Panel, Search, State } from "../ui/parts";
import { type Column, OffsetPager, PAGE_ROWS, Table } from "../ui/table";

interface WireEvent {
  unixMs: string;
  member: string;
  revision: string;
  user: string;
  subject: string;
  claimedName: string;
  login: string;
  address: string;
  call: string;
  target: string;
  result: string;
}

interface AuditEvent extends WireEvent {
  id: string;
}

async function loadEvents(page: object): Promise<{ events: AuditEvent[]; total: number; missing: Unanswered[] }> {
  type List = { events: WireEvent[]; total: number; sources: { memberId: string; problem: string }[] };
  const { events, total, sources } = await access<List>("ListAuditEvents", { page });
  // An event's id is its member, its time, and its place among that member's events of the same millisecond.
  const seen = new Map<string, number>();
  const withId = (event: WireEvent) => {
    const moment = `${event.member}-${event.unixMs}`;
    seen.set(moment, (seen.get(moment) ?? 0) + 1);
    return { ...event, id: `${moment}-${seen.get(moment)}` };
  };
  const missing = sources
    .filter((source) => source.problem)
    .map(({ memberId, problem }) => ({ memberId, reason: problem }));
  return { events: events.reverse().map(withId).reverse(), total, missing };
}

/** Drops the package from a gRPC method's name. */
const shortCall = (event: AuditEvent) => event.call.replace(/\/(\w+\.)+(?=\w+\/)/, "");

const COLUMNS: Column<AuditEvent>[] = [
  {
    head: `Time (${ZONE})`,
    width: 148,
    cell: (event) => (
      <>
        <a class="num" href={hrefWith({ event: event.id })}>
          {time(event.unixMs)}
        </a>
        <span class="small">{event.target || shortCall(event)}</span>
      </>
    ),
  },
  { head: "User", width: 104, cell: (event) => event.user || (event.login === "member" ? "the member" : "no login") },
  { head: "Call", class: "m l", width: 220, cell: shortCall },
  { head: "Target", class: "m two s", cell: (event) => event.target },
  {
    head: "Result",
    width: 88,
    cell: ({ result }) =>
      result === "ok" ? (
        <State tone="passing">ok</State>
      ) : (
        <span title={result}>
          <State tone="critical">failed</State>
        </span>
      ),
  },
  { head: "Member", class: "m l", width: 90, cell: (event) => event.member },
];

export function AuditPage({ params: { filter = "", show, event: selected } }: { params: Params }) {
  const page = { search: filter, onlyFailed: Boolean(show), offset: offsetOf(), limit: PAGE_ROWS };
  const query = useQuery([page], () => loadEvents(page), 10_000);
  // Keep the open event, because newer ones can push it to the next page.
  const opened = useRef<AuditEvent | undefined>(undefined);
  opened.current = [opened.current, ...(query.data?.events ?? [])].find((each) => each?.id === selected && each);
  const event = opened.current;
  return (
    <>
      <Head
        title="Audit"
        lead="The last 1,000 events of each member. Events name keys, but never values."
        command={cairn("auth audit")}
      />
      <p class="two">
        By default, members do not record logins by password, reads, or writes of keys, services and configurations.
        They also record at most 10 refusals and 10 failed logins a second. <span class="m">--audit-log=PATH</span>{" "}
        lifts that limit and adds logins and writes, and <span class="m">--audit-reads</span> adds reads. Heartbeats
        that change nothing are never recorded.
      </p>
      <div class={event && "split"}>
        <section class="sec">
          <div class="filter">
            <Search param="filter" label="User, call, target or address" />
            <Choice param="show" choices={{ "": "All", failed: "Refused or failed" }} />
            {query.data && <span class="count">{plural(query.data.total, "event")}, the newest first</span>}
          </div>
          <Loaded query={query}>
            {({ events, total, missing }) => (
              <>
                <MissingMembers members={missing} />
                <Table
                  rows={events}
                  columns={COLUMNS}
                  id={(row) => row.id}
                  selected={selected}
                  empty="No event matches."
                />
                <OffsetPager shown={events.length} total={total} />
              </>
            )}
          </Loaded>
        </section>
        {event && (
          <Panel key={event.id} title={time(event.unixMs)} param="event">
            <Facts
              facts={[
                ["User", event.user],
                ["Login", event.subject ? `${event.login} of ${event.subject}` : event.login],
                ...(event.claimedName ? [["Name, not verified", event.claimedName] as [string, string]] : []),
                ["Address", event.address],
                ["Call", event.call],
                ["Target", event.target],
                ["Result", event.result],
                ["Member", event.member],
                ["Revision", event.revision],
              ]}
            />
          </Panel>
        )}
      </div>
    </>
  );
}
