// One service: its instances, why they are unhealthy, and who watches the service.
import { useQuery } from "../api/query";
import { type Check, type Instance, registry, type ServiceName, type Subscriber, subscribers } from "../api/registry";
import { memberName } from "../api/session";
import { cairn } from "../command";
import { count, duration, lastWord, plural } from "../format";
import { href, hrefWith, type Params, setFilter } from "../route";
import { Action } from "../ui/action";
import {
  Choice,
  Facts,
  Head,
  Loaded,
  MissingMembers,
  Panel,
  Search,
  Section,
  State,
  type Tone,
  Warning,
} from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { EditInstanceAction } from "./instance_edit";
import { namespaceFlag, RegisterAction } from "./services";

const MAX_INSTANCES = 1000;
const WORST_FIRST: Tone[] = ["critical", "starting", "draining", "warning", "passing"];

const toneOf = (state: string): Tone => WORST_FIRST.find((tone) => tone === lastWord(state)) ?? "lost";
const isHealthy = (instance: Instance) => ["passing", "warning"].includes(toneOf(instance.state));

function addressOf({ address, ports: [port] }: Instance): string {
  return port ? `${address.includes(":") ? `[${address}]` : address}:${port.number}` : address;
}

/** Returns why an instance is not simply passing. */
function reasons(instance: Instance): string[] {
  const { note, state, setState, draining, expired, held, ttlS, checkStatus } = instance;
  const noted = (text: string, detail: string) => (detail ? `${text}: ${detail}` : text);
  const found = [];
  if (draining) found.push(noted("Drained", note));
  if (toneOf(setState) !== "lost") found.push(noted(`Set to ${lastWord(setState)} by hand`, draining ? "" : note));
  if (expired) found.push(`No heartbeat within ${duration(ttlS)}`);
  for (const check of checkStatus.filter((each) => toneOf(each.state) !== "passing")) {
    found.push(noted(`Check ${check.id} is ${lastWord(check.state)}`, check.note));
  }
  if (held) found.push("Failed, but still offered because too few other instances are healthy");
  if (!found.length && toneOf(state) !== "passing") found.push(noted(`Reports itself as ${lastWord(state)}`, note));
  return found;
}

function describeCheck({ http, grpc, ttl, port, intervalMs }: Check, instance: Instance): string {
  if (ttl) return `A heartbeat within ${duration(ttl.ttlS)}`;
  const kind = http ? `${http.method || "GET"} ${http.path || "/"}` : grpc ? "gRPC health check" : "TCP connection";
  return `${kind} on port ${port || instance.ports[0]?.number}, every ${duration((intervalMs || 10_000) / 1000)}`;
}

function InstanceActions({ instance }: { instance: Instance }) {
  const { namespace, service, id, generation, draining } = instance;
  const target = { namespace, service, id };
  const command = (verb: string, flags = {}, ...more: string[]) =>
    cairn(`service ${verb}`, [service, id, ...more], { ...flags, ...namespaceFlag(namespace) });
  return (
    <div class="acts">
      <Action
        label={draining ? "End the drain" : "Drain"}
        needs={[{ service: "write", namespace, name: service }]}
        command={() => command("drain", { cancel: draining })}
        run={async () => {
          await registry("drain", { instance: target, cancel: draining });
          return draining ? `${id} is in use again.` : `${id} gets no new work.`;
        }}
      />
      <Action
        label="Set state"
        needs={[{ service: "write", namespace, name: service }]}
        title={`Set the state of ${id}`}
        text="A state that you set overrides heartbeats and checks until you choose “automatic”."
        fields={{
          state: { label: "State", type: ["critical", "warning", "passing", "starting", "automatic"] },
          note: { label: "Reason" },
        }}
        command={({ state, note }) =>
          state === "automatic" ? command("status", { clear: true, note }) : command("status", { note }, state)
        }
        run={async ({ state, note }) => {
          const name = state === "automatic" ? "UNSPECIFIED" : state.toUpperCase();
          await registry("set-status", { instance: target, state: `INSTANCE_STATE_${name}`, note });
          return `The state of ${id} is ${state}.`;
        }}
      />
      <EditInstanceAction instance={instance} />
      <Action
        label="Deregister"
        needs={[{ service: "write", namespace, name: service }]}
        title={`Deregister ${id}?`}
        text="All watchers lose the instance at once. A program that still runs may register it again. To stop only its requests, drain it."
        confirm={id}
        command={() => command("deregister", { generation })}
        run={async () => {
          const { notFound } = await registry<{ notFound: number[] }>("deregister", {
            instances: [{ ...target, generation }],
          });
          if (notFound.length) throw new Error(`${id} was removed or registered again in the meantime.`);
          setFilter({ instance: undefined });
          return `${id} is deregistered.`;
        }}
      />
    </div>
  );
}

function InstanceDetails({ instance }: { instance: Instance }) {
  const ports = instance.ports.map(({ name, number, protocol }) => [number, name, protocol].filter(Boolean).join(" "));
  return (
    <>
      <p>
        <State tone={toneOf(instance.state)} tag>
          {lastWord(instance.state)}
        </State>
      </p>
      {reasons(instance).map((reason) => (
        <p key={reason}>{reason}</p>
      ))}
      {instance.checks.length > 0 && (
        <ul class="checks">
          {instance.checks.map((check, at) => {
            const { state = "", note } = instance.checkStatus[at] ?? {};
            return (
              <li key={check.id}>
                <b>{check.id}</b>
                <State tone={toneOf(state)}>{lastWord(state)}</State>
                {note && <p class="m">{note}</p>}
                <p>{describeCheck(check, instance)}</p>
              </li>
            );
          })}
        </ul>
      )}
      <InstanceActions instance={instance} />
      <Facts
        facts={[
          ["Address", instance.address],
          ["Ports", ports.join(", ")],
          ["Zone", instance.zone],
          ["Version", instance.version],
          ["Weight", `${instance.weight ?? 1}, priority ${instance.priority}`],
          ["Heartbeat", instance.ttlS ? `within ${duration(instance.ttlS)}` : "not needed"],
          ["Tags", instance.tags.join(", ")],
          ...Object.entries(instance.metadata).sort(),
        ]}
      />
    </>
  );
}

const INSTANCE_COLUMNS: Column<Instance>[] = [
  {
    head: "Instance",
    cell: (row) => (
      <>
        <a
          class="m"
          href={hrefWith({ instance: row.id })}
          data-cli={cairn("service status", [row.service, row.id], namespaceFlag(row.namespace))}
        >
          {row.id}
        </a>
        {reasons(row)
          .slice(0, 1)
          .map((reason) => (
            <span key={reason} class="why" title={reason}>
              {reason}
            </span>
          ))}
      </>
    ),
  },
  { head: "State", width: 112, cell: (row) => <State tone={toneOf(row.state)}>{lastWord(row.state)}</State> },
  { head: "Address", class: "m two s", width: 160, cell: addressOf },
  { head: "Zone", class: "s", width: 84, cell: (row) => row.zone },
  { head: "Version", class: "s", width: 88, cell: (row) => row.version },
  { head: "Weight", class: "n s", width: 68, cell: (row) => String(row.weight ?? 1) },
];

const WATCHER_COLUMNS: Column<Subscriber>[] = [
  { head: "Client", cell: (row) => row.clientName || "without a name" },
  { head: "From", class: "m two", width: 170, cell: (row) => row.peerAddress },
  { head: "Served by", class: "m s", width: 110, cell: (row) => memberName(row.memberId) },
  { head: "For", class: "n dim s", width: 90, cell: (row) => duration(Number(row.watchingMs) / 1000) },
];

function Watchers(name: ServiceName) {
  const query = useQuery([name], () => subscribers({ ...name, limit: 1000 }), 5000);
  return (
    <Section title="Watchers">
      <Loaded query={query}>
        {({ subscribers, more, unanswered }) => (
          <>
            <MissingMembers members={unanswered} />
            <Table
              rows={subscribers.map((row, at) => ({ ...row, at }))}
              columns={WATCHER_COLUMNS}
              id={(row) => String(row.at)}
              empty="No client watches this service."
            />
            {more && <Warning>The service has more watchers than these.</Warning>}
          </>
        )}
      </Loaded>
    </Section>
  );
}

/** The member applies the words zone:, version: and tag:. The page looks for the other words in ids and addresses. */
function parseFilter(filter: string) {
  const words = filter.split(/\s+/).filter(Boolean);
  const values = (name: string) =>
    words.filter((word) => word.startsWith(`${name}:`)).map((word) => word.slice(name.length + 1));
  return {
    selector: { zone: values("zone")[0], version: values("version")[0], tags: values("tag") },
    texts: words.filter((word) => !/^(zone|version|tag):/.test(word)),
  };
}

export function ServicePage({ params }: { params: Params }) {
  const { namespace = "default", service = "", filter = "", show, instance: selected } = params;
  const name = { namespace, service };
  const { selector, texts } = parseFilter(filter);
  const query = useQuery([name, selector], () =>
    registry<{ instances: Instance[]; more: boolean; degraded: boolean }>("discover", {
      ...name,
      selector,
      limit: MAX_INSTANCES,
    }),
  );
  const instances = query.data?.instances ?? [];
  const healthy = instances.filter(isHealthy).length;
  const rank = (instance: Instance) => WORST_FIRST.indexOf(toneOf(instance.state));
  const rows = instances
    .filter(
      (each) => !(show && isHealthy(each)) && texts.every((text) => `${each.id} ${addressOf(each)}`.includes(text)),
    )
    .sort((a, b) => rank(a) - rank(b));
  const details = instances.find((each) => each.id === selected);
  const lead = query.data && (
    <>
      <State tone={!healthy ? "critical" : healthy < instances.length ? "warning" : "passing"} tag>
        {count(healthy)} of {plural(instances.length, "instance")} healthy
      </State>
      {query.data.degraded && <State tone="critical">degraded: some failed instances still count as healthy</State>}
    </>
  );
  return (
    <>
      <Head
        title={service}
        mono
        crumbs={[
          ["Services", href("services")],
          [namespace, href("services", { namespace })],
        ]}
        lead={lead}
        command={cairn("service discover", [service], namespaceFlag(namespace))}
      >
        <a class="btn" href={href("graph", name)}>
          Dependencies
        </a>
        <a class="btn" href={href("xds", name)}>
          xDS clients
        </a>
        <RegisterAction {...name} />
      </Head>
      <div class={details && "split"}>
        <div class="sections">
          <section class="sec">
            <div class="filter">
              <Search param="filter" label="Id, address, zone:Z, version:V or tag:T" />
              <Choice param="show" choices={{ "": "All", failing: "Not healthy" }} />
            </div>
            <Loaded query={query}>
              {({ more }) => (
                <>
                  {more && (
                    <Warning>
                      These are the first {count(MAX_INSTANCES)} instances. Filter by zone, version or tag.
                    </Warning>
                  )}
                  <Table
                    rows={rows}
                    columns={INSTANCE_COLUMNS}
                    id={(row) => row.id}
                    selected={selected}
                    empty="No instance matches."
                  />
                </>
              )}
            </Loaded>
          </section>
          {query.data && <Watchers {...name} />}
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
