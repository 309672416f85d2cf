// The dialog of an action.
import { useLayoutEffect, useState } from "preact/hooks";
import type { Seen } from "../api/config";
import { refresh } from "../api/query";
import { useMay } from "../api/rights";
import { useStore } from "../store";
import { type ActionSpec, announce, Conflict, commandOf, failure, openAction } from "./action";
import { copyText } from "./command_bar";
import { FormField, Input, initialValues, isTyped, trimmed, type Values } from "./fields";
import { useKeepInput, useKeptInput } from "./kept_input";
import { Modal } from "./modal";
import { toast } from "./toast";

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

function Secret({ heading, secret }: { heading?: string; secret: string }) {
  const [copied, setCopied] = useState("");
  return (
    <form onSubmit={(event) => event.preventDefault()}>
      <h2>{heading}</h2>
      <output class="cmd m">{secret}</output>
      <div class="acts">
        <span class="hint first" role="status">
          {copied}
        </span>
        <button type="button" class="btn" onClick={close}>
          Close
        </button>
        <button
          type="button"
          class="btn main"
          ref={(button) => button?.focus()}
          onClick={() => copyText("token", secret, "dialog output").then(setCopied)}
        >
          Copy
        </button>
      </div>
    </form>
  );
}

function ActionForm({ spec }: { spec: ActionSpec }) {
  const [initial] = useState(() => initialValues(spec.fields));
  const { values, setValues, isOutdated } = useKeptValues(spec, initial);
  const [typed, setTyped] = useState("");
  const [isLarge, setLarge] = useState(false);
  const [outcome, setOutcome] = useState<FormState>(isOutdated ? { error: OUTDATED } : {});
  const isReady = !outcome.running && typed.trim() === (spec.confirm ?? "").trim();
  const request = trimmed(spec.fields, values);
  const command = commandOf(spec, request);
  const may = useMay();
  const fields = Object.entries(spec.fields ?? {}).filter(([, field]) => !field.needs || may(field.needs));
  useUnsavedGuard(
    !outcome.secret && fields.some(([name, field]) => isTyped(field) && values[name] !== initial[name]),
    () => setOutcome((old) => ({ ...old, error: "Your text is not saved. Cancel discards it." })),
  );

  async function submit(event: Event, accepted?: Seen) {
    event.preventDefault();
    if (!isReady) return;
    const blank = fields.find(([name, field]) => field.required && !request[name]);
    if (blank) return setOutcome({ error: `Fill in “${blank[1].label}”.` });
    setOutcome({ running: true });
    try {
      const result = await spec.run(request, accepted);
      if (typeof result !== "string" && "secret" in result) {
        setOutcome(result);
      } else {
        if (openAction.value === spec) close();
        if (result) announce(result);
      }
    } catch (error) {
      const conflict = error instanceof Conflict ? error : undefined;
      if (openAction.value === spec) setOutcome({ error: failure(error), conflict });
      else toast(failure(error), "critical");
    }
    refresh();
  }

  // The dialog closes with the answer, and would take further text with it.
  const holdInput = (event: Event) => outcome.running && event.preventDefault();

  if (outcome.secret) return <Secret heading={outcome.message} secret={outcome.secret} />;
  return (
    <form onSubmit={submit} onBeforeInput={holdInput} class={isLarge ? "large" : undefined}>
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
      {command && <code class="cmd">{command}</code>}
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
              {outcome.conflict.label}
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
      <ActionForm key={spec} spec={spec} />
    </Modal>
  );
}
