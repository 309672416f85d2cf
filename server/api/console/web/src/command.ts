// Writes the `cairn` command for a page or an action, quoted for bash.
import { type Bytes, escaped, toText } from "./bytes";

/** A text, or a key that need not be text. */
export type Word = string | { bytes: Bytes };
type Flags = Record<string, string | string[] | boolean | undefined>;

function quote(word: Word): string {
  if (typeof word !== "string") {
    const text = toText(word.bytes);
    return text === undefined ? `$'${escaped(word.bytes).replaceAll("'", "\\'")}'` : quote(text);
  }
  return /^[\w%+,./:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

function flagWords([name, value]: [string, Flags[string]]): string[] {
  if (!value) return [];
  if (value === true) return [`--${name}`];
  return [value].flat().map((each) => `--${name}${each.startsWith("-") ? "=" : " "}${quote(each)}`);
}

/** Flags that are empty or false are left out. */
export function cairn(subcommand: string, words: Word[] = [], flags: Flags = {}): string {
  const options = Object.entries(flags).flatMap(flagWords);
  const positional = words.map(quote);
  const looksLikeFlag = words.some((word) => (typeof word === "string" ? word : word.bytes).startsWith("-"));
  const rest = looksLikeFlag ? [...options, "--", ...positional] : [...positional, ...options];
  return ["cairn", subcommand, ...rest].join(" ");
}

/** Quotes a key or a value for a line of `cairn txn`. */
export function txnWord(bytes: Bytes): string {
  return `"${escaped(bytes).replaceAll('"', '\\"')}"`;
}
