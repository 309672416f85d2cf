// What the pages of a configuration share.
import { config, type Item, listConfigs, type Seen } from "../api/config";
import { cairn } from "../command";
import { lastWord, oneLine } from "../format";
import { href } from "../route";
import { Action } from "../ui/action";
import type { Field } from "../ui/fields";
import { editItem } from "./draft_edits";

export function configCrumbs(namespace: string): [string, string][] {
  return [
    ["Config", href("configs")],
    [namespace, href("config", { namespace })],
  ];
}

export const COMMENT: Field = { label: "Comment", hint: "The history shows it." };
export const DRAFT: Field = { label: "Draft", initial: "draft", required: true };
export const NAMESPACE: Field = { label: "Configuration", hint: "TENANT/ENVIRONMENT/APPLICATION", required: true };
export const endRollout = (namespace: string): Field => ({
  label: "Abort the running rollout, if there is one",
  type: "checkbox",
  needs: { config: "rollout", namespace },
});

export const MASK = "•••••••• (secret)";

export function valueLine(item: Item): string {
  if (item.withheld) return MASK;
  return item.hidden ? "(hides the parent's value)" : oneLine(item.value);
}

const formatName = (format: string) => `CONFIG_FORMAT_${format.toUpperCase()}`;

function checkItem(namespace: string, draft: string, item: object) {
  return config<{ problem: string; secret: boolean }>("check-item", { namespace, draft, item });
}

/** Behind a load balancer, the write can reach a member of an old build, which would store a secret in clear. */
export async function refuseOldCluster(): Promise<void> {
  if (!(await listConfigs({ limit: 1 })).knowsCanaries)
    throw new Error("The cluster is too old for secrets: upgrade all members, then run cairn upgrade finish.");
}

/** As in `cairn config set`, a password of one line loses the line end that came with it. */
const asPassword = (text: string) => text.replace(/^([^\r\n]*)\r?\n$/, "$1");

interface SetItemProps {
  label: string;
  look?: string;
  namespace?: string;
  draft?: string;
  item?: Item;
  seen: Seen;
}

/** Sets an item in a draft. The dialog asks for the configuration, the draft and the key unless they are given. */
export function SetItemAction({ label, look, namespace, draft, item, seen }: SetItemProps) {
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
        const check = async (value: string) =>
          (await checkItem(namespace, "", { key: key || "value", value, format: formatName(format) })).problem;
        return { format, dependsOn: [namespace, key], check };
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
      needs={[{ config: "draft", namespace }]}
      title={item ? `Edit ${item.key}` : label}
      submitLabel={item && "Save"}
      text="Clients see the change when you publish the draft."
      fields={fields}
      command={(values) => {
        const { namespace, key, value, format, secret, draft } = complete(values);
        if (secret) return cairn("config set", [namespace, key], { secret: true, format, draft });
        return cairn("config set", [namespace, key, value], { "no-secret": item?.secret, format, draft });
      }}
      run={async (values, accepted) => {
        const { namespace, key, value: typed, format, secret, draft } = complete(values);
        if (secret) await refuseOldCluster();
        // Without the field, a key that is a secret stays one.
        const mark = secret || item?.secret ? { secret: Boolean(secret) } : {};
        const isSecret = mark.secret ?? (await checkItem(namespace, draft, { key })).secret;
        const value = isSecret && format === "text" ? asPassword(typed) : typed;
        if ((isSecret || item?.withheld) && !value) throw new Error("Type the secret's new value.");
        const set = [{ key, value, format: formatName(format), literalDots: item?.literalDots, ...mark }];
        return editItem({ namespace, draft, edit: { set }, seen }, key, item, accepted);
      }}
    />
  );
}
