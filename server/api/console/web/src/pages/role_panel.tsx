// One role: its key ranges and its grants.
import { access, auth, type Grant, type KeyPermission, type Role } from "../api/access";
import { prefixRange } from "../api/keys";
import { escaped, prefixEnd, unescaped } from "../bytes";
import { cairn, type Word } from "../command";
import { lastWord } from "../format";
import { setFilter } from "../route";
import { Action } from "../ui/action";
import type { Field } from "../ui/fields";
import { Panel } from "../ui/parts";

/** The actions of each kind of grant. */
export const ACTIONS: Record<string, string[]> = {
  config: ["read", "draft", "publish", "rollout", "approve", "reveal"],
  service: ["read", "write"],
  zookeeper: ["read", "write"],
  cluster: ["read", "operate", "backup"],
};

/** Returns a key range as text, and as the words and flags of the command line. */
export function describeRange(permission: KeyPermission): {
  text: string;
  words: Word[];
  flags: Record<string, boolean>;
} {
  const [key, end] = [atob(permission.key), atob(permission.rangeEnd)];
  if (key === "\0" && end === "\0") return { text: "*", words: [""], flags: { prefix: true } };
  const words = [{ bytes: key }];
  if (!end) return { text: escaped(key), words, flags: {} };
  if (end === "\0") return { text: `from ${escaped(key)}`, words, flags: { "from-key": true } };
  if (end === prefixEnd(key)) return { text: `${escaped(key)}*`, words, flags: { prefix: true } };
  return { text: `${escaped(key)} up to ${escaped(end)}`, words: [...words, { bytes: end }], flags: {} };
}

const typeOf = ({ read, write }: KeyPermission) => `${read ? "read" : ""}${write ? "write" : ""}`;

function describePermission(permission: KeyPermission): string {
  return `keys ${typeOf(permission)} ${describeRange(permission).text}`;
}

function describeGrant({ kind, action, namespace, name, prefix, path }: Grant): string {
  if (kind === "KIND_EVERYTHING") return "everything except users and roles";
  if (kind === "KIND_ZOOKEEPER") return `zookeeper ${lastWord(action)} ${path} and below`;
  const target = kind === "KIND_SERVICE" && namespace ? `${namespace}/${name}` : namespace;
  const more = kind === "KIND_CONFIG" && namespace ? " and below" : "*";
  return `${lastWord(kind)} ${lastWord(action)} ${target}${prefix ? more : ""}`.trim();
}

export function describeRights({ name, keys, grants }: Role): string {
  if (name === "root") return "everything";
  return [...grants.map(describeGrant), ...keys.map(describePermission)].join(", ") || "nothing";
}

function grantCommand(verb: string, role: string, { kind, action, namespace, name, prefix, path }: Grant): string {
  if (kind === "KIND_EVERYTHING") return cairn("auth close");
  const flags = prefix && !namespace ? { all: true } : { namespace, name, prefix, path };
  return cairn(`role ${verb}`, [role, lastWord(kind), lastWord(action)], flags);
}

const TARGET_FIELDS: Record<string, Record<string, Field>> = {
  config: {
    namespace: { label: "Configuration", hint: "Empty means all configurations." },
    prefix: { label: "Also everything below it", type: "checkbox" },
  },
  service: {
    namespace: { label: "Namespace", initial: "default", hint: "Empty means all namespaces." },
    name: { label: "Service", hint: "Empty means all services of the namespace." },
    prefix: { label: "Also services whose names begin with it", type: "checkbox" },
  },
  zookeeper: {
    path: { label: "Path", required: true, hint: "The grant covers this node and all nodes below it." },
  },
};

function GrantAction({ role, kind }: { role: string; kind: string }) {
  function grantOf({ action = "", namespace = "", name = "", prefix, path = "" }: Record<string, string>): Grant {
    if (name && !namespace) throw new Error("Name the service's namespace, or leave the service empty too.");
    return {
      kind: `KIND_${kind.toUpperCase()}`,
      action: `ACTION_${action.toUpperCase()}`,
      namespace,
      name,
      prefix: ["config", "service"].includes(kind) && Boolean(prefix || !namespace || (kind === "service" && !name)),
      path,
    };
  }
  const fields: Record<string, Field> = { action: { label: "Action", type: ACTIONS[kind] }, ...TARGET_FIELDS[kind] };
  return (
    <Action
      label={`Grant ${kind}`}
      needs={["root"]}
      title={`Give role ${role} a ${kind} right`}
      fields={fields}
      command={(values) => grantCommand("grant", role, grantOf(values))}
      run={async (values) => {
        await access("AddGrant", { role, grant: grantOf(values) });
        return `Role ${role} has the right.`;
      }}
    />
  );
}

/** A new permission replaces the one on the same range, so it includes what the role has there. */
function permissionOf({ type, key = "", prefix, all }: Record<string, string>, had: KeyPermission[]): KeyPermission {
  if (Boolean(key) === Boolean(all)) throw new Error("Give a key, or else tick “All keys”.");
  if (key.includes("*")) throw new Error('* is no wildcard. Leave it out, and tick "Also keys that begin with it".');
  const bytes = unescaped(key);
  const range = prefix || all ? prefixRange(bytes) : { key: btoa(bytes), range_end: "" };
  const earlier = had.find((each) => each.key === range.key && each.rangeEnd === range.range_end);
  const gives = (right: "read" | "write") => Boolean(type?.includes(right) || earlier?.[right]);
  return { key: range.key, rangeEnd: range.range_end, read: gives("read"), write: gives("write") };
}

function GrantKeysAction({ role: { name: role, keys } }: { role: Role }) {
  return (
    <Action
      label="Grant keys"
      needs={["root"]}
      title={`Give role ${role} a right on keys`}
      fields={{
        type: { label: "Action", type: ["read", "write", "readwrite"] },
        key: { label: "Key" },
        prefix: { label: "Also keys that begin with it", type: "checkbox", initial: "on" },
        all: { label: "All keys", type: "checkbox" },
      }}
      command={(values) => {
        const permission = permissionOf(values, keys);
        const { words, flags } = describeRange(permission);
        return cairn("role grant-permission", [role, typeOf(permission), ...words], flags);
      }}
      run={async (values) => {
        const permission = permissionOf(values, keys);
        const perm = {
          permType: typeOf(permission).toUpperCase(),
          key: permission.key,
          range_end: permission.rangeEnd,
        };
        await auth("role/grant", { name: role, perm });
        return `Role ${role} has the right: ${describePermission(permission)}.`;
      }}
    />
  );
}

export function RolePanel({ role: { name: role, keys, grants } }: { role: Role }) {
  const rights = [
    ...grants.map((grant) => ({
      text: describeGrant(grant),
      command: grantCommand("revoke", role, grant),
      revoke: () => access("RemoveGrant", { role, grant }),
    })),
    ...keys.map((permission) => {
      const { words, flags } = describeRange(permission);
      return {
        text: describePermission(permission),
        command: cairn("role revoke-permission", [role, ...words], flags),
        revoke: () => auth("role/revoke", { role, key: permission.key, range_end: permission.rangeEnd }),
      };
    }),
  ];
  return (
    <Panel title={role} param="role">
      <h3>Rights</h3>
      {role === "root" && <p>Role root may do everything.</p>}
      <ul class="list past">
        {rights.map(({ text, command, revoke }) => (
          <li key={command}>
            <div class="m">{text}</div>
            <Action
              label="Revoke"
              needs={["root"]}
              look="line"
              title={`Take “${text}” from role ${role}?`}
              confirm={role}
              command={() => command}
              run={async () => {
                await revoke();
                return `Role ${role} has lost the right.`;
              }}
            />
          </li>
        ))}
      </ul>
      <div class="acts">
        <GrantKeysAction role={{ name: role, keys, grants }} />
        {Object.keys(ACTIONS).map((kind) => (
          <GrantAction key={kind} role={role} kind={kind} />
        ))}
        <Action
          label="Delete"
          needs={["root"]}
          title={`Delete role ${role}?`}
          text="All users lose the role."
          confirm={role}
          command={() => cairn("role delete", [role])}
          run={async () => {
            await auth("role/delete", { role });
            setFilter({ role: undefined });
            return `Role ${role} is deleted.`;
          }}
        />
      </div>
    </Panel>
  );
}
