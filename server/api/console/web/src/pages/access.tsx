// Users and roles, and the question whether a user has a right.
import { useState } from "preact/hooks";
import { access, auth, type Role, type User } from "../api/access";
import { ONCE, useQuery } from "../api/query";
import { unescaped } from "../bytes";
import { cairn } from "../command";
import { go, href, hrefWith, type Params } from "../route";
import { Action, Input } from "../ui/action";
import { Head, Loaded, Search, Section, State } from "../ui/parts";
import { type Column, Pager, Table } from "../ui/table";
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
      data-cli={questionCommand({ ...form, user: form.user || "USER", target: form.target || "NAME" })}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setAsked(form);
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

export function AccessPage({ params: { filter = "", after, user, role } }: { params: Params }) {
  const query = useQuery(
    [after],
    async () => {
      const description = await access<{ enabled: boolean; open: boolean; users: User[] }>("DescribeAccess");
      return { ...description, ...(await access<{ roles: Role[]; more: boolean }>("ListRoles", { after })) };
    },
    EVERY_MS,
  );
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
        {({ users, roles, more }) => {
          const shownUser = users.find((each) => each.name === user);
          const shownRole = roles.find((each) => each.name === role);
          const matches = ({ name }: { name: string }) => name.includes(filter);
          return (
            <div class={(shownUser ?? shownRole) && "split"}>
              <div class="sections">
                <CheckRight />
                <div class="filter">
                  <Search param="filter" label="User or role" />
                </div>
                <Section title="Users">
                  <Table
                    rows={users.filter(matches)}
                    columns={USER_COLUMNS}
                    id={(row) => row.name}
                    selected={user}
                    empty="No user matches."
                  />
                </Section>
                <Section title="Roles">
                  <Table
                    rows={roles.filter(matches)}
                    columns={ROLE_COLUMNS}
                    id={(row) => row.name}
                    selected={role}
                    empty="No role matches."
                  />
                  <Pager next={more ? roles.at(-1)?.name : undefined} />
                </Section>
              </div>
              {shownUser && <UserPanel key={user} user={shownUser} />}
              {shownRole && <RolePanel key={role} role={shownRole} />}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}
