// Numbers the steps of an attempt, and finds them among the recorded ones. It does no IO.
//
// The cluster knows a step by its name and count. Branches of `Promise.all` reach their steps in another order each
// time, so a fingerprint has three digests: of the step whose result led here, of what the step does, and of its options.
// After an `@` follows a digest of the function's code.

import { createHash } from "node:crypto";
import type { RecordedStep } from "../types.js";

const PART = 21;
/** The digest of the options is cut here, to make room for that of the code. */
const REQUEST_CHARS = 54;
const CODE_CHARS = 9;
/** No digest begins with this. */
const TASK = "~";
/** Used in place of the previous step if the function has just begun, or has awaited something that is not a step. */
export const START = digest("start");
export const UNKNOWN = digest("unknown");
/** The same for a request to a model within `job.step`. Nodes know it too, for the report of a trial. */
export const WITHIN_STEP = digest("within");

export interface StepPosition {
  name: string;
  fingerprint: string;
  count?: number;
  record?: RecordedStep;
}

export function digest(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("base64url").slice(0, PART);
}

/** The name and the fingerprint of a step, in short, and without its options. */
export function markOf({ name, fingerprint }: StepPosition): string {
  return digest([name, fingerprint.slice(0, 2 * PART)]).slice(0, 6);
}

/** Used in place of `UNKNOWN` in a branch of `Promise.all`. Other branches never take such a record. */
export function ofTask(indexes: number[]): string {
  return TASK + digest(indexes).slice(1);
}

export function fingerprintOf(before: string, identity: string, options: string, code?: string): string {
  return code ? withCode(before + identity + options, code) : before + identity + options;
}

export function withCode(fingerprint: string, code?: string): string {
  return fingerprint.slice(0, REQUEST_CHARS) + (code ? `@${code}` : "");
}

const requested = (record: RecordedStep) => record.requested ?? record.fingerprint ?? "";
const before = (fingerprint: string) => fingerprint.slice(0, PART);
const identity = (fingerprint: string) => fingerprint.slice(PART, 2 * PART);
/** What a step does, with its options. */
const terms = (fingerprint: string) => fingerprint.slice(PART, REQUEST_CHARS);

export const codeOf = (record: RecordedStep) => requested(record).split("@")[1];
/** Stands for the step whose result has led to this one. */
export const ledTo = (record: RecordedStep) => before(requested(record));
/** Whether something other than the result of a step has led to it. */
export const isLate = (record: RecordedStep) => ledTo(record) === UNKNOWN || ledTo(record).startsWith(TASK);
export const isModel = ({ name }: RecordedStep) => /^model\/.*\/[0-9a-f]{16}$/.test(name);
/** Whether it is a sleep or a timeout without a name. */
export const isTimer = ({ name }: { name: string }) => name === "sleep" || name === "timeout";
/** The same for all tries of one call. */
export const callOf = ({ name, fingerprint }: StepPosition) => `${name} ${identity(fingerprint)}`;

export class Replay {
  /** The numbers of the recorded steps whose results were not taken from here. */
  readonly unused = new Set<number>();
  /** The records that no request has taken, in the order in which they were first requested. */
  readonly unclaimed = new Set<RecordedStep>();
  /** Stands for the function's code. Missing if the steps have begun before fingerprints had it. */
  code?: string;
  /** The steps whose results the function has got. */
  readonly passed = new Set([START, UNKNOWN]);
  /** By mark: the counts under which the order knows steps that may never have been recorded. */
  planned = new Map<string, number[]>();
  #used = new Set<string>();
  #free = new Map<string, Set<RecordedStep>>();
  #next = new Map<string, number>();
  /** The requests to models, by what they ask. A request that was cut off and sent again has several. */
  #answers = new Map<string, RecordedStep[]>();
  #took = new Map<RecordedStep, number>();

  constructor(code: string) {
    this.code = code.slice(0, CODE_CHARS);
  }

  /** Such steps keep the identities that they began with, also in retries. */
  get isOld(): boolean {
    return this.code === undefined;
  }

  /** Takes the records in the order of their numbers. */
  load(records: RecordedStep[]): void {
    const first = records.find(requested);
    if (first && !codeOf(first)) this.code = undefined;
    const own = records.filter((record) => ledTo(record) !== WITHIN_STEP);
    let lastMs: number | undefined;
    for (const record of own) {
      this.unused.add(record.number);
      this.unclaimed.add(record);
      this.#took.set(record, Math.max((record.ended_ms ?? 0) - (lastMs ?? Infinity), 0));
      lastMs = record.ended_ms ?? lastMs;
    }
    this.#answers = Map.groupBy(own.filter(isModel), (record) => identity(requested(record)));
    for (const record of own.filter((record) => !isModel(record)).sort((a, b) => a.count - b.count)) {
      this.#used.add(`${record.count} ${record.name}`);
      this.#free.set(record.name, (this.#free.get(record.name) ?? new Set()).add(record));
      this.#next.set(record.name, record.count + 1);
    }
  }

  /** At most this time has passed between the end of the step before it and its request. */
  tookMs(record: RecordedStep): number {
    return this.#took.get(record) ?? 0;
  }

  /** The record of a request to a model. */
  claimAnswer(fingerprint: string): RecordedStep | undefined {
    const records = this.#answers.get(identity(fingerprint)) ?? [];
    for (const record of records) {
      this.unused.delete(record.number);
      this.unclaimed.delete(record);
    }
    return records.at(-1);
  }

  /** R155: whether other code has slept here for another time, and has gone on since. */
  hasSlept(place: StepPosition): boolean {
    const free = [...(this.#free.get(place.name) ?? [])];
    if (free.some(this.#mayTake(place))) return false;
    const slept = free.find(({ output, is_void }) => output != null && !is_void);
    if (!slept || !this.unclaimed.values().some((later) => later.number > slept.number && !isTimer(later)))
      return false;
    this.passed.add(digest([slept.name, slept.count]));
    return true;
  }

  /** Numbers a step that is certainly new, or certainly recorded. */
  exactly(place: StepPosition): boolean {
    const start = place.fingerprint.slice(0, 2 * PART);
    const counts = this.planned.size ? this.planned.get(markOf(place)) : undefined;
    const planned = counts?.find((count) => !this.#used.has(`${count} ${place.name}`));
    if (this.#free.get(place.name)?.values().some(this.#mayTake(place))) {
      const isTaken = this.#take(place, (other, count) => other.startsWith(start) && count < (planned ?? Infinity));
      if (isTaken || planned === undefined) return isTaken;
    }
    const next = this.#next.get(place.name) ?? 0;
    place.count = planned ?? next;
    this.#next.set(place.name, Math.max(next, place.count + 1));
    if (this.planned.size) this.#used.add(`${place.count} ${place.name}`);
    return true;
  }

  /** Also takes an equal step that no branch is still heading for: a join follows whichever step ended last. */
  afterJoin(place: StepPosition): boolean {
    return (
      this.exactly(place) ||
      this.#take(place, (other) => identity(other) === identity(place.fingerprint) && this.passed.has(before(other)))
    );
  }

  /** Takes another request from the same position, which the cluster then compares. */
  changed(place: StepPosition): boolean {
    const own = before(place.fingerprint);
    return own !== UNKNOWN && this.#take(place, (other) => before(other) === own);
  }

  /** Numbers a step once no other branch will claim a record. */
  anyhow(place: StepPosition): boolean {
    return (
      this.exactly(place) ||
      this.#take(place, (other) => identity(other) === identity(place.fingerprint)) ||
      this.#take(place, () => true)
    );
  }

  /** The record of a step, if that makes a request unnecessary. */
  result({ record, fingerprint }: StepPosition): RecordedStep | undefined {
    if (!record?.fingerprint || terms(record.fingerprint) !== terms(fingerprint)) return undefined;
    this.unused.delete(record.number);
    return record;
  }

  /** Which records of its name a step can have at all. */
  #mayTake({ name, fingerprint }: StepPosition): (record: RecordedStep) => boolean {
    const own = before(fingerprint);
    const isOwn = (record: RecordedStep) =>
      !own.startsWith(TASK) ||
      !ledTo(record).startsWith(TASK) ||
      ledTo(record) === own ||
      (codeOf(record) !== this.code && terms(requested(record)) === terms(fingerprint));
    if (!isTimer({ name })) return isOwn;
    // R155: only the same code can have computed another time for the same sleep.
    const isEqual = (record: RecordedStep) => terms(requested(record)) === terms(fingerprint);
    return (record) => isOwn(record) && (isEqual(record) || codeOf(record) === this.code);
  }

  #take(place: StepPosition, fits: (fingerprint: string, count: number) => boolean): boolean {
    const free = this.#free.get(place.name) ?? new Set();
    const mayTake = this.#mayTake(place);
    for (const record of free) {
      if (!mayTake(record) || !fits(requested(record), record.count)) continue;
      this.unclaimed.delete(record);
      place.count = record.count;
      place.record = record;
      return free.delete(record);
    }
    return false;
  }
}
