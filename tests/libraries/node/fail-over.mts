// Clients with certificates and passwords, while members are killed. The variables hold root's certificate.
import assert from "node:assert/strict";
import { ask, cli, connect, endpoints, errors, ids, refuseLoud, reports, until } from "./support.mjs";

const { ANN_CERT, ANN_KEY, ROOT_PASSWORD } = process.env;
const NAMESPACE = "acme/test/web";
const asAnn = { certFile: ANN_CERT, keyFile: ANN_KEY };

// Registrations, watches and reports move to the next member. The password wins over ann's certificate.
const clients = [connect(), connect({ ...asAnn, user: `root:${ROOT_PASSWORD}` })];
await cli(`config set ${NAMESPACE} level info`);
const running = await Promise.all(
  clients.map(async (cairn, n) => ({
    me: await cairn.register({ service: "web", id: `w${n}`, address: "10.0.0.1", ttlSeconds: 3 }),
    web: await cairn.watch("web"),
    config: await cairn.followConfig(NAMESPACE, { id: `w${n}`, apply: refuseLoud }),
  })),
);
await clients[0].followConfig(NAMESPACE, { id: "w2" });
await cli(`config set ${NAMESPACE} level loud`);
const reported = async () => (await reports(NAMESPACE)).sort();
await until(reported, ["2 applied", "2 rejected too loud", "2 rejected too loud"]);
await ask("kill 0");
await until(reported, ["2 applied", "2 rejected too loud", "2 rejected too loud"]);
await until(() => running.every(({ web, config }) => web.connected && config.connected));
assert.ok(errors.some((message) => message.startsWith(`${endpoints[0]} does not answer`)));
await cli(`config set ${NAMESPACE} level debug`);
await cli("service register web 10.0.0.2:1 --id after");
await cli("service deregister web w0 w1");
await until(async () => ids((await cli("service discover web")).instances), ["after", "w0", "w1"]);
for (const { web, config } of running) {
  await until(() => [ids(web.instances), config.current.items.level], [["after", "w0", "w1"], "debug"]);
}
await Promise.all(running.map(({ me }) => me.close()));

// Without a quorum, a new watch gets the state of the last member.
await ask("kill 1");
await until(() => running[0]?.web.connected, false);
assert.ok(ids((await clients[0].watch("web")).instances).includes("after"));
await Promise.all(clients.map((cairn) => cairn.close()));
