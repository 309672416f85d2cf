import { status } from "@grpc/grpc-js";
import { CacheFile } from "./cache-file.js";
import type { Cluster, Watch } from "./cluster.js";
import { CairnError, closedError, messageOf, toCairnError } from "./errors.js";
import { Notifier, pause, Queue, waitAtMost } from "./waiting.js";

const PAUSE_AFTER_REFUSAL_MS = 2000;

/** Holds the latest state of a watch. Services and configurations share this life cycle. */
export abstract class Follower<T> implements AsyncIterable<T> {
  readonly #cluster: Cluster;
  readonly #subject: string;
  /** @internal */
  protected readonly cache: CacheFile<unknown> | undefined;
  readonly #stop = new AbortController();
  readonly #changes = new Notifier();
  /** States are accepted one at a time. */
  readonly #accepting = new Queue();
  #value: T | undefined;
  #offered: { value: T; outweighs: ((present: T) => boolean) | undefined } | undefined;
  #connected = false;
  /** The cluster has never heard of the subject, so the state stays as it is. */
  #keepsUnknown = false;
  /** Why there is no state yet. */
  #obstacle = new CairnError(status.UNAVAILABLE, "no member has answered in time");
  /** The present refusal of the cluster, such as a lost right. */
  #refusal: CairnError | undefined;

  /** @internal */
  constructor(cluster: Cluster, subject: string, cacheFile: string | undefined) {
    this.#cluster = cluster;
    this.#subject = subject;
    this.cache = cacheFile ? new CacheFile(cacheFile, subject, (error) => cluster.warn(error)) : undefined;
  }

  /** False while no member with a leader keeps the state up to date. */
  get connected(): boolean {
    return this.#connected && !this.signal.aborted;
  }

  /** True while it is not `connected`, or keeps a release that the cluster has never heard of. */
  get stale(): boolean {
    return !this.connected || this.#keepsUnknown;
  }

  /**
   * Yields the current state, then each new one. A slow loop skips to the latest state.
   * A loop throws while the cluster refuses the watch. The watch itself keeps trying.
   */
  async *[Symbol.asyncIterator](): AsyncIterator<T> {
    for (let seen: T | undefined; !this.signal.aborted; ) {
      if (this.#refusal) throw this.#refusal;
      if (seen === this.#value) {
        await this.#changes.wait();
      } else {
        seen = this.value;
        yield seen;
      }
    }
  }

  /** Ends the watch and its loops. The last state stays readable. */
  async close(): Promise<void> {
    this.#end();
    await this.cache?.flush();
  }

  /** @internal */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** @internal Resolves with the first state, which comes from the cluster or else from the cache file. */
  async start(): Promise<void> {
    void this.#follow();
    await waitAtMost(this.#cluster.timeoutMs, this.#changes.wait());
    await this.#accepting.run(async () => {
      if (this.#value !== undefined || this.signal.aborted) return;
      const cached = await this.cache?.load();
      if (cached) await this.#adopt(this.fromCache(cached), false);
    });
    if (this.signal.aborted) throw this.#refusal ?? closedError();
    if (this.#value === undefined) throw this.#obstacle;
  }

  /** @internal */
  protected get value(): T {
    return this.#value as T;
  }

  /** @internal Describes the stream. Its `take` passes each complete state to `offer`. */
  protected abstract watch(): Omit<Watch<unknown>, "lost" | "lacksState">;

  /** @internal Saves a state that has come from the cluster and was accepted. */
  protected abstract keep(value: T): Promise<void>;

  /** @internal */
  protected fromCache(stored: unknown): T {
    return stored as T;
  }

  /** @internal Throws to reject a state. */
  protected async accept(_value: T, _fromCluster: boolean): Promise<void> {}

  /** @internal If `outweighs` holds for the present state, or at the start for the cached one, that state stays. */
  protected offer(value: T, outweighs?: (present: T) => boolean): void {
    this.#offered = { value, outweighs };
    void this.#accepting.run(async () => {
      const latest = this.#offered;
      this.#offered = undefined;
      if (latest === undefined || this.signal.aborted) return;
      const keptBefore = this.#keepsUnknown;
      this.#keepsUnknown = latest.outweighs !== undefined && (await this.#hasState(latest.outweighs));
      if (!this.#keepsUnknown) return await this.#adopt(latest.value, true);
      const message = `${this.#subject} is unknown to the cluster, which may have lost its data: keeping it`;
      if (!keptBefore) this.#cluster.warn(new CairnError(status.NOT_FOUND, message));
    });
  }

  async #hasState(counts: (state: T) => boolean): Promise<boolean> {
    const stored = this.#value === undefined ? await this.cache?.load() : undefined;
    if (stored && counts(this.fromCache(stored))) await this.#adopt(this.fromCache(stored), false);
    return this.#value !== undefined && counts(this.#value);
  }

  /** A refusal ends only a watch that has no state yet, so that a wrong start fails. */
  async #follow(): Promise<void> {
    const watch = this.watch();
    const take = (response: unknown, hasLeader: boolean) => {
      const isComplete = watch.take(response, hasLeader);
      if (isComplete) [this.#connected, this.#refusal] = [hasLeader, undefined];
      return isComplete;
    };
    const lacksState = () => this.#value === undefined;
    const lost = (error: CairnError) => {
      this.#connected = false;
      this.#obstacle = new CairnError(status.UNAVAILABLE, `no member has answered in time: ${error.message}`);
    };
    while (!this.signal.aborted) {
      try {
        await this.#cluster.follow({ ...watch, take, lost, lacksState }, this.signal);
      } catch (thrown) {
        const [last, refusal] = [this.#refusal, toCairnError(thrown)];
        this.#refusal = refusal;
        if (lacksState()) return this.#end();
        if (refusal.message !== last?.message) this.#cluster.warn(refusal);
        this.#changes.notify();
        await pause(PAUSE_AFTER_REFUSAL_MS, this.signal);
      }
    }
  }

  async #adopt(value: T, fromCluster: boolean): Promise<void> {
    try {
      await this.accept(value, fromCluster);
      this.#value = value;
      if (fromCluster) await this.keep(value);
    } catch (error) {
      this.#obstacle = new CairnError(status.FAILED_PRECONDITION, `apply has thrown: ${messageOf(error)}`);
    }
    this.#changes.notify();
  }

  #end(): void {
    this.#stop.abort();
    this.#changes.notify();
  }
}
