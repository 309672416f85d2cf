import { Cluster } from "./cluster.js";
import { ConfigFollower, type ConfigOptions } from "./config.js";
import { closedError } from "./errors.js";
import { type Instance, type InstanceSpec, instanceOf, queryOf, type Selector } from "./instance.js";
import { Registration } from "./registration.js";
import { Service, type WatchOptions } from "./service.js";
import type { CairnOptions } from "./settings.js";
import { api } from "./wire.js";

interface Task {
  readonly signal: AbortSignal;
  start(): Promise<void>;
  close(): Promise<void>;
}

/** A client of one cluster. It connects at its first call. A program needs only one. */
export class Cairn {
  readonly #cluster: Cluster;
  readonly #tasks = new Set<Task>();
  #closing: Promise<void> | undefined;

  constructor(options: CairnOptions = {}) {
    this.#cluster = new Cluster(options);
  }

  /**
   * Registers an instance, and keeps it registered until it or the client is closed.
   * During an outage, it resolves after `timeoutMs`, and the registration goes on in the background.
   */
  async register(instance: InstanceSpec): Promise<Registration> {
    return this.#start(new Registration(this.#cluster, instance));
  }

  /** Returns the instances of a service, ordered by id. The read is linearizable. */
  async discover(service: string, selector: Selector = {}): Promise<Instance[]> {
    return (await this.#cluster.call(api.discover, queryOf(service, selector))).instances.map(instanceOf);
  }

  /** Watches a service. Resolves when its instances are known. */
  async watch(service: string, options: WatchOptions = {}): Promise<Service> {
    return this.#start(new Service(this.#cluster, service, options));
  }

  /** Follows the configuration `tenant/environment/application`. Resolves when the first one has been applied. */
  async followConfig(namespace: string, options: ConfigOptions = {}): Promise<ConfigFollower> {
    return this.#start(new ConfigFollower(this.#cluster, namespace, options));
  }

  /** Deregisters all instances, ends all watches and closes the connections. Failures go to `onError`. */
  close(): Promise<void> {
    this.#closing ??= Promise.all(
      [...this.#tasks].map((task) => task.close().catch((error) => this.#cluster.warn(error))),
    ).then(() => this.#cluster.close());
    return this.#closing;
  }

  async #start<T extends Task>(task: T): Promise<T> {
    if (this.#closing) throw closedError();
    this.#tasks.add(task);
    // A task stays listed until it has finished closing, so that the connections outlive its last call.
    const forget = () => this.#tasks.delete(task);
    task.signal.addEventListener("abort", () => queueMicrotask(() => task.close().then(forget, forget)));
    try {
      await task.start();
      return task;
    } catch (error) {
      await task.close();
      throw error;
    }
  }
}
