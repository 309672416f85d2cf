// Registers an instance, watches its service, and follows a configuration. Ctrl-C or SIGTERM deregisters the instance.
const { Cairn } = require("cairn-client");

const USAGE = "usage: node service.js MEMBER[,MEMBER…] SERVICE ID ADDRESS:PORT [TENANT/ENVIRONMENT/APPLICATION]";
const LEVELS = ["debug", "info", "warn", "error"];

/** @param {import("cairn-client").TypedConfig} config */
function apply({ items, release, secretKeys }) {
  const { level = "info" } = items;
  if (!LEVELS.includes(level)) {
    const reason = `level ${level} is none of ${LEVELS.join(", ")}`;
    console.log(`rejected release ${release}: ${reason}`);
    throw new Error(reason);
  }
  const pairs = Object.entries(items).map(([key, value]) => `${key}=${secretKeys.includes(key) ? "(secret)" : value}`);
  console.log(`applied release ${release}: ${pairs.sort().join(" ")}`);
}

async function main() {
  const [endpoints, service, id, target, namespace] = process.argv.slice(2);
  const [, address, port] = /^\[?(.+?)\]?:(\d+)$/.exec(target ?? "") ?? [];
  if (!service || !address) throw new Error(USAGE);

  const cairn = new Cairn({ endpoints, onError: (error) => console.log(error.message) });
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => cairn.close());
  try {
    const me = await cairn.register({ service, id, address, port: Number(port), ttlSeconds: 6 });
    console.log(`registered ${id}`);
    for (const each of await cairn.discover(service)) console.log(`discovered ${each.id} at ${each.target}`);
    if (namespace) await cairn.followConfig(namespace, { id, apply });

    let before = new Set();
    for await (const instances of await cairn.watch(service, { onlyHealthy: true })) {
      const now = new Set(instances.map((each) => each.id));
      for (const each of instances) if (!before.has(each.id)) console.log(`there: ${each.id} at ${each.target}`);
      for (const gone of before) if (!now.has(gone)) console.log(`gone: ${gone}`);
      before = now;
    }
    await me.close();
    console.log(`deregistered ${id}`);
  } finally {
    await cairn.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
