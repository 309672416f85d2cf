// One configuration: its items with their origins, its drafts and its history.
import { useState } from "preact/hooks";
import { config, type Description, diffOf, findItems, type Item, type Release, type Seen } from "../api/config";
import { ONCE, useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { cairn } from "../command";
import { lastWord, plural, time } from "../format";
import { href, hrefWith, offsetOf, type Params } from "../route";
import { Action } from "../ui/action";
import { ConfigDiff } from "../ui/diff";
import { Choice, Facts, Head, Loaded, Panel, Search, State } from "../ui/parts";
import { type Column, OffsetPager, PAGE_ROWS, Pager, Table } from "../ui/table";
import { RestartWarning } from "./config_client_list";
import { Clients, clientsVerdict, Rejections, RevealReasons } from "./config_clients";
import { DeleteAction } from "./config_delete";
import { ExportAction, ImportAction } from "./config_files";
import { configCrumbs, DRAFT, MASK, SetItemAction, valueLine } from "./config_parts";
import { WayBack } from "./config_rollback";
import { editItem } from "./draft_edits";
import { guardText } from "./guard_text";
import { authorsText, demandsText, ExemptionMark } from "./protection";

const HISTORY_ROWS = 10;

function Origin({ item }: { item: Item }) {
  const source = item.from ? <a href={href("config", { namespace: item.from })}>{item.from}</a> : "own";
  return (
    <>
      {source}, release {item.release}
    </>
  );
}

function RevealedValue({ namespace, item }: { namespace: string; item: Item }) {
  const request = { namespace, keys: [item.key] };
  const query = useQuery([request], () => config<{ items: Item[] }>("get", request), ONCE);
  return <Loaded query={query}>{({ items }) => <pre class="value">{items[0]?.value}</pre>}</Loaded>;
}

function SecretValue({ namespace, item }: { namespace: string; item: Item }) {
  const [isShown, setShown] = useState(false);
  const may = useMay();
  if (!may({ config: "reveal", namespace: item.from || namespace })) return <pre class="value">{MASK}</pre>;
  return (
    <>
      {isShown ? <RevealedValue namespace={namespace} item={item} /> : <pre class="value">{MASK}</pre>}
      <div class="acts">
        <button
          type="button"
          class="btn"
          data-cli={cairn("config get", [namespace, item.key], { reveal: !isShown })}
          onClick={() => setShown(!isShown)}
        >
          {isShown ? "Mask" : "Reveal"}
        </button>
      </div>
    </>
  );
}

const COLUMNS: Column<Item>[] = [
  {
    head: "Key",
    class: "m",
    width: 180,
    cell: (item) => (
      <>
        <a href={hrefWith({ item: item.key })}>{item.key}</a>
        <span class="small">{valueLine(item)}</span>
      </>
    ),
  },
  { head: "Value", class: "m s", cell: (item) => <span class="lines">{valueLine(item)}</span> },
  { head: "Format", class: "dim l", width: 90, cell: (item) => (item.hidden ? "–" : lastWord(item.format)) },
  { head: "Origin", class: "two", width: 140, cell: (item) => <Origin item={item} /> },
];

function ItemDetails({ namespace, item, seen }: { namespace: string; item: Item; seen: Seen }) {
  const { key } = item;
  const fields = { draft: DRAFT };
  const change = (edit: object, draft: string, accepted?: Seen) =>
    editItem({ namespace, draft, edit, seen }, key, item, accepted);
  return (
    <>
      {item.withheld ? (
        <SecretValue key={`${item.from} ${item.release}`} namespace={namespace} item={item} />
      ) : (
        <pre class="value">{item.hidden ? valueLine(item) : item.value}</pre>
      )}
      <Facts
        facts={[
          ["Format", !item.hidden && lastWord(item.format)],
          ["Origin", <Origin key="origin" item={item} />],
        ]}
      />
      <div class="acts">
        <SetItemAction label="Edit" look="main" namespace={namespace} item={item} seen={seen} />
        {item.from ? (
          <Action
            label="Hide"
            needs={[{ config: "draft", namespace }]}
            title={`Hide ${key}`}
            text="Clients lose the inherited item when you publish the draft."
            fields={fields}
            command={({ draft }) => cairn("config set", [namespace, key], { hide: true, draft })}
            run={({ draft }, accepted) => change({ set: [{ key, hidden: true }] }, draft, accepted)}
          />
        ) : (
          <Action
            label="Remove"
            needs={[{ config: "draft", namespace }]}
            title={`Remove ${key}`}
            text="Clients lose the item when you publish the draft. They get a parent's value if there is one."
            fields={fields}
            command={({ draft }) => cairn("config remove", [namespace, key], { draft })}
            run={({ draft }, accepted) => change({ remove: [key] }, draft, accepted)}
          />
        )}
      </div>
    </>
  );
}

function ItemPanel({ namespace, itemKey }: { namespace: string; itemKey: string }) {
  const query = useQuery([namespace, itemKey], () => findItems({ namespace, key: itemKey }));
  return (
    <Panel title={itemKey} param="item">
      <Loaded query={query}>
        {({ items: [item], release }) =>
          item ? (
            <ItemDetails namespace={namespace} item={item} seen={{ release }} />
          ) : (
            <p class="two">The configuration has no such item.</p>
          )
        }
      </Loaded>
    </Panel>
  );
}

function Changes(request: { namespace: string; from: string; to: string }) {
  const query = useQuery([request], () => diffOf(request), ONCE);
  return <Loaded query={query}>{(diff) => <ConfigDiff namespace={request.namespace} diff={diff} />}</Loaded>;
}

function History({ description, before }: { description: Description; before?: string }) {
  const { summary, demands } = description;
  const { namespace, release: current, clients } = summary;
  const request = { namespace, before, limit: HISTORY_ROWS };
  const query = useQuery([request], () => config<{ releases: Release[]; more: boolean }>("history", request));
  // The member keeps only the last rollout.
  const loadRollout = () => config<Pick<Description, "rollout">>("rollout", { namespace });
  const rollout = useQuery([namespace, query.data?.releases[0]?.number], loadRollout, ONCE).data?.rollout;
  return (
    <Loaded query={query}>
      {({ releases, more }) => (
        <>
          <ul class="list past">
            {releases.map((release) => {
              const { number, base, state, comment, timeMs, restored } = release;
              return (
                <li key={number}>
                  <div>
                    <a href={href("diff", { namespace, from: base, to: number })}>Release {number}</a>{" "}
                    {state === "RELEASE_STATE_CURRENT" && (
                      <State tone={clients?.rejected ? "critical" : "passing"}>
                        {clients?.rejected ? "current, rejected" : "current"}
                      </State>
                    )}
                    {state === "RELEASE_STATE_ROLLING_OUT" && <State tone="moving">rolling out</State>}
                    {state === "RELEASE_STATE_ABORTED" && <State tone="lost">aborted</State>}{" "}
                    <ExemptionMark {...release} />{" "}
                    {rollout?.target === number && <a href={href("rollout", { namespace })}>Its rollout</a>}
                    <p>{comment}</p>
                    <small class="dim">
                      {[authorsText(release), time(timeMs), restored !== "0" && `restores release ${restored}`]
                        .filter(Boolean)
                        .join(", ")}
                    </small>
                  </div>
                  {state === "RELEASE_STATE_PAST" && (
                    <WayBack
                      namespace={namespace}
                      to={number}
                      base={current}
                      isProtected={Boolean(demands)}
                      isPrevious={description.current?.base === number}
                    />
                  )}
                </li>
              );
            })}
          </ul>
          <Pager next={more ? releases.at(-1)?.number : undefined} />
        </>
      )}
    </Loaded>
  );
}

function Drafts({ namespace, drafts }: { namespace: string; drafts: Description["drafts"] }) {
  const mayOpen = useMay()({ config: "draft", namespace });
  if (!drafts.length) return null;
  return (
    <>
      <h2>Drafts</h2>
      <ul class="list">
        {drafts.map(({ draft, edits, author }) => (
          <li key={draft}>
            <a class="m cut" href={mayOpen ? href("draft", { namespace, draft }) : undefined}>
              {draft}
            </a>
            <span class="two cut n">{[plural(edits, "edit"), author].filter(Boolean).join(", ")}</span>
          </li>
        ))}
      </ul>
    </>
  );
}

export function ConfigPage({ params }: { params: Params }) {
  const { namespace = "", filter = "", show, item: selected, after } = params;
  const revealReasons = params.reasons === "shown";
  const query = useQuery([namespace, revealReasons], () =>
    config<Description>("describe", { namespace, countClients: true, revealReasons }),
  );
  const { summary, current, rollout, demands, guard } = query.data ?? {};
  const inherited = show ? show !== "own" : undefined;
  const search = { namespace, search: filter, inherited, offset: offsetOf("afterSecond"), limit: PAGE_ROWS };
  const page = useQuery([search], () => findItems(search));
  const seen = { release: page.data?.release ?? summary?.release ?? "0" };
  const verdict = clientsVerdict(summary?.clients);
  const lead = summary && (
    <>
      <span>{summary.release === "0" ? "No release yet" : `Release ${summary.release}`}</span>
      {verdict && (
        <State tone={verdict[0]} tag>
          {verdict[1]}
        </State>
      )}
      {rollout && summary.rollingOut && (
        <a href={href("rollout", { namespace })}>
          <State tone={rollout.rejected ? "critical" : "moving"} tag>
            Release {rollout.target} is rolling out
            {rollout.rejected > 0 && `, rejected by ${plural(rollout.rejected, "client")}`}
          </State>
        </a>
      )}
      {demands && <span>{demandsText(demands)}</span>}
      {guard && <span>Guard: {guardText(guard)}</span>}
      {current?.parents.map((parent) => (
        <span key={parent.namespace}>
          inherits from <a href={href("config", { namespace: parent.namespace })}>{parent.namespace}</a>
        </span>
      ))}
    </>
  );
  return (
    <>
      <Head
        title={namespace}
        mono
        crumbs={[["Config", href("configs")]]}
        lead={lead}
        command={cairn("config get", [namespace])}
      >
        {current && (
          <>
            <a class="btn" href={href("compare", { namespace })}>
              Compare
            </a>
            <ExportAction namespace={namespace} />
          </>
        )}
        <ImportAction namespace={namespace} />
        {summary && <DeleteAction namespace={namespace} base={summary.release} />}
        <SetItemAction label="Add an item" look="main" namespace={namespace} seen={seen} />
      </Head>
      <Loaded query={query}>
        {({ drafts, summary, ...more }) => (
          <div class="split">
            <section class="sec">
              {Boolean(summary.clients?.needingRestart) && <RestartWarning namespace={namespace} />}
              {summary.clients && <Rejections namespace={namespace} clients={summary.clients} />}
              <RevealReasons reasons={summary.clients?.rejections.map((each) => each.reason) ?? []} />
              <div class="filter">
                <Search param="filter" label="Key or value" />
                <Choice param="show" choices={{ "": "All", own: "Own", inherited: "Inherited" }} />
              </div>
              <Loaded query={page}>
                {({ items, total }) => (
                  <>
                    <Table
                      rows={items}
                      columns={COLUMNS}
                      id={(row) => row.key}
                      selected={selected}
                      empty="No item matches."
                    />
                    <OffsetPager param="afterSecond" shown={items.length} total={total} />
                  </>
                )}
              </Loaded>
            </section>
            {selected ? (
              <ItemPanel key={selected} namespace={namespace} itemKey={selected} />
            ) : (
              <aside class="side">
                {summary.clients && <Clients namespace={namespace} clients={summary.clients} />}
                <Drafts namespace={namespace} drafts={drafts} />
                <h2>History</h2>
                <History description={{ drafts, summary, ...more }} before={after} />
              </aside>
            )}
          </div>
        )}
      </Loaded>
    </>
  );
}

export function DiffPage({ params }: { params: Params }) {
  const { namespace = "", from = "0", to = "0" } = params;
  const target = to === "0" ? "the current release" : `release ${to}`;
  return (
    <>
      <Head
        title={from === "0" ? `All of ${target}` : `From release ${from} to ${target}`}
        crumbs={configCrumbs(namespace)}
        command={cairn("config diff", to === "0" ? [namespace, from] : [namespace, from, to])}
      />
      <div class="filter">
        From <Search param="from" label="From release" secondary /> to{" "}
        <Search param="to" label="To release" secondary />
      </div>
      <section>
        <Changes namespace={namespace} from={from} to={to} />
      </section>
    </>
  );
}
