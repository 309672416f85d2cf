// The calls of /v1/registry. proto/cairn/v1/registry.proto describes the fields.
import { parseCursor } from "../route";
import { call } from "./http";

export interface ServiceName {
  namespace: string;
  service: string;
}

export interface ServiceSummary extends ServiceName {
  instances: number;
  healthy: number;
  tags: string[];
  moreTags?: number;
  degraded: boolean;
  /** They have failed, and count in `healthy`. */
  held?: number;
  draining?: number;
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
  decisions: { kind: string; summary: string; author: string; reason: string }[];
}

export interface Subscriber extends ServiceName {
  memberId: string;
  clientName: string;
  peerAddress: string;
  watchingMs: string;
  watches: number;
}

export interface Unanswered {
  memberId: string;
  reason: string;
}

export function registry<T = unknown>(method: string, request: object): Promise<T> {
  return call(`/v1/registry/${method}`, request);
}

interface SubscriberSearch extends Partial<ServiceName> {
  byClientName?: boolean;
  involving?: string;
  /** The `next` of the previous page. */
  after?: string;
  limit: number;
}

/** Returns one page of merged watches. `watches` counts those of all pages, if the user may see them all. */
export async function findSubscribers({ byClientName, involving, after, ...request }: SubscriberSearch) {
  const found = await registry<{
    subscribers: Subscriber[];
    more: boolean;
    watches?: number;
    unanswered: Unanswered[];
  }>("subscribers", { ...request, page: { byClientName, involving, after: parseCursor(after) } });
  const last = found.more ? found.subscribers.at(-1) : undefined;
  return { ...found, next: last && JSON.stringify(last) };
}

export interface ServiceList {
  services: ServiceSummary[];
  more: boolean;
  counts: { total: number; failing: number; partlyHealthy: number };
}

interface ServiceSearch {
  /** Empty means all namespaces. */
  namespace?: string;
  prefix?: string;
  search?: string;
  tagLimit?: number;
  onlyUnhealthy?: boolean;
  offset?: number;
  limit: number;
  read?: { stale: boolean };
}

const SHOWN_TAGS = 5;

/** Returns one page of services, the worst first. */
export function findServices(request: ServiceSearch): Promise<ServiceList> {
  return registry("services", {
    tagLimit: SHOWN_TAGS,
    ...request,
    allNamespaces: !request.namespace,
    worstFirst: true,
  });
}

/** Asks for many services, and leaves out their tags to keep the answer small. */
export const MANY_SERVICES = { limit: 1000, tagLimit: 0 };

/** Finds the namespace of a service whose name was typed alone. `watched` adds services without instances. */
export async function namespaceOf(
  service: string,
  preferred = "default",
  watched: ServiceName[] = [],
): Promise<string> {
  const { services } = await findServices({ prefix: service, ...MANY_SERVICES, read: { stale: true } });
  const namespaces = [...services, ...watched].filter((each) => each.service === service).map((each) => each.namespace);
  return namespaces.includes(preferred) ? preferred : (namespaces.sort()[0] ?? preferred);
}

/** Returns undefined if the service has no instances. */
export async function serviceSummary({ namespace, service }: ServiceName): Promise<ServiceSummary | undefined> {
  const request = { namespace, prefix: service, limit: 1, tagLimit: 0 };
  const { services } = await registry<{ services: ServiceSummary[] }>("services", request);
  return services.find((each) => each.service === service);
}

export interface InstanceSearch {
  /** Empty means all namespaces. */
  namespace?: string;
  service?: string;
  id?: string;
  address?: string;
  port?: number;
  search?: string[];
  selector?: { zone?: string; version?: string; tags: string[] };
  onlyUnhealthy?: boolean;
  brief?: boolean;
  offset?: number;
  limit: number;
}

/** Returns one page of instances, the worst first. */
export function findInstances(request: InstanceSearch) {
  return registry<{ instances: Instance[]; total: number; healthy: number }>("instances", {
    ...request,
    allNamespaces: !request.namespace,
  });
}

export interface ServiceEvent extends ServiceName {
  timeMs: string;
  id: string;
  address: string;
  port: number;
  kind: string;
  state: string;
  cause: string;
  user: string;
  callerAddress?: string;
  healthy: number;
  instances: number;
}

export interface HealthPoint {
  timeMs: string;
  healthy: number;
  instances: number;
}

export interface ServiceHistory {
  /** The oldest comes first. */
  events: ServiceEvent[];
  more: boolean;
  completeSinceMs: string;
  nowMs: string;
  points: HealthPoint[];
}

interface EventSearch extends ServiceName {
  id: string;
  address: string;
  port: number;
  sinceMs: number;
  offset: number;
  limit: number;
}

/** Returns one page of events, counted from the newest. An empty namespace or service means all. */
export function serviceHistory(request: EventSearch): Promise<ServiceHistory> {
  return registry("history", { ...request, allNamespaces: !request.namespace });
}

/** A time of "0" means that there is none, or that it is not known. */
export interface InstanceTimes {
  nowMs: string;
  registeredMs: string;
  stateSinceMs: string;
  stateIsOlder: boolean;
  lastHeartbeatMs: string;
  keptBecause: string;
  keptUntilMs: string;
  removalMs: string;
  problem: string;
}

export function instanceTimes({ namespace, service, id }: Instance): Promise<InstanceTimes> {
  return registry("inspect", { instance: { namespace, service, id } });
}
