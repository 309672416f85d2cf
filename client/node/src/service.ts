import { status } from "@grpc/grpc-js";
import type { Cluster } from "./cluster.js";
import { CairnError } from "./errors.js";
import { Follower } from "./follower.js";
import { type Instance, instanceOf, queryOf, type Selector } from "./instance.js";
import { Picker, type PickOptions } from "./picker.js";
import { api, type WatchResponse } from "./wire.js";

export interface WatchOptions extends Selector {
  /** A file that keeps the instances, for a start while the cluster is away. Each watch needs its own. */
  cacheFile?: string;
  /** The name under which `cairn service subscribers` lists the watch. */
  clientName?: string;
}

/** The instances of a service, kept up to date. Iterate over it to get each new list. */
export class Service extends Follower<readonly Instance[]> {
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #request: { clientName?: string };
  readonly #picker = new Picker();

  /** @internal */
  constructor(cluster: Cluster, name: string, options: WatchOptions) {
    const query = structuredClone(queryOf(name, options));
    super(cluster, JSON.stringify(query), options.cacheFile);
    this.name = name;
    this.#cluster = cluster;
    this.#request = { ...query, clientName: options.clientName };
  }

  /** The selected instances, ordered by id. */
  get instances(): readonly Instance[] {
    return this.value;
  }

  /** Returns a healthy instance without asking the cluster. Throws UNAVAILABLE if there is none. */
  pick(options: PickOptions = {}): Instance {
    const instance = this.#picker.pick(this.value, options);
    if (!instance) throw new CairnError(status.UNAVAILABLE, `service ${this.name} has no usable instance`);
    return instance;
  }

  /** @internal */
  protected watch() {
    let known = new Map<string, Instance>();
    /** The parts of a full state that has not ended yet. */
    let partial: Map<string, Instance> | undefined;
    let afterRevision = 0;
    return {
      method: api.watch,
      open: () => {
        partial = undefined;
        return { ...this.#request, clientName: this.#request.clientName ?? this.#cluster.clientName, afterRevision };
      },
      take: ({ header, changes, fullState, fullStateEnd }: WatchResponse) => {
        if (fullState) partial ??= new Map();
        const instances = partial ?? known;
        for (const { removed, instance } of changes) {
          if (removed) instances.delete(instance.id);
          else instances.set(instance.id, instanceOf(instance));
        }
        if (partial && !fullStateEnd) return false;
        [known, partial] = [instances, undefined];
        afterRevision = header?.revision || afterRevision;
        if (fullState || changes.length > 0) this.offer([...known.values()].sort((a, b) => (a.id < b.id ? -1 : 1)));
        return true;
      },
    };
  }
}
