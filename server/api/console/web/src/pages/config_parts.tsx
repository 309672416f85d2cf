// What the pages of a configuration share.
import { AUTHOR, config, type Item, listConfigs } from "../api/config";
import { cairn } from "../command";
import { lastWord, oneLine } from "../format";
import { go, href } from "../route";
import { Action, type Field } from "../ui/action";

export function configCrumbs(namespace: string): [string, string][] {
  return [
    ["Config", href("configs")],
    [namespace, href("config", { namespace })],
  ];
}

export const COMMENT: Field = { label: "Comment", hint: "The history shows it." };
export const DRAFT: Field = { label: "Draft", initial: "draft", required: true };
export const NAMESPACE: Field = { label: "Configuration", hint: "TENANT/ENVIRONMENT/APPLICATION", required: true };
export const END_ROLLOUT: Field = { label: "Abort the running rollout, if there is one", type: "checkbox" };

export const MASK = "•••••••• (secret)";

export function valueLine(item: Item): string {
  if (item.withheld) return MASK;
  return item.hidden ? "(hides the parent's value)" : oneLine(item.value);
}

const formatName = (format: string) => `CONFIG_FORMAT_${format.toUpperCase()}`;

async function checkItem(namespace: string, key: string, format: string, value: string): Promise<string> {
  const item = { key: key || "value", value, format: formatName(format) };
  return (await config<{ problem: string }>("check-item", { namespace, item })).problem;
}

export async function editDraft(namespace: string, draft: string, edit: object): Promise<string> {
  await config("edit-draft", { namespace, draft, edit, author: AUTHOR });
  go(href("draft", { namespace, draft }));
  return `The change is in the draft “${draft}”.`;
}

interface SetItemProps {
  label: string;
  look?: string;
  namespace?: string;
  draft?: string;
  item?: Item;
}

/** Sets an item in a draft. The dialog asks for the configuration, the draft and the key unless they are given. */
export function SetItemAction({ label, look, namespace, draft, item }: SetItemProps) {
  const formats = ["text", "json", "yaml", "toml", "properties"];
  const fields: Record<string, Field> = {
    ...(namespace ? {} : { namespace: NAMESPACE }),
    ...(item ? {} : { key: { label: "Key", required: true } }),
    format: { label: "Format", type: formats, initial: formats.find((each) => each === lastWord(item?.format ?? "")) },
    value: {
      label: item?.withheld ? "New value" : "Value",
      type: "lines",
      initial: item?.value,
      required: item?.withheld,
      document: (values) => {
        const { namespace, key, format } = complete(values);
        return { format, dependsOn: [namespace, key], check: (text) => checkItem(namespace, key, format, text) };
      },
    },
    secret: { label: "Store it as a secret", type: "checkbox", initial: item?.secret ? "on" : "" },
    ...(draft ? {} : { draft: DRAFT }),
  };
  function complete(values: Record<string, string>) {
    const all = {
      namespace: namespace ?? "",
      draft: draft ?? "",
      key: item?.key ?? "",
      value: "",
      format: "",
      secret: "",
      ...values,
    };
    // A text field turns CRLF into LF.
    return item?.value.includes("\r\n") ? { ...all, value: all.value.replace(/\r?\n/g, "\r\n") } : all;
  }
  return (
    <Action
      label={label}
      look={look}
      title={item ? `Edit ${item.key}` : label}
      text="Clients see the change when you publish the draft."
      fields={fields}
      command={(values) => {
        const { namespace, key, value, format, secret, draft } = complete(values);
        if (secret) return cairn("config set", [namespace, key], { secret: true, format, draft });
        return cairn("config set", [namespace, key, value], { "no-secret": item?.secret, format, draft });
      }}
      run={async (values) => {
        const { namespace, key, value, format, secret, draft } = complete(values);
        if (item?.withheld && !value) throw new Error("Type the secret's new value.");
        // A member of an older build would store the value in clear.
        if (secret && !(await listConfigs({ limit: 1 })).knowsSecrets)
          throw new Error("Secrets need feature level 10: upgrade all members, then run cairn upgrade finish.");
        // Without the field, an item that replaces a secret stays one.
        const mark = secret || item?.secret ? { secret: Boolean(secret) } : {};
        const fields = { key, value, format: formatName(format), literalDots: item?.literalDots };
        return editDraft(namespace, draft, { set: [{ ...fields, ...mark }] });
      }}
    />
  );
}
