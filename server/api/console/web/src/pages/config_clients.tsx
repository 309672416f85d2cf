// How the clients fare with the current release of a configuration.
import type { ClientCounts } from "../api/config";
import { useMay } from "../api/rights";
import { count, plural } from "../format";
import { href, route, setFilter } from "../route";
import { Facts, State, type Tone, Warning } from "../ui/parts";

/** Returns the worst news about the clients, or nothing if none has reported. */
export function clientsVerdict(clients: ClientCounts | undefined): [Tone, string] | undefined {
  if (!clients) return undefined;
  if (clients.rejected) return ["critical", `rejected by ${count(clients.rejecting || clients.leftAfterRejecting)}`];
  if (clients.lagging) return ["warning", `${count(clients.lagging)} lagging`];
  if (clients.needingRestart) return ["warning", `${count(clients.needingRestart)} needing a restart`];
  return clients.running ? ["passing", `${count(clients.running)} running`] : undefined;
}

/** Members put this text in place of a reason: server/services/config/secrets/secret_reasons.cc. */
const WITHHELD = "withheld, because it may quote a secret";

/** Leaves out the member's advice for the command line. */
export const reasonText = (reason: string) => reason.replace(`${WITHHELD} (--reveal shows it)`, WITHHELD);

/** Switches the URL's parameter `reasons`. A reason can quote a parent's secret, so any right to reveal will do. */
export function RevealReasons({ reasons }: { reasons: string[] }) {
  const isShown = route.value.params.reasons === "shown";
  const may = useMay();
  if (!may({ config: "reveal" }) || !(isShown || reasons.some((reason) => reason.includes(WITHHELD)))) return null;
  return (
    <div class="acts">
      <button type="button" class="btn line" onClick={() => setFilter({ reasons: isShown ? undefined : "shown" })}>
        {isShown ? "Mask the reasons" : "Reveal the reasons"}
      </button>
    </div>
  );
}

export function Rejections({ namespace, clients }: { namespace: string; clients: ClientCounts }) {
  if (!clients.rejections.length) return null;
  return (
    <ul class="finds">
      {clients.rejections.map((rejection) => (
        <li key={`${rejection.namespace} ${rejection.reason}`}>
          <State tone={clients.rejected ? "critical" : "lost"}>rejected</State>
          <p>{reasonText(rejection.reason) || "The client gave no reason."}</p>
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

export function Clients({ namespace, clients }: { namespace: string; clients: ClientCounts }) {
  const counts: [string, number][] = [
    ["Running", clients.running],
    ["Of these, needing a restart", clients.needingRestart ?? 0],
    ["Lagging", clients.lagging],
    ["Rejecting", clients.rejecting],
    ["Left after rejecting", clients.leftAfterRejecting],
    ["Without a report", clients.silent],
    ["In the rollout", clients.inRollout],
    ["Unhealthy", clients.unhealthy ?? 0],
  ];
  return (
    <>
      <h2>Clients</h2>
      {counts.some(([, number]) => number) ? (
        <>
          <Facts facts={counts.map(([name, number]) => [name, number && count(number)])} />
          <a href={href("clients", { namespace, reasons: route.value.params.reasons })}>List the clients</a>
        </>
      ) : (
        <p class="hint">No client watches this configuration.</p>
      )}
      {clients.unansweredMembers > 0 && (
        <Warning>The clients of {plural(clients.unansweredMembers, "member")} are not counted.</Warning>
      )}
    </>
  );
}
