// The calls of /v1/config. proto/cairn/v1/config.proto describes the fields.
import { ApiError, call } from "./http";

/** The history shows this author while authentication is off. */
export const AUTHOR = "console";

export interface Item {
  key: string;
  value: string;
  format: string;
  hidden: boolean;
  literalDots: number[];
  release: string;
  from: string;
  secret?: boolean;
  withheld?: boolean;
}

/** A secret's value reaches the browser only when the user asks for it. */
export const WITHHOLD = { withholdSecrets: true };

export interface Release {
  number: string;
  base: string;
  author: string;
  comment: string;
  timeMs: string;
  parents: { namespace: string; release: string }[];
  schema: string;
  items: number;
  bytes: string;
  restored: string;
  state: string;
  editors?: string[];
  undo?: boolean;
  emergency?: string;
}

export interface Draft {
  namespace: string;
  draft: string;
  base: string;
  author: string;
  timeMs: string;
  revision: string;
  edits: number;
  editors?: string[];
  comment?: string;
  rejection?: { author: string; reason: string; timeMs: string };
}

/** What the protections of a namespace demand of this user's next release. */
export interface Demands {
  protections: string[];
  review: boolean;
  minBakeS: number;
}

export interface DraftDetails {
  draft: Draft;
  edit: { parents?: { parents: Release["parents"] }; schema?: string; guard?: StoredGuard };
  guard?: StoredGuard;
  demands?: Demands;
  reviewObstacle?: string;
}

/** What a page showed when the user began to edit. */
export interface Seen {
  release: string;
  draftRevision?: string;
}

export interface ClientCounts {
  running: number;
  lagging: number;
  rejecting: number;
  silent: number;
  inRollout: number;
  leftAfterRejecting: number;
  needingRestart?: number;
  unhealthy?: number;
  rejected: boolean;
  rejections: { reason: string; clients: number; clientId: string; namespace: string }[];
  unansweredMembers: number;
}

export interface ConfigSummary {
  namespace: string;
  release: string;
  items: number;
  bytes: string;
  rollingOut: boolean;
  drafts: number;
  clients?: ClientCounts;
  /** These three fields come only from orderedConfigs(). */
  publishedMs?: string;
  aborted?: boolean;
  rolloutRejections?: number;
}

export interface Diff {
  from: string;
  to: string;
  items: { key: string; before?: Item; after?: Item }[];
  /** These two are filled only for a draft. */
  inherited?: Diff["items"];
  overridden?: Item[];
  schemaChanged: boolean;
  parentsChanged: boolean;
  guardChanged?: boolean;
  more: boolean;
}

export interface Selector {
  labels: Record<string, string>;
  cidrs: string[];
  zones: string[];
  percent?: number;
}

export interface Guard {
  maxRejected?: number;
  maxRejectedPercent?: number;
  minAppliedPercent: number;
  withinS: number;
  maxLost?: number;
  maxLostPercent?: number;
  service?: string;
  serviceNamespace?: string;
  maxUnhealthy?: number;
  maxUnhealthyPercent?: number;
  lostLimitIsImplied?: boolean;
  unhealthyLimitIsImplied?: boolean;
  metrics?: Metric[];
}

export interface Metric {
  name: string;
  query: string;
  max?: number;
  min?: number;
  forS: number;
}

export interface MetricState {
  value?: number;
  problem: string;
  before?: number;
  beyondMs: string;
  points: { atS: number; step: number; value?: number }[];
}

export interface RolloutPlan {
  steps: { selectors: Selector[] }[];
  guard?: Guard;
  bakeS?: number;
  deadlineS?: number;
  repair?: boolean;
  requiresRestart?: boolean;
}

/** The plan that each rollout of a namespace follows. Without `plan`, it has none. */
export interface StoredGuard {
  plan?: RolloutPlan;
}

export interface Rollout {
  id: string;
  base: string;
  target: string;
  plan: RolloutPlan;
  step: number;
  state: string;
  author: string;
  timeMs: string;
  reason: string;
  selected: number;
  applied: number;
  rejected: number;
  rejections: string[];
  movedBy: string;
  gone: number;
  lost: number;
  undecided: number;
  lostClients: string[];
  unhealthy: number;
  unhealthyInstances: string[];
  wait: string;
  nextStepInS: number;
  pausedBy: string;
  clockRestarts: number;
  concern?: string;
  concernedChild?: string;
  canaries?: { namespace: string; id: string }[];
  deadlineInS?: number;
  awaitsRestart?: boolean;
  services?: { serviceNamespace: string; service: string }[];
  metrics?: MetricState[];
  fetchers?: { behind: number; judged: number; unseen: number; addresses: string[] };
}

export interface Description {
  summary: ConfigSummary;
  current?: Release;
  drafts: Draft[];
  rollout?: Rollout;
  children: string[];
  guard?: StoredGuard;
  demands?: Demands;
}

export function config<T = unknown>(method: string, request: object): Promise<T> {
  return call(`/v1/config/${method}`, request);
}

export function listConfigs(request: { search?: string; after?: string; limit: number }) {
  return config<{ configs: ConfigSummary[]; more: boolean; knowsCanaries?: boolean }>("list", request);
}

export interface ConfigList {
  configs: ConfigSummary[];
  more: boolean;
  counts: { total: number; rejected: number; aborted: number; rollingOut: number; rejectedRollouts: number };
}

interface ConfigSearch {
  search?: string;
  offset?: number;
  limit: number;
  countClients?: boolean;
  read?: { stale: boolean };
}

export function orderedConfigs(order: "WORST_FIRST" | "NEWEST_FIRST", request: ConfigSearch): Promise<ConfigList> {
  return config("list", { ...request, order: `CONFIG_ORDER_${order}` });
}

interface ItemSearch {
  namespace: string;
  search?: string;
  inherited?: boolean;
  /** Only with a key, the answer has the whole value. */
  key?: string;
  offset?: number;
  limit?: number;
}

/** Searches the items that a client gets, and the own items that hide a parent's item. */
export function findItems(request: ItemSearch) {
  return config<{ items: Item[]; total: number; release: string }>("items", request);
}

export async function diffOf(request: { namespace: string; from?: string; to?: string; draft?: string }) {
  return (await config<{ diff: Diff }>("diff", { ...request, ...WITHHOLD })).diff;
}

/** Returns a release without its items and its schema, or undefined if it has left the history. */
export async function releaseOf(namespace: string, number: string): Promise<Release | undefined> {
  const page = { namespace, before: String(BigInt(number) + 1n), limit: 1 };
  return (await config<{ releases: Release[] }>("history", page)).releases.find((each) => each.number === number);
}

export async function parentsOf(namespace: string, number: string): Promise<Release["parents"]> {
  return number === "0" ? [] : ((await releaseOf(namespace, number))?.parents ?? []);
}

export function parentsText(parents: Release["parents"]): string {
  return (
    parents.map(({ namespace, release }) => (release === "0" ? namespace : `${namespace}@${release}`)).join(", ") ||
    "none"
  );
}

/** Turns the answer "not found" into undefined. */
export function ifFound<T>(answer: Promise<T>): Promise<T | undefined> {
  return answer.catch((error) => {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  });
}

/** The items of one namespace by key. `release` is "0" if the namespace has none. */
export interface Items {
  release: string;
  items: Map<string, Item>;
}

const byKey = (items: Item[] = []) => new Map(items.map((item) => [item.key, item]));

/** Reads the current release, unless a `number` is given. */
export async function ownItems(namespace: string, number?: string): Promise<Items & { details?: Release }> {
  const request = { namespace, number, ...WITHHOLD };
  const found = await ifFound(config<{ release: Release; items: Item[] }>("release", request));
  return { release: found?.release.number ?? "0", items: byKey(found?.items), details: found?.release };
}

export async function effectiveItems(namespace: string): Promise<Items> {
  const { release, items } = await config<{ release: string; items: Item[] }>("get", { namespace, ...WITHHOLD });
  return { release, items: byKey(items) };
}

/** Returns what the draft would publish, or the current release if the draft does not exist. */
export async function draftItems(namespace: string, draft: string): Promise<Map<string, Item>> {
  const found = await ifFound(config<{ items: Item[] }>("draft", { namespace, draft, items: true, ...WITHHOLD }));
  return found ? byKey(found.items) : (await ownItems(namespace)).items;
}
