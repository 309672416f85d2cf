// Exits with an error if the application's flagd library cannot use the file of flags.
const { readFileSync } = require("node:fs");
const { FlagdCore } = require("@openfeature/flagd-core");

try {
  new FlagdCore().setConfigurations(readFileSync(process.argv[2], "utf8"));
} catch (error) {
  console.error(`${error.message} ${error.cause?.message ?? ""}`);
  process.exitCode = 1;
}
