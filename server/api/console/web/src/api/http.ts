// Calls the member that served the page.
import { Store } from "../store";
import { plainError } from "./plain_errors";
import { storedToken, storeToken } from "./stored_login";

/** With the default election timeout, a member answers within 7 s, if only with an error. */
const TIMEOUT_MS = 10_000;
const PROBE_TIMEOUT_MS = 3000;

export class ApiError extends Error {
  /** `status` is the HTTP status, or 0 if the member did not answer. */
  constructor(
    readonly status: number,
    /** As the member has written it. */
    readonly original: string,
  ) {
    super(plainError(original));
  }

  /** etcd's gateway reports a missing login with status 400. */
  get needsLogin(): boolean {
    return this.status === 401 || this.original.endsWith("user name is empty");
  }

  /** The user is logged in, but lacks a right. */
  get lacksRight(): boolean {
    return this.status === 403;
  }

  get refused(): boolean {
    return this.needsLogin || this.lacksRight;
  }
}

export const token = new Store(storedToken());
token.subscribe(() => storeToken(token.value));

export const reachable = new Store(true);

function unreachable(): ApiError {
  reachable.set(false);
  return new ApiError(0, `The member at ${location.host} does not answer.`);
}

/** renewal.ts fills this in. It calls the member itself, so this file cannot import it. */
export const renewer = {
  beforeCall: async () => {},
  /** Returns true if there is a newer token of the same login. */
  afterRefusal: async (_sent: string) => false,
};

function send(path: string, body: object, signal: AbortSignal, sent: string): Promise<Response> {
  // X-Requested-With keeps the browser from opening its own login dialog.
  const headers = { "Content-Type": "application/json", "X-Requested-With": "cairn-console" };
  return fetch(path, {
    method: "POST",
    headers: sent ? { ...headers, Authorization: `Bearer ${sent}` } : headers,
    body: JSON.stringify(body),
    signal,
  });
}

async function post(path: string, body: object, signal: AbortSignal, hasLogin = true): Promise<Response> {
  let sent = hasLogin ? token.value : "";
  let response = await send(path, body, signal, sent);
  if (response.status === 401 && sent && (await renewer.afterRefusal(sent))) {
    sent = token.value;
    response = await send(path, body, signal, sent);
  }
  reachable.set(true);
  if (response.ok) return response;
  if (response.status === 401 && sent === token.value) token.set("");
  const text = await response.text();
  const isJson = response.headers.get("Content-Type")?.includes("json");
  const error = isJson ? JSON.parse(text) : {};
  throw new ApiError(response.status, error.message ?? error.error?.message ?? text);
}

/** Tells a member that waits for a quorum from one that is lost. /version needs neither a quorum nor a login. */
function explainTimeout(): Promise<ApiError> {
  return fetch("/version", { cache: "no-store", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }).then(() => {
    reachable.set(true);
    return new ApiError(504, "The call has timed out. The cluster may be overloaded or without a quorum.");
  }, unreachable);
}

export async function call<T = unknown>(path: string, body: object = {}, { hasLogin = true } = {}): Promise<T> {
  if (hasLogin) await renewer.beforeCall();
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await (await post(path, body, timeout, hasLogin)).json();
  } catch (error) {
    if (error instanceof ApiError) throw error;
    throw timeout.aborted ? await explainTimeout() : unreachable();
  }
}

/** Yields the results of one of the gateway's streams. The stream ends with an error, or when `signal` aborts it. */
export async function* stream<T>(path: string, body: object, signal: AbortSignal): AsyncGenerator<T> {
  const connection = new AbortController();
  signal.addEventListener("abort", () => connection.abort());
  // A member that hangs keeps its streams open, so a call that times out ends them.
  const unsubscribe = reachable.subscribe(() => reachable.value || connection.abort());
  try {
    const reader = (await post(path, body, connection.signal)).body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
      const lines = (rest + part.value).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines.filter(Boolean)) {
        const { result, error } = JSON.parse(line);
        if (error) throw new ApiError(503, error.message);
        yield result;
      }
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof ApiError ? error : unreachable();
  } finally {
    unsubscribe();
  }
  throw new ApiError(503, "The member ended the stream.");
}
