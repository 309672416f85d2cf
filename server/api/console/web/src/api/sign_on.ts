// Signs on at an OIDC provider: the authorization code flow with PKCE, or the implicit flow.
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
  flow: "SIGN_ON_FLOW_PUBLIC" | "SIGN_ON_FLOW_SECRET" | "SIGN_ON_FLOW_IMPLICIT";
}

export interface Tokens {
  idToken: string;
  /** Empty if the provider has sent none. */
  refreshToken: string;
}

/** The provider has answered, and another attempt would not help. */
export class Refused extends Error {}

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
/** It does not have `prompt=login`. */
const GOOGLE = "https://accounts.google.com";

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
  const byCode = {
    response_type: "code",
    code_challenge: base64Url(new Uint8Array(challenge)),
    code_challenge_method: "S256",
  };
  const query = {
    ...(issuer.flow === "SIGN_ON_FLOW_IMPLICIT" ? { response_type: "id_token" } : byCode),
    client_id: issuer.clientId,
    redirect_uri: returnUrl(),
    scope: ["openid", "email", "profile", ...issuer.scopes].join(" "),
    state: begun.state,
    nonce: begun.nonce,
    ...(sessionStorage.getItem(ASKS_FOR_ACCOUNT) && { prompt: issuer.url === GOOGLE ? "select_account" : "login" }),
  };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  sessionStorage.setItem(BEGUN, JSON.stringify(begun));
  location.assign(url);
}

function refusal(issuer: SignOn, reason: unknown): Error {
  return new Refused(`${issuer.name} has refused the sign-on: ${reason ?? "its answer has no ID token"}`);
}

/** The member's call has the same names for these fields as OAuth. */
type Grant = { code: string; code_verifier: string; redirect_uri: string } | { refresh_token: string };

async function exchangeAtMember(issuer: SignOn, grant: Grant): Promise<Tokens> {
  const request = { issuer: issuer.name, ...grant };
  const answer = await call<Tokens & { refusal: string }>("/cairn.v1.Access/ExchangeSignOn", request, {
    hasLogin: false,
  });
  if (!answer.idToken) throw refusal(issuer, answer.refusal);
  return { idToken: answer.idToken, refreshToken: answer.refreshToken };
}

async function exchange(issuer: SignOn, grant: Grant): Promise<Tokens> {
  if (issuer.flow === "SIGN_ON_FLOW_SECRET") return exchangeAtMember(issuer, grant);
  const type = "code" in grant ? "authorization_code" : "refresh_token";
  const body = new URLSearchParams({ grant_type: type, client_id: issuer.clientId, ...grant });
  const answer = await fetch(issuer.tokenUrl, { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then((response) => (response.status < 500 && response.status !== 429 ? response.json() : Promise.reject()))
    .catch(() => {
      const advice = `It must know ${issuer.clientId} as a public client, and allow the origin ${location.origin}.`;
      throw new Error(`The browser cannot get the token from ${issuer.name}. ${advice}`);
    });
  if (typeof answer.id_token === "string")
    return { idToken: answer.id_token, refreshToken: answer.refresh_token ?? "" };
  const reason = answer.error_description ?? answer.error;
  const wantsSecret = answer.error === "invalid_client" || /secret/i.test(String(reason));
  throw refusal(issuer, wantsSecret ? `${reason} (see --client-secret-file of cairn issuer add)` : reason);
}

export function refreshTokens(issuer: SignOn, refreshToken: string): Promise<Tokens> {
  return exchange(issuer, { refresh_token: refreshToken });
}

/** The member verifies the signature and the claims. A text that is no JWT has none. */
export function claimsOf(jwt: string): { nonce?: string; sub?: string; exp?: number; iat?: number } {
  try {
    return JSON.parse(atob((jwt.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/"))) ?? {};
  } catch {
    return {};
  }
}

/** The implicit flow answers in the fragment, where a page's name starts with a slash. */
function returnedAnswer(): URLSearchParams {
  const isInFragment = /^#[^/]/.test(location.hash) && !location.search;
  return new URLSearchParams(isInFragment ? location.hash.slice(1) : location.search);
}

export function hasReturnedFromSignOn(): boolean {
  return returnedAnswer().has("state");
}

/** Also shows the page at which the sign-on began. */
export async function finishSignOn(): Promise<{ issuer: SignOn; tokens: Tokens }> {
  const answer = returnedAnswer();
  const begun: Begun | null = JSON.parse(sessionStorage.getItem(BEGUN) ?? "null");
  sessionStorage.removeItem(BEGUN);
  history.replaceState(history.state, "", location.pathname + (begun?.page ?? ""));
  dispatchEvent(new Event("hashchange"));

  const foreign = new Error("This answer belongs to no sign-on of this tab. Sign on again.");
  // `iss` shows if another provider answers (RFC 9207).
  if (begun?.state !== answer.get("state") || (answer.get("iss") ?? begun.issuer.url) !== begun.issuer.url)
    throw foreign;
  const { issuer } = begun;
  const isImplicit = issuer.flow === "SIGN_ON_FLOW_IMPLICIT";
  const given = answer.get(isImplicit ? "id_token" : "code");
  if (!given) throw refusal(issuer, answer.get("error_description") ?? answer.get("error"));
  const tokens = isImplicit
    ? { idToken: given, refreshToken: "" }
    : await exchange(issuer, { code: given, code_verifier: begun.verifier, redirect_uri: returnUrl() });
  if (claimsOf(tokens.idToken).nonce !== begun.nonce) throw foreign;
  sessionStorage.removeItem(ASKS_FOR_ACCOUNT);
  return { issuer, tokens };
}
