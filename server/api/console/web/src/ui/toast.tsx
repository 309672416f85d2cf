// A short message about an action's outcome.
import { useEffect } from "preact/hooks";
import { Store, useStore } from "../store";

const SHOWN_MS = 5000;

const message = new Store<{ text: string; failed: boolean } | undefined>(undefined);

/** A failure stays until the user closes it. */
export function toast(text: string, failed = false): void {
  message.set({ text, failed });
}

export function Toasts() {
  const shown = useStore(message);
  useEffect(() => {
    if (!shown || shown.failed) return;
    const timer = setTimeout(() => message.set(undefined), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [shown]);
  return (
    <div class="toasts" role="status">
      {shown && (
        <p class="toast">
          <span class={shown.failed ? "st critical" : undefined}>{shown.text}</span>
          <button type="button" class="btn bare" aria-label="Close the message" onClick={() => message.set(undefined)}>
            <i class="i i-close" />
          </button>
        </p>
      )}
    </div>
  );
}
