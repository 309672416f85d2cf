// A user that may only write service NAME and read its configuration. LOGIN has the options of its login.
import assert from "node:assert/strict";
import { status } from "@grpc/grpc-js";
import { cli, connect, errors, ids, reports, until } from "./support.mjs";

const { NAME = "", LOGIN = "" } = process.env;
const needs = (right: string) => ({ code: status.PERMISSION_DENIED, message: new RegExp(`needs ${right}`) });
const cairn = connect(JSON.parse(LOGIN));
await cairn.register({ service: NAME, id: "me", address: "10.0.0.1", ttlSeconds: 2 });
const service = await cairn.watch(NAME);
await cairn.followConfig(`acme/prod/${NAME}`, { id: "me" });
await until(() => reports(`acme/prod/${NAME}`), ["0 applied"]);
await assert.rejects(cairn.register({ service: "other", address: "10.0.0.1" }), needs("service write.*other"));
await assert.rejects(cairn.watch("other"), needs("service read.*other"));
await assert.rejects(cairn.followConfig("acme/prod/other"), needs("config read.*other"));

// A lost right ends a loop over a watch, but not a registration.
await cli(`user revoke-role ${NAME} ${NAME}`);
await assert.rejects(async () => {
  for await (const _ of service);
}, needs("service read"));
await until(() => ["read", "write"].every((action) => errors.join().includes(`needs service ${action}`)));
await cli(`service deregister ${NAME} me`);
await cli(`user grant-role ${NAME} ${NAME}`);
await until(async () => ids(await cairn.discover(NAME)), ["me"]);
await cairn.close();
