// What has happened to instances: the healthy count over time, the events, and the releases of the same minutes.
import { config, orderedConfigs, type Release } from "../api/config";
import { useQuery } from "../api/query";
import { type HealthPoint, type ServiceEvent, type ServiceHistory, serviceHistory } from "../api/registry";
import { cairn } from "../command";
import { count, lastWord, oneLine, time, ZONE } from "../format";
import { href, offsetOf, type Params } from "../route";
import { Choice, Head, Loaded, Search, Section, State, type Tone } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { toneOf } from "./instance_state";
import { namespaceFlag, splitAddress } from "./services";

const HOUR_MS = 3_600_000;
const SPANS: Record<string, number> = { "1h": HOUR_MS, "12h": 12 * HOUR_MS, "7d": 168 * HOUR_MS };
const HISTORY_EVERY_MS = 5000;
/** Of the newest configurations, and of the newest releases of each. */
const RELEASES_READ = 20;

type NamedRelease = Release & { namespace: string };
type EventRow = ServiceEvent & { at: number };

function eventWord({ kind, state }: ServiceEvent): [Tone, string] {
  const word = lastWord(kind);
  if (word === "changed") return [toneOf(state), lastWord(state)];
  if (word === "released") return ["none", "wait ends"];
  if (word === "held" || word === "waits" || word === "flood") return ["warning", word];
  return [word === "removed" ? "lost" : toneOf(state), word];
}

function addressText({ address, port }: ServiceEvent): string {
  return port ? `${address.includes(":") ? `[${address}]` : address}:${port}` : address;
}

const serviceText = ({ namespace, service }: ServiceEvent) =>
  namespace === "default" ? service : `${namespace}/${service}`;

const TIME_COLUMN: Column<{ timeMs: string }> = {
  head: `Time (${ZONE})`,
  class: "when",
  cell: (row) => time(row.timeMs),
};

function InstanceCell(event: ServiceEvent) {
  const { namespace, service, id, cause } = event;
  return (
    <>
      {id && <a href={href("history", { namespace, service, id })}>{id}</a>}
      <span class="small">{[serviceText(event), cause].filter(Boolean).join(" · ")}</span>
    </>
  );
}

const EVENT_COLUMNS: Column<EventRow>[] = [
  TIME_COLUMN,
  {
    head: "Instance",
    class: "m",
    width: 140,
    cell: (row) => <InstanceCell {...row} />,
  },
  { head: "Address", class: "m two s", width: 150, cell: addressText },
  { head: "Event", cell: (row) => <State tone={eventWord(row)[0]}>{eventWord(row)[1]}</State> },
  { head: "Cause", class: "prose s", cell: (row) => row.cause },
  { head: "By", class: "s", width: 80, cell: (row) => row.user },
  { head: "From", class: "m two l", width: 110, cell: (row) => row.callerAddress },
  { head: "Healthy", class: "n l", cell: (row) => `${count(row.healthy)} of ${count(row.instances)}` },
];

const SERVICE_COLUMN: Column<EventRow> = {
  head: "Service",
  class: "m s",
  width: 120,
  cell: (row) => <a href={href("history", { namespace: row.namespace, service: row.service })}>{serviceText(row)}</a>,
};

const RELEASE_COLUMNS: Column<NamedRelease>[] = [
  TIME_COLUMN,
  { head: "Configuration", class: "m", width: 160, cell: (row) => row.namespace },
  {
    head: "Release",
    cell: ({ namespace, base, number }) => <a href={href("diff", { namespace, from: base, to: number })}>{number}</a>,
  },
  { head: "By", class: "s", width: 100, cell: (row) => row.author },
  { head: "Comment", class: "two prose s", cell: (row) => oneLine(row.comment) },
];

/** Returns the releases that the user may read, the newest first. */
async function releasesSince(sinceMs: number): Promise<NamedRelease[]> {
  const read = { stale: true };
  const { configs } = await orderedConfigs("NEWEST_FIRST", { limit: RELEASES_READ, read });
  const lists = configs
    .filter((each) => Number(each.publishedMs) >= sinceMs)
    .map(async ({ namespace }) => {
      const { releases } = await config<{ releases: Release[] }>("history", { namespace, limit: RELEASES_READ, read });
      return releases.map((release) => ({ ...release, namespace }));
    });
  const releases = (await Promise.all(lists)).flat().filter((each) => Number(each.timeMs) >= sinceMs);
  return releases.sort((a, b) => Number(b.timeMs) - Number(a.timeMs));
}

function HealthChart({ history, releases }: { history: ServiceHistory; releases: NamedRelease[] }) {
  const { points, nowMs } = history;
  const [first, last] = [points[0], points.at(-1)];
  if (!first || !last) return null;
  const most = Math.max(1, ...points.map((point) => point.instances));
  const x = (timeMs: string) =>
    (100 * (Number(timeMs) - Number(first.timeMs))) / Math.max(1, Number(nowMs) - Number(first.timeMs));
  const steps = (value: (point: HealthPoint) => number) =>
    `${points.map((point, at) => `${at ? `H${x(point.timeMs)}V` : "M0 "}${100 - (100 * value(point)) / most}`).join("")}H100`;
  return (
    <figure class="graph">
      <figcaption>
        <span>Healthy instances</span>
        <span class="big">
          {count(last.healthy)} of {count(last.instances)}
        </span>
      </figcaption>
      <div class="plot">
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          {releases
            .filter((release) => x(release.timeMs) >= 0)
            .map(({ namespace, number, timeMs }) => (
              <path key={`${namespace} ${number}`} class="line five" d={`M${Math.min(100, x(timeMs))} 0V100`} />
            ))}
          <path class="line three" d={steps((point) => point.instances)} />
          <path class="line one" d={steps((point) => point.healthy)} />
        </svg>
        <span>{count(most)}</span>
      </div>
      <p class="axis">
        <span>{time(first.timeMs)}</span>
        <span class="key">healthy</span>
        <span class="key three">registered</span>
        {releases.length > 0 && <span class="key five">release</span>}
        <span>{time(nowMs)}</span>
      </p>
    </figure>
  );
}

export function HistoryPage({ params }: { params: Params }) {
  const { service = "", since = "" } = params;
  const namespace = params.namespace ?? (service ? "default" : "");
  const [id, target] = [params.id?.trim() ?? "", params.address?.trim() ?? ""];
  const { host: address, port } = splitAddress(target);
  const search = { namespace, service, id, address, port: Number(port ?? 0), offset: offsetOf(), limit: PAGE_ROWS };
  const span = SPANS[since];
  const query = useQuery(
    [search, span],
    () => serviceHistory({ ...search, sinceMs: span ? Date.now() - span : 0 }),
    HISTORY_EVERY_MS,
  );
  const reach = query.data?.completeSinceMs;
  const releases = useQuery(
    [span, reach !== undefined],
    async () => (reach === undefined ? [] : releasesSince(Math.max(Number(reach), span ? Date.now() - span : 0))),
    HISTORY_EVERY_MS,
  ).data;
  const serviceCrumb: [string, string][] = service ? [[service, href("service", { namespace, service })]] : [];
  return (
    <>
      <Head
        title="History"
        crumbs={[["Services", href("services")], ...serviceCrumb]}
        lead={reach && `The events of ${service || "all services that you may read"} reach back to ${time(reach)}.`}
        command={cairn("service history", service ? [service] : [], {
          id,
          address: target,
          since: span ? since : "",
          ...(service ? namespaceFlag(namespace) : { namespace }),
        })}
      />
      <section class="sec">
        <div class="filter">
          <Search param="id" label="Instance id" />
          <Search param="address" label="Host name or IP address" secondary wide />
          <Choice param="since" choices={{ "1h": "1 hour", "12h": "12 hours", "7d": "7 days", "": "All" }} />
        </div>
        <Loaded query={query}>
          {(history) => (
            <>
              <div class="metrics">
                <HealthChart history={history} releases={releases ?? []} />
              </div>
              <Table
                rows={history.events.map((event, at) => ({ ...event, at })).reverse()}
                columns={
                  service ? EVENT_COLUMNS : [...EVENT_COLUMNS.slice(0, 1), SERVICE_COLUMN, ...EVENT_COLUMNS.slice(1)]
                }
                id={(row) => String(row.at)}
                empty="No event matches. An id or a host must match in full."
              />
              <Pager next={history.more ? String(offsetOf() + PAGE_ROWS) : undefined} />
            </>
          )}
        </Loaded>
      </section>
      {releases && releases.length > 0 && (
        <Section title="Releases in this time">
          <Table rows={releases} columns={RELEASE_COLUMNS} id={(row) => `${row.namespace} ${row.number}`} empty="" />
        </Section>
      )}
    </>
  );
}
