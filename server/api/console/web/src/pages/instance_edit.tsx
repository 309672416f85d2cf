// Edits the weight and the metadata of an instance.
import { type Instance, registry } from "../api/registry";
import { cairn } from "../command";
import { Action } from "../ui/action";
import { namespaceFlag } from "./services";

/** Other APIs own some keys, and some pairs do not fit on a line. The dialog leaves both alone. */
function isEditable([key, value]: [string, string]): boolean {
  return !/^(consul|eureka|zookeeper)-|=/.test(key) && !/[\r\n]/.test(key + value);
}

/** Returns the changes that lead from `before` to the lines of `text`, and the first line that is no pair. */
function metadataChanges(before: Map<string, string>, text: string) {
  const lines = text.split("\n").filter((line) => line.trim());
  const isPair = (line: string) => line.trimStart().indexOf("=") > 0;
  const wrong = lines.find((line) => !isPair(line));
  const pairOf = (line: string): [string, string] => {
    const [key, value] = [line.slice(0, line.indexOf("=")), line.slice(line.indexOf("=") + 1)];
    // A pair that the user has left alone keeps its blanks.
    return before.get(key) === value ? [key, value] : [key.trim(), value.trim()];
  };
  const after = new Map(lines.filter(isPair).map(pairOf));
  return {
    set: [...after].filter(([key, value]) => before.get(key) !== value),
    remove: [...before.keys()].filter((key) => !after.has(key)),
    wrong,
  };
}

export function EditInstanceAction({ instance }: { instance: Instance }) {
  const { namespace, service, id } = instance;
  const oldWeight = String(instance.weight ?? 1);
  const before = new Map(Object.entries(instance.metadata).filter(isEditable).sort());
  return (
    <Action
      label="Edit"
      submitLabel="Save"
      needs={[{ service: "write", namespace, name: service }]}
      title={`Edit ${id}`}
      text="The change lasts until the program starts again. Its heartbeats and checks go on."
      fields={{
        weight: {
          label: "Weight",
          type: "number",
          initial: oldWeight,
          required: true,
          hint: "With 0, it gets requests only if no other instance can.",
        },
        metadata: {
          label: "Metadata",
          type: "lines",
          initial: [...before].map((pair) => pair.join("=")).join("\n"),
          hint: "One KEY=VALUE on each line",
        },
        note: { label: "Reason" },
      }}
      command={({ weight, metadata, note }) => {
        const { set, remove } = metadataChanges(before, metadata);
        const changesMetadata = set.length > 0 || remove.length > 0;
        return cairn("service edit", [service, id], {
          weight: weight === oldWeight && changesMetadata ? "" : weight,
          meta: set.map((pair) => pair.join("=")),
          "remove-meta": remove,
          note,
          ...namespaceFlag(namespace),
        });
      }}
      run={async ({ weight, metadata, note }) => {
        const { set, remove, wrong } = metadataChanges(before, metadata);
        if (wrong) throw new Error(`Write the line “${wrong}” as KEY=VALUE.`);
        // Only changes are sent, so the edit keeps what somebody else has changed meanwhile.
        await registry("edit", {
          instance: { namespace, service, id },
          weight: weight === oldWeight ? undefined : Number(weight),
          setMetadata: Object.fromEntries(set),
          removeMetadata: remove,
          note,
        });
        return `${id} is changed.`;
      }}
    />
  );
}
