// How an instance fares, in words.
import type { Instance } from "../api/registry";
import { duration, lastWord } from "../format";
import type { Tone } from "../ui/parts";

const TONES: Tone[] = ["critical", "starting", "draining", "warning", "passing"];

export const toneOf = (state: string): Tone => TONES.find((tone) => tone === lastWord(state)) ?? "lost";

/** A held instance has failed, although callers still get it as passing. */
export const shownState = ({ held, state }: Instance): [Tone, string] =>
  held ? ["critical", "held"] : [toneOf(state), lastWord(state)];

/** Says how an instance fares after an action. */
export function outcomeOf(instance: Instance): string {
  const isOffered = ["passing", "warning"].includes(toneOf(instance.state));
  return `${instance.id} is ${shownState(instance)[1]}, and ${isOffered ? "is offered to callers" : "gets no calls"}.`;
}

export function addressOf({ address, ports: [port] }: Instance): string {
  return port ? `${address.includes(":") ? `[${address}]` : address}:${port.number}` : address;
}

/** Returns an operator's decisions about an instance, and why else it is not simply passing. */
export function reasons(instance: Instance): string[] {
  const { note, state, decisions, expired, held, ttlS, checkStatus } = instance;
  const noted = (text: string, detail: string) => (detail ? `${text}: ${detail}` : text);
  const found = decisions.map(({ summary, author, reason }) =>
    noted(`${summary.charAt(0).toUpperCase()}${summary.slice(1)}${author ? `, by ${author}` : ""}`, reason),
  );
  const edits = decisions.filter(({ kind }) => kind === "KIND_EDIT").length;
  if (expired) found.push(`No heartbeat within ${duration(ttlS)}`);
  for (const check of checkStatus.filter((each) => toneOf(each.state) !== "passing")) {
    found.push(noted(`Check ${check.id} is ${lastWord(check.state)}`, check.note));
  }
  if (held) found.push("Failed, but still offered because too few other instances are healthy");
  if (found.length === edits && toneOf(state) !== "passing") found.push(noted(`Reported as ${lastWord(state)}`, note));
  return found;
}
