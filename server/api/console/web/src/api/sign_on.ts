// Signs on at an OIDC provider: the authorization code flow with PKCE, as a public client.
import { call } from "./http";
import { withStorage } from "./stored_login";

/** proto/cairn/v1/access.proto describes the fields. */
export interface SignOn {
  name: string;
  url: string;
  clientId: string;
  authorizationUrl: string;
  tokenUrl: string;
  scopes: string[];
}

/** What the tab remembers while the browser is at the provider. */
interface Begun {
  issuer: SignOn;
  state: string;
  nonce: string;
  verifier: string;
  page: string;
}

const BEGUN = "cairn-sign-on";
const ASKS_FOR_ACCOUNT = "cairn-ask-for-account";
const TIMEOUT_MS = 10_000;

const returnUrl = () => `${location.origin}/console`;

function base64Url(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes))
    .replace(/=+$/, "")
    .replaceAll("+", "-")
    .replaceAll("/", "_");
}

const randomText = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));

export async function listSignOns(): Promise<SignOn[]> {
  return (await call<{ signOns: SignOn[] }>("/cairn.v1.Access/ListSignOns")).signOns;
}

/** The provider remembers the person. After a logout or a refusal, they must be able to choose another account. */
export function askForAccountNextTime(): void {
  withStorage(() => sessionStorage.setItem(ASKS_FOR_ACCOUNT, "yes"));
}

/** Leaves the console for the provider's page. */
export async function beginSignOn(issuer: SignOn): Promise<void> {
  if (!isSecureContext) throw new Error("A sign-on needs an encrypted connection. Open the console with https.");
  const begun: Begun = {
    issuer,
    state: randomText(),
    nonce: randomText(),
    verifier: randomText(),
    page: location.hash,
  };
  const challenge = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(begun.verifier));
  const url = new URL(issuer.authorizationUrl);
  const query = {
    response_type: "code",
    client_id: issuer.clientId,
    redirect_uri: returnUrl(),
    scope: ["openid", "email", "profile", ...issuer.scopes].join(" "),
    state: begun.state,
    nonce: begun.nonce,
    code_challenge: base64Url(new Uint8Array(challenge)),
    code_challenge_method: "S256",
    ...(sessionStorage.getItem(ASKS_FOR_ACCOUNT) && { prompt: "login" }),
  };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  sessionStorage.setItem(BEGUN, JSON.stringify(begun));
  location.assign(url);
}

function refusal(issuer: SignOn, reason: unknown): Error {
  return new Error(`${issuer.name} has refused the sign-on: ${reason ?? "its answer has no ID token"}`);
}

async function exchange({ issuer, verifier }: Begun, code: string): Promise<string> {
  const body = new URLSearchParams({
    grant_type: "authorization_code",
    client_id: issuer.clientId,
    redirect_uri: returnUrl(),
    code,
    code_verifier: verifier,
  });
  const answer = await fetch(issuer.tokenUrl, { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then((response) => response.json())
    .catch(() => {
      const advice = `It must know ${issuer.clientId} as a public client, and allow the origin ${location.origin}.`;
      throw new Error(`The browser cannot get the token from ${issuer.name}. ${advice}`);
    });
  if (typeof answer.id_token !== "string") throw refusal(issuer, answer.error_description ?? answer.error);
  return answer.id_token;
}

/** The member verifies the signature and the other claims. */
function nonceOf(jwt: string): unknown {
  return JSON.parse(atob((jwt.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/"))).nonce;
}

export function hasReturnedFromSignOn(): boolean {
  return new URLSearchParams(location.search).has("state");
}

/** Returns the ID token, and shows the page at which the sign-on began. */
export async function finishSignOn(): Promise<string> {
  const answer = new URLSearchParams(location.search);
  const begun: Begun | null = JSON.parse(sessionStorage.getItem(BEGUN) ?? "null");
  sessionStorage.removeItem(BEGUN);
  history.replaceState(null, "", location.pathname + (begun?.page ?? ""));
  dispatchEvent(new Event("hashchange"));

  const foreign = new Error("This answer belongs to no sign-on of this tab. Sign on again.");
  // `iss` shows if another provider answers (RFC 9207).
  if (begun?.state !== answer.get("state") || (answer.get("iss") ?? begun.issuer.url) !== begun.issuer.url)
    throw foreign;
  const code = answer.get("code");
  if (!code) throw refusal(begun.issuer, answer.get("error_description") ?? answer.get("error"));
  const jwt = await exchange(begun, code);
  if (nonceOf(jwt) !== begun.nonce) throw foreign;
  sessionStorage.removeItem(ASKS_FOR_ACCOUNT);
  return jwt;
}
