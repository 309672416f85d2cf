// Runs eureka-js-client. Each line of input is a command, and gets one line of JSON as its answer.
const readline = require("node:readline");
const { Eureka } = require("eureka-js-client");

const client = new Eureka({
  instance: {
    app: "node",
    instanceId: "node:1",
    hostName: "host.test",
    ipAddr: "127.0.0.9",
    port: { $: 8080, "@enabled": true },
    vipAddress: "node",
    dataCenterInfo: { "@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", name: "MyOwn" },
    metadata: { team: "a&b" },
  },
  eureka: {
    serviceUrls: { default: process.argv.slice(2).map((url) => `${url}/apps/`) },
    heartbeatInterval: 300,
    registryFetchInterval: 300,
    requestRetryDelay: 50,
  },
  shouldUseDelta: process.env.USE_DELTA === "1",
  logger: { debug() {}, info() {}, warn: console.error, error: console.error },
});

client.start(async (error) => {
  if (error) throw error;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, app] = line.split(" ");
    if (command === "stop") await new Promise((resolve) => client.stop(resolve));
    const found = client.getInstancesByVipAddress(app);
    console.log(JSON.stringify(found.map((one) => `${one.ipAddr}:${one.port.$}`).sort()));
  }
});
