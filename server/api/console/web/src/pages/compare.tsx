// Compares two configurations, and copies items from the first to the second. The rules are those of
// client/cli/config/environments.cc.
import { draftItems, effectiveItems, type Item, type Items, listConfigs, ownItems, type Seen } from "../api/config";
import { type Query, useQuery } from "../api/query";
import { cairn } from "../command";
import { lastWord, plural } from "../format";
import { href, hrefWith, type Params } from "../route";
import { Action, type Outcome } from "../ui/action";
import { ItemDiff } from "../ui/diff";
import { Choice, Facts, Head, Loaded, Panel, Search, Section, Warning } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { configCrumbs, DRAFT, valueLine } from "./config_parts";
import { editDraft } from "./draft_edits";

const MAX_SUGGESTIONS = 1000;

interface Pair {
  source: string;
  target: string;
}

interface Difference {
  key: string;
  source?: Item;
  target?: Item;
}

/** Two withheld secrets of one format look alike, although their values may differ. */
function lookAlike(a: Item | undefined, b: Item | undefined): boolean {
  const look = (item?: Item) =>
    item && JSON.stringify([item.value, item.format, item.hidden, item.secret, item.literalDots]);
  return look(a) === look(b);
}

function pairUp(source: Items["items"], target: Items["items"]): Difference[] {
  const keys = [...new Set([...source.keys(), ...target.keys()])].sort();
  return keys.map((key) => ({ key, source: source.get(key), target: target.get(key) }));
}

/** Each environment usually has its own passwords, so a key that is a secret on either side is left alone. */
async function copy(
  { source, target }: Pair,
  seen: Seen,
  draft: string,
  replace: boolean,
  only?: string,
): Promise<Outcome> {
  const [from, to, effective] = await Promise.all([
    ownItems(source),
    draftItems(target, draft),
    effectiveItems(target),
  ]);
  if (from.release === "0") throw new Error(`${source} has no release.`);
  const selected = pairUp(from.items, to).filter((row) => (row.source || replace) && (!only || row.key === only));
  const isSecret = (row: Difference) =>
    row.source?.secret || row.target?.secret || effective.items.get(row.key)?.secret;
  const secrets = selected.filter(isSecret).length;
  if (only && secrets) throw new Error(`${only} is a secret. Use cairn config copy with --with-secrets.`);
  const changed = selected.filter((row) => !isSecret(row) && !lookAlike(row.source, row.target));
  const note = secrets ? ` The copy has left ${plural(secrets, "secret")} alone.` : "";
  if (!changed.length) return `Nothing to copy: no item differs.${note}`;
  const set = changed.flatMap(({ source: item }) => {
    if (!item) return [];
    const { key, value, format, hidden, literalDots } = item;
    return { key, value, format, hidden, literalDots };
  });
  const remove = changed.filter((row) => !row.source).map((row) => row.key);
  const comment = `copied from ${source}, release ${from.release}`;
  return editDraft({ namespace: target, draft, edit: { set, remove }, seen, comment, note });
}

function CopyAllAction({ source, target, seen }: Pair & { seen: Seen }) {
  return (
    <Action
      label="Copy all"
      needs={[{ config: "draft", namespace: target }]}
      look="main"
      title={`Copy to ${target}`}
      text={`The own items of ${source} go into a draft of ${target}. Secrets, parents and the schema stay as they are.`}
      fields={{ replace: { label: `Remove the items that ${source} lacks`, type: "checkbox" }, draft: DRAFT }}
      command={({ replace, draft }) => cairn("config copy", [source, target], { replace: Boolean(replace), draft })}
      run={({ replace, draft }, accepted) => copy({ source, target }, accepted ?? seen, draft, Boolean(replace))}
    />
  );
}

function DifferencePanel({ pair, row, seen }: { pair: Pair; row: Difference; seen: Seen }) {
  const { key, source, target } = row;
  const describe = (item?: Item) =>
    item ? `${lastWord(item.format)}, ${item.from ? `from ${item.from}` : "own"}` : "missing";
  return (
    <Panel title={key} param="item">
      <Facts
        facts={[
          ["−", `${pair.target}: ${describe(target)}`],
          ["+", `${pair.source}: ${describe(source)}`],
        ]}
      />
      <div class="diff">
        <ItemDiff before={target} after={source} />
      </div>
      {source && !source.from && !source.secret && !target?.secret && (
        <div class="acts">
          <Action
            label="Copy"
            needs={[{ config: "draft", namespace: pair.target }]}
            look="main"
            title={`Copy ${key} to ${pair.target}`}
            text="Clients see the change when you publish the draft."
            fields={{ draft: DRAFT }}
            command={({ draft }) => cairn("config copy", [pair.source, pair.target, key], { draft })}
            run={({ draft }, accepted) => copy(pair, accepted ?? seen, draft, false, key)}
          />
        </div>
      )}
    </Panel>
  );
}

function columnsOf(pair: Pair): Column<Difference>[] {
  const shown = (item?: Item) => (item ? valueLine(item) : "(missing)");
  const cell = (item?: Item) => (item ? shown(item) : <span class="dim">{shown(item)}</span>);
  return [
    {
      head: "Key",
      class: "m",
      cell: ({ key, source, target }) => (
        <>
          <a href={hrefWith({ item: key })}>{key}</a>
          <span class="small">here: {shown(source)}</span>
          <span class="small">there: {shown(target)}</span>
        </>
      ),
    },
    { head: pair.source, class: "m s", cell: (row) => cell(row.source) },
    { head: pair.target, class: "m s", cell: (row) => cell(row.target) },
  ];
}

type Side = Awaited<ReturnType<typeof ownItems>>;

function Differences({
  pair,
  query,
  selected,
}: {
  pair: Pair;
  query: Query<[Side, Side] | undefined>;
  selected?: string;
}) {
  return (
    <Loaded query={query}>
      {(sides) => {
        if (!sides) return null;
        const [source, target] = sides;
        const all = pairUp(source.items, target.items);
        const rows = all.filter((row) => !lookAlike(row.source, row.target));
        const secrets = all.filter((row) => row.source?.withheld && lookAlike(row.source, row.target));
        const row = rows.find((each) => each.key === selected);
        const differs = (field: "parents" | "schema") =>
          source.details &&
          target.details &&
          JSON.stringify(source.details[field]) !== JSON.stringify(target.details[field]);
        return (
          <div class={row && "split"}>
            <section class="sec">
              {target.release === "0" && <Warning>{pair.target} has no release. A copy would create it.</Warning>}
              <Table
                rows={rows}
                columns={columnsOf(pair)}
                id={(each) => each.key}
                selected={selected}
                empty="No item differs."
              />
              <p class="more">
                Equal items: {all.length - rows.length - secrets.length}.
                {secrets.length > 0 &&
                  ` These secrets are not compared: ${secrets.map((each) => each.key).join(", ")}.`}
              </p>
              {differs("parents") && <Warning>The parents differ.</Warning>}
              {differs("schema") && <Warning>The schemas differ.</Warning>}
            </section>
            {row && <DifferencePanel key={row.key} pair={pair} row={row} seen={{ release: target.release }} />}
          </div>
        );
      }}
    </Loaded>
  );
}

/** Lists the same application in other environments, or the configurations that contain the typed text. */
function Suggestions({ namespace, typed }: { namespace: string; typed: string }) {
  const application = namespace.slice(namespace.lastIndexOf("/"));
  const search = typed || application;
  const query = useQuery([search], () => listConfigs({ search, limit: MAX_SUGGESTIONS }));
  const columns: Column<string>[] = [
    { head: "Name", class: "m", cell: (name) => <a href={hrefWith({ with: name })}>{name}</a> },
  ];
  return (
    <Section title={typed ? "Configurations" : "Other environments"}>
      <Loaded query={query}>
        {({ configs }) => (
          <Table
            rows={configs
              .map((each) => each.namespace)
              .filter((name) => name !== namespace && (typed || name.endsWith(application)))}
            columns={columns}
            id={(name) => name}
            empty="None is found. Type a whole name to compare with it, or to copy to a new environment."
          />
        )}
      </Loaded>
    </Section>
  );
}

export function ComparePage({ params }: { params: Params }) {
  const { namespace: source = "", with: target = "", show, item } = params;
  const isChosen = /^[^/]+\/[^/]+\/[^/]+$/.test(target) && target !== source;
  const command = isChosen
    ? cairn("config diff", [source], { with: target, effective: Boolean(show) })
    : cairn("config list");
  const read: typeof ownItems = show ? effectiveItems : ownItems;
  const query = useQuery([source, target, show], async () =>
    isChosen ? Promise.all([read(source), read(target)]) : undefined,
  );
  return (
    <>
      <Head title={isChosen ? `Compare with ${target}` : "Compare"} crumbs={configCrumbs(source)} command={command}>
        {isChosen && (
          <>
            <a class="btn" href={href("compare", { namespace: target, with: source, show })}>
              Swap
            </a>
            <CopyAllAction source={source} target={target} seen={{ release: query.data?.[1].release ?? "0" }} />
          </>
        )}
      </Head>
      <div class="filter">
        <Search param="with" label="Other configuration" />
        <Choice param="show" choices={{ "": "Own items", effective: "With inherited" }} />
      </div>
      {isChosen ? (
        <Differences pair={{ source, target }} query={query} selected={item} />
      ) : (
        <Suggestions namespace={source} typed={target} />
      )}
    </>
  );
}
