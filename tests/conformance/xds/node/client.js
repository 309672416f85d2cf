// The Node client of test_languages.py. xds_clients.py describes its input and output.
const readline = require("node:readline");
const grpc = require("@grpc/grpc-js");

require("@grpc/grpc-js-xds").register();

const clients = new Map();

function call(line) {
  const [id, target, method, key, seconds] = line.split(" ");
  if (!clients.has(target)) clients.set(target, new grpc.Client(target, grpc.credentials.createInsecure()));
  const metadata = new grpc.Metadata();
  metadata.set("cairn-key", key);
  const options = { deadline: Date.now() + 1000 * Number(seconds) };
  const print = (error, answer) => console.log(`${id} ${error?.code ?? 0} ${answer ?? JSON.stringify(error.details)}`);
  clients.get(target).makeUnaryRequest(`/${method}`, Buffer.from, String, "", metadata, options, print);
}

readline
  .createInterface({ input: process.stdin })
  .on("line", call)
  .on("close", () => process.exit());
