// Logs in with npm etcd3 over TLS: node logins.mjs SCENARIO HOST:PORT,… METRICS_URL CA_FILE CERT_FILE KEY_FILE
//
// The certificate names user ann. The first two members demand a certificate, and a third asks for none.
// The users ann and bob may use the keys below their names, and their passwords are their names.
// The program writes "kill N" or "restart N" to its parent and reads "done". Exit code 0 means that all checks held.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import grpc from "@grpc/grpc-js";
import { isBrokenCircuitError } from "cockatiel";
import { Etcd3, EtcdAuthenticationFailedError, EtcdPermissionDeniedError, isRecoverableError } from "etcd3";

const [scenario, members, metricsUrl, ...files] = process.argv.slice(2);
const hosts = members.split(",").map((member) => `https://${member}`);
const [rootCertificate, certChain, privateKey] = files.map((file) => readFileSync(file));
const nameless = { hosts: hosts.slice(2), credentials: { rootCertificate } };
const asAnn = { hosts: hosts.slice(0, 2), credentials: { rootCertificate, certChain, privateKey } };
const auth = { username: "bob", password: "bob" };
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** @param {string} line */
async function ask(line) {
  console.log(line);
  assert.equal((await answers.next()).value, "done");
}

/**
 * Repeats a put whose member or leader was lost. The parent ends the program if that never stops.
 * @param {Etcd3} client
 * @param {string} key
 */
async function put(client, key) {
  for (; ; await pause(50)) {
    try {
      return await client.put(key).value("").exec();
    } catch (error) {
      if (!(error instanceof Error && (isRecoverableError(error) || isBrokenCircuitError(error)))) throw error;
    }
  }
}

async function expiryAndFailOver() {
  await assert.rejects(put(new Etcd3(nameless), "bob/a"), /user name is empty/);
  const guessing = new Etcd3({ ...nameless, auth: { ...auth, password: "wrong" } });
  await assert.rejects(put(guessing, "bob/a"), EtcdAuthenticationFailedError);

  const byCertificate = new Etcd3(asAnn);
  const logins = [
    { name: "password", own: "bob/", foreign: "ann/", client: new Etcd3({ ...nameless, auth }) },
    { name: "certificate", own: "ann/", foreign: "bob/", client: byCertificate },
    { name: "both", own: "bob/", foreign: "ann/", client: new Etcd3({ ...asAnn, auth }) },
  ];
  /** @param {string} moment */
  async function checkRights(moment) {
    for (const { name, own, foreign, client } of logins) {
      await put(client, own + moment);
      await assert.rejects(put(client, foreign), EtcdPermissionDeniedError);
      console.log("ok:", name, moment);
    }
  }
  await checkRights("at first");
  while (!(await (await fetch(metricsUrl)).text()).includes("\ncairn_auth_tokens 0\n")) await pause(50);
  await checkRights("after the tokens expired");

  const seen = new Set();
  const watcher = await byCertificate.watch().prefix("ann/").create();
  watcher.on("put", ({ key }) => seen.add(key.toString()));
  for (const member of asAnn.hosts.keys()) {
    await ask(`kill ${member}`);
    await checkRights(`without member ${member}`);
    while (!seen.has(`ann/without member ${member}`)) await pause(50);
    await ask(`restart ${member}`);
  }
}

/** The client has bob's token but not his password, so it cannot hide a lost token behind a new login. */
async function restart() {
  const { token } = await new Etcd3(asAnn).auth.authenticate({ name: "bob", password: "bob" });
  const metadata = new grpc.Metadata();
  metadata.set("token", token);
  const credentials = grpc.credentials.createFromMetadataGenerator((_, done) => done(null, metadata));
  const client = new Etcd3({ ...asAnn, defaultCallOptions: { credentials } });
  await put(client, "bob/before");
  await ask("kill 0");
  await ask("restart 0");
  await put(client, "bob/after");
  await assert.rejects(put(client, "ann/after"), EtcdPermissionDeniedError);
}

await (scenario === "restart" ? restart() : expiryAndFailOver());
process.exit(0);
