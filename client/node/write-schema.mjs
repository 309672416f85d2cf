// Writes the API's messages to FOLDER/schema.json, so that the package needs neither protoc nor .proto files.
// usage: node write-schema.mjs FOLDER
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

const root = new protobuf.Root();
root.resolvePath = (_, name) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
root.loadSync(["proto/cairn/v1/registry.proto", "proto/cairn/v1/config.proto", "proto/etcd/auth.proto"]);
writeFileSync(`${process.argv[2]}/schema.json`, JSON.stringify(root));
