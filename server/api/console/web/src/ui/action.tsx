// Every change is an action: a button with its `cairn` command, and usually a dialog.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Seen } from "../api/config";
import { ApiError } from "../api/http";
import { refresh } from "../api/query";
import { type Need, useMay } from "../api/rights";
import { Store, useStore } from "../store";
import { DocumentInput, type DocumentSpec } from "./document_input";
import { useKeepInput, useKeptInput } from "./kept_input";
import { toast } from "./toast";

export interface Field {
  label: string;
  /** A checkbox has the value "on" or "". A list of choices makes a select. */
  type?: "password" | "lines" | "checkbox" | "number" | string[];
  initial?: string;
  hint?: string;
  required?: boolean;
  /** A user who lacks this right does not see the field. */
  needs?: Need;
  /** Turns a field of the type "lines" into an editor. It gets the values of all fields. */
  document?: (values: Record<string, string>) => DocumentSpec;
  /** Makes the field a choice of a file. It returns new values for the dialog's fields. */
  onFile?: (file: File) => Promise<Record<string, string>>;
}

type Values<Name extends string> = Record<Name, string>;

/** The message for the user. Warnings stay until the user closes them. */
export type Outcome = string | { message: string; warnings: string[] };

/** An action throws it if it would replace somebody's change. The dialog then offers to do that. */
export class Conflict extends Error {
  constructor(
    message: string,
    /** The next attempt gets it, so that it replaces only what the user has been shown. */
    readonly seen: Seen,
    readonly change?: ComponentChildren,
  ) {
    super(message);
  }
}

function announce(outcome: Outcome): void {
  const { message, warnings } = typeof outcome === "string" ? { message: outcome, warnings: [] } : outcome;
  const sentences = warnings.map((warning) => `${warning.charAt(0).toUpperCase()}${warning.slice(1)}.`);
  toast([message, ...sentences].join(" "), warnings.length ? "warning" : undefined);
}

export interface ActionSpec<Name extends string = string> {
  label: string;
  /** The text of the dialog's main button, if the label does not fit there. */
  submitLabel?: string;
  /** The dialog's heading. An action without a title runs at once. */
  title?: string;
  text?: ComponentChildren;
  fields?: Record<Name, Field>;
  /** Loads the parts of the dialog that depend on data, before it opens. */
  prepare?: () => Promise<Partial<ActionSpec>>;
  /** Makes the action destructive: it waits until the user has typed this name. */
  confirm?: string;
  command: (values: Values<Name>) => string;
  /** `accepted` is from the Conflict that the user overrules. A secret stays in the dialog until the user closes it. */
  run: (values: Values<Name>, accepted?: Seen) => Promise<Outcome | { message: string; secret: string }>;
}

// The dialog is outside the pages, so it keeps its input while a page reloads or fails.
const openAction = new Store<ActionSpec | undefined>(undefined);

function initialValues({ fields = {} }: ActionSpec): Values<string> {
  const initial = (field: Field) => field.initial ?? (Array.isArray(field.type) ? field.type[0] : "") ?? "";
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, initial(field)]));
}

function failure(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  if (!(error instanceof ApiError)) return message;
  if (error.refused) return `Refused: ${message}`;
  return error.status === 0 || error.status >= 503 ? `${message} The change may or may not have happened.` : message;
}

interface ButtonProps {
  look?: string;
  disabled?: boolean;
  /** A user who lacks one of these rights sees no button. */
  needs: Need[];
}

export function Action<Name extends string = never>(props: ActionSpec<Name> & ButtonProps) {
  const may = useMay();
  if (!may(...props.needs)) return null;
  const spec = props as ActionSpec;
  const values = initialValues(spec);
  // The bar shows the name of each required field in place of its value.
  const example = { ...values };
  for (const [name, field] of Object.entries(spec.fields ?? {}))
    if (field.required) example[name] ||= name.toUpperCase();

  async function start() {
    try {
      if (spec.title) return openAction.set(spec.prepare ? { ...spec, ...(await spec.prepare()) } : spec);
      announce((await spec.run(values)) as Outcome);
    } catch (error) {
      toast(failure(error), "critical");
    }
    refresh();
  }
  const look = `btn ${props.look ?? ""}${spec.confirm === undefined ? "" : " end"}`;
  return (
    <button type="button" class={look} disabled={props.disabled} data-cli={spec.command(example)} onClick={start}>
      {spec.label}
    </button>
  );
}

export function Input({ field, value, set }: { field: Field; value: string; set: (value: string) => void }) {
  const { label, type, hint, required } = field;
  if (type === "checkbox") {
    return (
      <label class="pick">
        <input
          type="checkbox"
          checked={Boolean(value)}
          onChange={(event) => set(event.currentTarget.checked ? "on" : "")}
        />
        <span>{label}</span>
      </label>
    );
  }
  const shared = {
    class: "in m",
    value,
    required,
    spellcheck: false,
    onInput: (event: { currentTarget: { value: string } }) => set(event.currentTarget.value),
  };
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: each branch below is a control.
    <label class="field">
      <span class="lb">{label}</span>
      {Array.isArray(type) ? (
        <select {...shared} onChange={shared.onInput}>
          {type.map((choice) => (
            <option key={choice} value={choice}>
              {choice}
            </option>
          ))}
        </select>
      ) : type === "lines" ? (
        <textarea {...shared} rows={6} />
      ) : type === "password" ? (
        <input {...shared} type="password" autocomplete="new-password" />
      ) : type === "number" ? (
        <input {...shared} type="number" min={0} />
      ) : (
        <input {...shared} type="text" autocomplete="off" autocapitalize="off" />
      )}
      {hint && <span class="hint">{hint}</span>}
    </label>
  );
}

interface FormFieldProps {
  name: string;
  field: Field;
  values: Values<string>;
  change: (changes: Values<string>) => void;
  fail: (error: unknown) => void;
}

function FormField({ name, field, values, change, fail }: FormFieldProps) {
  const { label, hint, onFile, document } = field;
  if (onFile) {
    return (
      <label class="field">
        <span class="lb">{label}</span>
        <input
          type="file"
          onChange={({ currentTarget: { files } }) => files?.[0] && onFile(files[0]).then(change, fail)}
        />
        {hint && <span class="hint">{hint}</span>}
      </label>
    );
  }
  const props = { value: values[name] ?? "", set: (value: string) => change({ [name]: value }) };
  const input = <Input field={field} {...props} />;
  return document ? <DocumentInput label={label} spec={document(values)} plain={input} {...props} /> : input;
}

/** A modal dialog. The browser keeps the focus inside it, and returns the focus when it closes. */
export function Modal(props: { label: string; id?: string; onClose: () => void; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog ref={dialog} id={props.id} aria-label={props.label} onCancel={props.onClose}>
      {props.children}
    </dialog>
  );
}

const close = () => openAction.set(undefined);

/** While `isUnsaved`, Escape calls `onEscape` and leaves the dialog open, and the browser asks before it leaves. */
function useUnsavedGuard(isUnsaved: boolean, onEscape: () => void): void {
  // biome-ignore lint/correctness/useExhaustiveDependencies: `onEscape` is a new function in each rendering.
  useLayoutEffect(() => {
    if (!isUnsaved) return;
    const listening = new AbortController();
    const hold = (event: Event) => event.preventDefault();
    // Browsers let a page cancel the dialog's own event only once, so this stops the key.
    const holdEscape = (event: KeyboardEvent) => {
      if (event.key !== "Escape" || event.defaultPrevented) return;
      hold(event);
      onEscape();
    };
    addEventListener("keydown", holdEscape, { signal: listening.signal });
    addEventListener("beforeunload", hold, { signal: listening.signal });
    return () => listening.abort();
  }, [isUnsaved]);
}

interface FormState {
  running?: true;
  error?: string;
  conflict?: Conflict;
  message?: string;
  secret?: string;
}

/** The end of a login closes the dialog. Its input, without passwords, then waits for the next login. */
function useKeptValues(spec: ActionSpec, initial: Values<string>) {
  const title = spec.title ?? spec.label;
  const kept = useKeptInput<{ base: Values<string>; changes: Values<string> }>(title);
  const [values, setValues] = useState({ ...initial, ...kept?.changes });
  const typed = Object.entries(values).filter(
    ([name, value]) => value !== initial[name] && spec.fields?.[name]?.type !== "password",
  );
  const base = kept?.base ?? initial;
  const texts = typed.filter(([name]) => spec.fields?.[name]?.type !== "checkbox").map(([, value]) => value);
  useKeepInput(title, typed.length ? { base, changes: Object.fromEntries(typed) } : undefined, texts.join("\n"));
  const isOutdated = Object.keys(kept?.changes ?? {}).some((name) => base[name] !== initial[name]);
  return { values, setValues, isOutdated };
}

const OUTDATED = "Somebody has changed the value since you began. Saving replaces that change.";

function ActionForm({ spec }: { spec: ActionSpec }) {
  const [initial] = useState(() => initialValues(spec));
  const { values, setValues, isOutdated } = useKeptValues(spec, initial);
  const [typed, setTyped] = useState("");
  const [isLarge, setLarge] = useState(false);
  const [outcome, setOutcome] = useState<FormState>(isOutdated ? { error: OUTDATED } : {});
  const isReady = !outcome.running && typed === (spec.confirm ?? "");
  const may = useMay();
  const fields = Object.entries(spec.fields ?? {}).filter(([, field]) => !field.needs || may(field.needs));
  useUnsavedGuard(
    !outcome.secret && fields.some(([name, field]) => field.type === "lines" && values[name] !== initial[name]),
    () => setOutcome((old) => ({ ...old, error: "Your text is not saved. Cancel discards it." })),
  );

  async function submit(event: Event, accepted?: Seen) {
    event.preventDefault();
    if (!isReady) return;
    setOutcome({ running: true });
    try {
      const result = await spec.run(values, accepted);
      if (typeof result !== "string" && "secret" in result) {
        setOutcome(result);
      } else {
        if (openAction.value === spec) close();
        announce(result);
      }
    } catch (error) {
      const conflict = error instanceof Conflict ? error : undefined;
      if (openAction.value === spec) setOutcome({ error: failure(error), conflict });
      else toast(failure(error), "critical");
    }
    refresh();
  }

  if (outcome.secret) {
    return (
      <form onSubmit={(event) => event.preventDefault()}>
        <h2>{outcome.message}</h2>
        <output class="cmd m">{outcome.secret}</output>
        <div class="acts">
          <button type="button" class="btn main" ref={(button) => button?.focus()} onClick={close}>
            Close
          </button>
        </div>
      </form>
    );
  }
  return (
    <form onSubmit={submit} class={isLarge ? "large" : undefined}>
      <h2>{spec.title}</h2>
      {spec.text && <div class="two">{spec.text}</div>}
      {fields.map(([name, field]) => (
        <FormField
          key={name}
          name={name}
          field={field}
          values={values}
          change={(changes) => setValues((old) => ({ ...old, ...changes }))}
          fail={(error) => setOutcome({ error: failure(error) })}
        />
      ))}
      {spec.confirm !== undefined && (
        <Input field={{ label: `Type ${spec.confirm} to confirm` }} value={typed} set={setTyped} />
      )}
      <code class="cmd">{spec.command(values)}</code>
      <footer>
        {outcome.error && (
          <p class="hint st critical" role="alert">
            <span>{outcome.error}</span>
          </p>
        )}
        {outcome.conflict?.change && <div class="diff">{outcome.conflict.change}</div>}
        <div class="acts">
          {fields.some(([, field]) => field.document) && (
            <button type="button" class="btn bare first" onClick={() => setLarge(!isLarge)}>
              {isLarge ? "Shrink" : "Fill the window"}
            </button>
          )}
          <button type="button" class="btn" onClick={close}>
            Cancel
          </button>
          {outcome.conflict && (
            <button type="button" class="btn end" onClick={(event) => submit(event, outcome.conflict?.seen)}>
              Replace that change
            </button>
          )}
          <button type="submit" class={spec.confirm === undefined ? "btn main" : "btn end"} aria-disabled={!isReady}>
            {spec.submitLabel ?? spec.label}
          </button>
        </div>
      </footer>
    </form>
  );
}

export function ActionDialog() {
  const spec = useStore(openAction);
  // A login that ends closes the dialog, and useKeptValues() keeps its input.
  useLayoutEffect(() => close, []);
  if (!spec) return null;
  return (
    <Modal label={spec.title ?? spec.label} onClose={close}>
      <ActionForm spec={spec} />
    </Modal>
  );
}
