// One service: its instances, why they are unhealthy, and who watches the service.
import { useQuery } from "../api/query";
import {
  findInstances,
  findSubscribers,
  type ServiceName,
  type ServiceSummary,
  type Subscriber,
  serviceSummary,
} from "../api/registry";
import { memberName } from "../api/session";
import { cairn } from "../command";
import { count, duration, plural } from "../format";
import { href, type Params } from "../route";
import { Head, Loaded, MissingMembers, Panel, Search, Section, State, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { InstanceDetails } from "./instance_panel";
import { COLUMNS_OF_ONE_SERVICE, FILTER_LABEL, InstanceChoice, InstanceTable, useInstances } from "./instances";
import { namespaceFlag, RegisterAction } from "./services";

const WATCHER_COLUMNS: Column<Subscriber>[] = [
  {
    head: "Client",
    cell: ({ clientName, watches }) =>
      (clientName || "without a name") + (watches > 1 ? `, ${count(watches)} watches` : ""),
  },
  { head: "From", class: "m two", width: 170, cell: (row) => row.peerAddress },
  { head: "Served by", class: "m s", width: 110, cell: (row) => memberName(row.memberId) },
  { head: "For", class: "n dim s", width: 90, cell: (row) => duration(Number(row.watchingMs) / 1000) },
];

function Watchers({ name, after }: { name: ServiceName; after?: string }) {
  const query = useQuery([name, after], () => findSubscribers({ ...name, after, limit: PAGE_ROWS }), 5000);
  const watches = query.data?.watches;
  return (
    <Section title="Watchers" aside={watches ? <span class="two">{plural(watches, "watch", "watches")}</span> : null}>
      <Loaded query={query}>
        {({ subscribers, next, unanswered }) => (
          <>
            <MissingMembers members={unanswered} />
            <Table
              rows={subscribers.map((row, at) => ({ ...row, at }))}
              columns={WATCHER_COLUMNS}
              id={(row) => String(row.at)}
              empty="No client watches this service."
            />
            <Pager param="afterSecond" next={next} />
          </>
        )}
      </Loaded>
    </Section>
  );
}

/** Describes the whole service, whatever the filters are. */
function Health({ summary }: { summary: ServiceSummary | null }) {
  if (!summary) return <State tone="none">No instance is registered</State>;
  const { instances, degraded, held } = summary;
  const healthy = summary.healthy - (held ?? 0);
  return (
    <>
      <State tone={!healthy || degraded ? "critical" : healthy < instances ? "warning" : "passing"} tag>
        {count(healthy)} of {plural(instances, "instance")} healthy
      </State>
      {degraded && <State tone="critical">degraded: {plural(held ?? 0, "failed instance")} still offered</State>}
    </>
  );
}

export function ServicePage({ params }: { params: Params }) {
  const { namespace = "default", service = "", instance: id } = params;
  const name = { namespace, service };
  const query = useInstances(name, params);
  const summary = useQuery([name], async () => (await serviceSummary(name)) ?? null).data;
  const details = useQuery([name, id], async () =>
    id ? ((await findInstances({ ...name, id, limit: 1 })).instances[0] ?? null) : undefined,
  ).data;
  return (
    <>
      <Head
        title={service}
        mono
        crumbs={[
          ["Services", href("services")],
          [namespace, href("services", { namespace })],
        ]}
        lead={summary !== undefined && !query.error && <Health summary={summary} />}
        command={cairn("service discover", [service], namespaceFlag(namespace))}
      >
        <a class="btn" href={href("history", name)}>
          History
        </a>
        <a class="btn" href={href("graph", name)}>
          Dependencies
        </a>
        <a class="btn" href={href("xds", name)}>
          xDS clients
        </a>
        <RegisterAction {...name} />
      </Head>
      {details === null && (
        <Warning>
          The instance {id} is not registered. <a href={href("history", { ...name, id })}>Its history</a> may say why.
        </Warning>
      )}
      <div class={details ? "split" : undefined}>
        <div class="sections">
          <section class="sec">
            <div class="filter">
              <Search param="filter" label={FILTER_LABEL} />
              <InstanceChoice found={query.data} />
            </div>
            <InstanceTable query={query} columns={COLUMNS_OF_ONE_SERVICE} />
          </section>
          {query.data && <Watchers name={name} after={params.afterSecond} />}
        </div>
        {details && (
          <Panel key={details.id} title={details.id} param="instance">
            <InstanceDetails instance={details} />
          </Panel>
        )}
      </div>
    </>
  );
}
