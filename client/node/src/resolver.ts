import { join } from "node:path";
import { type ChannelOptions, experimental, status } from "@grpc/grpc-js";
import type { Cairn } from "./client.js";
import { messageOf, toCairnError } from "./errors.js";
import type { Instance } from "./instance.js";
import { usable } from "./picker.js";
import type { WatchOptions } from "./service.js";
import { pause } from "./waiting.js";

export interface ResolverOptions {
  /** The scheme of the targets. Default "cairn". Give each cluster its own. */
  scheme?: string;
  /** An existing folder that keeps the instances of each target, for a start while the cluster is away. */
  cacheDirectory?: string;
}

const ROUND_ROBIN = { loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] };
const PARAMETERS = ["namespace", "tag", "version", "zone", "port"];
const RETRY_MS = 1000;

/** Splits `SERVICE?PARAMETERS`. */
function parseTarget(path: string) {
  const [name = "", ...rest] = path.split("?");
  const query = new URLSearchParams(rest.join("?"));
  for (const key of query.keys()) {
    if (!PARAMETERS.includes(key)) throw new Error(`the target's parameter ${key} is not one of ${PARAMETERS}`);
  }
  const get = (key: string) => query.get(key) ?? undefined;
  const selector = {
    namespace: get("namespace"),
    tags: query.getAll("tag"),
    version: get("version"),
    zone: get("zone"),
  };
  return { service: decodeURIComponent(name), selector, portName: get("port") };
}

/** Feeds one channel. grpc-js destroys the resolver of an idle channel, and starts the same object again later. */
class ServiceResolver implements experimental.Resolver {
  readonly #target: ReturnType<typeof parseTarget>;
  readonly #options: WatchOptions;
  #running: AbortController | undefined;

  constructor(
    private readonly cairn: Cairn,
    path: string,
    cacheDirectory: string | undefined,
    private readonly listener: experimental.ResolverListener,
    private readonly hasOwnConfig: boolean,
  ) {
    this.#target = parseTarget(path);
    const cacheFile = cacheDirectory && join(cacheDirectory, `${encodeURIComponent(path)}.json`);
    this.#options = { ...this.#target.selector, cacheFile };
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return encodeURIComponent(parseTarget(target.path).service);
  }

  updateResolution(): void {
    if (this.#running) return;
    this.#running = new AbortController();
    void this.#follow(this.#running.signal);
  }

  destroy(): void {
    this.#running?.abort();
    this.#running = undefined;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        return await this.#watch(signal);
      } catch (error) {
        if (signal.aborted) return;
        // A channel that already has addresses keeps them.
        this.#fail(messageOf(error));
        if (toCairnError(error).code === status.CANCELLED) return;
        await pause(RETRY_MS, signal);
      }
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const service = await this.cairn.watch(this.#target.service, this.#options);
    if (signal.aborted) return service.close();
    const close = () => void service.close();
    signal.addEventListener("abort", close);
    try {
      let published: string | undefined;
      for await (const instances of service) {
        const endpoints = this.#endpointsOf(instances);
        const text = JSON.stringify(endpoints);
        if (text === published || signal.aborted) continue;
        published = text;
        this.#publish(experimental.statusOrFromValue(endpoints));
        // After an empty list alone, round_robin would queue calls instead of failing them.
        if (endpoints.length === 0) this.#fail(`service ${service.name} has no usable instance`);
      }
    } finally {
      signal.removeEventListener("abort", close);
      close(); // A refused watch keeps trying, and the caller starts a new one.
    }
  }

  #endpointsOf(instances: readonly Instance[]): experimental.Endpoint[] {
    const { portName } = this.#target;
    const portOf = ({ ports }: Instance) => ports.find(({ name }) => !portName || name === portName)?.number ?? 0;
    return usable(instances.filter(portOf)).map((each) => ({
      addresses: [{ host: each.address, port: portOf(each) }],
    }));
  }

  #fail(details: string): void {
    this.#publish(experimental.statusOrFromError({ code: status.UNAVAILABLE, details }));
  }

  #publish(endpoints: experimental.StatusOr<experimental.Endpoint[]>): void {
    this.listener(endpoints, {}, this.hasOwnConfig ? null : experimental.statusOrFromValue(ROUND_ROBIN), "");
  }
}

/** Lets grpc-js clients use `cairn:///SERVICE` in place of an address. Call it before you create them. */
export function registerResolver(cairn: Cairn, { scheme = "cairn", cacheDirectory }: ResolverOptions = {}): void {
  experimental.registerResolver(
    scheme,
    class extends ServiceResolver {
      constructor(target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
        if (target.authority || target.path.startsWith("/"))
          throw new Error(`write ${scheme}:///SERVICE, with three slashes`);
        super(cairn, target.path, cacheDirectory, listener, "grpc.service_config" in options);
      }
    },
  );
}
