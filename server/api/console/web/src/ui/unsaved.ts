// Asks before a page loses text that was typed outside a dialog.
import { useLayoutEffect, useRef } from "preact/hooks";
import { type Route, route, routeGuard } from "../route";
import { openAction } from "./action";

/** While `isUnsaved`, a reload needs a confirmation, and so does a route for which `stays` is false. */
export function useUnsavedText(isUnsaved: boolean, what: string, stays: (next: Route) => boolean): void {
  const latest = useRef(stays);
  latest.current = stays;
  useLayoutEffect(() => {
    if (!isUnsaved) return;
    const hold = (event: Event) => event.preventDefault();
    const release = () => {
      routeGuard.set(undefined);
      removeEventListener("beforeunload", hold);
    };
    addEventListener("beforeunload", hold);
    routeGuard.set((next, leave) => {
      if (latest.current(next)) return false;
      openAction.set({
        label: "Discard my edit",
        title: `Discard your edit of ${what}?`,
        text: "It is not saved yet.",
        command: () => "",
        run: async () => {
          release();
          leave();
          return "";
        },
      });
      return true;
    });
    return release;
  }, [isUnsaved, what]);
}

/** For what removes the page without a change of the route, such as a logout. */
export function afterAskingForUnsavedText(leave: () => void): void {
  if (!routeGuard.value?.({ ...route.value, page: "" }, leave)) leave();
}
