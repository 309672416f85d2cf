// A grpc-js client calls real servers through cairn:///echo.
import assert from "node:assert/strict";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { registerResolver } from "cairn-client";
import { ask, connect, PATIENCE_MS, until } from "./support.mjs";

const PATH = "/test.Echo/Name";
const write = (text: string) => Buffer.from(text);
const read = (bytes: Buffer) => bytes.toString();
const cairn = connect();
registerResolver(cairn);
const servers: grpc.Server[] = [];
const clients: grpc.Client[] = [];

async function serve(id: string, tags: string[] = []) {
  const server = new grpc.Server();
  servers.push(server);
  const answer: grpc.handleUnaryCall<string, string> = (_, done) => done(null, id);
  server.register(PATH, answer, write, read, "unary");
  const number = await promisify(server.bindAsync).call(server, "127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  return cairn.register({ service: "echo", id, address: "127.0.0.1", ports: [{ name: "grpc", number }], tags });
}

/** Returns a function that makes six calls and says which servers have answered. */
function dial(target: string, options: grpc.ChannelOptions = {}) {
  const client = new grpc.Client(target, grpc.credentials.createInsecure(), options);
  clients.push(client);
  const call = () =>
    new Promise((resolve, reject) => {
      const deadline = Date.now() + PATIENCE_MS;
      client.makeUnaryRequest(PATH, write, read, "who", { deadline }, (error, id) =>
        error ? reject(error) : resolve(id),
      );
    });
  return async () => [...new Set(await Promise.all(Array.from({ length: 6 }, call)))].sort().join(" ");
}

assert.throws(() => dial("cairn://echo"), /three slashes/);
assert.throws(() => dial("cairn:///echo?color=blue"), /parameter color/);
const answering = dial("cairn:///echo");
await assert.rejects(answering(), { code: grpc.status.UNAVAILABLE, details: /no usable instance/ });
const a = await serve("a");
const b = await serve("b", ["blue"]);
await until(answering, "a b");
assert.equal(await dial("cairn:///echo?tag=blue&port=grpc")(), "b");
await assert.rejects(dial("cairn:///echo?port=http")(), { code: grpc.status.UNAVAILABLE });

const rarely = dial("cairn:///echo", { "grpc.client_idle_timeout_ms": 1000 });
await until(rarely, "a b");
await until(() => clients.at(-1)?.getChannel().getConnectivityState(false), grpc.connectivityState.IDLE);

await ask("kill 0");
await a.drain();
await until(answering, "b");
await serve("c");
await b.close();
await until(answering, "c");
await until(rarely, "c");
await ask("restart 0");

for (const client of clients) client.close();
for (const server of servers) server.forceShutdown();
await cairn.close();
