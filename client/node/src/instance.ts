import { isIPv6 } from "node:net";
import type { WireInstance } from "./wire.js";

/** The states that an instance can report of itself. */
export type ReportedState = "starting" | "passing" | "warning" | "critical";
export type State = ReportedState | "draining";

export interface Port {
  readonly number: number;
  readonly name?: string;
  readonly protocol?: string;
}

/** A health check that the members run. It has exactly one of `http`, `tcp` and `grpc`. */
export interface Check {
  id: string;
  http?: { path?: string; host?: string; method?: string; tls?: boolean; tlsSkipVerify?: boolean };
  tcp?: { tls?: boolean; tlsSkipVerify?: boolean };
  grpc?: { service?: string; tls?: boolean; tlsSkipVerify?: boolean };
  port?: number;
  intervalMs?: number;
  timeoutMs?: number;
  passingAfter?: number;
  failingAfter?: number;
}

/** An instance to register. */
export interface InstanceSpec {
  service: string;
  /** A host name or IP address, without a port. */
  address: string;
  /** The main port. It comes before `ports`. */
  port?: number;
  ports?: readonly Port[];
  /** Unique within the service. The default is `ADDRESS:PORT`. */
  id?: string;
  namespace?: string;
  zone?: string;
  version?: string;
  weight?: number;
  priority?: number;
  tags?: readonly string[];
  metadata?: Readonly<Record<string, string>>;
  /** The instance turns critical after this time without a heartbeat. Default 10; 0 means permanent. */
  ttlSeconds?: number;
  /** The time from expiry to removal. The default is three TTLs. */
  removeAfterSeconds?: number;
  /** The first state. Default "passing". */
  state?: ReportedState;
  checks?: readonly Check[];
}

/** An instance as the registry shows it. */
export interface Instance {
  readonly namespace: string;
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly ports: readonly Port[];
  /** `ADDRESS:PORT` with the first port, or the address alone if the instance has no port. */
  readonly target: string;
  readonly zone: string;
  readonly version: string;
  readonly weight: number;
  readonly priority: number;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly state: State;
  /** True if the state is "passing" or "warning". */
  readonly healthy: boolean;
  /** True if the instance has failed, and is offered only because too few others are healthy. */
  readonly held?: boolean;
  readonly note: string;
}

/** Selects instances of a service. All conditions must hold. */
export interface Selector {
  namespace?: string;
  tags?: readonly string[];
  version?: string;
  zone?: string;
  metadata?: Readonly<Record<string, string>>;
  /** Default true. False also selects the instances that are starting, critical or draining. */
  onlyHealthy?: boolean;
}

const STATE_PREFIX = "INSTANCE_STATE_";

export function wireState(state: ReportedState): string {
  return STATE_PREFIX + state.toUpperCase();
}

export function targetOf(address: string, port: Port | undefined): string {
  return port ? `${isIPv6(address) ? `[${address}]` : address}:${port.number}` : address;
}

/** The fields that Discover and Watch share. */
export function queryOf(service: string, { namespace, tags, version, zone, metadata, onlyHealthy }: Selector) {
  return { namespace, service, selector: { tags, version, zone, metadata, onlyHealthy: onlyHealthy ?? true } };
}

export function instanceOf(wire: WireInstance): Instance {
  const { namespace, service, id, address, ports, zone, version, weight = 1, priority, tags, metadata, note } = wire;
  const state = String(wire.state).replace(STATE_PREFIX, "").toLowerCase() as State;
  const healthy = state === "passing" || state === "warning";
  const derived = { target: targetOf(address, ports[0]), state, healthy, held: wire.held };
  return { namespace, service, id, address, ports, zone, version, weight, priority, tags, metadata, note, ...derived };
}
