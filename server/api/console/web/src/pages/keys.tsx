// Browses keys by prefix. The URL holds keys in their escaped form.
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api/http";
import { type Change, type Entry, listKeys, putKey, watchPrefix } from "../api/keys";
import { useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { type Bytes, escaped, fromText, shown, unescaped } from "../bytes";
import { cairn, txnWord } from "../command";
import { count, hexId, oneLine, plural, size } from "../format";
import { go, href, hrefWith, type Params, setFilter } from "../route";
import { Action } from "../ui/action";
import { Head, Loaded, Search, Section, State, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { guardedCommand, KeyPanel } from "./key_panel";
import { ReadableKeys } from "./readable_keys";

const PREVIEW_BYTES = 400;
const REDRAW_MS = 250;
const KEPT_CHANGES = 1000;
const NO_RIGHT = new ApiError(403, "permission denied: your roles do not let you read these keys");

const folderOf = (key: Bytes) => key.slice(0, key.lastIndexOf("/") + 1);

export const keyLink = (key: Bytes) => href("keys", { prefix: escaped(folderOf(key)), key: escaped(key) });

function preview(value: Bytes): string {
  // The cut must not split a UTF-8 character.
  const start =
    value.length > PREVIEW_BYTES ? value.slice(0, PREVIEW_BYTES).replace(/[\xc0-\xff][\x80-\xbf]*$/, "") : value;
  return oneLine(shown(start), start !== value);
}

function summary({ keys, value }: Entry): string {
  if (keys !== undefined) return `(a folder with ${plural(keys, "key")})`;
  return value === undefined ? "(not loaded)" : preview(value);
}

function entryColumns(prefix: Bytes): Column<Entry>[] {
  return [
    {
      head: "Key",
      class: "m",
      cell: (entry) => {
        const name = escaped(entry.key.slice(folderOf(prefix).length) || entry.key);
        const key = escaped(entry.key);
        return (
          <>
            {entry.kv ? (
              <a href={hrefWith({ key })} data-cli={cairn("get", [{ bytes: entry.key }])}>
                {name}
              </a>
            ) : (
              <a href={hrefWith({ prefix: key, after: undefined, key: undefined })}>
                <b>{name}</b>
              </a>
            )}
            <span class="small">{summary(entry)}</span>
          </>
        );
      },
    },
    { head: "Value", class: "m two s", cell: (entry) => <span class="lines">{summary(entry)}</span> },
    { head: "Size", class: "n dim s", width: 90, cell: ({ value }) => value !== undefined && size(value.length) },
    {
      head: "Lease",
      class: "n m s",
      width: 140,
      cell: ({ kv }) => kv?.lease && <a href={href("leases", { lease: kv.lease })}>{hexId(kv.lease)}</a>,
    },
  ];
}

const CHANGE_COLUMNS: Column<Change>[] = [
  // The link keeps the prefix, so the watch and its list go on.
  { head: "Key", class: "m", cell: ({ key }) => <a href={hrefWith({ key: escaped(key) })}>{escaped(key)}</a> },
  {
    head: "Value",
    class: "m two",
    cell: ({ deleted, value }) => (deleted ? <State tone="lost">deleted</State> : preview(value)),
  },
  { head: "Revision", class: "n dim s", width: 110, cell: (change) => change.revision },
];

function LiveChanges({ prefix }: { prefix: Bytes }) {
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<{ changes?: Change[]; total?: number; error?: Error }>({});
  // biome-ignore lint/correctness/useExhaustiveDependencies: a new attempt restarts the watch.
  useEffect(() => {
    const watch = new AbortController();
    let changes: Change[] | undefined;
    let total = 0;
    // A busy prefix changes more often than a page can be drawn.
    const timer = setInterval(
      () => setState((old) => (old.changes === changes && !old.error ? old : { changes, total })),
      REDRAW_MS,
    );
    async function follow() {
      for await (const batch of watchPrefix(prefix, watch.signal)) {
        total += batch.length;
        // The list shows only the beginning of each value.
        const cut = batch.map((change) => ({ ...change, value: change.value.slice(0, PREVIEW_BYTES + 1) }));
        changes = [...cut.reverse(), ...(changes ?? [])].slice(0, KEPT_CHANGES);
      }
    }
    follow().catch((error) => {
      clearInterval(timer);
      setState({ error });
    });
    return () => {
      watch.abort();
      clearInterval(timer);
    };
  }, [prefix, attempt]);
  return (
    <Section title="Live changes" aside={state.changes && <State tone="passing">watching</State>}>
      {state.error ? (
        <div class="empty" role="alert">
          <State tone="critical">The watch has ended</State>
          <p>{state.error.message}</p>
          <button type="button" class="btn" onClick={() => setAttempt(attempt + 1)}>
            Watch again
          </button>
        </div>
      ) : (
        <Loaded query={{ data: state.changes }}>
          {(changes) => (
            <Table
              rows={changes}
              columns={CHANGE_COLUMNS}
              id={(change) => `${change.revision} ${change.key}`}
              empty="No key has changed yet."
            />
          )}
        </Loaded>
      )}
      {(state.total ?? 0) > KEPT_CHANGES && (
        <Warning>
          These are the newest {plural(KEPT_CHANGES, "change")} of {count(state.total ?? 0)}. The command shows all.
        </Warning>
      )}
    </Section>
  );
}

const bytesOf = ({ value, binary }: Record<"value" | "binary", string>) =>
  binary ? unescaped(value) : fromText(value);

function NewKeyAction({ prefix }: { prefix: Bytes }) {
  return (
    <Action
      label="New key"
      needs={[{ keys: "write" }]}
      look="main"
      title="New key"
      fields={{
        key: {
          label: "Key",
          initial: escaped(prefix),
          required: true,
          hint: "Write a backslash as \\\\, and any byte as \\xHH.",
        },
        value: { label: "Value", type: "lines" },
        binary: { label: "The value is binary, and written as the key is", type: "checkbox" },
      }}
      command={({ key, ...value }) =>
        guardedCommand(unescaped(key), "0", `put ${txnWord(unescaped(key))} ${txnWord(bytesOf(value))}`)
      }
      run={async ({ key, ...value }) => {
        await putKey(unescaped(key), bytesOf(value), "0");
        go(keyLink(unescaped(key)));
        return `${key} is created.`;
      }}
    />
  );
}

function crumbsOf(prefix: Bytes): [string, string][] {
  const folders = [...prefix.slice(0, -1).matchAll(/([^/]*)\//g)].map(({ 1: name, index }): [string, string] => [
    escaped(name ?? "") || "/",
    href("keys", { prefix: escaped(prefix.slice(0, index + (name ?? "").length + 1)) }),
  ]);
  return prefix ? [["Keys", href("keys")], ...folders] : [];
}

export function KeysPage({ params }: { params: Params }) {
  const { after = "", key, live } = params;
  const prefix = unescaped(params.prefix ?? "");
  // A refusal would be a failure in the audit log, so the page does not ask for what it cannot get.
  const mayRead = useMay()({ keys: "read", prefix });
  const list = () => (mayRead ? listKeys(prefix, unescaped(after), PAGE_ROWS) : Promise.reject(NO_RIGHT));
  const query = useQuery([prefix, after, mayRead], list, 3000);
  const lacksRight = query.error instanceof ApiError && query.error.lacksRight;
  const lead = lacksRight
    ? "Your roles do not cover all keys here."
    : query.data && (
        <>
          <span>
            {plural(query.data.total, "key")}
            {after && " from this page on"}
          </span>
          <span>revision {query.data.revision}</span>
        </>
      );
  const command = (verb: string) => cairn(verb, [{ bytes: prefix }], { prefix: true });
  return (
    <>
      <Head
        title={escaped(prefix) || "Keys"}
        mono={Boolean(prefix)}
        crumbs={crumbsOf(prefix)}
        lead={lead}
        command={command("get")}
      >
        <button
          type="button"
          class="btn"
          data-cli={command("watch")}
          onClick={() => setFilter({ live: live ? "" : "on", after })}
        >
          {live ? "Stop watching" : "Watch live"}
        </button>
        <a class="btn" href={href("leases")} data-cli={cairn("lease list")}>
          Leases
        </a>
        <NewKeyAction prefix={prefix} />
      </Head>
      <div class={key && "split"}>
        <div class="sections">
          {live && <LiveChanges key={prefix} prefix={prefix} />}
          <section class="sec">
            <div class="filter">
              <Search param="prefix" label="Key begins with" exact />
            </div>
            {lacksRight ? (
              <ReadableKeys key={prefix} below={prefix} refusal={query.error} />
            ) : (
              <Loaded query={query}>
                {({ entries, next }) => (
                  <>
                    <Table
                      rows={entries}
                      columns={entryColumns(prefix)}
                      id={(entry) => escaped(entry.key)}
                      selected={key}
                      empty="There are no keys here."
                    />
                    <Pager next={next && escaped(next)} />
                  </>
                )}
              </Loaded>
            )}
          </section>
        </div>
        {key && <KeyPanel key={key} name={unescaped(key)} />}
      </div>
    </>
  );
}
