// How the clients fare with the current release of a configuration.
import type { ClientCounts } from "../api/config";
import { count, plural } from "../format";
import { href } from "../route";
import { Facts, State, type Tone, Warning } from "../ui/parts";

/** Returns the worst news about the clients, or nothing if none has reported. */
export function clientsVerdict(clients: ClientCounts | undefined): [Tone, string] | undefined {
  if (!clients) return undefined;
  if (clients.rejected) return ["critical", `rejected by ${count(clients.rejecting || clients.leftAfterRejecting)}`];
  if (clients.lagging) return ["warning", `${count(clients.lagging)} lagging`];
  return clients.running ? ["passing", `${count(clients.running)} running`] : undefined;
}

export function Rejections({ namespace, clients }: { namespace: string; clients: ClientCounts }) {
  if (!clients.rejections.length) return null;
  return (
    <ul class="finds">
      {clients.rejections.map((rejection) => (
        <li key={`${rejection.namespace} ${rejection.reason}`}>
          <State tone={clients.rejected ? "critical" : "lost"}>rejected</State>
          <p>{rejection.reason || "The client gave no reason."}</p>
          <p class="next">
            {rejection.clientId}
            {rejection.clients > 1 && ` and ${count(rejection.clients - 1)} more`}
            {rejection.namespace !== namespace && (
              <>
                {" of "}
                <a href={href("config", { namespace: rejection.namespace })}>{rejection.namespace}</a>
              </>
            )}
          </p>
        </li>
      ))}
    </ul>
  );
}

export function Clients({ clients }: { clients: ClientCounts }) {
  const counts: [string, number][] = [
    ["Running", clients.running],
    ["Lagging", clients.lagging],
    ["Rejecting", clients.rejecting],
    ["Left after rejecting", clients.leftAfterRejecting],
    ["Without a report", clients.silent],
    ["In the rollout", clients.inRollout],
  ];
  return (
    <>
      <h2>Clients</h2>
      {counts.some(([, number]) => number) ? (
        <Facts facts={counts.map(([name, number]) => [name, number && count(number)])} />
      ) : (
        <p class="hint">No client watches this configuration.</p>
      )}
      {clients.unansweredMembers > 0 && (
        <Warning>The clients of {plural(clients.unansweredMembers, "member")} are not counted.</Warning>
      )}
    </>
  );
}
