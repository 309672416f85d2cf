// Asks for a name and a password, or for a fixed token.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { logIn, openSession } from "../api/session";
import { Icon, usePage, Warning } from "../ui/parts";

export function LoginPage({ ended }: { ended: boolean }) {
  const [error, setError] = useState("");
  const name = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  usePage("Log in", "");
  useLayoutEffect(() => name.current?.focus(), []);

  function submit(event: Event) {
    event.preventDefault();
    setError("");
    logIn(name.current?.value ?? "", password.current?.value ?? "").catch((problem: Error) =>
      setError(problem.message),
    );
  }
  return (
    <div class="door">
      <main>
        <Icon name="cairn" />
        <h1>Log in to cairn</h1>
        {ended && <Warning>Your login has ended.</Warning>}
        <form class="form" onSubmit={submit}>
          <label class="field">
            <span class="lb">User</span>
            <input class="in" type="text" autocomplete="username" autocapitalize="off" ref={name} />
          </label>
          <label class="field">
            <span class="lb">Password</span>
            <input class="in" type="password" autocomplete="current-password" required ref={password} />
            <span class="hint">For a fixed token, leave the user empty and enter the token here.</span>
          </label>
          {error && (
            <p class="hint st critical" role="alert">
              <span>{error}</span>
            </p>
          )}
          <button type="submit" class="btn main">
            Log in
          </button>
          <button type="button" class="btn bare" onClick={() => openSession("", true)}>
            Continue without a login
          </button>
        </form>
        <p class="two low">
          The connection to <span class="m">{location.host}</span> is{" "}
          {location.protocol === "https:" ? "encrypted" : "not encrypted"}. The login also holds in your other tabs.
        </p>
      </main>
    </div>
  );
}
