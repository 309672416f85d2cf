// The list of services.
import { useTroubles } from "../api/events";
import { ApiError } from "../api/http";
import { useQuery } from "../api/query";
import { findServices, registry, type ServiceList, type ServiceName, type ServiceSummary } from "../api/registry";
import { rightsApply } from "../api/session";
import { cairn } from "../command";
import { count, plural } from "../format";
import { href, offsetOf, type Params } from "../route";
import { Action } from "../ui/action";
import { Bar, Choice, Head, Loaded, Search, State, type Tone } from "../ui/parts";
import { type Column, OffsetPager, PAGE_ROWS, Table } from "../ui/table";
import { Troubles } from "./events";

export const serviceLink = ({ namespace, service }: ServiceName) => href("service", { namespace, service });

/** The command line needs no flag for the default namespace. */
export const namespaceFlag = (namespace: string) => ({ namespace: namespace === "default" ? "" : namespace });

export const healthyShare = ({
  healthy,
  held = 0,
  instances,
}: Pick<ServiceSummary, "healthy" | "held" | "instances">) => `${count(healthy - held)} of ${count(instances)}`;

export const hasOnlyDrains = ({ healthy, draining = 0, instances, degraded }: ServiceSummary) =>
  !degraded && healthy > 0 && draining > 0 && healthy + draining === instances;

function health(summary: ServiceSummary): [Tone, string] {
  const { degraded, healthy, instances, draining = 0 } = summary;
  if (hasOnlyDrains(summary)) return ["draining", `${count(draining)} draining`];
  if (degraded) return ["critical", "degraded"];
  if (!healthy) return ["critical", "none healthy"];
  return healthy < instances ? ["warning", "partly healthy"] : ["passing", "healthy"];
}

/** `unlisted` services have died, and their callers still ask for them. */
export function servicesText({ partlyHealthy, ...listed }: ServiceList["counts"], unlisted: number): string {
  const [total, failing] = [listed.total + unlisted, listed.failing + unlisted];
  const services = plural(total, "service");
  if (!failing && !partlyHealthy) return total > 1 ? `All ${services} healthy` : `${services} healthy`;
  if (!failing) return `${count(partlyHealthy)} of ${services} partly healthy`;
  return `${count(failing)} of ${services} failing${partlyHealthy ? `, ${count(partlyHealthy)} partly healthy` : ""}`;
}

/** Splits HOST, HOST:PORT or [IPV6]:PORT. Any other text is a host. */
export function splitAddress(text: string): { host: string; port?: string } {
  const [, ipv6, host, port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? [];
  return { host: ipv6 ?? host ?? text, port };
}

const FAILED_PRECONDITION = 9;

export function RegisterAction({ namespace = "default", service }: Partial<ServiceName>) {
  const tagsOf = (text: string) =>
    text
      .split(",")
      .map((tag) => tag.trim())
      .filter(Boolean);
  return (
    <Action
      label="Register"
      needs={[{ service: "write", ...(service && { namespace, name: service }) }]}
      look="main"
      title="Register an instance"
      text="The instance stays until it is deregistered."
      fields={{
        namespace: { label: "Namespace", initial: namespace, required: true },
        service: { label: "Service", initial: service, required: true },
        id: { label: "Instance id", required: true },
        address: { label: "Address", hint: "HOST, HOST:PORT or [IPV6]:PORT", required: true },
        zone: { label: "Zone" },
        version: { label: "Version" },
        tags: { label: "Tags", hint: "Separated by commas" },
      }}
      command={({ namespace, service, id, address, zone, version, tags }) =>
        cairn("service register", [service, address], {
          id,
          new: true,
          zone,
          version,
          tag: tagsOf(tags),
          ...namespaceFlag(namespace),
        })
      }
      run={async ({ address, tags, ...names }) => {
        const { host, port } = splitAddress(address);
        const ports = port ? [{ number: Number(port) }] : [];
        const instances = [{ ...names, address: host, ports, tags: tagsOf(tags), weight: 1 }];
        // With ifUnchanged, a mistyped id cannot replace another instance.
        const { results } = await registry<{ results: { code: number; error: string }[] }>("register", {
          instances,
          ifUnchanged: true,
        });
        if (results[0]?.code === FAILED_PRECONDITION && results[0].error.includes("generation"))
          throw new Error(`${names.id} is registered already. Choose another id, or edit that instance.`);
        if (results[0]?.error) throw new ApiError(400, results[0].error);
        return `${names.id} is registered.`;
      }}
    />
  );
}

const TAG_CHARACTERS = 40;

/** Shows only a short sample of many tags, because each instance may have its own. */
function tagsText({ tags, moreTags }: ServiceSummary): string {
  if (!moreTags) return tags.join(" · ");
  const sample = tags.filter((_, at) => !at || tags.slice(0, at + 1).join(" · ").length <= TAG_CHARACTERS);
  return `${sample.join(" · ")} and ${count(moreTags + tags.length - sample.length)} more`;
}

export const SERVICE_COLUMNS: Column<ServiceSummary>[] = [
  {
    head: "Service",
    cell: (row) => (
      <>
        <a class="m" href={serviceLink(row)}>
          {row.service}
        </a>
        <span class="small">
          {row.namespace} · {healthyShare(row)} healthy
        </span>
      </>
    ),
  },
  { head: "Namespace", class: "m two s", width: 160, cell: (row) => row.namespace },
  { head: "State", width: 160, cell: (row) => <State tone={health(row)[0]}>{health(row)[1]}</State> },
  {
    head: "Healthy",
    class: "n s",
    width: 200,
    cell: (row) => (
      <>
        {healthyShare(row)}
        <Bar
          kind="bar inline"
          total={row.instances}
          shares={[
            ["used", row.healthy - (row.held ?? 0)],
            [health(row)[0] === "critical" ? "bad" : "short", row.instances - row.healthy + (row.held ?? 0)],
          ]}
        />
      </>
    ),
  },
  {
    head: "Tags",
    class: "dim prose l",
    width: 160,
    cell: tagsText,
  },
];

export function ServicesPage({ params }: { params: Params }) {
  // The parameter keeps the name that bookmarks have.
  const { namespace, show } = params;
  const search = params.prefix?.trim();
  const request = { namespace, search, onlyUnhealthy: Boolean(show), offset: offsetOf(), limit: PAGE_ROWS };
  const query = useQuery([request], () => findServices(request));
  const unlisted = useTroubles().filter(
    (each) =>
      each.isUnlisted &&
      (!namespace || each.namespace === namespace) &&
      each.service.toLowerCase().includes(search?.toLowerCase() ?? ""),
  );
  const isFiltered = namespace || search || show || request.offset;
  return (
    <>
      <Head title="Services" command={cairn("service list", [], { namespace, "all-namespaces": !namespace, search })}>
        <a class="btn" href={href("instances")}>
          Find a host
        </a>
        <a class="btn" href={href("history")}>
          History
        </a>
        <a class="btn" href={href("graph")}>
          Dependencies
        </a>
        <RegisterAction namespace={namespace} />
      </Head>
      <Troubles title="Services that have died while callers want them" troubles={unlisted} />
      <section class="sec">
        <div class="filter">
          <Search param="prefix" label="Name contains" />
          <Search param="namespace" label="Namespace" secondary />
          <Choice param="show" choices={{ "": "All", failing: "Not healthy" }} />
          {query.data?.counts.total ? (
            <span class="count">{servicesText(query.data.counts, unlisted.length)}</span>
          ) : null}
        </div>
        <Loaded query={query}>
          {({ services, counts }) => (
            <>
              <Table
                rows={services}
                columns={SERVICE_COLUMNS}
                id={serviceLink}
                empty={
                  isFiltered
                    ? "No service matches."
                    : rightsApply()
                      ? "There is no service that you may read."
                      : "No service is registered yet."
                }
              />
              <OffsetPager shown={services.length} total={counts.total} />
            </>
          )}
        </Loaded>
      </section>
    </>
  );
}
