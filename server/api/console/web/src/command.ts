// Writes the `cairn` command for a page or an action, quoted for bash.
import { type Bytes, escaped, fromText, NOT_PRINTABLE, toText } from "./bytes";

/** A text, or a key that need not be text. */
export type Word = string | { bytes: Bytes };
type Flags = Record<string, string | string[] | boolean | undefined>;

/** A terminal would obey a pasted control character, so such a word is written with escapes. */
function quote(word: Word): string {
  const text = typeof word === "string" ? word : toText(word.bytes);
  if (text === undefined || NOT_PRINTABLE.test(text)) {
    return `$'${escaped(typeof word === "string" ? fromText(word) : word.bytes).replaceAll("'", "\\x27")}'`;
  }
  return /^[\w%+,./:=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

function flagWords([name, value]: [string, Flags[string]]): string[] {
  if (!value) return [];
  if (value === true) return [`--${name}`];
  return [value].flat().map((each) => `--${name}${each.startsWith("-") ? "=" : " "}${quote(each)}`);
}

/** Flags that are empty or false are left out. */
export function cairn(subcommand: string, words: Word[] = [], flags: Flags = {}): string {
  const texts = words.map((word) => (typeof word === "string" ? word : word.bytes));
  // bash would cut the word at the NUL, and the command would then name another key.
  if (texts.some((text) => text.includes("\0"))) return "# A command line cannot hold the NUL byte that this name has.";
  const options = Object.entries(flags).flatMap(flagWords);
  const positional = words.map(quote);
  const looksLikeFlag = texts.some((text) => text.startsWith("-") && text !== "-");
  const rest = looksLikeFlag ? [...options, "--", ...positional] : [...positional, ...options];
  return ["cairn", subcommand, ...rest].join(" ");
}

/** Gives the command a file with this text as its standard input. */
export const withInput = (command: string, text: string) => `${command} <<<${quote(text)}`;

/** Quotes a key or a value for a line of `cairn txn`. */
export function txnWord(bytes: Bytes): string {
  return `"${escaped(bytes).replaceAll('"', '\\"')}"`;
}
