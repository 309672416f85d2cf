// usage: node provider.mjs PORT CERT_FILE KEY_FILE CONSOLE_URL
// Any name signs on with any password, as NAME@example.com. Only ann and cid are in the group `platform`.
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import Provider from "oidc-provider";

const [port, cert, key, consoleUrl] = process.argv.slice(2);
const provider = new Provider(`https://127.0.0.1:${port}`, {
  clients: [{ client_id: "cairn-console", token_endpoint_auth_method: "none", redirect_uris: [consoleUrl] }],
  claims: { email: ["email", "email_verified"], groups: ["groups"] },
  conformIdTokenClaims: false,
  clientBasedCORS: (_context, origin) => origin === new URL(consoleUrl).origin,
  findAccount: (_context, sub) => ({
    accountId: sub,
    claims: () => ({
      sub,
      email: `${sub}@example.com`,
      email_verified: true,
      groups: ["ann", "cid"].includes(sub) ? ["platform"] : [],
    }),
  }),
});
createServer({ cert: readFileSync(cert), key: readFileSync(key) }, provider.callback()).listen(port, "127.0.0.1");
