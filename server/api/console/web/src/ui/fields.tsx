// The fields of forms.
import type { Need } from "../api/rights";
import { DocumentInput, type DocumentSpec } from "./document_input";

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

export type Values<Name extends string> = Record<Name, string>;

export const isTyped = ({ type, onFile }: Field) => !onFile && type !== "checkbox" && !Array.isArray(type);

export function initialValues(fields: Record<string, Field> = {}): Values<string> {
  const initial = (field: Field) => field.initial ?? (Array.isArray(field.type) ? field.type[0] : "") ?? "";
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, initial(field)]));
}

/** A typed name or address loses its outer blanks. Values, passwords and what the page has filled in keep theirs. */
export function trimmed(fields: Record<string, Field> = {}, values: Values<string>): Values<string> {
  const trim = (text: string, field?: Field) => (field?.type || text === field?.initial ? text : text.trim());
  return Object.fromEntries(Object.entries(values).map(([name, text]) => [name, trim(text, fields[name])]));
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

export function FormField({ name, field, values, change, fail }: FormFieldProps) {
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
