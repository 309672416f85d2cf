// Who is logged in, and which members the cluster has.
import { hexId } from "../format";
import { Store } from "../store";
import { ApiError, call, token } from "./http";
import { currentLogin, type Renewal, renewal, renewalOf } from "./renewal";
import { type Identity, identity } from "./rights";
import { askForAccountNextTime, finishSignOn, hasReturnedFromSignOn } from "./sign_on";
import { markLogout } from "./stored_login";
import { hearOtherTabs, tellOtherTabs } from "./tabs";

export type Session =
  | { state: "starting" }
  /** `problem` says why a sign-on has failed. */
  | { state: "login"; ended: boolean; problem?: string }
  /** `user` is empty without a login. `enabled` is true while authentication is on. */
  | { state: "open"; user: string; enabled: boolean };

interface MemberList {
  header?: { member_id: string };
  members: { ID: string; name?: string; clientURLs?: string[] }[];
}

export const session = new Store<Session>({ state: "starting" });
export const memberList = new Store<MemberList>({ members: [] });

/** Counts the logouts that were asked for in this tab. */
export const logouts = new Store(0);

// A 401 removes the token.
token.subscribe(() => {
  if (token.value || session.value.state !== "open") return;
  session.set({ state: "login", ended: true });
  // The person may have logged in again in another tab.
  tellOtherTabs({ type: "ask" });
});

export function memberName(id: string): string {
  return memberList.value.members.find((member) => member.ID === id)?.name ?? hexId(id);
}

export function openSession(user: string, enabled: boolean): void {
  session.set({ state: "open", user, enabled });
  // Without the list, the pages show ids in place of names.
  call<MemberList>("/v3/cluster/member/list").then(
    (list) => memberList.set(list),
    () => {},
  );
}

/** Also updates the rights that the pages follow. */
export async function whoAmI(): Promise<Identity> {
  const sent = currentLogin();
  const answer = await call<Identity>("/cairn.v1.Access/WhoAmI", { withRights: true });
  if (sent === currentLogin()) identity.set(answer);
  return answer;
}

function showLogin(ended: boolean): void {
  session.set({ state: "login", ended });
  token.set("");
}

/** Asks for a login unless the token is valid, authentication is off, or the browser has sent a client certificate. */
async function identify(): Promise<void> {
  const sent = currentLogin();
  try {
    const { user, enabled } = await whoAmI();
    // A logout has overtaken the answer.
    if (sent !== currentLogin()) return;
    if (enabled && !user) showLogin(false);
    else openSession(user, enabled);
  } catch (error) {
    // Each page reports other errors itself, and the overview needs no quorum.
    if (error instanceof ApiError && error.refused) showLogin(Boolean(sent));
    else if (sent === currentLogin()) openSession("", false);
  }
}

// A page that was loaded while the provider was down does not know its user yet.
renewal.subscribe(() => {
  if (renewal.value && session.value.state === "open" && !session.value.user) setTimeout(identify);
});

const shareLogin = () => tellOtherTabs({ type: "login", token: token.value, renewal: renewal.value });

hearOtherTabs((data) => {
  if (data.type === "ask" && token.value && session.value.state === "open") {
    shareLogin();
  } else if (data.type === "login" && !token.value && session.value.state === "login") {
    token.set(data.token);
    renewal.set(data.renewal);
    identify();
  } else if (data.type === "logout" && token.value) {
    showLogin(true);
  }
});

async function logInBySignOn(): Promise<void> {
  const { issuer, tokens } = await finishSignOn();
  try {
    await logIn("", tokens.idToken, renewalOf(issuer, tokens, crypto.randomUUID()));
  } catch (error) {
    if (!(error instanceof ApiError) || !error.needsLogin) throw error;
    askForAccountNextTime();
    const advice = "An operator finds the reason in the audit log, and may have to run cairn issuer bind.";
    throw new Error(`You have signed on, but cairn does not let you in. ${advice}`);
  }
}

export async function startSession(): Promise<void> {
  if (hasReturnedFromSignOn()) {
    try {
      return await logInBySignOn();
    } catch (error) {
      // The browser's history can bring an old answer back to a tab that is logged in.
      if (!token.value) return session.set({ state: "login", ended: false, problem: (error as Error).message });
    }
  }
  await identify();
  if (session.value.state === "login") tellOtherTabs({ type: "ask" });
}

async function tokenOf(name: string, password: string): Promise<string> {
  try {
    return (await call<{ token: string }>("/v3/auth/authenticate", { name, password })).token;
  } catch (error) {
    if (!(error instanceof ApiError) || ![503, 504].includes(error.status)) throw error;
    const advice = "A login by password needs a quorum. Start the members that are down, or use a fixed token.";
    throw new ApiError(error.status, `The member runs, but cannot check the password. ${advice}`);
  }
}

/** Without a name, the password is a fixed token or a JWT. */
export async function logIn(typedName: string, secret: string, renewsBy?: Renewal): Promise<void> {
  // A pasted token often has a line end. A password can have blanks on purpose.
  const name = typedName.trim();
  const password = name ? secret : secret.trim();
  token.set("");
  if (!name && !/^[!-~]+$/.test(password)) throw new ApiError(401, "A token has only printable ASCII characters.");
  token.set(name ? await tokenOf(name, password) : password);
  const { user, enabled } = await whoAmI();
  renewal.set(renewsBy);
  openSession(user, enabled);
  shareLogin();
}

/** Logs out of all tabs and shows the login page. */
export function askForLogin(): void {
  if (token.value) {
    markLogout();
    logouts.set(logouts.value + 1);
    if (identity.value?.subject) askForAccountNextTime();
    tellOtherTabs({ type: "logout" });
  }
  showLogin(false);
}

/** True if lists may be incomplete, because members show only what the user may read. */
export function rightsApply(): boolean {
  return session.value.state === "open" && session.value.enabled;
}
