// The page and its parameters are in the URL's fragment, as in #/service?namespace=default&name=web.
import { Store } from "./store";

export type Params = Record<string, string | undefined>;

export interface Route {
  page: string;
  params: Params;
}

function parse(): Route {
  const [, page, query] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { page: page || "overview", params: Object.fromEntries(new URLSearchParams(query)) };
}

export const route = new Store(parse());

/** A page with unsaved text sets this. It returns true to stay, and may call `leave` later. */
export const routeGuard = new Store<((next: Route, leave: () => void) => boolean) | undefined>(undefined);

// Each entry of the browser's history knows its place, so a page that stays can undo a move in either direction.
let place: number = history.state?.place ?? 0;
history.replaceState({ place }, "");

addEventListener("hashchange", () => {
  const steps = (history.state?.place ?? place + 1) - place;
  history.replaceState({ place: place + steps }, "");
  if (steps !== 0 && routeGuard.value?.(parse(), () => history.go(steps))) return history.go(-steps);
  place += steps;
  route.set(parse());
});

/** Returns a link to a page. Empty parameters are left out. */
export function href(page: string, params: Params = {}): string {
  const given = Object.entries(params).filter((pair): pair is [string, string] => Boolean(pair[1]));
  return `#/${page}${given.length ? `?${new URLSearchParams(given)}` : ""}`;
}

/** Returns a link to the current page with some parameters changed. */
export function hrefWith(changes: Params): string {
  return href(route.value.page, { ...route.value.params, ...changes });
}

export function go(link: string): void {
  location.hash = link;
}

/** The parameters that say where the first and the second list of a page begin. */
export type PageParam = "after" | "afterSecond";

/** Returns how many rows a list skips, if it has an OffsetPager. */
export function offsetOf(param: PageParam = "after"): number {
  const text = route.value.params[param] ?? "";
  return /^\d{1,9}$/.test(text) ? Number(text) : 0;
}

/** Returns the row after which a page begins. A damaged link leads to the first page. */
export function parseCursor(text?: string): object | undefined {
  try {
    const row = JSON.parse(text ?? "");
    return row instanceof Object ? row : undefined;
  } catch {
    return undefined;
  }
}

/** Changes a filter and returns to the first page of rows. The browser's history gets no new entry. */
export function setFilter(changes: Params): void {
  history.replaceState(history.state, "", hrefWith({ after: undefined, afterSecond: undefined, ...changes }));
  route.set(parse());
}
