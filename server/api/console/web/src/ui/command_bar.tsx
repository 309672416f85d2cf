// The bar at the bottom. It shows the command of the control that has the pointer or the focus, or else the page's.
import { Store, useStore } from "../store";
import { toast } from "./toast";

/** A command can hold a large value. The bar shows its beginning, and the clipboard gets all of it. */
const MAX_SHOWN_CHARS = 2000;

export const pageCommand = new Store("");
const controlCommand = new Store<string | undefined>(undefined);

function follow({ target }: Event): void {
  if (!(target instanceof Element) || target.closest(".cli")) return;
  controlCommand.set(target.closest<HTMLElement>("[data-cli]")?.dataset.cli);
}
document.addEventListener("pointermove", follow);
document.addEventListener("focusin", follow);
pageCommand.subscribe(() => controlCommand.set(undefined));

export async function copyCommand(): Promise<void> {
  try {
    await navigator.clipboard.writeText(controlCommand.value ?? pageCommand.value);
    toast("The command is copied.");
  } catch {
    // Browsers offer the clipboard only over https and on loopback.
    const code = document.querySelector(".cli code");
    if (code) getSelection()?.selectAllChildren(code);
    toast("The command is selected. Copy it with Ctrl C.");
  }
}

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
