// Runs the commands of test_alike.py with the Node library. drivers.py describes them.
import { createInterface } from "node:readline";
import { inspect } from "node:util";
import { Cairn, type Config, type ConfigFollower, NeedsRestart, type Registration, type Service } from "cairn-client";

type Command = Record<"do" | "service" | "key" | "zone" | "namespace" | "kind", string> &
  Record<"count" | "ttl", number> & { check_port?: number; return_within?: number; avoid?: string[]; cached?: boolean };

const options = JSON.parse(process.argv[2] ?? "");
const clients: Cairn[] = [];
const crowd: Service[] = [];
let registration: Registration;
let service: Service;
let follower: ConfigFollower;

function connect(returnWithinMs = 300_000): Cairn {
  const client = new Cairn({ timeoutMs: options.seconds * 1000, clientName: options.name, returnWithinMs });
  clients.push(client);
  return client;
}

function apply({ items }: Config): NeedsRestart | undefined {
  if ("reject" in items) throw new Error(`bad value ${JSON.stringify(items.reject)}`);
  return "restart" in items ? new NeedsRestart(items.restart) : undefined;
}

const cairn = connect();
const commands: Record<string, (command: Command) => unknown> = {
  async register({ service, key, check_port: port }) {
    const checks = port ? [{ id: "open", tcp: {}, port, intervalMs: 1000, failingAfter: 1 }] : [];
    registration = await cairn.register({ service, id: key, address: "127.0.0.1", checks, ttlSeconds: 3 });
  },
  registered: () => registration.registered,
  drain: () => registration.drain("leaving"),
  async watch(command) {
    const cacheFile = command.cached ? `${options.cache}.list` : undefined;
    service = await cairn.watch(command.service, { onlyHealthy: false, cacheFile });
  },
  async watch_with_new_client(command) {
    await connect().watch(command.service);
  },
  async crowd({ service, key, count, ttl, return_within: seconds = 300 }) {
    for (let number = 0; number < count; number++) {
      const client = connect(seconds * 1000);
      await client.register({ service, id: `${key}-${number}`, address: "127.0.0.1", ttlSeconds: ttl });
      crowd.push(await client.watch(service));
    }
  },
  crowd_lists: () => ({
    fewest: Math.min(...crowd.map((each) => each.instances.length)),
    stale: crowd.filter((each) => each.stale).length,
  }),
  instances: () => ({ ids: service.instances.map((each) => each.id), stale: service.stale }),
  pick: ({ zone, avoid }) => Array.from({ length: 4000 }, () => service.pick({ fromZone: zone, avoid }).id),
  async follow({ namespace }) {
    follower = await cairn.followConfig(namespace, { id: "node", apply, cacheFile: options.cache });
  },
  set_health({ key }) {
    if (key) follower.setUnhealthy(key);
    else follower.setHealthy();
  },
  mark_failed() {
    process.exitCode = 1;
  },
  config() {
    const config = follower.current;
    const printed = [config, config.items, follower, cairn].map((each) => inspect(each) + JSON.stringify(each)).join();
    return { values: { ...config.items }, stale: follower.stale, secrets: config.secretKeys, printed };
  },
  get({ kind, key }) {
    const config = follower.current;
    if (kind === "int") return config.getInt(key, 7);
    if (kind === "float") return config.getFloat(key, 7);
    if (kind === "bool") return config.getBool(key, true);
    return kind === "seconds" ? config.getDurationMs(key, 7000) / 1000 : config.getJson(key, 7);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const command: Command = JSON.parse(line);
  try {
    console.log(JSON.stringify({ value: await commands[command.do]?.(command) }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error) }));
  }
}
await Promise.all(clients.map((client) => client.close()));
