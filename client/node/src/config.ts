import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { status } from "@grpc/grpc-js";
import type { Cluster } from "./cluster.js";
import { CairnError, isTransient, messageOf, refusesLogin, toCairnError } from "./errors.js";
import { Follower } from "./follower.js";
import type { Member } from "./member.js";
import { type ConfigData, dataOf, type TypedConfig, typed, withoutSecrets } from "./values.js";
import { backoffMs, pause, waitAtMost } from "./waiting.js";
import { api, plainLine, type WatchConfigResponse } from "./wire.js";

export interface ConfigOptions {
  /** Stable over restarts and unique to the process. Without it, nothing is reported and no rollout selects the client. */
  id?: string;
  /** Rollouts select clients by labels and zone. */
  labels?: Readonly<Record<string, string>>;
  zone?: string;
  /**
   * Receives each configuration, one at a time. An exception rejects it, and operators see the message.
   * It returns a `NeedsRestart` for a configuration that takes effect only after a restart.
   */
  apply?: (config: TypedConfig) => unknown;
  /** A file that keeps the last applied configuration, for a start while the cluster is away. */
  cacheFile?: string;
  /** The name under which `cairn config clients` lists the watch. */
  clientName?: string;
}

/** `apply` returns this to accept a configuration that the program uses only after a restart. */
export class NeedsRestart {
  /** Operators see it, so it should name the keys. */
  readonly why: string;

  constructor(why = "") {
    this.why = why;
  }
}

const WITHHELD =
  "the reason is withheld, because it may quote a secret: see cairn config clients or describe with --reveal";

const CLOSING_TIME_LIMIT_MS = 2000;

interface Report {
  version: string;
  rejected: boolean;
  reason: string;
  needsRestart?: true;
}

/** Follows a configuration. Iterate over it to get each configuration that was applied. */
export class ConfigFollower extends Follower<TypedConfig> {
  readonly namespace: string;
  readonly #cluster: Cluster;
  readonly #options: ConfigOptions;
  /** The member that serves the watch. Only that member counts reports. */
  #member: Member | undefined;
  #report: Report | undefined;
  /** Why the program is unhealthy. */
  #ailment: string | undefined;
  #reporting: Promise<void> = Promise.resolve();
  /** About the last accepted configuration. It becomes the report when that is in the cache file. */
  #verdict: Report | undefined;
  #keeping: Promise<void> = Promise.resolve();
  #reportNumber = 0;
  #hasHadSecrets = false;
  readonly #runId = randomUUID();
  #hasReceived = false;
  #farewell: Promise<unknown> | undefined;

  /** @internal */
  constructor(cluster: Cluster, namespace: string, options: ConfigOptions) {
    super(cluster, namespace, options.cacheFile);
    this.namespace = namespace;
    this.#cluster = cluster;
    this.#options = { ...options };
  }

  /** The last configuration that was applied. */
  get current(): TypedConfig {
    return this.value;
  }

  /** Says that the program does not work at present. A rollout's guard counts it until `setHealthy`. */
  setUnhealthy(why: string): void {
    this.#setHealth(plainLine(withoutSecrets(String(why), this.current)));
  }

  setHealthy(): void {
    this.#setHealth(undefined);
  }

  #setHealth(ailment: string | undefined): void {
    if (ailment === this.#ailment) return;
    this.#ailment = ailment;
    this.#sendReport();
  }

  /** Ends the watch, and tells the cluster so. A rollout then does not count the program as lost. */
  override async close(): Promise<void> {
    await this.#keeping;
    // A service often exits because it has rejected a release, and the rollout's guard must still learn of it.
    if (this.#report?.rejected && this.connected) await waitAtMost(this.#cluster.timeoutMs, this.#reporting);
    this.#farewell ??= this.#sayClosing();
    await this.#farewell;
    await super.close();
  }

  async #sayClosing(): Promise<void> {
    // 130 and 143 are a shell's codes for SIGINT and SIGTERM. Any other code means an error.
    if (![0, 130, 143].includes(Number(process.exitCode ?? 0))) return;
    if (!this.#options.id || !this.#hasReceived || this.signal.aborted) return;
    const request = { namespace: this.namespace, clientId: this.#options.id, runId: this.#runId, closing: true };
    const timeLimitMs = Math.min(CLOSING_TIME_LIMIT_MS, this.#cluster.timeoutMs);
    await this.#cluster.call(api.reportConfig, request, timeLimitMs).catch(() => {});
  }

  /** @internal */
  protected watch() {
    const { id, labels, zone } = this.#options;
    const client = { id, labels, zone, runId: id ? this.#runId : "" };
    let known = new Map<string, WatchConfigResponse["items"][number]>();
    /** The responses of a change that is not complete yet. */
    let parts: WatchConfigResponse[] = [];
    let last: ConfigData | undefined;
    let wasUnknown = false;
    let afterRevision = 0;
    return {
      method: api.watchConfig,
      open: (member: Member) => {
        this.#member = member;
        parts = [];
        const clientName = this.#options.clientName ?? this.#cluster.clientName;
        // With after_version, a member would stay silent until the next change, and not show that it serves the watch.
        return { namespace: this.namespace, client, clientName, afterRevision };
      },
      take: (response: WatchConfigResponse) => {
        parts.push(response);
        if (!response.complete) return false;
        this.#hasReceived = true;
        const isFullState = parts.some((part) => part.fullState);
        if (isFullState) known = new Map();
        for (const { items, removed } of parts.splice(0)) {
          for (const key of removed) known.delete(key);
          for (const item of items) known.set(item.key, item);
        }
        const { header, version, release } = response;
        afterRevision = header?.revision || afterRevision;
        if (!isFullState && !version) return true; // The response only shows progress.
        const all = [...known.values()];
        const items = Object.fromEntries(all.map(({ key, value }) => [key, value]));
        const secretKeys = all.filter((item) => item.secret).map((item) => item.key);
        const config = { items, release, version, secretKeys: secretKeys.sort() };
        if (release === 0 && last?.release !== 0) {
          const message = `configuration ${this.namespace} does not exist: check its name, or publish a release`;
          this.#cluster.warn(new CairnError(status.NOT_FOUND, message));
        }
        const isUnknown = Boolean(response.unknownNamespace);
        if (isDeepStrictEqual(config, last) && isUnknown === wasUnknown) {
          this.#sendReport();
        } else {
          [last, wasUnknown] = [config, isUnknown];
          this.offer(typed(config), isUnknown ? (present) => present.release !== 0 : undefined);
        }
        return true;
      },
    };
  }

  /** @internal */
  protected keep(config: TypedConfig): Promise<void> {
    // A rollout goes on after the report, so a restart during an outage must find that release in the file.
    this.#keeping = Promise.resolve(this.cache?.save(dataOf(config))).then(() => {
      this.#report = this.#verdict;
      this.#sendReport();
    });
    return this.#keeping;
  }

  /** @internal */
  protected override fromCache(stored: unknown): TypedConfig {
    return typed(stored as ConfigData);
  }

  /** @internal */
  protected override async accept(config: TypedConfig, fromCluster: boolean): Promise<void> {
    const report: Report = { version: config.version, rejected: false, reason: "" };
    this.#hasHadSecrets ||= config.secretKeys.length > 0;
    try {
      const answer = await this.#options.apply?.(config);
      if (answer instanceof NeedsRestart) {
        report.needsRestart = true;
        report.reason = plainLine(withoutSecrets(String(answer.why), config));
      }
    } catch (error) {
      report.rejected = true;
      const reason = withoutSecrets(messageOf(error), config);
      report.reason = plainLine(reason);
      if (fromCluster) {
        this.#report = report;
        this.#sendReport();
      }
      // A reason can quote any part of a secret, which no search finds.
      throw new Error(this.#hasHadSecrets ? WITHHELD : reason);
    }
    this.#verdict = report;
  }

  #sendReport(): void {
    if (this.#options.id && this.#report) this.#reporting = this.#repeatUntilCounted(++this.#reportNumber);
  }

  async #repeatUntilCounted(number: number): Promise<void> {
    const reason = this.#report?.rejected ? this.#report.reason : this.#ailment;
    const health = this.#ailment === undefined ? {} : { unhealthy: true, reason };
    const sender = { namespace: this.namespace, clientId: this.#options.id, runId: this.#runId };
    const request = { ...this.#report, ...health, ...sender };
    let hasWarned = false;
    for (let failures = 0; number === this.#reportNumber && !this.signal.aborted; failures++) {
      try {
        if ((await this.#cluster.callAt(this.#member as Member, api.reportConfig, request)).counted) return;
      } catch (thrown) {
        const error = toCairnError(thrown);
        if (!hasWarned && !isTransient(error) && !refusesLogin(error)) {
          hasWarned = true;
          this.#cluster.warn(error);
        }
      }
      await pause(backoffMs(failures), this.signal);
    }
  }
}
