// What users of npm consul do: node consul_client.js PORT PORT PORT (of each member's Consul door).
const assert = require("node:assert");
const { once } = require("node:events");
const Consul = require("consul");

const members = process.argv.slice(2).map((port) => new Consul({ host: "127.0.0.1", port: Number(port) }));
const [consul, second, third] = members;

async function services() {
  await consul.agent.service.register({
    name: "api", id: "api-1", address: "10.0.0.1", port: 80, tags: ["blue"], meta: { team: "shop" },
    check: { ttl: "60s", name: "alive" },
  });
  assert.deepStrictEqual(await second.health.service({ service: "api", passing: true }), []);
  await consul.agent.check.pass({ id: "service:api-1", note: "fine" });
  const [entry] = await second.health.service({ service: "api", passing: true });
  assert.strictEqual(entry.Service.Port, 80);
  assert.strictEqual(entry.Service.Meta.team, "shop");
  assert.strictEqual(entry.Checks[0].Name, "alive");
  assert.deepStrictEqual((await third.catalog.service.list()).api, ["blue"]);
  assert.strictEqual((await third.catalog.service.nodes("api"))[0].ServiceAddress, "10.0.0.1");
  assert.strictEqual((await consul.agent.services())["api-1"].Service, "api");
  assert.strictEqual((await consul.agent.check.list())["service:api-1"].Status, "passing");
  await consul.agent.service.maintenance({ id: "api-1", enable: true, reason: "update" });
  assert.strictEqual((await second.health.checks("api"))[0].Status, "critical");
  await consul.agent.service.maintenance({ id: "api-1", enable: false });
  await consul.agent.service.deregister("api-1");
  assert.deepStrictEqual(await third.catalog.service.nodes("api"), []);
}

async function watch() {
  const watching = second.watch({ method: second.health.service, options: { service: "watched", wait: "30s" } });
  const errors = [];
  watching.on("error", (error) => errors.push(error));
  const [none] = await once(watching, "change");
  assert.deepStrictEqual(none, []);
  for (let i = 1; i <= 3; i++) {
    const changed = once(watching, "change");
    await consul.agent.service.register({ name: "watched", id: `w-${i}` });
    const [entries] = await changed;
    assert.strictEqual(entries.length, i);
  }
  watching.end();
  assert.deepStrictEqual(errors, []);
  for (let i = 1; i <= 3; i++) await consul.agent.service.deregister(`w-${i}`);
}

// This client gives undefined where the answer is false.
async function keys() {
  assert.strictEqual(await consul.kv.get("node/none"), undefined);
  assert.strictEqual(await consul.kv.set({ key: "node/a", value: "one", flags: 7 }), true);
  assert.strictEqual(await consul.kv.set("node/b/c", "two"), true);
  const found = await second.kv.get("node/a");
  assert.strictEqual(found.Value, "one");
  assert.strictEqual(found.Flags, 7);
  assert.strictEqual((await second.kv.get({ key: "node/a", raw: true })).toString(), "one");
  assert.deepStrictEqual((await third.kv.get({ key: "node/", recurse: true })).map((entry) => entry.Key), ["node/a", "node/b/c"]);
  assert.deepStrictEqual(await third.kv.keys({ key: "node/", separator: "/" }), ["node/a", "node/b/"]);
  assert.ok(!(await consul.kv.set({ key: "node/a", value: "x", cas: "1" })));
  assert.strictEqual(await consul.kv.set({ key: "node/a", value: "1", cas: String(found.ModifyIndex) }), true);
  assert.strictEqual(await consul.kv.del({ key: "node/", recurse: true }), true);
  await assert.rejects(second.kv.keys("node/"), /not found/);
}

async function watchKey() {
  const watching = third.watch({ method: third.kv.get, options: { key: "node/watched", wait: "30s" } });
  const errors = [];
  watching.on("error", (error) => errors.push(error));
  assert.deepStrictEqual((await once(watching, "change"))[0], undefined);
  for (const value of ["1", "2", "3"]) {
    const changed = once(watching, "change");
    await consul.kv.set("node/watched", value);
    assert.strictEqual((await changed)[0].Value, value);
  }
  const changed = once(watching, "change");
  await second.kv.del("node/watched");
  assert.deepStrictEqual((await changed)[0], undefined);
  watching.end();
  assert.deepStrictEqual(errors, []);
}

async function locks() {
  const { ID: first } = await consul.session.create({ name: "first", ttl: "30s", lockdelay: "15s" });
  const { ID: other } = await second.session.create({ behavior: "delete" });
  assert.strictEqual((await third.session.info(first)).TTL, "30s");
  assert.ok((await third.session.list()).some((session) => session.ID === other));
  assert.ok((await third.session.node("127.0.0.1")).some((session) => session.ID === other));
  assert.strictEqual((await second.session.renew(first))[0].Name, "first");
  assert.strictEqual(await consul.kv.set({ key: "node/lock", value: "1", acquire: first }), true);
  assert.ok(!(await second.kv.set({ key: "node/lock", value: "2", acquire: other })));
  assert.strictEqual((await third.kv.get("node/lock")).Session, first);
  await consul.session.destroy(first);
  assert.strictEqual((await third.kv.get("node/lock")).Session, undefined);
  assert.ok(!(await second.kv.set({ key: "node/lock", value: "2", acquire: other }))); // the lock-delay
  assert.strictEqual(await second.kv.set({ key: "node/free", value: "2", acquire: other }), true);
  await second.session.destroy(other);
  assert.strictEqual(await third.kv.get("node/free"), undefined);
  await consul.kv.del("node/lock");
}

async function transactions() {
  const value = Buffer.from("1").toString("base64");
  const { Results } = await second.transaction.create([
    { KV: { Verb: "set", Key: "node/t", Value: value } },
    { KV: { Verb: "get", Key: "node/t" } },
  ]);
  assert.strictEqual(Results[1].KV.Value, value);
  await assert.rejects(second.transaction.create([
    { KV: { Verb: "delete", Key: "node/t" } },
    { KV: { Verb: "check-index", Key: "node/t", Index: 1 } },
  ]), (error) => error.statusCode === 409);
  assert.strictEqual((await third.kv.get("node/t")).Value, "1");
  await consul.kv.del("node/t");
}

async function status() {
  const peers = await consul.status.peers();
  assert.strictEqual(peers.length, 3);
  assert.ok(peers.includes(await consul.status.leader()));
  assert.strictEqual((await consul.agent.self()).Config.Datacenter, "dc1");
  assert.strictEqual((await consul.agent.members()).length, 3);
  assert.deepStrictEqual(await consul.event.list(), []);
  await assert.rejects(consul.event.fire("deploy"), /events are not served/);
  await assert.rejects(consul.catalog.service.nodes({ service: "api", dc: "elsewhere" }), /No path to datacenter/);
}

(async () => {
  for (const part of [services, watch, keys, watchKey, locks, transactions, status]) {
    await part();
    console.log(`${part.name}: all well`);
  }
})();
