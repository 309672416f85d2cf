// Lists of instances. The member searches and counts them, so a page loads only the rows that it shows.
import { type Query, useQuery } from "../api/query";
import { findInstances, type Instance, type InstanceSearch } from "../api/registry";
import { cairn } from "../command";
import { count, plural } from "../format";
import { href, hrefWith, offsetOf, type Params, route } from "../route";
import { Choice, Head, Loaded, Search, State } from "../ui/parts";
import { type Column, OffsetPager, PAGE_ROWS, Table } from "../ui/table";
import { addressOf, reasons, shownState } from "./instance_state";
import { namespaceFlag, serviceLink, splitAddress } from "./services";

type Found = Awaited<ReturnType<typeof findInstances>>;

export const FILTER_LABEL = "Id, address, zone:Z, version:V or tag:T";
/** A search of all services reads every instance. */
const ALL_SERVICES_EVERY_MS = 5000;

function parseFilter(filter: string) {
  const words = filter.split(/\s+/).filter(Boolean);
  const values = (name: string) =>
    words
      .filter((word) => word.startsWith(`${name}:`))
      .map((word) => word.slice(name.length + 1))
      .filter(Boolean);
  const only = (name: string) => {
    if (values(name).length > 1) throw new Error(`An instance has one ${name}, so give only one “${name}:”.`);
    return values(name)[0];
  };
  return {
    selector: { zone: only("zone"), version: only("version"), tags: values("tag") },
    search: words.filter((word) => !/^(zone|version|tag):/.test(word)),
  };
}

/** Reads the page of instances that the URL's parameters `filter`, `show` and `after` select. */
export function useInstances(scope: Partial<InstanceSearch>, { filter = "", show }: Params): Query<Found> {
  const page = { onlyUnhealthy: Boolean(show), offset: offsetOf(), limit: PAGE_ROWS, brief: true };
  const load = async () => findInstances({ ...scope, ...parseFilter(filter), ...page });
  return useQuery([scope, filter, page], load, scope.service ? undefined : ALL_SERVICES_EVERY_MS);
}

function InstanceName({ instance }: { instance: Instance }) {
  const { namespace, service, id } = instance;
  const isOwnPage = route.value.page === "service";
  return (
    <>
      <a
        class="m"
        href={isOwnPage ? hrefWith({ instance: id }) : href("service", { namespace, service, instance: id })}
        data-cli={cairn("service status", [service, id], namespaceFlag(namespace))}
      >
        {id}
      </a>
      {!isOwnPage && <span class="small">{service}</span>}
      {reasons(instance)[0] && <span class="why">{reasons(instance)[0]}</span>}
    </>
  );
}

function InstanceState(instance: Instance) {
  const [tone, word] = shownState(instance);
  return <State tone={tone}>{word}</State>;
}

const NAME: Column<Instance> = { head: "Instance", width: 140, cell: (row) => <InstanceName instance={row} /> };
const STATE: Column<Instance> = { head: "State", cell: (row) => <InstanceState {...row} /> };
const ADDRESS: Column<Instance> = { head: "Address", class: "m two s", width: 160, cell: addressOf };

export const COLUMNS_OF_ONE_SERVICE: Column<Instance>[] = [
  NAME,
  STATE,
  ADDRESS,
  { head: "Zone", class: "s", width: 104, cell: (row) => row.zone },
  { head: "Version", class: "s", width: 88, cell: (row) => row.version },
  { head: "Weight", class: "n s", cell: (row) => String(row.weight ?? 1) },
];

const COLUMNS_OF_ALL_SERVICES: Column<Instance>[] = [
  NAME,
  STATE,
  { head: "Service", class: "m s", width: 140, cell: (row) => <a href={serviceLink(row)}>{row.service}</a> },
  { head: "Namespace", class: "m two s", width: 110, cell: (row) => row.namespace },
  ADDRESS,
  { head: "Version", class: "l", width: 88, cell: (row) => row.version },
];

export function InstanceChoice({ found }: { found?: Found }) {
  const unhealthy = found ? found.total - found.healthy : 0;
  return (
    <>
      <Choice param="show" choices={{ "": "All", failing: "Not healthy" }} />
      {found && (
        <span class="count">
          {plural(found.total, "instance")} found{unhealthy > 0 && `, ${count(unhealthy)} not healthy`}
        </span>
      )}
    </>
  );
}

export function InstanceTable({ query, columns }: { query: Query<Found>; columns: Column<Instance>[] }) {
  const { namespace = "default", service, instance, show, address, filter } = route.value.params;
  return (
    <Loaded query={query}>
      {({ instances, total, healthy }) => (
        <>
          <Table
            rows={instances}
            columns={columns}
            id={(row) => JSON.stringify([row.namespace, row.service, row.id])}
            selected={JSON.stringify([namespace, service, instance])}
            empty="No instance matches. A host, zone, version or tag must match in full."
          />
          {total === 0 && (address || filter) && (
            <a
              class="btn"
              href={href("history", { ...(service && { namespace, service }), address, id: address ? "" : filter })}
            >
              Search the history
            </a>
          )}
          <OffsetPager shown={instances.length} total={show ? total - healthy : total} />
        </>
      )}
    </Loaded>
  );
}

export function InstancesPage({ params }: { params: Params }) {
  const address = params.address?.trim() ?? "";
  const { host, port } = splitAddress(address);
  const query = useInstances({ address: host, port: Number(port ?? 0) }, params);
  return (
    <>
      <Head
        title="Instances"
        crumbs={[["Services", href("services")]]}
        lead={
          address ? `What runs on ${address}, in all services that you may read.` : "Of all services that you may read."
        }
        command={address ? cairn("service find", [address]) : `# ${cairn("service find", ["HOST"])}`}
      />
      <section class="sec">
        <div class="filter">
          <Search param="address" label="Host name or IP address" />
          <Search param="filter" label={FILTER_LABEL} secondary wide />
          <InstanceChoice found={query.data} />
        </div>
        <InstanceTable query={query} columns={COLUMNS_OF_ALL_SERVICES} />
      </section>
    </>
  );
}
