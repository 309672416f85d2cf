import type { Socket } from "node:net";
import type { ChannelCredentials, experimental } from "@grpc/grpc-js";
import { closedError } from "./errors.js";

/** A connector serves one address of one channel. It makes one attempt at a time, and ends with the channel. */
function owningSockets(connector: experimental.SecureConnector): experimental.SecureConnector {
  /** `inner` carries HTTP/2. With TLS, it exists only after the handshake. */
  let latest: { readonly tcp: Socket; inner?: Socket } | undefined;
  let isDestroyed = false;
  // A connection on which the member has answered may still have calls. grpc-js closes it after their end.
  const endUnanswered = () => {
    if (!latest?.inner?.bytesRead) latest?.tcp.destroy();
  };
  return {
    getCallCredentials: () => connector.getCallCredentials(),
    waitForReady: () => (isDestroyed ? Promise.reject(closedError()) : connector.waitForReady()),
    async connect(tcp) {
      if (isDestroyed) throw closedError(); // grpc-js then destroys the socket.
      endUnanswered();
      const attempt: typeof latest = { tcp };
      latest = attempt;
      const result = await connector.connect(tcp);
      attempt.inner = result.socket;
      return result;
    },
    destroy() {
      isDestroyed = true;
      endUnanswered();
      connector.destroy();
    },
  };
}

/**
 * Makes the sockets of a channel end with it. grpc-js leaves a socket open if its handshake hangs or is refused late.
 * After a failed attempt, it also connects once more, even if the channel is closed by then.
 * The credentials are the only part of a channel that sees its sockets.
 */
export function closingItsSockets(credentials: ChannelCredentials): ChannelCredentials {
  const create = credentials._createSecureConnector;
  credentials._createSecureConnector = (...parameters) => owningSockets(create.apply(credentials, parameters));
  return credentials;
}
