import { status } from "@grpc/grpc-js";

/** A failure of the library or a refusal by the cluster. `code` is a gRPC status code. */
export class CairnError extends Error {
  override readonly name = "CairnError";

  constructor(
    readonly code: status,
    message: string,
  ) {
    super(message);
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function toCairnError(error: unknown): CairnError {
  if (error instanceof CairnError) return error;
  const { code, details } = Object(error);
  const isOfGrpc = typeof code === "number" && typeof details === "string";
  return isOfGrpc ? new CairnError(code, details) : new CairnError(status.UNKNOWN, messageOf(error));
}

export function closedError(): CairnError {
  return new CairnError(status.CANCELLED, "the client, watch or registration is closed");
}

const TRANSIENT = [
  status.UNAVAILABLE,
  status.DEADLINE_EXCEEDED,
  status.CANCELLED,
  status.INTERNAL,
  status.RESOURCE_EXHAUSTED,
];

/** True if another member, or a later attempt, may succeed. */
export function isTransient(error: CairnError): boolean {
  if (error.message.startsWith("etcdserver: mvcc: database space exceeded")) return false;
  return TRANSIENT.includes(error.code) || error.message.startsWith("etcdserver: rpc not supported for learner");
}

/** True if the member asks for a new login. A stream whose login ends has one of these texts with UNAVAILABLE. */
export function refusesLogin(error: CairnError): boolean {
  const texts = /^etcdserver: (invalid auth token|user name is empty|revision of auth store is old)/;
  return error.code === status.UNAUTHENTICATED || texts.test(error.message);
}
