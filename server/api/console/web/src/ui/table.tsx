// Tables and their pages.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { count } from "../format";
import { hrefWith, offsetOf, type PageParam, route, setFilter } from "../route";

export const PAGE_ROWS = 50;

export interface Column<T> {
  head: string;
  cell: (row: T) => ComponentChildren;
  /** The least width in pixels. A column grows with its values, which wrap only when the table is full. */
  width?: number;
  /**
   * "s" hides the column on phones, "l" on all narrow screens. "n" aligns numbers, and "m" is monospace.
   * "when" does not wrap. "prose" wraps early, so that long text leaves room for the names. "rest" takes
   * all room that is left.
   */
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
                style={{ minWidth: column.width && `${column.width}px` }}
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
                return (
                  <Cell key={column.head} scope={at ? undefined : "row"} class={column.class}>
                    {column.cell(row)}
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

function PageLink({ param, to, children }: { param: PageParam; to?: string | number; children: string }) {
  return (
    <a class="btn line" href={hrefWith({ [param]: to ? String(to) : undefined })}>
      {children}
    </a>
  );
}

/** Members page only forward, so this remembers where the page before each one begins. */
const earlierPages = new Map<string, string>();

/** Turns the pages of a list that the member cuts after a row. `next` names that row for the next page. */
export function Pager({ next, param = "after" }: { next: string | undefined; param?: PageParam }) {
  const cursor = route.value.params[param] ?? "";
  const pageId = (start: string) => JSON.stringify([route.value.page, param, start]);
  if (next) earlierPages.set(pageId(next), cursor);
  if (!cursor && !next) return null;
  const earlier = earlierPages.get(pageId(cursor));
  return (
    <p class="more pages">
      {cursor && <PageLink param={param}>First page</PageLink>}
      {cursor && earlier !== undefined && (
        <PageLink param={param} to={earlier}>
          Previous page
        </PageLink>
      )}
      {next && (
        <PageLink param={param} to={next}>
          Next page
        </PageLink>
      )}
    </p>
  );
}

interface OffsetPagerProps {
  shown: number;
  total: number;
  step?: number;
  param?: PageParam;
}

/** Turns the pages of a list that the member cuts at offsetOf(). The current page has `shown` of `total` rows. */
export function OffsetPager({ shown, total, step = PAGE_ROWS, param = "after" }: OffsetPagerProps) {
  const offset = offsetOf(param);
  const end = offset + shown;
  const last = Math.max(0, Math.floor((total - 1) / step) * step);
  // The list has shrunk if this page lies beyond its end.
  useEffect(() => {
    if (offset > last && !shown) setFilter({ ...route.value.params, [param]: last ? String(last) : undefined });
  }, [offset, last, shown, param]);
  if (!offset && end >= total) return null;
  return (
    <p class="more pages">
      <span>
        {shown ? `${count(offset + 1)} to ${count(end)} of ${count(total)}` : `${count(total)} on earlier pages`}
      </span>
      {offset > 0 && <PageLink param={param}>First page</PageLink>}
      {offset > step && shown > 0 && (
        <PageLink param={param} to={offset - step}>
          Previous page
        </PageLink>
      )}
      {end < total && (
        <PageLink param={param} to={end}>
          Next page
        </PageLink>
      )}
      {end + step < total && (
        <PageLink param={param} to={last}>
          Last page
        </PageLink>
      )}
    </p>
  );
}
