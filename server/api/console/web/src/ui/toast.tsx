// A short message about an action's outcome.
import { useEffect } from "preact/hooks";
import { Store, useStore } from "../store";

const SHOWN_MS = 5000;

type Trouble = "warning" | "critical";

const message = new Store<{ text: string; trouble?: Trouble } | undefined>(undefined);

/** A message about a trouble stays until the user closes it. */
export function toast(text: string, trouble?: Trouble): void {
  message.set({ text, trouble });
}

export function Toasts() {
  const shown = useStore(message);
  useEffect(() => {
    if (!shown || shown.trouble) return;
    const timer = setTimeout(() => message.set(undefined), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [shown]);
  return (
    <div class="toasts" role="status">
      {shown && (
        <p class="toast">
          <span class={shown.trouble && `st ${shown.trouble}`}>{shown.text}</span>
          <button type="button" class="btn bare" aria-label="Close the message" onClick={() => message.set(undefined)}>
            <i class="i i-close" />
          </button>
        </p>
      )}
    </div>
  );
}
