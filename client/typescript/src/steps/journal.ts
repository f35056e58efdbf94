// The text in which the cluster keeps the order of a job's steps (R106). Each word is an entry:
//
//     +STEP       the function has requested the step
//     !STEP:MS    the same, this long after the last end that it saw, so for a reason other than an end
//     =STEP:JOB   it has seen the end of the step, which this job did
//     -STEP:MS    it has stopped waiting for the step; with a time, because a signal has aborted it that much later
//     ~STEP.N:MS  a timer of its own has fired: the one of this length, and the Nth that it set after the step's end
//     #MARK:COUNT a step with this fingerprint has this count, even if its request has not arrived
//     xSTEP       the step has lost a race, and is cancelled
//     ^MARK       something has happened that is no step, such as the start of an approved tool
//     @JOB        this job has written the following entries; a retry continues the order of its job
//
// Steps and jobs are short digests. Steps that were never open together with another one have no entries.

import { Limit } from "../time.js";
import { digest, type StepPosition } from "./replay.js";

const APPENDED_BYTES_MAX = 60_000;
const LOSERS_MAX = 32;

export const stepKey = ({ name, count }: Pick<StepPosition, "name" | "count">) => digest([name, count]).slice(0, 8);
export const jobKey = (job = "") => digest(job).slice(0, 4);

/** By the object of its job, for the adapter of the AI SDK. */
export const journals = new WeakMap<object, Journal>();

/** One word that an earlier attempt has written. */
export interface Entry {
  kind: string;
  step: string;
  value: string;
  /** Whether this job has written it, and not one that it retries. */
  isOwn: boolean;
  isDone?: boolean;
  /** Whether the replay has stopped waiting for it. */
  isPassed?: boolean;
  /** Whether its step has a later end or give-up: it ran again, or the program has changed. */
  isReplaced?: boolean;
  /** Whether it may have followed from such an entry. */
  mayBeVoid?: boolean;
}

/** What earlier attempts have written, and what this one adds. */
export class Journal {
  readonly entries: Entry[] = [];
  readonly named = new Set<string>();
  readonly cancelled = new Set<string>();
  readonly marks = new Set<string>();
  readonly counts = new Map<string, number[]>();
  readonly ends = new Map<string, Entry>();
  readonly giveUps = new Map<string, Entry>();
  #isSigned = false;
  /** Words, each with the job that is cancelled together with it. */
  #unsent: { word: string; loser?: string }[] = [];
  /** The jobs of the failed steps that the function has acted on (R149). */
  #unkept: string[] = [];
  #sent = 0;
  #length = 0;
  /** The length after the last entry that an effect must not overtake. */
  #chosen = 0;
  #sending = new Limit(1);

  constructor(
    private job: string,
    private post: (body: object) => Promise<unknown>,
  ) {}

  load(text: string): void {
    this.#sent = this.#length = text.length;
    for (const word of text.split(" ").filter(Boolean)) {
      const [step = "", value = ""] = word.slice(1).split(":");
      const entry = { kind: word.charAt(0), step, value, isOwn: this.#isSigned };
      if (entry.kind === "@") this.#isSigned = step === jobKey(this.job);
      else if (entry.kind === "x") this.cancelled.add(step);
      else if (entry.kind === "^") this.marks.add(step);
      else if (entry.kind === "#") this.counts.set(step, [...(this.counts.get(step) ?? []), Number(value)]);
      else if ("+!=-~".includes(entry.kind)) {
        this.named.add(step);
        this.entries.push(entry);
      }
      if (!"=-".includes(entry.kind)) continue;
      const earlier = this.ends.get(step) ?? this.giveUps.get(step);
      if (earlier) earlier.isDone = earlier.isReplaced = true;
      (entry.kind === "=" ? this.giveUps : this.ends).delete(step);
      (entry.kind === "=" ? this.ends : this.giveUps).set(step, entry);
    }
    const replaced = new Set<string>();
    for (const entry of this.entries) {
      if ("=-".includes(entry.kind)) replaced[entry.isReplaced ? "add" : "delete"](entry.step);
      entry.mayBeVoid = replaced.size > 0;
    }
  }

  /** Appends an entry. A choice is committed before the next effect. */
  add(word: string, isChoice = false, loser?: string): void {
    if (!this.#isSigned) {
      this.#isSigned = true;
      this.add(`@${jobKey(this.job)}`);
    }
    this.#unsent.push({ word: `${word} `, loser });
    this.#length += word.length + 1;
    if (isChoice) this.#chosen = this.#length;
  }

  keep(failed: string): void {
    this.#unkept.push(failed);
  }

  /** Returns when the cluster has all choices and kept failures so far. */
  async commit(): Promise<void> {
    const chosen = this.#chosen;
    const isDue = () => this.#sent < chosen || this.#unkept.length > 0;
    while (isDue()) await this.#sending.run(async () => isDue() && this.#send());
  }

  async #send(): Promise<void> {
    const cancel: string[] = [];
    let [text, count] = ["", 0];
    for (const { word, loser } of this.#unsent) {
      if (text.length >= APPENDED_BYTES_MAX || cancel.length === LOSERS_MAX) break;
      if (loser) cancel.push(loser);
      text += word;
      count++;
    }
    const keep = this.#unkept.slice(0, LOSERS_MAX);
    await this.post({ offset: this.#sent, text, cancel, ...(keep.length > 0 && { keep }) });
    this.#unkept.splice(0, keep.length);
    this.#sent += text.length;
    this.#unsent.splice(0, count);
  }
}
