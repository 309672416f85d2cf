// Tables and their pages.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { count } from "../format";
import { hrefWith, route } from "../route";

export const PAGE_ROWS = 50;

export interface Column<T> {
  head: string;
  cell: (row: T) => ComponentChildren;
  width?: number;
  /** "s" hides the column on phones, "l" on all narrow screens. "n" aligns numbers, and "m" is monospace. */
  class?: string;
}

interface TableProps<T> {
  rows: T[];
  /** The first column names the row. */
  columns: Column<T>[];
  id: (row: T) => string;
  selected?: string;
  empty: string;
}

/** Cuts a list that is in memory into pages. Returns the current page and the buttons that turn it. */
export function usePages<T>(rows: T[]): [T[], ComponentChildren] {
  const [wanted, setPage] = useState(0);
  if (rows.length <= PAGE_ROWS) return [rows, null];
  const last = Math.ceil(rows.length / PAGE_ROWS) - 1;
  const page = Math.min(wanted, last);
  const first = page * PAGE_ROWS;
  const shown = rows.slice(first, first + PAGE_ROWS);
  return [
    shown,
    <p key="pages" class="more pages">
      <span>
        {count(first + 1)} to {count(first + shown.length)} of {count(rows.length)}
      </span>
      <button type="button" class="btn line" disabled={page === 0} onClick={() => setPage(page - 1)}>
        Previous page
      </button>
      <button type="button" class="btn line" disabled={page === last} onClick={() => setPage(page + 1)}>
        Next page
      </button>
    </p>,
  ];
}

export function Table<T>({ rows, columns, id, selected, empty }: TableProps<T>) {
  const [shown, pages] = usePages(rows);
  if (!rows.length) return <p class="more">{empty}</p>;
  return (
    <>
      <table class="t">
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column.head}
                scope="col"
                class={column.class}
                style={{ width: column.width && `${column.width}px` }}
              >
                {column.head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={id(row)} aria-current={id(row) === selected}>
              {columns.map((column, at) => {
                const Cell = at ? "td" : "th";
                const content = column.cell(row);
                const title = typeof content === "string" ? content : undefined;
                return (
                  <Cell key={column.head} scope={at ? undefined : "row"} class={column.class} title={title}>
                    {content}
                  </Cell>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {pages}
    </>
  );
}

/** Turns the pages of a list that the member cuts. `next` is the URL's parameter `after` for the next page. */
export function Pager({ next }: { next: string | undefined }) {
  const isFirst = !route.value.params.after;
  if (isFirst && !next) return null;
  return (
    <p class="more pages">
      {!isFirst && (
        <a class="btn line" href={hrefWith({ after: undefined })}>
          First page
        </a>
      )}
      {next && (
        <a class="btn line" href={hrefWith({ after: next })}>
          Next page
        </a>
      )}
    </p>
  );
}
