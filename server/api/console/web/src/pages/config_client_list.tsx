// Lists the clients of a configuration, those that reject it first.
import { config } from "../api/config";
import { useQuery } from "../api/query";
import type { Unanswered } from "../api/registry";
import { memberName } from "../api/session";
import { cairn } from "../command";
import { count, plural } from "../format";
import { href, type Params, parseCursor, route } from "../route";
import { Head, Loaded, MissingMembers, Section, State, type Tone, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { RevealReasons, reasonText } from "./config_clients";
import { configCrumbs } from "./config_parts";

interface Client {
  memberId: string;
  namespace: string;
  clientId: string;
  clientName: string;
  peerAddress: string;
  release: string;
  state: string;
  reason: string;
  selected: boolean;
  needsRestart?: boolean;
  unhealthy?: boolean;
}

const CLIENT_STATES: Record<string, { tone: Tone; word: string }> = {
  CONFIG_CLIENT_STATE_REJECTED: { tone: "critical", word: "rejected" },
  CONFIG_CLIENT_STATE_APPLIED: { tone: "passing", word: "applied" },
};

function stateOf(client: Client): { tone: Tone; word: string } {
  const state = CLIENT_STATES[client.state] ?? { tone: "starting", word: "silent" };
  if (state.tone === "critical") return state;
  if (client.unhealthy) return { tone: "critical", word: "unhealthy" };
  return client.needsRestart ? { tone: "warning", word: "needs restart" } : state;
}

const COLUMNS: Column<Client>[] = [
  {
    head: "Client",
    cell: (client) => (
      <>
        <span class="m">{client.clientId || client.clientName || client.peerAddress}</span>
        {client.reason && (
          <span class="why" title={reasonText(client.reason)}>
            {reasonText(client.reason)}
          </span>
        )}
      </>
    ),
  },
  { head: "State", width: 136, cell: (client) => <State tone={stateOf(client).tone}>{stateOf(client).word}</State> },
  { head: "Release", class: "n", width: 84, cell: (client) => client.release },
  { head: "From", class: "m two s", width: 160, cell: (client) => client.peerAddress },
  { head: "Served by", class: "m l", width: 90, cell: (client) => memberName(client.memberId) },
];

/** Leaves out the reason, which may be a revealed secret and must stay out of the URL. */
function cursorOf({ memberId, clientId, peerAddress, state, selected }: Client): string {
  return JSON.stringify({ memberId, clientId, peerAddress, state, selected });
}

export function ClientList({
  offersReveal,
  ...request
}: {
  namespace: string;
  revealReasons: boolean;
  onlyNeedingRestart?: true;
  offersReveal?: boolean;
}) {
  const after = route.value.params.afterSecond;
  const query = useQuery([request, after], async () =>
    config<{ clients: Client[]; more: boolean; total: number; unanswered: Unanswered[] }>("clients", {
      ...request,
      worstFirst: true,
      after: parseCursor(after),
      limit: PAGE_ROWS,
    }),
  );
  return (
    <Section
      title={request.onlyNeedingRestart ? "Clients that need a restart" : "Clients"}
      aside={query.data && <span class="two">{count(query.data.total)} watching</span>}
    >
      <Loaded query={query}>
        {({ clients, more, unanswered }) => (
          <>
            <MissingMembers members={unanswered} />
            {offersReveal && <RevealReasons reasons={clients.map((each) => each.reason)} />}
            <Table
              rows={clients.map((client, at) => ({ ...client, at }))}
              columns={COLUMNS}
              id={(client) => String(client.at)}
              empty={
                request.onlyNeedingRestart ? "No client needs a restart." : "No client watches this configuration."
              }
            />
            <Pager param="afterSecond" next={more ? clients.slice(-1).map(cursorOf)[0] : undefined} />
          </>
        )}
      </Loaded>
    </Section>
  );
}

/** Names the first clients that still run on earlier values, also those of children. */
export function RestartWarning({ namespace }: { namespace: string }) {
  const request = { namespace, onlyNeedingRestart: true, worstFirst: true, limit: 3 };
  const { data } = useQuery([request], () => config<{ clients: Client[]; total: number }>("clients", request));
  if (!data?.clients.length) return null;
  return (
    <Warning>
      {plural(data.total, "client needs", "clients need")} a restart:{" "}
      {data.clients.map((each) => each.clientId).join(", ")}
      {data.total > data.clients.length && " and others"}.{" "}
      <a href={href("clients", { namespace, only: "restart" })}>Show why</a>
    </Warning>
  );
}

export function ClientsPage({ params: { namespace = "", reasons, only } }: { params: Params }) {
  const onlyNeedingRestart = only === "restart" || undefined;
  const command = cairn("config clients", [namespace], { "needing-restart": onlyNeedingRestart });
  return (
    <>
      <Head title={namespace} mono crumbs={configCrumbs(namespace)} command={command} />
      <ClientList
        namespace={namespace}
        revealReasons={reasons === "shown"}
        onlyNeedingRestart={onlyNeedingRestart}
        offersReveal
      />
    </>
  );
}
