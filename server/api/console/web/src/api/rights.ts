// The user's own rights, so that pages offer only what members would allow. Members still check every call.
import { type Bytes, prefixEnd } from "../bytes";
import { Store, useStore } from "../store";
import type { Grant, KeyPermission, Role } from "./access";

/** A need without a name is met by a right on any name. */
export type Need =
  | { config: "draft" | "publish" | "rollout" | "approve" | "reveal"; namespace?: string }
  | { service: "write"; namespace?: string; name?: string }
  | { cluster: "read" | "operate" }
  | { keys: "write"; key?: Bytes }
  | { keys: "read"; prefix: Bytes }
  | "root";

/** The answer to WhoAmI. */
export interface Identity {
  user: string;
  /** Whom a JWT names, or empty. */
  subject: string;
  claimedName: string;
  roles: string[];
  enabled: boolean;
  rights: Role[];
}

/** While it is undefined, pages offer everything. */
export const identity = new Store<Identity | undefined>(undefined);

const gives = (grant: Grant, kind: string, action: string) =>
  grant.kind === `KIND_${kind}` && grant.action === `ACTION_${action.toUpperCase()}`;

/** Follows SubjectOf() in storage/auth/grant_set.cc. */
function meets(grant: Grant, need: Exclude<Need, "root">): boolean {
  if (grant.kind === "KIND_EVERYTHING") return true;
  if ("cluster" in need)
    return need.cluster === "read" ? grant.kind === "KIND_CLUSTER" : gives(grant, "CLUSTER", need.cluster);
  if ("keys" in need) return false;
  const isCovered = !need.namespace || !grant.namespace || grant.namespace === need.namespace;
  if ("config" in need) {
    const isBelow = grant.prefix && Boolean(need.namespace?.startsWith(`${grant.namespace}/`));
    return gives(grant, "CONFIG", need.config) && (isCovered || isBelow);
  }
  const hasName = !need.name || (grant.prefix ? need.name.startsWith(grant.name) : need.name === grant.name);
  return gives(grant, "SERVICE", need.service) && isCovered && hasName;
}

function hasKey({ key: first, rangeEnd }: KeyPermission, key: Bytes): boolean {
  const [from, end] = [atob(first), atob(rangeEnd)];
  return end ? from <= key && (end === "\0" || key < end) : from === key;
}

/** Ranges that touch each other count as one. */
function coversPrefix(ranges: KeyPermission[], prefix: Bytes): boolean {
  const last = prefixEnd(prefix);
  for (let from = prefix || "\0"; ; ) {
    const range = ranges.find((each) => hasKey(each, from));
    if (!range) return false;
    from = atob(range.rangeEnd) || `${from}\0`;
    if (from === "\0" || (last !== "\0" && from >= last)) return true;
  }
}

function allows(who: Identity | undefined, need: Need): boolean {
  if (!who?.enabled || who.roles.includes("root")) return true;
  if (need === "root") return false;
  const readable = who.rights.flatMap((role) => role.keys.filter((range) => range.read));
  if ("prefix" in need && coversPrefix(readable, need.prefix)) return true;
  const writes = (range: KeyPermission) =>
    "keys" in need && need.keys === "write" && range.write && (need.key === undefined || hasKey(range, need.key));
  return who.rights.some((role) => role.grants.some((grant) => meets(grant, need)) || role.keys.some(writes));
}

/** Returns a test that is true if the user has all of these rights. */
export function useMay(): (...needs: Need[]) => boolean {
  const who = useStore(identity);
  return (...needs) => needs.every((need) => allows(who, need));
}
