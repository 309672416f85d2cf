// Keys and leases through etcd's JSON gateway. The gateway sends bytes as base64 and omits fields with default values.
import { type Bytes, prefixEnd } from "../bytes";
import { ApiError, call, stream } from "./http";

interface WireKey {
  key: string;
  value?: string;
  mod_revision: string;
  version?: string;
  lease?: string;
}

interface RangeResponse {
  header: { revision: string };
  kvs?: WireKey[];
  count?: string;
  more?: boolean;
}

export interface KeyValue {
  key: Bytes;
  value: Bytes;
  revision: string;
  version: number;
  lease?: string;
}

function decode(kv: WireKey): KeyValue {
  const lease = kv.lease === "0" ? undefined : kv.lease;
  return {
    key: atob(kv.key),
    value: atob(kv.value ?? ""),
    revision: kv.mod_revision,
    version: Number(kv.version),
    lease,
  };
}

/** Returns the range from `from` to the end of the prefix. */
export function prefixRange(prefix: Bytes, from = prefix) {
  return { key: btoa(from || "\0"), range_end: btoa(prefixEnd(prefix)) };
}

/** The result's `revision` is the store's. */
export async function readKey(key: Bytes, at?: string): Promise<{ kv?: KeyValue; revision: string }> {
  const { kvs, header } = await call<RangeResponse>("/v3/kv/range", { key: btoa(key), revision: at });
  return { kv: kvs?.map(decode)[0], revision: header.revision };
}

/** A key, or a folder: all keys that share a prefix up to the next slash. */
export interface Entry {
  key: Bytes;
  /** Set for a folder. */
  keys?: number;
  /** Set for a key. */
  kv?: KeyValue;
  /** Set for a key unless the page's values are too large. */
  value?: Bytes;
}

const FEW_KEYS = 10;
const BATCH_VALUES = 10;
const MAX_VALUE_BYTES = 256 << 10;

/** A value's size is unknown until it is read. So the batches start with one value, and grow while values are small. */
async function addValues(entries: Entry[], revision: string): Promise<void> {
  const waiting = entries.filter((entry) => entry.kv);
  for (let bytes = 0, batchValues = 1; waiting.length && bytes < MAX_VALUE_BYTES; ) {
    const batch = waiting.splice(0, batchValues);
    const success = batch.map((entry) => ({ request_range: { key: btoa(entry.key), revision } }));
    const { responses } = await call<{ responses: { response_range: RangeResponse }[] }>("/v3/kv/txn", { success });
    batch.forEach((entry, at) => {
      entry.value = atob(responses[at]?.response_range.kvs?.[0]?.value ?? "");
      bytes += entry.value.length;
    });
    const largest = Math.max(...batch.map((entry) => entry.value?.length ?? 0));
    batchValues = Math.min(BATCH_VALUES, 2 * batchValues, Math.ceil((MAX_VALUE_BYTES - bytes) / largest));
  }
}

/**
 * Returns one page of the entries below a prefix, all at one revision. `total` counts the keys from `start` on.
 * A large folder is skipped, not read. Its size is the difference between the counts before and after it.
 */
export async function listKeys(prefix: Bytes, start: Bytes, limit: number) {
  const entries: Entry[] = [];
  let revision: string | undefined;
  let total: number | undefined;
  let from: Bytes | undefined = start || prefix;
  let next: Bytes | undefined;
  let folder: { entry: Entry; keysFromStart: number } | undefined;
  const closeFolder = (keysLeft: number) => {
    if (folder) folder.entry.keys = folder.keysFromStart - keysLeft;
    folder = undefined;
  };

  let batchKeys = limit + 1;
  while (from !== undefined && next === undefined) {
    const request: object = { ...prefixRange(prefix, from), limit: batchKeys, keys_only: true, revision };
    const batch = await call<RangeResponse>("/v3/kv/range", request);
    revision ??= batch.header.revision;
    let keysLeft = Number(batch.count ?? 0);
    total ??= keysLeft;
    for (const kv of (batch.kvs ?? []).map(decode)) {
      if (!folder || !kv.key.startsWith(folder.entry.key)) {
        closeFolder(keysLeft);
        if (entries.length === limit) {
          next = kv.key;
          break;
        }
        const slash = kv.key.indexOf("/", prefix.length);
        const entry = slash < 0 ? { key: kv.key, kv } : { key: kv.key.slice(0, slash + 1) };
        entries.push(entry);
        if (slash >= 0) folder = { entry, keysFromStart: keysLeft };
        from = slash < 0 ? `${kv.key}\0` : prefixEnd(entry.key);
      }
      keysLeft--;
    }
    if (!batch.more) from = undefined;
    // After a large folder, another one is likely.
    batchKeys = folder ? FEW_KEYS : limit + 1;
  }
  closeFolder(0);
  await addValues(entries, revision ?? "0");
  return { entries, next, total: total ?? 0, revision };
}

/** Returns up to `limit` versions of a key, the newest first, and why the list ends. */
export async function keyHistory(newest: KeyValue, limit: number) {
  const versions = [newest];
  for (let last = newest; last.version > 1; ) {
    if (versions.length === limit) return { versions, end: "limit" };
    const older = await readKey(last.key, String(BigInt(last.revision) - 1n)).catch((error: Error) => {
      if (!error.message.includes("compacted")) throw error;
    });
    if (!older?.kv) return { versions, end: "compacted" };
    versions.push(older.kv);
    last = older.kv;
  }
  return { versions, end: "created" };
}

/** Runs one operation if the key was last changed at `revision`. Revision 0 means that the key must not exist. */
async function compareAndSwap(key: Bytes, revision: string, operation: object): Promise<string> {
  const compare = [{ key: btoa(key), target: "MOD", result: "EQUAL", mod_revision: revision }];
  const request = { compare, success: [operation] };
  const { header, succeeded } = await call<{ header: { revision: string }; succeeded?: boolean }>(
    "/v3/kv/txn",
    request,
  );
  if (succeeded) return header.revision;
  const problem = revision === "0" ? "The key exists already." : `The key was changed after revision ${revision}.`;
  throw new ApiError(409, `${problem} Nothing was written.`);
}

/** An existing key keeps its lease. Without a revision, it replaces whatever the key holds. */
export async function putKey(key: Bytes, value: Bytes, revision?: string): Promise<string> {
  const put = { key: btoa(key), value: btoa(value), ignore_lease: revision !== "0" };
  if (revision === undefined) return (await call<RangeResponse>("/v3/kv/put", put)).header.revision;
  return compareAndSwap(key, revision, { request_put: put });
}

/** Without a revision, it deletes whatever the key holds. */
export function deleteKey(key: Bytes, revision?: string): Promise<unknown> {
  if (revision === undefined) return call("/v3/kv/deleterange", { key: btoa(key) });
  return compareAndSwap(key, revision, { request_delete_range: { key: btoa(key) } });
}

export interface Change extends KeyValue {
  deleted: boolean;
}

interface WatchResponse {
  canceled?: boolean;
  cancel_reason?: string;
  events?: { type?: string; kv: WireKey }[];
}

/** Yields an empty list when the watch has started, and then the changes below the prefix. */
export async function* watchPrefix(prefix: Bytes, signal: AbortSignal): AsyncGenerator<Change[]> {
  for await (const response of stream<WatchResponse>("/v3/watch", { create_request: prefixRange(prefix) }, signal)) {
    const reason = response.cancel_reason ?? "The member ended the watch.";
    if (response.canceled) throw new ApiError(reason.includes("permission denied") ? 403 : 503, reason);
    yield (response.events ?? []).map((event) => ({ ...decode(event.kv), deleted: event.type === "DELETE" }));
  }
}

export interface Lease {
  id: string;
  /** Negative if the lease has ended. */
  leftS: number;
  grantedS: number;
}

export function leaseIds(offset: number, limit: number): Promise<{ ids: string[]; total: number }> {
  return call("/cairn.v1.Admin/ListLeases", { offset, limit });
}

export async function getLease(id: string): Promise<Lease> {
  const lease = await call<{ TTL?: string; grantedTTL?: string }>("/v3/lease/timetolive", { ID: id });
  return { id, leftS: Number(lease.TTL ?? 0), grantedS: Number(lease.grantedTTL ?? 0) };
}

export async function leaseKeys(id: string, offset: number, limit: number): Promise<{ keys: Bytes[]; total: number }> {
  const page = await call<{ keys: string[]; total: number }>("/cairn.v1.Admin/ListLeaseKeys", { id, offset, limit });
  return { ...page, keys: page.keys.map((key) => atob(key)) };
}
