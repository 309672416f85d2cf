// The list of pages, and the state of the connection.
import { reachable, token } from "../api/http";
import { identity } from "../api/rights";
import { askForLogin, memberList, memberName, session } from "../api/session";
import { href, route } from "../route";
import { useStore } from "../store";
import { switchTheme } from "../theme";
import { Icon, State } from "./parts";
import { afterAskingForUnsavedText } from "./unsaved";

/** `key` opens the page after g. `below` lists the pages that the entry stands for too. */
export const MENU = [
  { page: "overview", label: "Overview", key: "o", icon: "cairn" },
  { page: "events", label: "Events", key: "e" },
  { page: "load", label: "Load", key: "l", below: ["usage"] },
  { page: "services", label: "Services", key: "s", icon: "service", below: ["service"] },
  { page: "instances", label: "Instances", key: "i" },
  { page: "history", label: "History", key: "h" },
  { page: "graph", label: "Dependencies", key: "g" },
  { page: "xds", label: "xDS", key: "x" },
  {
    page: "configs",
    label: "Config",
    key: "c",
    icon: "config",
    below: ["config", "draft", "diff", "compare", "clients", "rollout"],
  },
  { page: "keys", label: "Keys", key: "k", icon: "key" },
  { page: "leases", label: "Leases", key: "t" },
  { page: "zookeeper", label: "ZooKeeper", key: "z" },
  { page: "access", label: "Access", key: "a", icon: "access" },
  { page: "audit", label: "Audit", key: "u", icon: "audit" },
];

/** Returns undefined if there is nothing to log in to or out of, as with a client certificate. */
export function loginLabel(): string | undefined {
  if (token.value) return "Log out";
  return session.value.state === "open" && session.value.enabled && !session.value.user ? "Log in" : undefined;
}

export const logInOrOut = () => afterAskingForUnsavedText(askForLogin);

/** A phone's menu has only the entries with an icon. This lists the others of the current one, and names the user. */
export function PhoneMenu({ user }: { user: string }) {
  const { page } = useStore(route);
  const at = MENU.findIndex((entry) => entry.page === page || entry.below?.includes(page));
  const sectionOf = (place: number) => MENU.slice(0, place + 1).filter((entry) => entry.icon).length;
  const entries = MENU.filter((_, place) => sectionOf(place) === sectionOf(at));
  return (
    <p class="phone-menu">
      {entries.length > 1 &&
        entries.map((entry) => (
          <a key={entry.page} href={href(entry.page)} aria-current={entry === MENU[at] ? "page" : undefined}>
            {entry.label}
          </a>
        ))}
      <span class="cut">{user}</span>
    </p>
  );
}

export function FindButton({ onClick }: { onClick: () => void }) {
  return (
    <button type="button" class="find" aria-label="Find or do" onClick={onClick}>
      <Icon name="search" />
      <span>Find or do</span>
      <kbd>Ctrl K</kbd>
    </button>
  );
}

export function Navigation({ user, onFind }: { user: string; onFind: () => void }) {
  const { page } = useStore(route);
  const { header } = useStore(memberList);
  const isLive = useStore(reachable);
  const who = useStore(identity);
  const self = header ? memberName(header.member_id) : location.host;
  const login = loginLabel();
  return (
    <nav class="nav" aria-label="Pages">
      <button type="button" class="skip" onClick={() => document.querySelector("main")?.focus()}>
        Skip to the content
      </button>
      <a class="brand" href={href("overview")} aria-label="cairn">
        <Icon name="cairn" />
        <span>cairn</span>
      </a>
      <FindButton onClick={onFind} />
      <ul>
        {MENU.map((entry) => (
          <li key={entry.page} class={entry.icon ? undefined : "sub-item"}>
            <a
              href={href(entry.page)}
              class={entry.icon ? undefined : "sub"}
              aria-current={entry.page === page || entry.below?.includes(page) ? "page" : undefined}
            >
              {entry.icon && <Icon name={entry.icon} />}
              <span>{entry.label}</span>
            </a>
          </li>
        ))}
      </ul>
      <div class="foot">
        <State tone={isLive ? "passing" : "critical"}>{isLive ? `Live from ${self}` : `${self} does not answer`}</State>
        <span class="cut" title={who?.claimedName || who?.subject || undefined}>
          {user || "No login"}
        </span>
        {login && (
          <button type="button" class="btn bare line" aria-label={login} title={login} onClick={logInOrOut}>
            <Icon name="leave" />
          </button>
        )}
        <button type="button" class="btn bare line" aria-label="Switch between light and dark" onClick={switchTheme}>
          <Icon name="theme" />
        </button>
      </div>
    </nav>
  );
}

/** Links to the consoles of the other members while this member does not answer. */
export function LostMember() {
  const { header, members } = useStore(memberList);
  if (useStore(reachable)) return null;
  const others = members.flatMap(({ ID, name, clientURLs = [] }) => {
    const url = clientURLs.find((each) => /^https?:\/\//.test(each));
    return url && ID !== header?.member_id ? [{ name, url }] : [];
  });
  return (
    <p class="strip st critical" role="alert">
      <span>
        This member does not answer. The console keeps trying.{" "}
        {others.map(({ name, url }) => (
          <a key={url} class="btn line" href={`${url}/console${location.hash}`}>
            Go to {name}
          </a>
        ))}
      </span>
    </p>
  );
}
