// The keyboard's shortcuts. Single letters work only outside fields and dialogs.
import { go, href } from "../route";
import { copyCommand } from "./command_bar";
import { MENU } from "./navigation";

function moveRow(step: number): void {
  const links = [...document.querySelectorAll<HTMLElement>(".t tbody th a")];
  const current = links.indexOf(document.activeElement as HTMLElement);
  links[Math.max(0, Math.min(links.length - 1, current + step))]?.focus();
}

/** Returns the function that removes the shortcuts again. */
export function addShortcuts(openFinder: () => void): () => void {
  let afterG = false;
  function onKey(event: KeyboardEvent) {
    const { key, target } = event;
    const isInside = (selector: string) => target instanceof Element && target.closest(selector);
    if (isInside("dialog") || event.altKey) return;
    if (event.ctrlKey || event.metaKey) {
      if (key !== "k") return;
      event.preventDefault();
      return openFinder();
    }
    if (key === "Escape" && isInside(".filter")) document.querySelector("main")?.focus({ preventScroll: true });
    if (isInside("input, textarea, select")) return;
    const entry = afterG ? MENU.find((each) => each.key === key) : undefined;
    afterG = key === "g" && !entry;
    if (entry) go(href(entry.page));
    else if (key === "j") moveRow(1);
    else if (key === "k") moveRow(-1);
    else if (key === "y") copyCommand();
    else if (key === "/") {
      event.preventDefault();
      document.querySelector<HTMLElement>(".search input")?.focus();
    }
  }
  document.addEventListener("keydown", onKey);
  return () => document.removeEventListener("keydown", onKey);
}
