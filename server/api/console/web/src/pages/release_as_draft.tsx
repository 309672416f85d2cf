// Puts the content of an earlier release into a draft. It follows DraftRollback() in client/cli/config.
import { type Item, ownItems, parentsText } from "../api/config";
import { findDraft } from "../api/drafts";
import { cairn } from "../command";
import { Action } from "../ui/action";
import { DRAFT } from "./config_parts";
import { editDraft } from "./draft_edits";

async function openAsDraft(namespace: string, number: string, draft: string) {
  if (await findDraft({ namespace, draft }))
    throw new Error(`The draft “${draft}” exists already. Choose another name.`);
  const [now, earlier] = await Promise.all([ownItems(namespace), ownItems(namespace, number)]);
  if (!now.details || !earlier.details) throw new Error(`Release ${number} has left the history.`);
  const keys = [...new Set([...earlier.items.keys(), ...now.items.keys()])].filter(
    (key) => earlier.items.get(key)?.release !== now.items.get(key)?.release,
  );
  const secrets = keys.filter((key) => earlier.items.get(key)?.secret || now.items.get(key)?.secret);
  const changed = keys.filter((key) => !secrets.includes(key));
  const own = ({ key, value, format, hidden, literalDots }: Item) => ({ key, value, format, hidden, literalDots });
  const { parents, schema } = earlier.details;
  const edit = {
    set: changed.flatMap((key) => earlier.items.get(key) ?? []).map(own),
    remove: changed.filter((key) => !earlier.items.has(key)),
    parents: parentsText(parents) === parentsText(now.details.parents) ? undefined : { parents },
    schema: schema === now.details.schema ? undefined : schema,
  };
  if (!changed.length && !edit.parents && edit.schema === undefined)
    throw new Error(
      secrets.length ? `Only secrets differ, so set them anew: ${secrets.join(", ")}.` : "Nothing differs.",
    );
  const note = secrets.length ? ` These secrets stay as they are now: ${secrets.join(", ")}.` : "";
  return editDraft({ namespace, draft, edit, seen: { release: now.release }, note });
}

export function OpenAsDraftAction({ namespace, number, look }: { namespace: string; number: string; look?: string }) {
  return (
    <Action
      label="Open as a draft"
      look={look}
      needs={[{ config: "draft", namespace }]}
      title={`Open release ${number} as a draft`}
      text="The draft gets the release's whole content, so it also takes back later releases. You can drop single edits before you publish it. Secrets stay as they are now."
      fields={{ draft: { ...DRAFT, initial: `from-${number}` } }}
      command={({ draft }) => cairn("config rollback", [namespace, number], { draft })}
      run={({ draft }) => openAsDraft(namespace, number, draft)}
    />
  );
}
