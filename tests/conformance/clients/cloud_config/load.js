// Loads a configuration with the options in the first argument, and prints what the client makes of it.
const client = require("cloud-config-client");

client.load(JSON.parse(process.argv[2])).then(
  (config) => console.log(JSON.stringify({ port: config.get("server.port"), object: config.toObject() })),
  (error) => console.log(JSON.stringify({ error: error.message })),
);
