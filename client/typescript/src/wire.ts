// JSON, bytes and paths as the HTTP API has them.

import type { Payload } from "./types.js";

// npm only warns if Node.js is too old, so check here.
if (!Uint8Array.fromBase64) throw new Error("this library needs Node.js 26 or later, or a current browser or Bun");

export const RESULT_BYTES_MAX = 64 * 1024;

const encoder = new TextEncoder();
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const lenient = new TextDecoder("utf-8", { ignoreBOM: true });
const LARGE_FENCE = /[{,]"fence":\d{16}/;
/** The slow reviver is needed only if a text has one. Digits in a string may match too. */
const LONG_INTEGER = /(?:^|[\s:,[])-?\d{16}/;
/** Objects whose keys users choose. */
const OPEN = /^counted_resources|_schema$/;

type Reviver = (key: string, part: unknown) => unknown;

export function randomHex(bytes: number): string {
  return crypto.getRandomValues(new Uint8Array(bytes)).toHex();
}

/** Reads an answer. Fences can exceed 2^53, so they become `bigint`. The slow reviver runs only if one is that large. */
export function parse<T>(text: string): T {
  const value = JSON.parse(text || "null", LARGE_FENCE.test(text) ? exactFence : undefined);
  if (text.includes('"fence":')) widen(value);
  return value;
}

function exactFence(name: string, value: unknown, { source = "" } = {}): unknown {
  return name === "fence" && /^\d{16,}$/.test(source) ? BigInt(source) : value;
}

function widen(part: Record<string, unknown>): void {
  for (const name in part) {
    const value = part[name];
    if (value && typeof value === "object") {
      if (!OPEN.test(name)) widen(value as Record<string, unknown>);
    } else if (name === "fence" && (typeof value === "number" || typeof value === "bigint")) {
      part[name] = BigInt(value);
      Object.defineProperty(part, "toJSON", { value: withFenceAsText });
    }
  }
}

/** `JSON.stringify` refuses a `bigint`, and programs do log and pass on jobs. */
function withFenceAsText(this: { fence: bigint }): object {
  return { ...this, fence: String(this.fence) };
}

/** Reads the JSON of users. An integer that a `number` may round becomes a `bigint` (R157). */
export function parseValue(text: string, revive?: Reviver): ReturnType<JSON["parse"]> {
  if (!/\d{16}/.test(text) || !LONG_INTEGER.test(text)) return JSON.parse(text, revive);
  return JSON.parse(text, (key, read, { source = "" } = {}) => {
    const part = isUnsafe(read) && /^-?\d+$/.test(source) ? BigInt(source) : read;
    return revive ? revive(key, part) : part;
  });
}

/** Writes a request, or a value that `parseValue` has read. */
export function stringify(body: unknown, replace?: Reviver): string {
  return JSON.stringify(body, (key, part) => exact(replace ? replace(key, part) : part));
}

/** For `JSON.stringify`. A `bigint` keeps its digits. A `number` of that size gets an exponent, so it stays a `number`. */
export function exact(part: unknown): unknown {
  if (typeof part === "bigint") return JSON.rawJSON(String(part));
  return isUnsafe(part) && Number.isFinite(part) ? JSON.rawJSON(part.toExponential()) : part;
}

function isUnsafe(part: unknown): part is number {
  return typeof part === "number" && Math.abs(part) > Number.MAX_SAFE_INTEGER;
}

export function toBytes(content: Payload | Uint8Array): Uint8Array {
  if (typeof content === "string") return encoder.encode(content);
  return "base64" in content ? Uint8Array.fromBase64(content.base64) : content;
}

export function toText(content: Payload | Uint8Array): string {
  return typeof content === "string" ? content : lenient.decode(toBytes(content));
}

export function toPayload(content: string | Uint8Array): Payload {
  if (typeof content === "string") return content;
  try {
    return strict.decode(content);
  } catch {
    return { base64: content.toBase64() };
  }
}

/** One character for each byte. */
export function byteString(bytes: Uint8Array): string {
  return bytes.reduce((text, byte) => text + String.fromCharCode(byte), "");
}

export function exceeds(content: Payload, bytes: number): boolean {
  return !(typeof content === "string" && content.length * 3 <= bytes) && toBytes(content).length > bytes;
}

/** Truncates a text to this many bytes, and ends it with `mark` if it was cut. */
export function cut(text: string, bytesMax: number, mark = " [cut]"): string {
  const bytes = toBytes(text);
  if (bytes.length <= bytesMax) return toText(bytes);
  return new TextDecoder().decode(bytes.subarray(0, bytesMax - mark.length), { stream: true }) + mark;
}

export function concat(parts: Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** The path of one thing, such as a job. */
export function route(noun: string, name: string): string {
  if (typeof name !== "string" || /^\.{0,2}$/.test(name))
    throw new TypeError(`expected a name or an id, not "${name}"`);
  return `/v1/${noun}/${encodeURIComponent(name)}`;
}

/** A query without the missing values. A list repeats its name. */
export function query(values: Record<string, unknown>): string {
  const pairs = Object.entries(values).flatMap(([name, value]) =>
    [value ?? []].flat().map((one) => [snake(name), String(one)]),
  );
  return pairs.length ? `?${new URLSearchParams(pairs)}` : "";
}

export function snake(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
