// Cache files, a frozen member, and a cluster whose only member goes away.
import assert from "node:assert/strict";
import { once } from "node:events";
import { statSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { status } from "@grpc/grpc-js";
import { ask, cli, connect, endpoints, errors, ids, refuseLoud, reports, until } from "./support.mjs";

const NAMESPACE = "acme/test/outage";
const following = { id: "me", apply: refuseLoud, cacheFile: "config.json" };
await cli(`config set ${NAMESPACE} level info`);
await cli("service register db 10.0.0.1:1 --id d1");

const first = connect();
const db = await first.watch("db", { cacheFile: "db.json" });
await first.followConfig(NAMESPACE, following);
await cli(`config set ${NAMESPACE} level loud`);
await until(() => reports(NAMESPACE), ["2 rejected too loud"]);
await ask("kill 0");
await until(() => db.connected, false);
assert.equal(db.pick().target, "10.0.0.1:1");
await first.close();
assert.equal(statSync("config.json").mode & 0o777, 0o600);

const impatient = connect({ timeoutMs: 200 });
writeFileSync("torn.json", '{"format');
await assert.rejects(impatient.discover("db"), { code: status.UNAVAILABLE });
await assert.rejects(impatient.watch("db", { cacheFile: "torn.json" }), { code: status.UNAVAILABLE });
await assert.rejects(impatient.watch("other", { cacheFile: "db.json" }), { code: status.UNAVAILABLE });
assert.equal(errors.filter((message) => message.includes("cannot be used")).length, 2);
const cached = await impatient.watch("db", { cacheFile: "db.json" });
const config = await impatient.followConfig(NAMESPACE, following);
assert.deepEqual([ids(cached.instances), cached.connected, config.current.items], [["d1"], false, { level: "info" }]);

await ask("restart 0");
// The cache file also stands in for a first configuration that is rejected.
const patient = connect();
assert.equal((await patient.followConfig(NAMESPACE, following)).current.release, 1);
await patient.close();
await cli("service register db 10.0.0.2:1 --id d2");
await cli(`config set ${NAMESPACE} level debug`);
await until(() => [ids(cached.instances), cached.connected, config.current.release], [["d1", "d2"], true, 3]);
await impatient.close();

// A watch leaves a member that accepts the connection and then says nothing.
const frozen = createServer((socket) => socket.unref()).listen(0, "127.0.0.1");
await once(frozen, "listening");
const wary = connect({
  endpoints: [`127.0.0.1:${(frozen.address() as AddressInfo).port}`, ...endpoints],
  timeoutMs: 500,
});
const moved = await wary.watch("db", { cacheFile: "db.json" });
await until(() => moved.connected);
await wary.close();
frozen.close();
