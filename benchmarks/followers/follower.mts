// Follows a service with the Node library. benchmarks/width_rows/libraries.py describes its arguments and lines.
import { createInterface } from "node:readline";
import { Cairn, type Service } from "cairn-client";

const PICKS = 200_000;

async function printMarks(service: Service): Promise<void> {
  for await (const instances of service) console.log(instances[0]?.metadata.v);
}

function nanosecondsOfPick(service: Service, kind: string): number {
  const avoid = kind === "avoid" ? [1, 4].map((place) => service.instances[place]?.id ?? "") : [];
  const options = { avoid, fromZone: kind === "plain" ? "" : "z1" };
  service.pick(options);
  const began = performance.now();
  for (let pick = 0; pick < PICKS; pick++) service.pick(options);
  return ((performance.now() - began) * 1e6) / PICKS;
}

const [endpoints, name = "", cacheFile] = process.argv.slice(2);
const cairn = new Cairn({ endpoints });
const service = await cairn.watch(name, { cacheFile });
void printMarks(service);
for await (const line of createInterface({ input: process.stdin }))
  console.log(nanosecondsOfPick(service, line.split(" ")[0] ?? ""));
await cairn.close();
