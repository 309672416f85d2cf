// Users and roles, and the question whether a user has a right.
import { useState } from "preact/hooks";
import { access, auth, describeAccess, type Role, type User } from "../api/access";
import { ONCE, useQuery } from "../api/query";
import { unescaped } from "../bytes";
import { cairn } from "../command";
import { go, href, hrefWith, type Params } from "../route";
import { Action } from "../ui/action";
import { Input } from "../ui/fields";
import { Head, Loaded, Search, Section, State, Warning } from "../ui/parts";
import { type Column, PAGE_ROWS, Pager, Table } from "../ui/table";
import { ACTIONS, describeRights, RolePanel } from "./role_panel";
import { namespaceFlag } from "./services";
import { UserPanel } from "./user_panel";

const EVERY_MS = 5000;

const rolesOf = (user: User) => user.roles.join(", ") || "no roles";

const USER_COLUMNS: Column<User>[] = [
  {
    head: "User",
    width: 180,
    class: "m",
    cell: ({ name }) => (
      <a href={hrefWith({ user: name, role: undefined })} data-cli={cairn("user get", [name])}>
        {name}
      </a>
    ),
  },
  { head: "Roles", cell: rolesOf },
  { head: "Password", class: "two s", width: 90, cell: (user) => (user.hasPassword ? "set" : "none") },
];

const ROLE_COLUMNS: Column<Role>[] = [
  {
    head: "Role",
    width: 180,
    class: "m",
    cell: ({ name }) => (
      <a href={hrefWith({ role: name, user: undefined })} data-cli={cairn("role get", [name])}>
        {name}
      </a>
    ),
  },
  { head: "Allows", cell: describeRights },
];

interface Question {
  user: string;
  kind: string;
  action: string;
  /** A key, a configuration, a ZooKeeper path, or a service as [NAMESPACE/]NAME. */
  target: string;
}

const QUESTIONS: Record<string, string[]> = { ...ACTIONS, key: ["read", "write"] };

function splitService(target: string): { namespace: string; name: string } {
  const slash = target.indexOf("/");
  return { namespace: slash < 0 ? "default" : target.slice(0, slash), name: target.slice(slash + 1) };
}

function rightOf({ kind, action, target }: Question): object {
  if (kind === "key") return { keys: { key: btoa(unescaped(target)), [action]: true } };
  const names = { service: splitService(target), config: { namespace: target }, zookeeper: { path: target } }[kind];
  return { grant: { kind: `KIND_${kind.toUpperCase()}`, action: `ACTION_${action.toUpperCase()}`, ...names } };
}

function questionCommand({ user, kind, action, target }: Question): string {
  if (kind === "key") return cairn("auth can", [user, action === "read" ? "get" : "put", { bytes: unescaped(target) }]);
  if (kind === "cluster") return cairn("auth can", [user, kind, action]);
  if (kind !== "service") return cairn("auth can", [user, kind, action, target]);
  const { namespace, name } = splitService(target);
  return cairn("auth can", [user, kind, action, name], namespaceFlag(namespace));
}

function Answer(question: Question) {
  const query = useQuery(
    [question],
    () => access<{ allowed: boolean; roles: string[] }>("CheckAccess", { user: question.user, ...rightOf(question) }),
    ONCE,
  );
  return (
    <Loaded query={query}>
      {({ allowed, roles }) => (
        <p class={`st yes ${allowed ? "passing" : "lost"}`} role="status">
          {allowed ? `Yes, by ${roles.length === 1 ? "role" : "the roles"} ${roles.join(", ")}` : "No role allows this"}
        </p>
      )}
    </Loaded>
  );
}

function CheckRight() {
  const [form, setForm] = useState<Question>({ user: "", kind: "config", action: "read", target: "" });
  const [asked, setAsked] = useState<Question>();
  const change = (changes: Partial<Question>) => {
    setForm((old) => ({ ...old, ...changes }));
    setAsked(undefined);
  };
  const targetLabel = { config: "Configuration", service: "[Namespace/]service", zookeeper: "Path", key: "Key" }[
    form.kind
  ];
  return (
    <section
      class="ask"
      data-cli={questionCommand({ ...form, user: form.user.trim() || "USER", target: form.target.trim() || "NAME" })}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setAsked({ ...form, user: form.user.trim(), target: form.target.trim() });
        }}
      >
        <Input field={{ label: "May this user", required: true }} value={form.user} set={(user) => change({ user })} />
        <Input
          field={{ label: "Kind", type: Object.keys(QUESTIONS) }}
          value={form.kind}
          set={(kind) => change({ kind, action: "read" })}
        />
        <Input
          field={{ label: "Action", type: QUESTIONS[form.kind] }}
          value={form.action}
          set={(action) => change({ action })}
        />
        {targetLabel && (
          <Input
            field={{ label: targetLabel, required: true }}
            value={form.target}
            set={(target) => change({ target })}
          />
        )}
        <button type="submit" class="btn">
          Check
        </button>
      </form>
      {asked && <Answer {...asked} />}
    </section>
  );
}

function AddActions() {
  return (
    <>
      <Action
        label="New role"
        needs={["root"]}
        title="New role"
        fields={{ name: { label: "Name", required: true } }}
        command={({ name }) => cairn("role add", [name])}
        run={async ({ name }) => {
          await auth("role/add", { name });
          go(href("access", { role: name }));
          return `Role ${name} is added.`;
        }}
      />
      <Action
        label="New user"
        needs={["root"]}
        look="main"
        title="New user"
        fields={{
          name: { label: "Name", required: true },
          password: {
            label: "Password",
            type: "password",
            hint: "Without a password, the user logs in by certificate or token.",
          },
        }}
        command={({ name, password }) => cairn("user add", [name], { "no-password": !password })}
        run={async ({ name, password }) => {
          await auth("user/add", { name, password, options: { no_password: !password } });
          go(href("access", { user: name }));
          return `User ${name} is added.`;
        }}
      />
    </>
  );
}

function Roles({ params: { filter, afterSecond: after, role } }: { params: Params }) {
  const request = { search: filter, after, limit: PAGE_ROWS };
  const query = useQuery([request], () => access<{ roles: Role[]; more: boolean }>("ListRoles", request), EVERY_MS);
  return (
    <Loaded query={query}>
      {({ roles, more }) => (
        <>
          <Table
            rows={roles}
            columns={ROLE_COLUMNS}
            id={(row) => row.name}
            selected={role}
            empty={after ? "No further role matches." : "No role matches."}
          />
          <Pager param="afterSecond" next={more ? roles.at(-1)?.name : undefined} />
        </>
      )}
    </Loaded>
  );
}

function Users({ params: { filter, after, user } }: { params: Params }) {
  const request = { search: filter, after, limit: PAGE_ROWS };
  const query = useQuery([request], () => describeAccess(request), EVERY_MS);
  return (
    <Loaded query={query}>
      {({ users, more }) => (
        <>
          <Table
            rows={users}
            columns={USER_COLUMNS}
            id={(row) => row.name}
            selected={user}
            empty={after ? "No further user matches." : "No user matches."}
          />
          <Pager next={more ? users.at(-1)?.name : undefined} />
        </>
      )}
    </Loaded>
  );
}

/** Reads the user or role that the URL selects, which need not be on the current page of its list. */
async function loadPanel({ user, role }: Params) {
  if (user) {
    const [found] = (await describeAccess({ user })).users;
    if (!found) throw new Error("there is no such user");
    return <UserPanel key={user} user={found} />;
  }
  const [found] = role ? (await access<{ roles: Role[] }>("ListRoles", { role })).roles : [];
  return found && <RolePanel key={role} role={found} />;
}

export function AccessPage({ params }: { params: Params }) {
  const query = useQuery([], () => describeAccess({ limit: 1 }), EVERY_MS);
  const { user, role } = params;
  const { data: panel, error } = useQuery([user, role], () => loadPanel(params), EVERY_MS);
  const { data } = query;
  const lead =
    data &&
    (!data.enabled ? (
      <State tone="warning">Authentication is off, so members check no rights</State>
    ) : data.open ? (
      <State tone="warning">Role anonymous lets callers in without a login</State>
    ) : (
      <State tone="passing">Authentication is on</State>
    ));
  return (
    <>
      <Head title="Access" lead={lead} command={cairn("user list")}>
        {data && <AddActions />}
      </Head>
      <Loaded query={query}>
        {() => (
          <div class={panel && "split"}>
            <div class="sections">
              {error && (
                <Warning>
                  {user ?? role} cannot be shown: {error.message}
                </Warning>
              )}
              <CheckRight />
              <div class="filter">
                <Search param="filter" label="User or role" />
              </div>
              <Section title="Users">
                <Users params={params} />
              </Section>
              <Section title="Roles">
                <Roles params={params} />
              </Section>
            </div>
            {panel}
          </div>
        )}
      </Loaded>
    </>
  );
}
