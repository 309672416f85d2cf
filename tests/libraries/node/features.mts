// Registering, picking, configurations and bad input, against one member.
import assert from "node:assert/strict";
import { status } from "@grpc/grpc-js";
import type { PickOptions } from "cairn-client";
import { cli, connect, errors, ids, refuseLoud, reports, until } from "./support.mjs";

const cairn = connect();

for (const options of [
  { endpoints: "ftp://a" },
  { endpoints: "a:0" },
  { endpoints: [] },
  { user: "ann" },
  { user: "ann:x", token: "t" },
  { certFile: "only.crt" },
  { timeoutMs: 0 },
]) {
  assert.throws(() => connect(options), { name: "CairnError", code: status.INVALID_ARGUMENT });
}
await assert.rejects(cairn.register({ service: "", address: "a" }), { code: status.INVALID_ARGUMENT });
await assert.rejects(cairn.watch(""), { code: status.INVALID_ARGUMENT });
await assert.rejects(cairn.followConfig("no namespace"), { code: status.INVALID_ARGUMENT });

// Picks follow health, priority, weight and zone.
const shop = await cairn.watch("shop", { onlyHealthy: false });
assert.throws(() => shop.pick(), { code: status.UNAVAILABLE });
const base = { service: "shop", address: "::1", port: 80, ttlSeconds: 0 };
const a = await cairn.register({ ...base, id: "a", weight: 3, zone: "north", tags: ["blue"], metadata: { k: "v" } });
const b = await cairn.register({ ...base, id: "b", zone: "south" });
await cairn.register({ ...base, id: "spare", priority: 1 });
await cairn.register({ ...base, id: "unready", state: "starting" });
await cairn.register({ ...base, id: "zero", weight: 0, priority: 1 });
await until(() => ids(shop.instances), ["a", "b", "spare", "unready", "zero"]);
const picks = (options?: PickOptions) => Array.from({ length: 4 }, () => shop.pick(options).id).join(" ");
assert.equal(picks(), "a a b a");
assert.equal(picks({ fromZone: "south" }), "b b b b");
assert.equal(picks({ avoid: ["a", "b"] }), "spare spare spare spare");
assert.equal(shop.pick({ avoid: ["a", "b", "spare"] }).id, "zero");
assert.equal(shop.pick().target, "[::1]:80");
assert.deepEqual(ids(await cairn.discover("shop", { tags: ["blue"], metadata: { k: "v" } })), ["a"]);
assert.deepEqual(ids(await cairn.discover("shop")), ["a", "b", "spare", "zero"]);
assert.deepEqual(await cairn.discover("shop", { namespace: "other" }), []);
await a.setState("critical", `disk\n${"ä".repeat(2000)}`);
await b.drain("leaving");
await until(picks, "spare spare spare spare");
assert.equal(shop.instances[0]?.note, `disk ${"ä".repeat(509)}`);
await a.close();
await assert.rejects(a.setState("passing"), { code: status.CANCELLED });
await until(() => shop.instances[0]?.id, "b");

// A lost instance comes back, and still drains.
const lost = await cairn.register({ service: "lost", address: "10.0.0.1", port: 1, ttlSeconds: 2 });
await lost.drain();
await cli(`service deregister lost ${lost.id}`);
await until(async () => (await cairn.discover("lost", { onlyHealthy: false }))[0]?.state, "draining");

// Members run the checks of a registration.
const port = Number(process.env.CLOSED_PORT);
const checks = [{ id: "open", tcp: {}, intervalMs: 1000, failingAfter: 1 }];
await cairn.register({ service: "checked", address: "127.0.0.1", port, checks });
await until(async () => (await cairn.discover("checked", { onlyHealthy: false }))[0]?.state, "critical");

// A full state above 1 MiB arrives in parts, and is shown whole.
const metadata = Object.fromEntries(Array.from({ length: 64 }, (_, key) => [key, "x".repeat(1024)]));
await Promise.all(
  Array.from({ length: 40 }, (_, n) => cairn.register({ ...base, service: "big", id: `${n}`, metadata })),
);
assert.equal((await cairn.watch("big")).instances.length, 40);

// A follower starts before the first release, and sees additions, rejections and removals.
const config = await cairn.followConfig("acme/test/shop", { id: "me", apply: async (next) => refuseLoud(next) });
assert.deepEqual([config.current.release, config.current.items], [0, {}]);
const releases: number[] = [];
const loop = (async () => {
  for await (const { release } of config) releases.push(release);
})();
await cli("config set acme/test/shop level info");
await until(() => reports("acme/test/shop"), ["1 applied"]);
await cli("config set acme/test/shop level loud");
await until(() => reports("acme/test/shop"), ["2 rejected too loud"]);
assert.deepEqual(config.current.items, { level: "info" });
await cli("config remove acme/test/shop level");
await until(() => config.current.items, {});
await config.close();
await loop;
assert.deepEqual(releases, [0, 1, 3]);

// A service that fails at its start still makes the guard abort the rollout.
await cli("config set acme/test/shop level loud --draft next");
await cli("config rollout start acme/test/shop next --step label:canary=yes --max-rejected 0");
const canary = { id: "canary", labels: { canary: "yes" }, apply: refuseLoud };
await assert.rejects(cairn.followConfig("acme/test/shop", canary), { code: status.FAILED_PRECONDITION });
await until(async () => (await cli("config describe acme/test/shop")).summary.rolling_out, false);

await cairn.close();
assert.deepEqual((await cli("service list")).services, []);
await assert.rejects(cairn.discover("shop"), { code: status.CANCELLED });
assert.deepEqual(errors, ["configuration acme/test/shop does not exist: check its name, or publish a release"]);
