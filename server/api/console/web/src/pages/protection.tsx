// What the pages show of protections: their demands, the drafts that wait for a review, and emergencies.
import { config, type Demands, type Description, type Draft, type Release } from "../api/config";
import { useQuery } from "../api/query";
import { count, duration, oneLine, time } from "../format";
import { href } from "../route";
import type { Field } from "../ui/fields";
import { Section, State } from "../ui/parts";
import { type Column, PAGE_ROWS, Table } from "../ui/table";

export function demandsText({ protections, review, minBakeS }: Demands): string {
  const needs = [review && "a second person", minBakeS > 0 && `a bake of ${duration(minBakeS)}`].filter(Boolean);
  return `Protected by ${protections.join(", ")}${needs.length ? `: a release needs ${needs.join(" and ")}` : ""}`;
}

/** Names the editors too, if somebody else has released their draft. */
export function authorsText({ author, editors = [] }: Release): string {
  if (editors.every((editor) => editor === author)) return author;
  return `written by ${editors.join(", ")}, released by ${author}`;
}

export function ExemptionMark({ undo, emergency }: Release) {
  if (emergency) return <State tone="warning">emergency: {emergency}</State>;
  return undo ? <State tone="none">undo</State> : null;
}

export const emergencyField = (namespace: string): Field => ({
  label: "Reason for an emergency",
  hint: "It overrides the protection. The history and the audit log show it, and it raises an alert.",
  needs: { config: "approve", namespace },
});

/** Has the field `emergency` if the namespace is protected. */
export async function emergencyFields(namespace: string): Promise<Record<string, Field>> {
  const { demands } = await config<Description>("describe", { namespace });
  return demands ? { emergency: emergencyField(namespace) } : {};
}

const WAITING_COLUMNS: Column<Draft>[] = [
  {
    head: "Draft",
    cell: ({ namespace, draft, editors = [] }) => (
      <>
        <a class="m" href={href("draft", { namespace, draft })}>
          {namespace} {draft}
        </a>
        <span class="small">{editors.join(", ")}</span>
      </>
    ),
  },
  { head: "Edits", class: "n s", width: 70, cell: (row) => count(row.edits) },
  { head: "Written by", class: "s", cell: (row) => row.editors?.join(", ") },
  { head: "Why", class: "two prose s", cell: (row) => oneLine(row.comment ?? "") },
  { head: "Edited", class: "n s", cell: (row) => time(row.timeMs) },
];

/** Shows nothing without such drafts. */
export function WaitingDrafts() {
  const load = () => config<{ drafts: Draft[]; more: boolean }>("waiting-drafts", { read: { stale: true } });
  const drafts = useQuery([], load, 5000).data?.drafts ?? [];
  if (!drafts.length) return null;
  const aside = drafts.length > PAGE_ROWS && `The newest ${PAGE_ROWS}; cairn config draft waiting lists more`;
  return (
    <Section title="Drafts that wait for your review" aside={aside}>
      <Table
        rows={drafts.slice(0, PAGE_ROWS)}
        columns={WAITING_COLUMNS}
        id={(row) => `${row.namespace} ${row.draft}`}
        empty=""
      />
    </Section>
  );
}
