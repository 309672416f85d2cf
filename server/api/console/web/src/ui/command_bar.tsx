// The bar at the bottom. It shows the command of the control that has the pointer or the focus, or else the page's.
import { Store, useStore } from "../store";
import { toast } from "./toast";

/** A command can hold a large value. The bar shows its beginning, and the clipboard gets all of it. */
const MAX_SHOWN_CHARS = 2000;

export const pageCommand = new Store("");
const controlCommand = new Store<string | undefined>(undefined);

/** The pointer crosses other controls on its way to the bar, so only one on which it rests counts. */
const REST_MS = 150;
let control: HTMLElement | undefined;
let resting = 0;

const read = () => controlCommand.set(control?.isConnected ? control.dataset.cli : undefined);

function choose(chosen?: HTMLElement): void {
  clearTimeout(resting);
  control = chosen;
  read();
}

const isInBar = (target: EventTarget | null) => !(target instanceof Element) || target.closest(".cli");
const controlAt = (target: EventTarget | null) => (target as Element).closest<HTMLElement>("[data-cli]") ?? undefined;

document.addEventListener("pointermove", ({ target }) => {
  clearTimeout(resting);
  if (!isInBar(target) && controlAt(target)) resting = setTimeout(() => choose(controlAt(target)), REST_MS);
});
document.addEventListener("focusin", ({ target }) => isInBar(target) || choose(controlAt(target)));
// An action changes its own command, as a drain becomes its end, or it leaves the page.
new MutationObserver(read).observe(document, { subtree: true, childList: true, attributeFilter: ["data-cli"] });
pageCommand.subscribe(() => choose());

/** `selector` finds the element that shows the text. */
export async function copyText(what: string, text: string, selector: string): Promise<string> {
  try {
    await navigator.clipboard.writeText(text);
    return `The ${what} is copied.`;
  } catch {
    // Browsers offer the clipboard only over https and on loopback.
    const shown = document.querySelector(selector);
    if (shown) getSelection()?.selectAllChildren(shown);
    return `The ${what} is selected. Copy it with Ctrl C.`;
  }
}

export const copyCommand = () =>
  copyText("command", controlCommand.value ?? pageCommand.value, ".cli code").then(toast);

export function CommandBar() {
  const ofPage = useStore(pageCommand);
  const command = useStore(controlCommand) ?? ofPage;
  return (
    <footer class="cli">
      <span class="say">The same on the command line</span>
      <code>{command.length > MAX_SHOWN_CHARS ? `${command.slice(0, MAX_SHOWN_CHARS)}…` : command}</code>
      <button type="button" class="btn line" aria-label="Copy the command" onClick={copyCommand}>
        <i class="i i-copy" />
        <kbd>y</kbd>
      </button>
    </footer>
  );
}
