// Inputs and results as JSON. Values that JSON would lose are refused (R157).

import { sharedByCopies } from "./copies.js";
import { File, Files } from "./files/references.js";
import type { Store } from "./files/store.js";
import { exact, parseValue } from "./wire.js";

/** A value after a round trip through JSON: a `Date`, for example, has become text. */
export type Received<T> = unknown extends T ? T : T extends undefined ? null : Plain<T>;
type Plain<T> = T extends File | Files | string | number | boolean
  ? T
  : T extends { toJSON(): infer J }
    ? J
    : T extends readonly unknown[]
      ? { [K in keyof T]: Received<T[K]> }
      : T extends object
        ? { [K in keyof T]: Plain<T[K]> }
        : T;

/** A step that has succeeded: the input of the function that undoes it. */
export interface Done<V = unknown, R = unknown> {
  input: V;
  result: R;
}

export class InvalidValue extends TypeError {
  override name = "InvalidValue";
}

sharedByCopies(InvalidValue, "InvalidValue");

const PLAIN = /^(Object|Array|Boolean|Null|Undefined)$/;
/** With this key, Python's library names the fields of a model that were not set. */
const UNSET = "$pydantic_unset";
/** By prototype: whether its instances have nothing but their own fields. */
const dataClasses = new WeakMap<object, boolean>();

export function encode(value: unknown, name: string): string {
  const paths = new Map<unknown, string>();
  function check(this: Record<string, unknown>, key: string, part: unknown): unknown {
    if (typeof part === "string") return part;
    if (Number.isFinite(part)) return exact(part);
    const path = paths.has(this) ? paths.get(this) + segment(Array.isArray(this) ? Number(key) : key) : name;
    const loss = lossOf(part, part === null ? this[key] : part);
    if (loss) throw new InvalidValue(`${path}: ${loss}`);
    paths.set(part, path);
    return exact(part);
  }
  try {
    return JSON.stringify(value, check) ?? "null";
  } catch (error) {
    throw error instanceof InvalidValue ? error : new InvalidValue(`${name}: ${error}`);
  }
}

export function decode(text: string, name: string, store: Store): unknown {
  const revive = (key: string, read: unknown) => {
    if (key === UNSET) return undefined;
    const part = read as ReturnType<File["toJSON"]> | null;
    if (typeof part?.$files !== "string" || !/^[0-9a-f]{64}$/.test(part.$files)) return part;
    const { $files, path, bytes, content, ...others } = part;
    if (Object.keys(others).length) return part;
    return path ? new File(store, $files, path, bytes, content) : new Files(store, $files);
  };
  try {
    return parseValue(text.trim() || "null", text.includes('"$files"') || text.includes(UNSET) ? revive : undefined);
  } catch (error) {
    throw new InvalidValue(`${name}: it is not JSON: ${error}`);
  }
}

/** Why `part` would not arrive as it is. `raw` is what a `toJSON` has made it from. */
function lossOf(part: unknown, raw: unknown): string | undefined {
  if (typeof part === "bigint")
    return Number.isSafeInteger(Number(part)) ? "so small a bigint would arrive as a number; convert it" : undefined;
  if (part === null && Number.isNaN(raw?.valueOf?.())) return "JSON has no invalid Date";
  const kind = typeof part === "number" ? String(part) : Object.prototype.toString.call(part).slice(8, -1);
  if (!PLAIN.test(kind)) return `JSON has no ${kind}; ${kind === "Promise" ? "await" : "convert"} it first`;
  if (!part || typeof part !== "object" || Array.isArray(part) || isData(Object.getPrototypeOf(part))) return undefined;
  const lost = "would lose its methods, getters or private fields";
  return `an instance of ${part.constructor?.name || "a class"} ${lost}; copy what you need, or give it a toJSON`;
}

function isData(prototype: object | null): boolean {
  // A test runner may have another `Object.prototype`.
  if (prototype === Object.prototype || !prototype || !Object.getPrototypeOf(prototype)) return true;
  const verdict =
    dataClasses.get(prototype) ??
    (Object.getOwnPropertyNames(prototype).every((key) => key === "constructor") &&
      // Only the source of a class shows its private fields.
      !/[\s.;{}]#[\p{ID_Start}$_]/u.test(String(prototype.constructor)) &&
      isData(Object.getPrototypeOf(prototype)));
  dataClasses.set(prototype, verdict);
  return verdict;
}

/** A part of the path to a value, for messages. */
export function segment(key: PropertyKey): string {
  return typeof key === "number" ? `[${key}]` : `.${String(key)}`;
}
