// Writes the API's messages to dist/schema.json, so that the package needs neither protoc nor .proto files.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

const root = new protobuf.Root();
root.resolvePath = (_, name) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
root.loadSync(["proto/cairn/v1/registry.proto", "proto/cairn/v1/config.proto", "proto/etcd/auth.proto"]);
writeFileSync(new URL("dist/schema.json", import.meta.url), JSON.stringify(root));
