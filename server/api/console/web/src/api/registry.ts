// The calls of /v1/registry. proto/cairn/v1/registry.proto describes the fields.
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

interface ServiceSearch {
  /** Empty means all namespaces. */
  namespace?: string;
  prefix?: string;
  search?: string;
  onlyUnhealthy?: boolean;
  after?: ServiceName;
  limit: number;
}

/** Returns one page of services, and where the next page begins. */
export async function findServices(request: ServiceSearch): Promise<{ rows: ServiceSummary[]; next?: ServiceName }> {
  const { after, ...filters } = request;
  const { services, more } = await registry<{ services: ServiceSummary[]; more: boolean }>("services", {
    ...filters,
    allNamespaces: !filters.namespace,
    afterNamespace: filters.namespace ? "" : after?.namespace,
    afterService: after?.service,
  });
  const last = more ? services.at(-1) : undefined;
  return { rows: services, next: last && { namespace: last.namespace, service: last.service } };
}

/** Returns undefined if the service has no instances. */
export async function serviceSummary({ namespace, service }: ServiceName): Promise<ServiceSummary | undefined> {
  const { rows } = await findServices({ namespace, prefix: service, limit: 1 });
  return rows.find((each) => each.service === service);
}
