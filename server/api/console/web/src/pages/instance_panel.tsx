// The details and actions of one instance.
import { useQuery } from "../api/query";
import { type Check, type Instance, instanceTimes, registry } from "../api/registry";
import { cairn } from "../command";
import { duration, lastWord, time } from "../format";
import { go, href, hrefWith } from "../route";
import { Action } from "../ui/action";
import { Facts, State } from "../ui/parts";
import { EditInstanceAction } from "./instance_edit";
import { outcomeOf, reasons, shownState, toneOf } from "./instance_state";
import { namespaceFlag } from "./services";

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
  async function change(method: string, request: object) {
    const answer = await registry<{ instance?: Instance }>(method, { instance: target, ...request });
    return answer.instance ? outcomeOf(answer.instance) : `${id} is not registered any more.`;
  }
  return (
    <div class="acts">
      <Action<string>
        label={draining ? "End the drain" : "Drain"}
        needs={[{ service: "write", namespace, name: service }]}
        title={draining ? undefined : `Drain ${id}`}
        text="It gets no new calls until somebody ends the drain."
        fields={draining ? {} : { note: { label: "Reason" } }}
        command={({ note }) => command("drain", { cancel: draining, note })}
        run={({ note }) => change("drain", { cancel: draining, note })}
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
        run={({ state, note }) => {
          const name = state === "automatic" ? "UNSPECIFIED" : state.toUpperCase();
          return change("set-status", { state: `INSTANCE_STATE_${name}`, note });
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
          go(hrefWith({ instance: undefined }));
          return `${id} is deregistered.`;
        }}
      />
    </div>
  );
}

/** Shows nothing while the member cannot tell, because the rest of the panel is still right. */
function Times({ instance }: { instance: Instance }) {
  const { namespace, service, id } = instance;
  const times = useQuery([namespace, service, id], () => instanceTimes(instance)).data;
  if (!times) return null;
  const moment = (ms: string, before = "") => {
    const ago = (Number(times.nowMs) - Number(ms)) / 1000;
    return Number(ms) ? `${before}${time(ms)}, ${ago < 0 ? `in ${duration(-ago)}` : `${duration(ago)} ago`}` : "";
  };
  return (
    <Facts
      facts={[
        ["Stays listed", times.keptBecause && `because ${times.keptBecause}`],
        ["Until", moment(times.keptUntilMs, "at most ")],
        ["Registered", moment(times.registeredMs)],
        ["State since", moment(times.stateSinceMs, times.stateIsOlder ? "before " : "")],
        ["Last heartbeat", moment(times.lastHeartbeatMs) || times.problem],
        ["Removal", times.keptBecause ? "" : moment(times.removalMs)],
        [
          "History",
          <a key="history" href={href("history", { namespace, service, id })}>
            Events of this instance
          </a>,
        ],
      ]}
    />
  );
}

export function InstanceDetails({ instance }: { instance: Instance }) {
  const ports = instance.ports.map(({ name, number, protocol }) => [number, name, protocol].filter(Boolean).join(" "));
  return (
    <>
      <p>
        <State tone={shownState(instance)[0]} tag>
          {shownState(instance)[1]}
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
      <Times instance={instance} />
      <Facts
        facts={[
          [
            "Address",
            <a key="host" href={href("instances", { address: instance.address })}>
              {instance.address}
            </a>,
          ],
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
