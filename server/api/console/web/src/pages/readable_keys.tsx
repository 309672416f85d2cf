// Lists the keys and prefixes that the user may read.
import { type KeyPermission, ownReadableKeys } from "../api/access";
import { useQuery } from "../api/query";
import { type Bytes, escaped } from "../bytes";
import { href } from "../route";
import { Loaded, Problem } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { describeRange } from "./role_panel";

const EVERY_MS = 10_000;

/** Returns undefined for a range that is neither one key nor a prefix, because the Keys page cannot show it. */
function linkOf(range: KeyPermission): string | undefined {
  const { text, flags } = describeRange(range);
  const key = escaped(atob(range.key));
  if (flags.prefix) return href("keys", text === "*" ? {} : { prefix: key });
  return range.rangeEnd ? undefined : href("keys", { key });
}

const COLUMNS: Column<KeyPermission>[] = [
  {
    head: "Keys",
    class: "m",
    cell: (range) => <a href={linkOf(range)}>{describeRange(range).text}</a>,
  },
  { head: "You may", class: "two", width: 160, cell: ({ write }) => (write ? "read and write" : "read") },
];

/** Shows `refusal` in place of an empty list. */
export function ReadableKeys({ below, refusal }: { below: Bytes; refusal?: Error }) {
  return (
    <Loaded query={useQuery([], ownReadableKeys, EVERY_MS)}>
      {(all) => {
        const ranges = all.filter((range) => atob(range.key).startsWith(below));
        if (refusal && !ranges.length) return <Problem error={refusal} />;
        return (
          <Table
            rows={ranges}
            columns={COLUMNS}
            id={(range) => `${range.key} ${range.rangeEnd}`}
            empty="Your roles let you read no keys."
          />
        );
      }}
    </Loaded>
  );
}
