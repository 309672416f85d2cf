// Logins by password and by token, at a TLS port that asks for no certificate. The variables hold root's password.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { status } from "@grpc/grpc-js";
import { cli, connect, endpoints, until } from "./support.mjs";

const { OTHER_CA, METRICS_URL = "" } = process.env;
const newToken = async () => (await cli("auth login")).token;

for (const [options, expected] of [
  [{ user: "" }, { code: status.UNAUTHENTICATED }],
  [{ token: "wrong" }, { code: status.UNAUTHENTICATED }],
  [{ tokenFile: "missing" }, { message: /token is unusable/ }],
] as const) {
  const refused = connect(options);
  await assert.rejects(refused.discover("web"), expected);
  await assert.rejects(refused.watch("web"), expected);
  await refused.close();
}

// The member's certificate names 127.0.0.1, but not localhost.
for (const [options, reason] of [
  [{ caFile: OTHER_CA }, /certificate/],
  [{ endpoints: endpoints[0]?.replace("127.0.0.1", "localhost") }, /altnames/],
] as const) {
  const wary = connect({ ...options, timeoutMs: 500 });
  await until(() => wary.discover("web").catch((error) => reason.test(error.message) || error.message));
  await wary.close();
}

// A token can expire before its first use, so these calls are repeated with a new token.
const byToken = connect({ tokenFile: "token" });
async function discoverByTokenFile() {
  writeFileSync("token", `${await newToken()}\n`);
  return byToken.discover("web");
}
await until(discoverByTokenFile, []);

const byPassword = connect();
assert.deepEqual(await byPassword.discover("web"), []);
await until(async () => (await (await fetch(METRICS_URL)).text()).includes("\ncairn_auth_tokens 0\n"));
await assert.rejects(byToken.discover("web"), { code: status.UNAUTHENTICATED });
assert.deepEqual(await byPassword.discover("web"), []);
await until(discoverByTokenFile, []);
await Promise.all([byPassword.close(), byToken.close()]);
