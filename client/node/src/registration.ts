import { status } from "@grpc/grpc-js";
import type { Cluster } from "./cluster.js";
import { CairnError, closedError, toCairnError } from "./errors.js";
import { type InstanceSpec, type ReportedState, targetOf, wireState } from "./instance.js";
import { backoffMs, pause, Queue } from "./waiting.js";
import { api, plainLine } from "./wire.js";

/** Keeps one instance registered. It sends three heartbeats in a TTL, and registers a lost instance again. */
export class Registration {
  readonly id: string;
  readonly #cluster: Cluster;
  readonly #instance: object;
  readonly #name: { namespace: string | undefined; service: string; id: string; generation: number };
  readonly #stop = new AbortController();
  /** Calls run in order, so that none overtakes the deregistration or uses an outdated generation. */
  readonly #calls = new Queue();
  #state: ReportedState;
  #note = "";
  #ttlMs = 0;
  #warning = "";
  #drain: { note: string; generation: number } | undefined;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(cluster: Cluster, spec: InstanceSpec) {
    const ports = [...(spec.port === undefined ? [] : [{ number: spec.port }]), ...(spec.ports ?? [])];
    this.id = spec.id ?? targetOf(spec.address, ports[0]);
    this.#cluster = cluster;
    this.#state = spec.state ?? "passing";
    this.#name = { namespace: spec.namespace, service: spec.service, id: this.id, generation: 0 };
    const times = { ttlS: spec.ttlSeconds ?? 10, removeAfterS: spec.removeAfterSeconds };
    this.#instance = { ...structuredClone(spec), id: this.id, ports, ...times };
  }

  /** @internal */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** False until the cluster has accepted the instance for the first time. */
  get registered(): boolean {
    return this.#name.generation !== 0;
  }

  /** @internal An outage is no reason to fail, because the loop registers the instance when the cluster returns. */
  async start(): Promise<void> {
    try {
      await this.#run(() => this.#register());
    } catch (error) {
      if (toCairnError(error).code !== status.UNAVAILABLE) throw error;
    }
    this.#cluster.nameAfter(this.#name.service);
    void this.#keepAlive();
  }

  /** Reports the instance's own state. If the call fails, later heartbeats still carry the state. */
  setState(state: ReportedState, note = ""): Promise<void> {
    this.#state = state;
    this.#note = plainLine(note);
    return this.#run(() => this.#heartbeat(this.#cluster.timeoutMs));
  }

  /** Takes the instance out of use, so that it can finish its work before `close`. */
  drain(note = ""): Promise<void> {
    this.#drain = { note: plainLine(note), generation: 0 };
    return this.#run(() => this.#heartbeat(this.#cluster.timeoutMs));
  }

  /** Stops the heartbeats and deregisters the instance. If that call fails, the instance expires by its TTL. */
  close(): Promise<void> {
    this.#closing ??= this.#calls.run(async () => {
      // Generation 0 would match an instance that another process has registered.
      if (this.#name.generation !== 0) await this.#cluster.call(api.deregister, { instances: [this.#name] });
    });
    this.#stop.abort();
    return this.#closing;
  }

  #run(call: () => Promise<void>): Promise<void> {
    return this.#calls.run(() => (this.signal.aborted ? Promise.reject(closedError()) : call()));
  }

  async #register(): Promise<void> {
    const instances = [{ ...this.#instance, state: wireState(this.#state) }];
    const response = await this.#cluster.call(api.register, { instances }, undefined, ({ results: [result] }) => {
      if (result.code !== 0) throw new CairnError(result.code, result.error);
    });
    const [result] = response.results;
    this.#name.generation = result.generation;
    this.#ttlMs = result.ttlS * 1000;
    if (result.warning && result.warning !== this.#warning) {
      this.#warning = result.warning;
      this.#cluster.warn(new CairnError(status.ALREADY_EXISTS, result.warning));
    }
  }

  async #heartbeat(timeoutMs: number): Promise<void> {
    const heartbeats = [{ instance: this.#name, state: wireState(this.#state), note: this.#note }];
    // Generation 0 would match an instance that another process has registered.
    const answer = this.registered && (await this.#cluster.call(api.heartbeat, { heartbeats }, timeoutMs));
    if (this.signal.aborted) return;
    if (!answer || answer.notFound.length > 0) await this.#register();
    // A registration ends draining, so each new generation is drained again.
    const drain = this.#drain;
    if (drain && drain.generation !== this.#name.generation) {
      await this.#cluster.call(api.drain, { instance: this.#name, note: drain.note });
      drain.generation = this.#name.generation;
    }
  }

  /** No failure ends the loop, because an operator can restore a missing user or right. */
  async #keepAlive(): Promise<void> {
    let due = performance.now() + this.#ttlMs / 3;
    let lastCode: number | undefined;
    // A permanent instance needs no heartbeats.
    for (let failures = 0; !this.signal.aborted && (this.#ttlMs > 0 || !this.registered); ) {
      await pause(due - performance.now(), this.signal);
      const began = performance.now();
      try {
        // A silent member gets a third of this limit, so the next member still answers within the TTL.
        await this.#run(() => this.#heartbeat(Math.min(this.#ttlMs, this.#cluster.timeoutMs)));
        [failures, lastCode, due] = [0, undefined, began + this.#ttlMs / 3];
      } catch (error) {
        const { code } = toCairnError(error);
        // The cluster reports an outage, with one line for each member.
        if (code !== lastCode && code !== status.UNAVAILABLE && !this.signal.aborted) this.#cluster.warn(error);
        lastCode = code;
        due = performance.now() + backoffMs(++failures);
      }
    }
  }
}
