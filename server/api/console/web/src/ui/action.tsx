// Every change is an action: a button with its `cairn` command, and usually a dialog.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Seen } from "../api/config";
import { ApiError } from "../api/http";
import { refresh } from "../api/query";
import { type Need, useMay } from "../api/rights";
import { Store } from "../store";
import { type Field, initialValues, type Values } from "./fields";
import { toast } from "./toast";

/** The message for the user. Warnings stay until the user closes them. */
export type Outcome = string | { message: string; warnings: string[] };

/** An action throws it if it would replace somebody's change. The dialog then offers to do that. */
export class Conflict extends Error {
  constructor(
    message: string,
    /** The next attempt gets it, so that it replaces only what the user has been shown. */
    readonly seen: Seen,
    readonly change?: ComponentChildren,
    /** The text of the button that goes on. */
    readonly label = "Replace that change",
  ) {
    super(message);
  }
}

export function announce(outcome: Outcome): void {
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
export const openAction = new Store<ActionSpec | undefined>(undefined);

export function failure(error: unknown): string {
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

/** An action makes its command and its call from one request. If the values give none, the command says why. */
export function commandOf(spec: ActionSpec, values: Values<string>): string {
  try {
    return spec.command(values);
  } catch (error) {
    return `# ${failure(error).replace(/\p{C}/gu, " ")}`;
  }
}

/** A command with gaps is a comment, so that pasting it changes nothing. */
function exampleOf(spec: ActionSpec): string {
  const values = initialValues(spec.fields);
  const gaps = Object.entries(spec.fields ?? {}).filter(([name, field]) => field.required && !values[name]);
  const command = commandOf(spec, {
    ...values,
    ...Object.fromEntries(gaps.map(([name]) => [name, name.toUpperCase()])),
  });
  return gaps.length && !command.startsWith("#") ? `# ${command}` : command;
}

export function Action<Name extends string = never>(props: ActionSpec<Name> & ButtonProps) {
  const may = useMay();
  const isRunning = useRef(false);
  const [isBusy, setBusy] = useState(false);
  if (!may(...props.needs)) return null;
  const spec = props as ActionSpec;

  async function start({ detail: clicks }: MouseEvent) {
    // The answer can arrive between the two clicks of a double click.
    if (isRunning.current || clicks > 1) return;
    isRunning.current = true;
    setBusy(true);
    try {
      if (spec.title) return openAction.set(spec.prepare ? { ...spec, ...(await spec.prepare()) } : spec);
      announce((await spec.run(initialValues(spec.fields))) as Outcome);
    } catch (error) {
      toast(failure(error), "critical");
    } finally {
      isRunning.current = false;
      setBusy(false);
    }
    refresh();
  }
  return (
    <button
      type="button"
      class={`btn ${props.look ?? ""}${spec.confirm === undefined ? "" : " end"}`}
      disabled={props.disabled}
      aria-disabled={isBusy}
      data-cli={exampleOf(spec)}
      onClick={start}
    >
      {spec.label}
    </button>
  );
}
