import { setTimeout as delay } from "node:timers/promises";

/** Waits until the time has passed or the signal aborts. It never rejects. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return delay(Math.max(ms, 0), undefined, { signal }).catch(() => {});
}

/** Waits for the promise, but no longer than `ms`. */
export async function waitAtMost(ms: number, promise: Promise<unknown>): Promise<void> {
  const timer = new AbortController();
  await Promise.race([promise, pause(ms, timer.signal)]).finally(() => timer.abort());
}

/** The pause after a number of failures: it doubles up to a second, with jitter. */
export function backoffMs(failures: number): number {
  return Math.min(25 * 2 ** failures, 1000) * (0.75 + Math.random() / 4);
}

/** Runs jobs one after another. */
export class Queue {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(job: () => Promise<T>): Promise<T> {
    const result = this.#last.then(job);
    this.#last = result.catch(() => {});
    return result;
  }
}

/** Wakes all who wait for the next change. */
export class Notifier {
  #next: Promise<void> | undefined;
  #wake = () => {};

  wait(): Promise<void> {
    this.#next ??= new Promise((resolve) => {
      this.#wake = resolve;
    });
    return this.#next;
  }

  notify(): void {
    this.#next = undefined;
    this.#wake();
  }
}
