import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { checkServerIdentity } from "node:tls";
import * as grpc from "@grpc/grpc-js";
import { CairnError, messageOf, toCairnError } from "./errors.js";
import { proxyFor } from "./proxy.js";
import type { Endpoint, TlsFiles } from "./settings.js";
import { closingItsSockets } from "./sockets.js";
import { api, type Method } from "./wire.js";

const CHANNEL_OPTIONS: grpc.ChannelOptions = {
  // Pings reveal a machine that died without closing its connections.
  "grpc.keepalive_time_ms": 8_000,
  "grpc.max_receive_message_length": -1,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_retries": 0,
};

function metadataOf(token: string, needsLeader: boolean): grpc.Metadata {
  const metadata = new grpc.Metadata();
  if (token) metadata.set("token", token);
  if (needsLeader) metadata.set("hasleader", "true");
  return metadata;
}

/** The connection to one member. */
export class Member {
  #client: grpc.Client | undefined;
  #openedAt = 0;

  constructor(
    readonly endpoint: Endpoint,
    private readonly files: TlsFiles,
    private readonly timeoutMs: number,
  ) {}

  call<Response>(
    method: Method<Response>,
    request: object,
    token: string,
    timeoutMs: number,
    needsQuorum = false,
  ): Promise<Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    const metadata = metadataOf(token, needsQuorum);
    if (needsQuorum) metadata.set("cairn-linearizable", "true");
    return new Promise((resolve, reject) => {
      this.#connect().makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        { deadline: Date.now() + timeoutMs },
        (error, response) => (error ? reject(toCairnError(error)) : resolve(response as Response)),
      );
    });
  }

  /** With `needsLeader`, a member that is cut off from its cluster ends the stream instead of staying silent. */
  stream<Response>(method: Method<Response>, request: object, token: string, needsLeader: boolean) {
    const metadata = metadataOf(token, needsLeader);
    const { path, requestSerialize, responseDeserialize } = method;
    return this.#connect().makeServerStreamRequest(path, requestSerialize, responseDeserialize, request, metadata);
  }

  /** AuthStatus needs no login, so every client can test a member with it. */
  serves(): Promise<boolean> {
    return this.call(api.authStatus, {}, "", this.timeoutMs, true).then(
      () => true,
      () => false,
    );
  }

  get lacksCertificate(): boolean {
    return this.endpoint.tls && !this.files.certFile;
  }

  get isConnected(): boolean {
    return this.#client?.getChannel().getConnectivityState(false) === grpc.connectivityState.READY;
  }

  /**
   * Drops a broken connection, so that the next attempt connects at once and reads the TLS files again. A handshake
   * may take longer than one attempt, so it gets the client's whole timeout.
   */
  resetIfBroken(): void {
    const state = this.#client?.getChannel().getConnectivityState(false);
    const isYoung = performance.now() - this.#openedAt < this.timeoutMs;
    if (!this.isConnected && !(state === grpc.connectivityState.CONNECTING && isYoung)) this.close();
  }

  close(): void {
    const client = this.#client;
    this.#client = undefined;
    // grpc-js passes an IP address to a new channel through setImmediate, even if the channel is closed by then.
    // The closed channel would then connect, and nothing could end that connection.
    if (client) setImmediate(() => client.close());
  }

  #connect(): grpc.Client {
    if (this.#client) return this.#client;
    const { address, host, tls } = this.endpoint;
    // TLS forbids an IP address as the server's name. The certificate is still checked against `host`.
    const name = tls && isIP(host) ? { "grpc.ssl_target_name_override": "cairn.invalid" } : {};
    const proxy = { "grpc.enable_http_proxy": proxyFor(this.endpoint) ? 1 : 0 };
    // On a thin link, the answer to a ping waits behind other answers.
    const ping = { "grpc.keepalive_timeout_ms": Math.min(Math.max(Math.round(this.timeoutMs / 2), 5_000), 60_000) };
    const options = { ...CHANNEL_OPTIONS, ...name, ...proxy, ...ping };
    this.#client = new grpc.Client(`dns:${address}`, closingItsSockets(this.#credentials()), options);
    this.#openedAt = performance.now();
    return this.#client;
  }

  #credentials(): grpc.ChannelCredentials {
    if (!this.endpoint.tls) return grpc.credentials.createInsecure();
    const read = (file: string) => (file ? readFileSync(file) : null);
    try {
      return grpc.credentials.createSsl(read(this.files.caFile), read(this.files.keyFile), read(this.files.certFile), {
        checkServerIdentity: (_, certificate) => checkServerIdentity(this.endpoint.host, certificate),
      });
    } catch (error) {
      // The failure counts as transient, because the files may be in the middle of a renewal.
      throw new CairnError(grpc.status.UNAVAILABLE, `the client's TLS files are unusable: ${messageOf(error)}`);
    }
  }
}
