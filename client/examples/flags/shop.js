// GET /cart/USER,USER,… lists the users that have the flag `cart`. GET /health fails if `pool-size` is 0.
const { createServer } = require("node:http");
const { FlagdProvider } = require("@openfeature/flagd-provider");
const { OpenFeature } = require("@openfeature/server-sdk");

const flags = OpenFeature.getClient();

async function answer(request, response) {
  const users = request.url.startsWith("/cart/") ? request.url.slice("/cart/".length).split(",") : [];
  const values = await Promise.all(users.map((user) => flags.getBooleanValue("cart", false, { targetingKey: user })));
  response.statusCode = (await flags.getNumberValue("pool-size", 10)) > 0 ? 200 : 500;
  response.end(`${users.filter((_, place) => values[place]).join(",")}\n`);
}

const provider = new FlagdProvider({ resolverType: "in-process", offlineFlagSourcePath: "flags.json" });
OpenFeature.setProviderAndWait(provider).then(() => createServer(answer).listen(9100, "127.0.0.1"));
