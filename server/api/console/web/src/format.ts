// Numbers, sizes and times as text. The APIs send 64-bit numbers as strings.
type Numeric = number | string;

export function count(value: Numeric): string {
  return Number(value).toLocaleString("en", { maximumFractionDigits: Number(value) < 100 ? 1 : 0 });
}

export function plural(value: Numeric, one: string, many = `${one}s`): string {
  return `${count(value)} ${Number(value) === 1 ? one : many}`;
}

export function size(bytes: Numeric): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, Number(bytes))) / 10));
  return `${count(Number(bytes) / 1024 ** power)} ${units[power]}`;
}

export function duration(seconds: Numeric): string {
  const value = Number(seconds);
  if (value < 120) return `${Math.round(value)} s`;
  if (value < 7200) return `${Math.round(value / 60)} min`;
  return value < 172800 ? `${Math.round(value / 3600)} h` : `${Math.round(value / 86400)} days`;
}

/** Returns the local time, with the date unless that is today. */
export function time(unixMs: Numeric): string {
  const date = new Date(Number(unixMs));
  const clock = date.toLocaleTimeString("en-GB");
  if (date.toDateString() === new Date().toDateString()) return clock;
  return `${date.toLocaleDateString("en-GB", { dateStyle: "medium" })} ${clock}`;
}

/** The zone of all times, such as GMT+1. */
export const ZONE = new Date().toLocaleTimeString("en-GB", { timeZoneName: "short" }).split(" ").slice(1).join(" ");

const UNIT_SECONDS: Record<string, number> = { s: 1, m: 60, h: 3600, d: 86400 };

/** Reads a time such as 90s, 10m or 1d, as the command line does. */
export function parsePeriod(text: string): number {
  const [, number, unit = ""] = /^(\d+)\s*([smhd])$/.exec(text) ?? [];
  const seconds = Number(number) * (UNIT_SECONDS[unit] ?? 0);
  if (!(seconds > 0)) throw new Error(`“${text}” is no time. Write it like 90s, 10m or 1h.`);
  return seconds;
}

export const formatPeriod = (seconds: number) => (seconds % 60 ? `${seconds}s` : `${seconds / 60}m`);

/** Returns the id of a member or a lease as the command line shows it. */
export function hexId(id: string): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16);
}

/** Turns an enum's value, such as INSTANCE_STATE_PASSING, into its last word. */
export function lastWord(name: string): string {
  return name.slice(name.lastIndexOf("_") + 1).toLowerCase();
}

const ROW_CHARACTERS = 200;

/** Shortens a value for one row of a table. `isCut` says that the text is only the value's beginning. */
export function oneLine(text: string, isCut = false): string {
  const start = text.slice(0, ROW_CHARACTERS).trimEnd().replaceAll("\n", " ↵ ");
  return isCut || text.length > ROW_CHARACTERS ? `${start}…` : start;
}
