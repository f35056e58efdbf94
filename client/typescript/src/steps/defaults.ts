// Keeps the defaults of a schema from changing the steps of a job (R105).
//
// What the schema of the input has filled in is recorded before the first step, and later attempts get it again: a
// schema does not say which defaults it generates. A recorded input stands if the new one only has further fields that
// the schema has filled in. The request then repeats the recorded input, so the cluster's digests stay as they are.

import { isDeepStrictEqual } from "node:util";
import { jsonOrText } from "../errors.js";
import { Limit } from "../time.js";
import type { RecordedStep, ReplayPage } from "../types.js";
import { parseValue, stringify, toText } from "../wire.js";
import type { Post, Step, Terms } from "./step.js";

export const DEFAULTS_STEP = "generated defaults";
/** Of the values that one such step records. More take several steps. */
const STEP_BYTES_MAX = 48 * 1024;
/** A longer value is no id or time, but what a transform has made of the input. */
const VALUE_CHARS_MAX = 1024;

/** A step of an export that a test replays. */
export type ExportedStep = Pick<RecordedStep, "name" | "count" | "input"> & { result?: RecordedStep["output"] };
type Fields = Record<string, unknown>;

export class Defaults {
  /** By their paths in the input. */
  #generated = new Map<string, unknown>();
  #unrecorded: string[] = [];
  #count = 0;
  /** The keys and values that the schema has filled in. They count wherever the function has put them. */
  #filled = new Set<string>();
  #inputs = new Map<number, unknown>();
  #exported = new Map<string, unknown>();
  #reduced = new Map<unknown, string>();
  /** Steps pass in their order, which calls with a key depend on. */
  #turns = new Limit(1);
  #passing = 0;

  constructor(private post: Post) {}

  /** Takes what earlier attempts have generated. */
  load(records: Pick<RecordedStep, "name" | "count" | "output">[]): void {
    const own = records.filter(({ name }) => name === DEFAULTS_STEP);
    for (const { count, output } of own) {
      this.#count = Math.max(this.#count, count + 1);
      for (const [path, value] of Object.entries(parseValue(toText(output ?? "{}")))) this.#generated.set(path, value);
    }
  }

  /** Takes the defaults and the inputs of an export. */
  follow(steps: ExportedStep[]): void {
    this.#exported = new Map(steps.map((step) => [`${step.count} ${step.name}`, step.input]));
    this.load(steps.map((step) => ({ ...step, output: step.result })));
  }

  /** What a schema has made of `given`, with the same defaults in every attempt. */
  read(value: unknown, given: unknown, path: (string | number)[] = []): unknown {
    if (Array.isArray(value) && Array.isArray(given))
      return changed(
        value,
        value.map((item, at) => this.read(item, given[at], [...path, at])),
      );
    if (!isObject(value) || !(isObject(given) || given === undefined))
      return given === undefined ? this.#leaf(value, JSON.stringify(path)) : value;
    const fields = Object.entries(value).map(([key, item]) => {
      const isGiven = given !== undefined && Object.hasOwn(given, key);
      const read = this.read(item, isGiven ? given[key] : undefined, [...path, key]);
      if (!isGiven) this.#filled.add(pair(key, read));
      return [key, read];
    });
    return changed(value, Object.fromEntries(fields));
  }

  /** Prepares a step that has its count. Undefined if nothing must be awaited. `isSent` is false for a replayed one. */
  settle(step?: Step, isSent = false): Promise<void> | undefined {
    const compares = isSent && this.#filled.size > 0 && Boolean(step?.record || this.#exported.size);
    if (!compares && !this.#unrecorded.length && !this.#passing) return undefined;
    this.#passing++;
    const settle = async () => {
      await this.#record();
      if (step && compares) await this.#compare(step);
    };
    return this.#turns.run(settle).finally(() => this.#passing--);
  }

  /** A request that differs, without its new defaults. Its refusal names the field that has really changed. */
  reduced(body: Terms): Terms | undefined {
    const text = this.#reduced.get(body.job ? body.job.stdin : body.input);
    if (text === undefined) return undefined;
    return body.job ? { ...body, job: { ...body.job, stdin: text } } : { ...body, input: text };
  }

  #leaf(value: unknown, path: string): unknown {
    const text = written(value);
    if (text === undefined || text.length > VALUE_CHARS_MAX || /^(null|true|false|""|\[\])$/.test(text)) return value;
    const isDate = value instanceof Date;
    if (!isDate && !isDeepStrictEqual(value, parseValue(text))) return value;
    if (!this.#generated.has(path)) {
      this.#generated.set(path, parseValue(text));
      this.#unrecorded.push(path);
      return value;
    }
    const recorded = structuredClone(this.#generated.get(path));
    return isDate ? new Date(recorded as string) : recorded;
  }

  async #record(): Promise<void> {
    while (this.#unrecorded.length) {
      const entry = (path: string) => [path, this.#generated.get(path)] as const;
      let bytes = 0;
      const beyond = this.#unrecorded.findIndex((path) => {
        bytes += Buffer.byteLength(stringify(entry(path)));
        return bytes > STEP_BYTES_MAX;
      });
      const some = this.#unrecorded.slice(0, beyond < 0 ? undefined : Math.max(beyond, 1));
      const outcome = { done: stringify(Object.fromEntries(some.map(entry))) };
      const step = { name: DEFAULTS_STEP, count: this.#count++, input: "null", fingerprint: DEFAULTS_STEP };
      await this.post("steps/local", { ...step, outcome });
      this.#unrecorded.splice(0, some.length);
    }
  }

  async #compare({ terms, record, name, count }: Step): Promise<void> {
    const text = terms.job ? terms.job.stdin : terms.input;
    if (typeof text !== "string" || !text.includes("{")) return;
    const recorded = record ? await this.#input(record.number) : this.#exported.get(`${count} ${name}`);
    if (typeof recorded !== "string") return;
    const was = jsonOrText(recorded);
    const reduced = this.#withoutAdditions(jsonOrText(text), was);
    if (!isDeepStrictEqual(reduced, was)) this.#reduced.set(text, stringify(reduced));
    else if (terms.job) terms.job.stdin = recorded;
    else terms.input = recorded;
  }

  async #input(number: number): Promise<unknown> {
    if (!this.#inputs.has(number)) {
      const page = await this.post<ReplayPage>("steps/replay", { from: number, with_inputs: true });
      this.#inputs = new Map(page.steps.map((step) => [step.number, step.input]));
    }
    return this.#inputs.get(number);
  }

  #withoutAdditions(now: unknown, was: unknown): unknown {
    if (Array.isArray(now) && Array.isArray(was)) return now.map((item, at) => this.#withoutAdditions(item, was[at]));
    if (!isObject(now) || !isObject(was)) return now;
    // The size and content of a file are added when it is sent.
    if (now.$files && now.$files === was.$files && now.path === was.path) return was;
    const kept = Object.entries(now).filter(
      ([key, item]) => Object.hasOwn(was, key) || !this.#filled.has(pair(key, item)),
    );
    return Object.fromEntries(kept.map(([key, item]) => [key, this.#withoutAdditions(item, was[key])]));
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

/** The original, unless a part of the copy differs. It may be frozen, or have more than a copy keeps. */
function changed<T extends object>(original: T, copy: T): T {
  return Object.entries(copy).every(([key, item]) => Object.is(item, (original as Fields)[key])) ? original : copy;
}

function written(value: unknown): string | undefined {
  try {
    return stringify(value);
  } catch {
    return undefined;
  }
}

function pair(key: string, value: unknown): string {
  return `${JSON.stringify(key)}:${written(value)}`;
}
