// One key: its value, which is saved by compare-and-swap, and its history.
import { Fragment } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { deleteKey, type KeyValue, keyHistory, putKey, readKey } from "../api/keys";
import { ONCE, useQuery } from "../api/query";
import { useMay } from "../api/rights";
import { type Bytes, escaped, fromText, shown, toText, unescaped } from "../bytes";
import { cairn, txnWord } from "../command";
import { hexId, size } from "../format";
import { href, type Route, route, setFilter } from "../route";
import { Action } from "../ui/action";
import { TextDiff } from "../ui/diff";
import { Input } from "../ui/fields";
import { useKeepInput, useKeptInput } from "../ui/kept_input";
import { Facts, Loaded, Panel, Warning } from "../ui/parts";
import { useUnsavedText } from "../ui/unsaved";

const HISTORY_STEP = 10;

/** The text that the user has typed, and the version that it is based on. */
interface Edit {
  base: KeyValue;
  text: string;
}

function History({ kv }: { kv: KeyValue }) {
  const [limit, setLimit] = useState(HISTORY_STEP);
  const query = useQuery(
    [kv.revision, kv.version, limit],
    async () => {
      // One more version gives the oldest entry something to be compared with.
      const { versions, end } = await keyHistory(kv, limit + 1);
      return { versions: versions.map((version) => ({ ...version, text: shown(version.value) })), end };
    },
    ONCE,
  );
  return (
    <Loaded query={query}>
      {({ versions, end }) => (
        <>
          <div class="diff">
            {versions.slice(0, end === "limit" ? limit : undefined).map(({ revision, version, text }, at) => (
              <Fragment key={revision}>
                <header>
                  <b>{version === 1 ? "Created" : `Version ${version}`}</b>
                  <span class="dim">revision {revision}</span>
                </header>
                <TextDiff before={versions[at + 1]?.text} after={text} />
              </Fragment>
            ))}
          </div>
          {end === "compacted" && <p class="hint">Older versions were compacted.</p>}
          {end === "limit" && (
            <button type="button" class="btn" onClick={() => setLimit(limit + HISTORY_STEP)}>
              Show older versions
            </button>
          )}
        </>
      )}
    </Loaded>
  );
}

/** Returns the command of a write that demands a revision, of which 0 means a missing key, or else none. */
export function guardedCommand(key: Bytes, revision: string | undefined, operation: string): string {
  if (revision === undefined) return cairn("txn", [`then ${operation}`]);
  const condition = revision === "0" ? `missing(${txnWord(key)})` : `mod(${txnWord(key)}) = ${revision}`;
  return cairn("txn", [`if ${condition}`, `then ${operation}`]);
}

function DeleteAction({ kv: { key, revision }, onDeleted }: { kv: KeyValue; onDeleted: () => void }) {
  return (
    <Action
      label="Delete"
      needs={[{ keys: "write", key }]}
      title={`Delete ${escaped(key)}?`}
      fields={{ always: { label: `Also if it has changed since revision ${revision}`, type: "checkbox" } }}
      confirm={escaped(key)}
      command={({ always }) => guardedCommand(key, always ? undefined : revision, `del ${txnWord(key)}`)}
      run={async ({ always }) => {
        await deleteKey(key, always ? undefined : revision);
        onDeleted();
        return `${escaped(key)} is deleted.`;
      }}
    />
  );
}

interface EditorProps {
  /** It is undefined if the key is gone. */
  kv?: KeyValue;
  /** The version that the text is based on. */
  base: KeyValue;
  edit?: Edit;
  setEdit: (edit?: Edit) => void;
  onSaved: (saved: KeyValue, text: string) => void;
}

function Editor({ kv, base, edit, setEdit, onSaved }: EditorProps) {
  const { key } = base;
  const stored = useMemo(() => toText(base.value), [base.value]);
  const isText = stored !== undefined;
  const text = useMemo(() => edit?.text ?? stored ?? escaped(base.value), [edit, stored, base.value]);
  const value = useMemo(() => (isText ? fromText(text) : unescaped(text)), [isText, text]);
  const valueWord = useMemo(() => txnWord(value), [value]);
  const mayWrite = useMay()({ keys: "write", key });
  const binaryHint = isText ? "" : " The value is not text, so bytes appear as \\xHH and a backslash as \\\\.";
  const save = (label: string, revision: string | undefined, look?: string) => (
    <Action
      label={label}
      needs={[{ keys: "write", key }]}
      look={look}
      disabled={!edit}
      command={() =>
        guardedCommand(key, revision, `put ${txnWord(key)} ${valueWord}${revision === "0" ? "" : " ignore-lease"}`)
      }
      run={async () => {
        const saved = await putKey(key, value, revision);
        onSaved({ key, value, revision: saved, version: (kv?.version ?? 0) + 1, lease: kv?.lease }, text);
        return `The key is saved at revision ${saved}.`;
      }}
    />
  );
  // The person has typed the stored value again, or the answer to their save was lost.
  useLayoutEffect(() => void (edit && value === kv?.value && setEdit()));
  const hasChanged = kv && kv.revision !== base.revision;
  return (
    <>
      {mayWrite || edit ? (
        <Input
          field={{
            label: "Value",
            type: "lines",
            hint: `The value is saved only if the key is still at revision ${base.revision}.${binaryHint}`,
          }}
          value={text}
          set={(text) => setEdit({ base, text })}
        />
      ) : (
        <pre class="value">{text}</pre>
      )}
      {hasChanged && <Warning>The key has changed while you were editing. The history shows the change.</Warning>}
      {!kv && <Warning>The key was deleted while you were editing, or its lease has ended.</Warning>}
      <div class="acts">
        {kv ? save("Save", base.revision, "main") : save("Create it again", "0", "main")}
        {hasChanged && save("Overwrite any change", undefined, "end")}
        {edit && (
          <button type="button" class="btn" onClick={() => setEdit()}>
            Discard my edit
          </button>
        )}
        {kv && (
          <DeleteAction
            kv={kv}
            onDeleted={() => {
              setEdit();
              setFilter({ key: undefined, after: route.value.params.after });
            }}
          />
        )}
      </div>
      {kv && (
        <>
          <Facts
            facts={[
              ["Size", size(kv.value.length)],
              ["Lease", kv.lease && <a href={href("leases", { lease: kv.lease })}>{hexId(kv.lease)}</a>],
            ]}
          />
          <h2>History</h2>
          <History kv={kv} />
        </>
      )}
    </>
  );
}

export function KeyPanel({ name }: { name: Bytes }) {
  // The edit is kept here, so it survives a read that fails.
  const [edit, setEdit] = useState(useKeptInput<Edit>("Value"));
  useKeepInput("Value", edit, edit?.text ?? "");
  const isThisKey = ({ page, params }: Route) => page === "keys" && unescaped(params.key ?? "") === name;
  useUnsavedText(Boolean(edit), escaped(name), isThisKey);
  // The answer to a save stands for the key until a later read has arrived.
  const [saved, setSaved] = useState<KeyValue>();
  const query = useQuery([name], () => readKey(name));
  function onSaved(kv: KeyValue, text: string) {
    setSaved(kv);
    setEdit((typed) => (typed && typed.text !== text ? { base: kv, text: typed.text } : undefined));
  }
  return (
    <Panel title={escaped(name)} param="key">
      <Loaded query={query}>
        {(read) => {
          const kv = saved && BigInt(saved.revision) > BigInt(read.revision) ? saved : read.kv;
          const base = edit?.base ?? kv;
          if (!base) return <p>The key does not exist.</p>;
          return <Editor kv={kv} base={base} edit={edit} setEdit={setEdit} onSaved={onSaved} />;
        }}
      </Loaded>
      {query.error && edit && <Warning>Your edit is kept, and comes back with the key.</Warning>}
    </Panel>
  );
}
