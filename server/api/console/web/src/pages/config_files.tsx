// Imports a file into a draft, and exports a release as a file. The member converts both.
import { config } from "../api/config";
import { ApiError } from "../api/http";
import { cairn } from "../command";
import { plural, size } from "../format";
import { Action } from "../ui/action";
import type { Field } from "../ui/fields";
import { DRAFT, NAMESPACE, refuseOldCluster } from "./config_parts";
import { editDraft } from "./draft_edits";

const FORMATS = ["yaml", "json", "properties", "env"];
const MAX_FILE_BYTES = 1 << 20;

const formatName = (format: string) => `CONFIG_FILE_FORMAT_${format.toUpperCase()}`;

/** Follows FileFormatOf() in common/config_files/config_documents.cc. */
function formatOf(fileName: string): string | undefined {
  const name = fileName
    .toLowerCase()
    .replace(/\.yml$/, ".yaml")
    .replace(/\.jsonc$/, ".json");
  return FORMATS.find((format) => name.endsWith(`.${format}`)) ?? (/^\.env[._-]/.test(name) ? "env" : undefined);
}

/** Windows tools save UTF-16 with a byte order mark. Other bytes must be UTF-8, or values would be damaged. */
function decode(file: File, bytes: Uint8Array): string {
  const mark = `${bytes[0]} ${bytes[1]}`;
  const encoding = { "255 254": "utf-16le", "254 255": "utf-16be" }[mark] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`${file.name} is not UTF-8. Save it as UTF-8, or use cairn config import.`);
  }
}

async function readFile(file: File): Promise<Record<string, string>> {
  if (file.size > MAX_FILE_BYTES)
    throw new Error(`${file.name} has more than ${size(MAX_FILE_BYTES)}. Use cairn config import.`);
  const content = decode(file, new Uint8Array(await file.arrayBuffer()));
  const format = formatOf(file.name);
  return { content, ...(format && { format }) };
}

interface Plan {
  edit?: { set: unknown[]; remove: string[] };
  base: string;
  items: number;
  blankSecrets: string[];
}

/** The dialog asks for the configuration unless it is given. */
export function ImportAction({ namespace }: { namespace?: string }) {
  const complete = (values: Record<string, string>) => ({
    namespace: values.namespace ?? namespace ?? "",
    format: formatName(values.format ?? ""),
    prefix: values.prefix,
    profiles: (values.profiles ?? "").split(/[\s,]+/).filter(Boolean),
    replace: Boolean(values.replace),
    secretPatterns: (values.secrets ?? "").split(/[\s,]+/).filter(Boolean),
  });
  const fields: Record<string, Field> = {
    ...(namespace ? {} : { namespace: NAMESPACE }),
    file: { label: "File", hint: "Or paste its content below.", onFile: readFile },
    format: { label: "Format", type: FORMATS },
    content: {
      label: "Content",
      type: "lines",
      document: (values) => ({
        format: values.format ?? "",
        dependsOn: [complete(values)],
        check: (content) =>
          config("plan-import", { ...complete(values), content }).then(
            () => "",
            (error) => (error instanceof ApiError && error.status === 400 ? error.message : ""),
          ),
      }),
    },
    prefix: { label: "Prefix for each key" },
    profiles: { label: "Spring profiles" },
    secrets: { label: "Keys of new secrets", hint: "Patterns such as *password* or db.*" },
    replace: { label: "Remove the items that the file lacks, except secrets", type: "checkbox" },
    draft: DRAFT,
  };
  return (
    <Action
      label="Import"
      needs={[{ config: "draft", namespace }]}
      title="Import a file"
      text="Each value of the file becomes an item of the draft. Clients see them when you publish it."
      fields={fields}
      command={(values) => {
        const { namespace, prefix, profiles, replace, secretPatterns } = complete(values);
        const { format, draft } = values;
        // The browser does not tell the file's folder, so the command reads standard input.
        return cairn("config import", [namespace, "-"], {
          format,
          prefix,
          profile: profiles.join(","),
          secret: secretPatterns,
          replace,
          draft,
        });
      }}
      run={async (values, accepted) => {
        const { content = "", draft = "" } = values;
        if (!content.trim()) throw new Error("Choose a file, or paste its content.");
        const request = complete(values);
        if (request.secretPatterns.length) await refuseOldCluster();
        const { edit, base, items, blankSecrets } = await config<Plan>("plan-import", { ...request, content, draft });
        const note = blankSecrets.length
          ? ` A secret needs a value, so these keys are left alone: ${blankSecrets.join(", ")}.`
          : "";
        if (!edit?.set.length && !edit?.remove.length)
          return `Nothing to import: the ${plural(items, "item")} agree.${note}`;
        return editDraft({ namespace: request.namespace, draft, edit, seen: { release: base }, note }, accepted);
      }}
    />
  );
}

function download(name: string, content: string): void {
  const link = document.createElement("a");
  link.download = name;
  link.href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  link.click();
  // Some browsers read the data after the click has returned.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export function ExportAction({ namespace }: { namespace: string }) {
  const fileName = (format: string) => `${namespace.replaceAll("/", "-")}.${format}`;
  return (
    <Action
      label="Export"
      needs={[]}
      title={`Export ${namespace}`}
      text="The file has the items of the current release. Only the command line can export secrets."
      fields={{
        format: { label: "Format", type: FORMATS },
        effective: { label: "Include inherited items", type: "checkbox" },
        envNames: { label: "Write keys as variables, such as DB_HOST for db.host", type: "checkbox" },
        partial: { label: "Leave out secrets", type: "checkbox" },
      }}
      command={({ format, effective, envNames, partial }) =>
        cairn("config export", [namespace, fileName(format)], {
          effective: Boolean(effective),
          "env-names": Boolean(envNames),
          "without-secrets": Boolean(partial),
        })
      }
      run={async ({ format, effective, envNames, partial }) => {
        const { content, release, secretKeys, hiddenKeys } = await config<{
          content: string;
          release: string;
          secretKeys: string[];
          hiddenKeys: string[];
        }>("export", {
          namespace,
          format: formatName(format),
          effective: Boolean(effective),
          envNames: Boolean(envNames),
          withoutSecrets: partial ? true : undefined,
        });
        download(fileName(format), content);
        const lacks = [
          secretKeys.length && plural(secretKeys.length, "secret"),
          hiddenKeys.length && plural(hiddenKeys.length, "hidden item"),
        ].filter(Boolean);
        return `Release ${release} is exported${lacks.length ? ` without ${lacks.join(" and ")}` : ""}.`;
      }}
    />
  );
}
