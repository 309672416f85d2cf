// What has happened in the cluster, the newest first, and what needs a person now.
import { type JournalEvent, listEvents, type Trouble, useTroubles } from "../api/events";
import { useQuery } from "../api/query";
import { cairn } from "../command";
import { time, ZONE } from "../format";
import { href, type Params } from "../route";
import { Choice, Head, Loaded, Search, Section, State, type Tone } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";

const KINDS: Record<string, string[]> = {
  services: ["service", "instance"],
  config: ["release", "rollout", "draft", "emergency"],
  expiries: ["expiry"],
  audit: ["audit"],
};

function toneOfEvent({ type, isFailure }: JournalEvent): Tone {
  if (isFailure || /down$|aborted$/.test(type)) return "critical";
  if (/^(emergency|expiry)|(waiting|rejected|refusal|flood)$/.test(type)) return "warning";
  return /(recovered|completed|published)$/.test(type) ? "passing" : "none";
}

function linkOfEvent({ type, name, item, service }: JournalEvent): string | undefined {
  if (service) return href("history", { namespace: service.namespace, service: service.service });
  if (type.startsWith("rollout")) return href("rollout", { namespace: name });
  if (/^draft.(edited|waiting|rejected)/.test(type)) return href("draft", { namespace: name, draft: item });
  return /^(release|emergency)/.test(type) ? href("config", { namespace: name }) : undefined;
}

function TimeOfEvent(event: JournalEvent) {
  const link = linkOfEvent(event);
  return link ? <a href={link}>{time(event.timeMs)}</a> : time(event.timeMs);
}

const COLUMNS: Column<JournalEvent>[] = [
  { head: `Time (${ZONE})`, class: "when", cell: (row) => <TimeOfEvent {...row} /> },
  { head: "Type", class: "s", width: 170, cell: (row) => <State tone={toneOfEvent(row)}>{row.type}</State> },
  { head: "Event", class: "rest", cell: (row) => row.text },
];

function linkOfTrouble({ kind, name, namespace, service }: Trouble): string {
  if (service) return href("history", { namespace, service });
  return href(kind.startsWith("rollout") ? "rollout" : "config", { namespace: name });
}

/** Shows nothing without troubles. */
export function Troubles({ title, troubles }: { title: string; troubles: Trouble[] }) {
  if (!troubles.length) return null;
  return (
    <Section title={title}>
      <ul class="finds">
        {troubles.map((each) => (
          <li key={`${each.kind} ${each.name}`}>
            <State tone={each.service ? "critical" : "warning"}>{each.kind.split("-")[0]}</State>
            <p>
              <a href={linkOfTrouble(each)}>{each.text}</a>
            </p>
          </li>
        ))}
      </ul>
    </Section>
  );
}

export function EventsPage({ params: { search = "", prefix = "", show = "", after = "" } }: { params: Params }) {
  const kinds = KINDS[show] ?? [];
  const request = { kinds, prefixes: prefix ? [prefix] : [], search, before: after, limit: PAGE_ROWS };
  const query = useQuery([request], () => listEvents(request));
  return (
    <>
      <Head
        title="Events"
        lead="What has happened, as far as you may read it. New events appear by themselves."
        command={cairn("events", search ? [search] : [], { kind: kinds.join(","), prefix })}
      />
      <Troubles title="Needs a person" troubles={useTroubles()} />
      <section class="sec">
        <div class="filter">
          <Search param="search" label="User, address, cause or name" />
          <Search param="prefix" label="Name begins with" secondary />
          <Choice
            param="show"
            choices={{ "": "All", services: "Services", config: "Config", expiries: "Expiries", audit: "Audit" }}
          />
        </div>
        <Loaded query={query}>
          {({ events, older }) => (
            <>
              <Table rows={[...events].reverse()} columns={COLUMNS} id={(row) => row.id} empty="No event matches." />
              <Pager next={older || undefined} />
            </>
          )}
        </Loaded>
      </section>
    </>
  );
}
