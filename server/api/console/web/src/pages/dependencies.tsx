// Which service uses which. A client uses a service while it watches the service.
import { useQuery } from "../api/query";
import {
  findServices,
  findSubscribers,
  MANY_SERVICES,
  namespaceOf,
  type ServiceName,
  type ServiceSummary,
  type Subscriber,
  serviceSummary,
} from "../api/registry";
import { cairn } from "../command";
import { count, plural } from "../format";
import { href, type Params } from "../route";
import { Head, Loaded, MissingMembers, Search, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { healthyShare, namespaceFlag, serviceLink } from "./services";

/** The client's name is taken for a service in the namespace of the service that it watches. */
interface Use {
  user: ServiceName;
  used: ServiceName;
  watches: number;
}

const MAX_NEIGHBOURS = 8;
const PICTURED_ROWS = 2000;
const EVERY_MS = 5000;

const graphLink = ({ namespace, service }: ServiceName) => href("graph", { namespace, service });
const idOfUse = ({ user, used }: Use) => JSON.stringify([user, used]);

function toUse({ namespace, service, clientName, watches }: Subscriber): Use {
  return { user: { namespace, service: clientName }, used: { namespace, service }, watches };
}

/** Cuts out the middle, because long names often differ only at their ends. */
const shortName = (name: string) => (name.length > 37 ? `${name.slice(0, 20)}…${name.slice(-16)}` : name);

type Health = Pick<ServiceSummary, "instances" | "healthy" | "held" | "degraded">;
const NO_INSTANCES: Health = { instances: 0, healthy: 0, degraded: false };

function Box(props: { name: ServiceName; summary?: Health; x: number; y: number; middle?: boolean }) {
  const { name, summary, x, y, middle } = props;
  const isFailing = summary && (summary.degraded || !summary.healthy);
  return (
    <a href={middle ? serviceLink(name) : graphLink(name)} class={middle ? "me" : isFailing ? "bad" : undefined}>
      <title>{name.service}</title>
      <rect x={x + 1} y={y - 28} width="318" height="56" rx="4" />
      <text x={x + 16} y={y - 4}>
        {shortName(name.service)}
      </text>
      {summary && (
        <text class="sub" x={x + 16} y={y + 15}>
          {summary.degraded && "degraded, "}
          {healthyShare(summary)} healthy
        </text>
      )}
    </a>
  );
}

const idOfName = ({ namespace, service }: ServiceName) => `${namespace}/${service}`;

/** Returns the neighbours that the picture has room for. `unhealthy` begins with the worst service. */
function pictured(uses: Use[], end: "user" | "used", unhealthy: ServiceName[]): Use[] {
  const ranks = new Map(unhealthy.map((name, at) => [idOfName(name), at]));
  const rankOf = (use: Use) => ranks.get(idOfName(use[end])) ?? unhealthy.length;
  return [...uses].sort((a, b) => rankOf(a) - rankOf(b) || b.watches - a.watches).slice(0, MAX_NEIGHBOURS);
}

const shareOf = (all: Use[]) => (all.length > MAX_NEIGHBOURS ? ` (${MAX_NEIGHBOURS} of ${count(all.length)})` : "");

function Neighbours({ middle, uses, unhealthy }: { middle: ServiceName; uses: Use[]; unhealthy: ServiceName[] }) {
  const allUsers = uses.filter(({ used }) => used.namespace === middle.namespace && used.service === middle.service);
  const allUsed = uses.filter(({ user }) => user.service === middle.service);
  const users = pictured(allUsers, "user", unhealthy);
  const used = pictured(allUsed, "used", unhealthy);
  const names = [middle, ...users.map((use) => use.user), ...used.map((use) => use.used)];
  const { data = [] } = useQuery(names, () => Promise.all(names.map(serviceSummary)), EVERY_MS);
  const height = 72 * Math.max(1, users.length, used.length);
  const centre = 28 + height / 2;
  const side = (list: Use[], x: number, edgeX: number, innerX: number, first: number) =>
    list.map((use, at) => {
      const y = centre + 72 * (at - (list.length - 1) / 2);
      const bend = (edgeX + innerX) / 2;
      // A used service needs instances, but a client need not be registered.
      const summary = data[first + at] ?? (x && data.length ? NO_INSTANCES : undefined);
      return (
        <g key={idOfUse(use)}>
          <path
            stroke-width={1.5 + Math.log10(use.watches)}
            d={`M${edgeX} ${y}C${bend} ${y} ${bend} ${centre} ${innerX} ${centre}`}
          />
          <Box name={x ? use.used : use.user} summary={summary} x={x} y={y} />
        </g>
      );
    });
  return (
    <svg class="web s" viewBox={`0 0 1120 ${height + 28}`}>
      <title>The neighbours of {middle.service}</title>
      <text class="lane" y="16">
        Used by{shareOf(allUsers)}
      </text>
      <text class="lane" x="400" y="16">
        In {middle.namespace}
      </text>
      <text class="lane" x="800" y="16">
        Uses{shareOf(allUsed)}
      </text>
      {side(users, 0, 319, 401, 1)}
      {side(used, 800, 801, 719, 1 + users.length)}
      <Box name={middle} summary={data[0]} x={400} y={centre} middle />
    </svg>
  );
}

/** Asks for each service, because no list has those without instances. */
async function emptyServices(names: ServiceName[]): Promise<ServiceName[]> {
  const asked = names.length > MAX_NEIGHBOURS ? names.slice(0, PAGE_ROWS) : [];
  const summaries = await Promise.all(asked.map(serviceSummary));
  return asked.filter((_, at) => !summaries[at]);
}

/** The URL's namespace is only a preference, because it may be left from another service. */
async function loadPicture(service: string, preferred: string) {
  const [{ subscribers, more }, { services }] = await Promise.all([
    findSubscribers({ byClientName: true, involving: service, limit: PICTURED_ROWS }),
    findServices({ onlyUnhealthy: true, ...MANY_SERVICES }),
  ]);
  const [namespace, empty] = await Promise.all([
    namespaceOf(service, preferred, subscribers),
    emptyServices(subscribers.filter((each) => each.clientName === service)),
  ]);
  return { more, middle: { namespace, service }, uses: subscribers.map(toUse), unhealthy: [...empty, ...services] };
}

/** Chooses the failing and the busiest neighbours among more rows than the table shows. */
function Picture({ namespace, service }: ServiceName) {
  const { data } = useQuery([namespace, service], () => loadPicture(service, namespace), EVERY_MS);
  if (!data?.uses.length) return null;
  return (
    <>
      {data.more && <Warning>The picture covers only the first {count(PICTURED_ROWS)} rows.</Warning>}
      <Neighbours {...data} />
    </>
  );
}

const COLUMNS: Column<Use>[] = [
  { head: "Client", class: "m", cell: ({ user }) => <a href={graphLink(user)}>{user.service}</a> },
  { head: "Uses", class: "m", cell: ({ used }) => <a href={graphLink(used)}>{used.service}</a> },
  { head: "Namespace", class: "m two s", width: 180, cell: ({ used }) => used.namespace },
  { head: "Watches", class: "n", width: 80, cell: ({ watches }) => count(watches) },
];

export function DependenciesPage({ params }: { params: Params }) {
  const { namespace = "default", service, after } = params;
  const query = useQuery(
    [service, after],
    () => findSubscribers({ byClientName: true, involving: service, after, limit: PAGE_ROWS }),
    EVERY_MS,
  );
  return (
    <>
      <Head
        title="Dependencies"
        crumbs={[["Services", href("services")]]}
        lead="A client uses a service while it watches the service under a name. DNS lookups do not count."
        command={cairn("service subscribers", service ? [service] : [], service ? namespaceFlag(namespace) : {})}
      />
      <div class="filter">
        <Search param="service" label="Service in the middle" />
        {query.data?.watches ? <span class="count">{plural(query.data.watches, "watch", "watches")}</span> : null}
      </div>
      <Loaded query={query}>
        {({ subscribers, next, unanswered }) => (
          <>
            <MissingMembers members={unanswered} />
            {service && <Picture namespace={namespace} service={service} />}
            <Table
              rows={subscribers.map(toUse)}
              columns={COLUMNS}
              id={idOfUse}
              empty="No watch with a client name matches."
            />
            <Pager next={next} />
          </>
        )}
      </Loaded>
    </>
  );
}
