// The calls of /v1/registry. proto/cairn/v1/registry.proto describes the fields.
import { fromText } from "../bytes";
import { call } from "./http";

export interface ServiceName {
  namespace: string;
  service: string;
}

export interface ServiceSummary extends ServiceName {
  instances: number;
  healthy: number;
  tags: string[];
  degraded: boolean;
}

export interface Check {
  id: string;
  http?: { path: string; method: string };
  tcp?: object;
  grpc?: object;
  ttl?: { ttlS: number };
  port: number;
  intervalMs: number;
}

export interface Instance extends ServiceName {
  id: string;
  address: string;
  ports: { name: string; number: number; protocol: string }[];
  zone: string;
  weight?: number;
  priority: number;
  version: string;
  tags: string[];
  metadata: Record<string, string>;
  ttlS: number;
  checks: Check[];
  state: string;
  generation: string;
  setState: string;
  draining: boolean;
  expired: boolean;
  note: string;
  checkStatus: { id: string; state: string; note: string }[];
  held: boolean;
}

export interface Subscriber extends ServiceName {
  memberId: string;
  clientName: string;
  peerAddress: string;
  watchingMs: string;
}

export interface Unanswered {
  memberId: string;
  reason: string;
}

export function registry<T = unknown>(method: string, request: object): Promise<T> {
  return call(`/v1/registry/${method}`, request);
}

export function subscribers(request: Partial<ServiceName> & { limit: number }) {
  return registry<{ subscribers: Subscriber[]; more: boolean; unanswered: Unanswered[] }>("subscribers", request);
}

const AFTER_ALL_NAMES = "\u{10ffff}";
const MAX_NAME_BYTES = 128;
const MAX_CALLS = 20;

/** Returns a valid name that sorts shortly before `name`, or the empty text. */
function justBefore(name: string): string {
  const chars = Array.from(name);
  while (chars.length) {
    const last = chars.pop()?.codePointAt(0) ?? 0;
    const before = chars.join("") + String.fromCodePoint(Math.max(0, last - 1)) + AFTER_ALL_NAMES;
    if (fromText(before).length <= MAX_NAME_BYTES && !/[\p{Cc}\p{Cs}]/u.test(before)) return before;
  }
  return "";
}

interface ServiceSearch {
  /** Empty means all namespaces. */
  namespace?: string;
  prefix?: string;
  onlyFailing?: boolean;
  after?: ServiceName;
  limit: number;
}

/**
 * Returns one page of services, and where the next page begins. The API has no filters, so the search skips to the
 * prefix in each namespace. After MAX_CALLS calls it returns what it has found.
 */
export async function findServices(search: ServiceSearch): Promise<{ rows: ServiceSummary[]; next?: ServiceName }> {
  const { namespace = "", prefix = "", onlyFailing, limit } = search;
  const rows: ServiceSummary[] = [];
  const start = justBefore(prefix);
  let after = search.after ?? { namespace, service: namespace ? start : "" };
  for (let calls = 0; calls < MAX_CALLS; calls++) {
    const { services, more } = await registry<{ services: ServiceSummary[]; more: boolean }>("services", {
      namespace,
      allNamespaces: !namespace,
      afterNamespace: namespace ? "" : after.namespace,
      afterService: after.service,
      limit: onlyFailing ? 100 : limit + 1,
    });
    for (const each of services) {
      const isFailing = each.degraded || each.healthy < each.instances;
      if (each.service.startsWith(prefix) && (isFailing || !onlyFailing)) {
        if (rows.length === limit) return { rows, next: after };
        rows.push(each);
      }
      after = { namespace: each.namespace, service: each.service };
    }
    if (!more) return { rows };
    if (after.service < start) after.service = start;
    else if (after.service > prefix && !after.service.startsWith(prefix)) after.service = AFTER_ALL_NAMES;
  }
  return { rows, next: after };
}

/** Returns undefined if the service has no instances. */
export async function serviceSummary({ namespace, service }: ServiceName): Promise<ServiceSummary | undefined> {
  const { rows } = await findServices({ namespace, prefix: service, limit: 1 });
  return rows.find((each) => each.service === service);
}
