// Keeps the token across reloads. It is not a cookie, so no other site can make the browser send it.
const LOGIN = "cairn-login";
// A closed tab misses a logout, and the browser can restore it with its sessionStorage. So each logout leaves a new
// mark in localStorage, and a token that was stored under an older mark is dropped.
const LOGOUT_MARK = "cairn-logout";

/** A browser can forbid storage. The login then lasts until the next reload. */
export function withStorage<T>(use: () => T): T | undefined {
  try {
    return use();
  } catch {
    return undefined;
  }
}

export function storedToken(): string {
  const read = () => {
    const stored = JSON.parse(sessionStorage.getItem(LOGIN) ?? "{}");
    if (stored.mark === localStorage.getItem(LOGOUT_MARK)) return stored.token;
    sessionStorage.removeItem(LOGIN);
  };
  return withStorage(read) ?? "";
}

export function storeToken(token: string): void {
  withStorage(() => {
    if (token) sessionStorage.setItem(LOGIN, JSON.stringify({ token, mark: localStorage.getItem(LOGOUT_MARK) }));
    else sessionStorage.removeItem(LOGIN);
  });
}

export function markLogout(): void {
  withStorage(() => localStorage.setItem(LOGOUT_MARK, String(Date.now())));
}
