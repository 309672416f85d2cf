// Keeps the answer to a read up to date.
import { useEffect, useRef, useState } from "preact/hooks";
import { Store, useStore } from "../store";
import { ApiError } from "./http";

/** Has neither field while the first answer is awaited. An error replaces the data, so a page never shows old data. */
export interface Query<T> {
  data?: T;
  error?: Error;
}

/** As an interval: read again only when the key changes, or after an action. */
export const ONCE = 0;
const RETRY_MS = 2000;

const rounds = new Store(0);

/** Makes all queries read again. */
export function refresh(): void {
  rounds.set(rounds.value + 1);
}
document.addEventListener("visibilitychange", refresh);

/** Calls `load` when `key` changes, and then at intervals while the page is visible. */
export function useQuery<T>(key: unknown[], load: () => Promise<T>, everyMs = 2000): Query<T> {
  const id = JSON.stringify(key);
  const round = useStore(rounds);
  const [state, setState] = useState<Query<T> & { id?: string }>({});
  const latest = useRef(load);
  latest.current = load;

  // biome-ignore lint/correctness/useExhaustiveDependencies: a new round restarts the reads.
  useEffect(() => {
    if (document.hidden) return;
    let stopped = false;
    let timer = 0;
    async function read() {
      const started = performance.now();
      const result: Query<T> = await latest.current().then(
        (data) => ({ data }),
        (error) => ({ error }),
      );
      if (stopped) return;
      setState({ id, ...result });
      // Each refusal is an audit event, so a refused read is not repeated.
      if (result.error instanceof ApiError && result.error.refused) return;
      // An expensive read is repeated less often.
      const pause = Math.max(everyMs, Math.min(10_000, 5 * (performance.now() - started)));
      if (result.error) timer = setTimeout(read, RETRY_MS);
      else if (everyMs !== ONCE) timer = setTimeout(read, pause);
    }
    read();
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [id, round, everyMs]);

  return state.id === id ? state : {};
}
