// Keys and values are bytes. A string of type Bytes has one character for each byte, so it sorts as the store does.
export type Bytes = string;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Bytes that are not UTF-8 become U+FFFD. */
const decode = (bytes: Bytes) => decoder.decode(Uint8Array.from(bytes, (char) => char.charCodeAt(0)));

export function fromText(text: string): Bytes {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

/** Returns undefined if the bytes are not UTF-8, or have control characters that a text field would lose. */
export function toText(bytes: Bytes): string | undefined {
  const text = decode(bytes);
  return /[^\P{Cc}\n\t]|\ufffd/u.test(text) ? undefined : text;
}

export const NOT_PRINTABLE = /[\p{C}\p{Zl}\p{Zp}\ufffd]/u;

const hexByte = (char: string) => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;

/** Writes bytes on one line, with \\ for a backslash and \xHH for each byte that is not printable. */
export function escaped(bytes: Bytes): string {
  return bytes.replaceAll("\\", "\\\\").replace(/[\xc2-\xf4][\x80-\xbf]+|[^ -~]/g, (part) => {
    if (part.length === 1) return hexByte(part);
    const text = decode(part);
    return NOT_PRINTABLE.test(text) ? Array.from(part, hexByte).join("") : text;
  });
}

/** Reverses `escaped`. */
export function unescaped(text: string): Bytes {
  const byte = (_: string, hex?: string) => (hex ? String.fromCharCode(Number.parseInt(hex, 16)) : "\\");
  return fromText(text).replace(/\\\\|\\x([0-9a-fA-F]{2})/g, byte);
}

/** Returns a value for display: as text if it is text, and escaped otherwise. */
export function shown(bytes: Bytes): string {
  return toText(bytes) ?? escaped(bytes);
}

/** Returns the first key after all keys with this prefix. A single NUL means "no end", as in etcd. */
export function prefixEnd(prefix: Bytes): Bytes {
  const stem = prefix.replace(/\xff+$/, "");
  return stem ? stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1) : "\0";
}
