// The small parts that all pages share.
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/http";
import { type Query, refresh } from "../api/query";
import type { Unanswered } from "../api/registry";
import { askForLogin, memberName } from "../api/session";
import { duration } from "../format";
import { go, hrefWith, route, setFilter } from "../route";
import { pageCommand } from "./command_bar";

/** "none" is for a count of zero. */
export type Tone = "none" | "passing" | "starting" | "warning" | "critical" | "draining" | "lost" | "moving";

export function State(props: { tone: Tone; tag?: boolean; children: ComponentChildren }) {
  return <span class={`st ${props.tone}${props.tag ? " tag" : ""}`}>{props.children}</span>;
}

export function Icon({ name }: { name: string }) {
  return <i class={`i i-${name}`} />;
}

/** Sets the window's title and the command in the bar at the bottom. */
export function usePage(title: string, command: string): void {
  useLayoutEffect(() => {
    document.title = `${title} · cairn`;
    pageCommand.set(command);
  }, [title, command]);
}

interface HeadProps {
  title: string;
  command: string;
  /** The title is a name that can be typed into a terminal. */
  mono?: boolean;
  crumbs?: [label: string, link: string][];
  lead?: ComponentChildren;
  /** The page's actions. */
  children?: ComponentChildren;
}

export function Head({ title, command, mono, crumbs, lead, children }: HeadProps) {
  usePage(title, command);
  return (
    <header class="head">
      <nav class="crumbs" aria-label="Breadcrumbs">
        {crumbs?.map(([label, link]) => (
          <span key={link}>
            <a href={link}>{label}</a>
          </span>
        ))}
      </nav>
      <h1 class={mono ? "m" : undefined}>{title}</h1>
      {lead && <p class="lead">{lead}</p>}
      <div class="acts">{children}</div>
    </header>
  );
}

export function Section(props: { title: string; aside?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="sec">
      <header>
        <h2>{props.title}</h2>
        {props.aside}
      </header>
      {props.children}
    </section>
  );
}

export function Problem({ error }: { error: Error }) {
  const api = error instanceof ApiError ? error : undefined;
  const headline = api?.refused
    ? "Refused"
    : api?.status === 0
      ? "No answer"
      : api?.status === 404
        ? "Not found"
        : "Failed";
  return (
    <div class="empty" role="alert">
      <State tone="critical">{headline}</State>
      <p>{error.message}</p>
      <div class="acts">
        <button type="button" class="btn" onClick={refresh}>
          Try again
        </button>
        {api?.refused && (
          <button type="button" class="btn" onClick={askForLogin}>
            {api.needsLogin ? "Log in" : "Log in as another user"}
          </button>
        )}
      </div>
    </div>
  );
}

/** Shows a query's data, or else its error, or else that it is loading. */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (data: T) => ComponentChildren }) {
  if (query.error) return <Problem error={query.error} />;
  if (query.data !== undefined) {
    return (
      <>
        <Age of={query.data} />
        {children(query.data)}
      </>
    );
  }
  return (
    <p class="more loading" aria-busy="true">
      Loading…
    </p>
  );
}

/** An election takes less. */
const OLD_AFTER_MS = 5000;

/** Marks the answer of a member that has lost touch with the leader. */
export function Age({ of }: { of: unknown }) {
  const ageMs = Number((of as { header?: { ageMs?: string } } | undefined)?.header?.ageMs ?? 0);
  if (ageMs < OLD_AFTER_MS) return null;
  return (
    <Warning>
      This is {duration(ageMs / 1000)} old, because the member has no contact with a quorum. Later failures are missing.
    </Warning>
  );
}

export function Warning({ children }: { children: ComponentChildren }) {
  return (
    <p class="hint st warning" role="status">
      <span>{children}</span>
    </p>
  );
}

export function MissingMembers({ members }: { members: Unanswered[] }) {
  return (
    <>
      {members.map(({ memberId, reason }) => (
        <Warning key={memberId}>
          The list lacks the part of {memberName(memberId)}: {reason}
        </Warning>
      ))}
    </>
  );
}

const TYPING_PAUSE_MS = 200;

interface SearchProps {
  param: string;
  label: string;
  /** The key / focuses the field that is not secondary. */
  secondary?: boolean;
  wide?: boolean;
  /** Outer blanks count. */
  exact?: boolean;
}

/** A text field for one of the URL's parameters. */
export function Search({ param, label, secondary, wide, exact }: SearchProps) {
  const value = route.value.params[param] ?? "";
  const [text, setText] = useState(value);
  const wanted = exact || text === value ? text : text.trim();
  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new URL replaces the typed text.
  useLayoutEffect(() => void (wanted === value || setText(value)), [value]);
  useEffect(() => {
    if (wanted === value) return;
    const timer = setTimeout(() => setFilter({ [param]: wanted }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [param, wanted, value]);
  const input = (
    <input
      class={wide ? "in wide" : "in"}
      type="text"
      aria-label={label}
      placeholder={label}
      autocapitalize="off"
      spellcheck={false}
      value={text}
      onInput={(event) => setText(event.currentTarget.value)}
    />
  );
  if (secondary) return input;
  return (
    <div class="search">
      <Icon name="search" />
      {input}
      <kbd>/</kbd>
    </div>
  );
}

/** Buttons that choose the value of one of the URL's parameters. The default choice has the empty value. */
export function Choice({ param, choices }: { param: string; choices: Record<string, string> }) {
  const chosen = route.value.params[param] ?? "";
  return (
    <div class="seg">
      {Object.entries(choices).map(([value, label]) => (
        <button key={value} type="button" aria-pressed={value === chosen} onClick={() => setFilter({ [param]: value })}>
          {label}
        </button>
      ))}
    </div>
  );
}

/** The details of the row that the URL's parameter `param` selects. Escape closes the panel. */
export function Panel({ title, param, children }: { title: string; param: string; children: ComponentChildren }) {
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement;
    const element = panel.current;
    element?.focus({ preventScroll: true });
    return () => {
      if (opener instanceof HTMLElement && element?.contains(document.activeElement)) opener.focus();
    };
  }, []);
  const close = () => go(hrefWith({ [param]: undefined }));
  return (
    <aside
      class="side over"
      aria-label={title}
      tabIndex={-1}
      ref={panel}
      onKeyDown={(event) => event.key === "Escape" && close()}
    >
      <header>
        <h2 class="m">{title}</h2>
        <button type="button" class="btn bare" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </header>
      {children}
    </aside>
  );
}

/** A list of names and values. Empty values are left out. */
export function Facts({ facts }: { facts: [name: string, value: ComponentChildren][] }) {
  const pairs = facts.filter(([, value]) => value);
  return (
    <dl class="facts">
      {pairs.flatMap(([name, value]) => [<dt key={`dt ${name}`}>{name}</dt>, <dd key={`dd ${name}`}>{value}</dd>])}
    </dl>
  );
}

/** Draws shares of a total side by side. Each share is a CSS class and an amount. */
export function Bar({ kind, total, shares }: { kind: string; total: number; shares: [string, number][] }) {
  let x = 0;
  return (
    <svg class={kind} viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
      {shares.map(([name, amount]) => {
        // Draw percentages, because Chromium limits a width to 2^25 units.
        const width = (100 * amount) / (total || 1);
        x += width;
        return <rect key={name} class={name} x={x - width} width={width} height="1" />;
      })}
    </svg>
  );
}
