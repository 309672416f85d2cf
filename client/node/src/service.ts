import { status } from "@grpc/grpc-js";
import type { Cluster } from "./cluster.js";
import { CairnError } from "./errors.js";
import { Follower } from "./follower.js";
import { type Instance, instanceOf, queryOf, type Selector } from "./instance.js";
import { Picker, type PickOptions } from "./picker.js";
import { firstWhere } from "./search.js";
import { api, type WatchResponse } from "./wire.js";

/** The file rests after each write, and a long list longer. Writing then takes a small share of the CPU. */
const LEAST_PAUSE_MS = 500;
const PAUSE_PER_INSTANCE_MS = 0.5;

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
  protected async keep(instances: readonly Instance[]): Promise<void> {
    this.cache?.saveSoon(instances, Math.max(LEAST_PAUSE_MS, PAUSE_PER_INSTANCE_MS * instances.length));
  }

  /** @internal */
  protected watch() {
    /** Ordered by id. */
    let known: Instance[] = [];
    /** The parts of a full state that has not ended yet. */
    let partial: Instance[] | undefined;
    let afterRevision = 0;
    return {
      method: api.watch,
      open: () => {
        partial = undefined;
        return { ...this.#request, clientName: this.#request.clientName ?? this.#cluster.clientName, afterRevision };
      },
      take: ({ header, changes, fullState, fullStateEnd }: WatchResponse) => {
        if (fullState) partial ??= [];
        const instances = partial ?? known;
        for (const { removed, instance } of changes) {
          const place = firstWhere(instances, ({ id }) => id >= instance.id);
          const replaced = instances[place]?.id === instance.id ? 1 : 0;
          instances.splice(place, replaced, ...(removed ? [] : [instanceOf(instance)]));
        }
        if (partial && !fullStateEnd) return false;
        [known, partial] = [instances, undefined];
        afterRevision = header?.revision || afterRevision;
        if (fullState || changes.length > 0) this.offer(known.slice());
        return true;
      },
    };
  }
}
