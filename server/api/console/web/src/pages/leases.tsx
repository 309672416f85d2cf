// Leases and their keys.
import { useRef } from "preact/hooks";
import { call } from "../api/http";
import { getLease, type Lease, leaseIds, leaseKeys } from "../api/keys";
import { useQuery } from "../api/query";
import { type Bytes, escaped } from "../bytes";
import { cairn } from "../command";
import { duration, hexId, plural } from "../format";
import { href, hrefWith, offsetOf, type Params, setFilter } from "../route";
import { Action } from "../ui/action";
import { Facts, Head, Loaded, Panel } from "../ui/parts";
import { type Column, OffsetPager, PAGE_ROWS, Table } from "../ui/table";
import { keyLink } from "./keys";

/** Each row costs one call. */
const LEASE_ROWS = 20;

const timeLeft = (lease: Lease) => (lease.leftS < 0 ? "ended" : duration(lease.leftS));

const COLUMNS: Column<Lease>[] = [
  {
    head: "Lease",
    class: "m",
    cell: ({ id }) => (
      <a
        href={hrefWith({ lease: id, afterSecond: undefined })}
        data-cli={cairn("lease timetolive", [hexId(id)], { keys: true })}
      >
        {hexId(id)}
      </a>
    ),
  },
  { head: "Time left", class: "n", width: 100, cell: timeLeft },
  { head: "Granted", class: "n", width: 90, cell: (lease) => duration(lease.grantedS) },
];

const countKeys = async (id: string) => (await leaseKeys(id, 0, 1)).total;

/** Keeps the count up to date in an open dialog, and notes in `shown` what the person sees. */
function RevokeText({ id, shown }: { id: string; shown: { current: number } }) {
  shown.current = useQuery([id], () => countKeys(id)).data ?? shown.current;
  return <>The lease ends, which deletes {plural(shown.current, "key")}.</>;
}

function RevokeAction({ id, keys, total }: { id: string; keys: Bytes[]; total: number }) {
  const name = hexId(id);
  const shown = useRef(total);
  return (
    <Action
      label="Revoke"
      needs={keys.map((key) => ({ keys: "write", key }))}
      title={`Revoke the lease ${name}?`}
      prepare={async () => {
        shown.current = await countKeys(id);
        return { text: <RevokeText id={id} shown={shown} /> };
      }}
      confirm={name}
      command={() => cairn("lease revoke", [name])}
      run={async () => {
        const [seen, now] = [shown.current, await countKeys(id)];
        if (now > seen) throw new Error(`The lease has ${plural(now, "key")} by now. Revoke it again to delete them.`);
        await call("/v3/lease/revoke", { ID: id });
        setFilter({ lease: undefined });
        return `The lease is revoked, with ${plural(now, "key")}.`;
      }}
    />
  );
}

function LeasePanel({ id }: { id: string }) {
  const offset = offsetOf("afterSecond");
  const query = useQuery([id, offset], async () => ({
    ...(await getLease(id)),
    ...(await leaseKeys(id, offset, PAGE_ROWS)),
  }));
  const name = hexId(id);
  return (
    <Panel title={name} param="lease">
      <Loaded query={query}>
        {(lease) => (
          <>
            <Facts
              facts={[
                ["Time left", timeLeft(lease)],
                ["Granted", duration(lease.grantedS)],
              ]}
            />
            <div class="acts">
              <RevokeAction {...lease} />
            </div>
            <div>
              <Table
                rows={lease.keys}
                columns={[{ head: "Key", class: "m", cell: (key) => <a href={keyLink(key)}>{escaped(key)}</a> }]}
                id={(key) => key}
                empty="The lease has no keys."
              />
              <OffsetPager param="afterSecond" shown={lease.keys.length} total={lease.total} />
            </div>
          </>
        )}
      </Loaded>
    </Panel>
  );
}

export function LeasesPage({ params: { lease = "" } }: { params: Params }) {
  const offset = offsetOf();
  const query = useQuery(
    [offset],
    async () => {
      const { ids, total } = await leaseIds(offset, LEASE_ROWS);
      return { rows: await Promise.all(ids.map(getLease)), total };
    },
    5000,
  );
  const isSelected = /^-?\d+$/.test(lease);
  return (
    <>
      <Head
        title="Leases"
        crumbs={[["Keys", href("keys")]]}
        lead={query.data && plural(query.data.total, "lease")}
        command={cairn("lease list")}
      />
      <div class={isSelected ? "split" : undefined}>
        <section>
          <Loaded query={query}>
            {({ rows, total }) => (
              <>
                <Table
                  rows={rows}
                  columns={COLUMNS}
                  id={(row) => row.id}
                  selected={lease}
                  empty="There are no leases."
                />
                <OffsetPager shown={rows.length} total={total} step={LEASE_ROWS} />
              </>
            )}
          </Loaded>
        </section>
        {isSelected && <LeasePanel key={lease} id={lease} />}
      </div>
    </>
  );
}
