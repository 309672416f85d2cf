// One whole configuration, and its values as numbers, booleans, durations and JSON.
import { inspect } from "node:util";
import { status } from "@grpc/grpc-js";
import { CairnError } from "./errors.js";

/** One whole configuration, with the inherited items. */
export interface Config {
  /** The values by key. Secrets are in clear, but `console.log` and `JSON.stringify` hide them. */
  readonly items: Readonly<Record<string, string>>;
  /** The namespace's own release, or 0 if it has none. */
  readonly release: number;
  /** Names all releases that make up the configuration. */
  readonly version: string;
}

/** The getters return the fallback for a missing key. They throw INVALID_ARGUMENT for a value of another type. */
export interface TypedConfig extends Config {
  readonly secretKeys: readonly string[];
  getInt(key: string, fallback: number): number;
  getFloat(key: string, fallback: number): number;
  /** Reads true, yes, on, 1 and their opposites, in any case. */
  getBool(key: string, fallback: boolean): boolean;
  /** Reads numbers with the units ms, s, m, h and d, as in 1m30s. */
  getDurationMs(key: string, fallback: number): number;
  getJson(key: string, fallback?: unknown): unknown;
}

/** @internal What a cache file stores. The files of earlier versions have no `secretKeys`. */
export interface ConfigData extends Config {
  readonly secretKeys?: readonly string[];
}

const MASK = "(secret)";
const UNIT_MS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|s|m|h|d)/g;

function parseInteger(text: string): number | undefined {
  return /^[+-]?\d+$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined;
}

function parseDecimal(text: string): number | undefined {
  return /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text) && Number.isFinite(Number(text))
    ? Number(text)
    : undefined;
}

function parseBoolean(text: string): boolean | undefined {
  if (/^(true|yes|on|1)$/i.test(text)) return true;
  return /^(false|no|off|0)$/i.test(text) ? false : undefined;
}

function parseDuration(text: string): number | undefined {
  if (!text || text.replace(DURATION_PART, "")) return undefined;
  const parts = [...text.matchAll(DURATION_PART)];
  return parts.reduce((sum, [, number, unit = ""]) => sum + Number(number) * (UNIT_MS[unit] ?? 0), 0);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined; // The parser's own error could quote a secret.
  }
}

/** Adds properties that loops, copies and comparisons do not see. */
function addHidden<T extends object, More extends object>(target: T, more: More): T & More {
  for (const key of Reflect.ownKeys(more)) {
    if (!Object.hasOwn(target, key)) Object.defineProperty(target, key, { value: Reflect.get(more, key) });
  }
  return target as T & More;
}

/** @internal */
export function typed({ items: values, release, version, secretKeys = [] }: ConfigData): TypedConfig {
  const items = { ...values };
  const shown = () => ({ ...items, ...Object.fromEntries(secretKeys.map((key) => [key, MASK])) });
  if (secretKeys.length > 0) addHidden(items, { [inspect.custom]: shown, toJSON: shown });

  function getter<T>(parse: (text: string) => T | undefined, what: string) {
    return (key: string, fallback: T): T => {
      if (!Object.hasOwn(values, key)) return fallback;
      const value = parse((values[key] as string).trim());
      if (value === undefined) throw new CairnError(status.INVALID_ARGUMENT, `the value of ${key} is not ${what}`);
      return value;
    };
  }
  return addHidden(
    { items, release, version },
    {
      secretKeys,
      getInt: getter(parseInteger, "an integer"),
      getFloat: getter(parseDecimal, "a number"),
      getBool: getter(parseBoolean, "true or false"),
      getDurationMs: getter(parseDuration, "a duration such as 1m30s"),
      getJson: getter(parseJson, "JSON"),
    },
  );
}

/** @internal */
export function dataOf({ items, release, version, secretKeys }: TypedConfig): ConfigData {
  return { items: { ...items }, release, version, secretKeys };
}

/** @internal Replaces each secret in a message of the program, also where JSON has escaped it. */
export function withoutSecrets(text: string, { items, secretKeys }: TypedConfig): string {
  const values = secretKeys.map((key) => items[key]?.trim() ?? "").filter(Boolean);
  const forms = [...values, ...values.map((value) => JSON.stringify(value).slice(1, -1))];
  return forms.sort((a, b) => b.length - a.length).reduce((rest, form) => rest.replaceAll(form, MASK), text);
}
