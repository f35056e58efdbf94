// Lets a function take the same branch of a race in every attempt (R106).
//
// The function gets the ends of its steps one at a time, and comes as far as it can after each. While several steps are
// open, the journal notes each end, each wait that the function gives up, and each of its own timers that fires. A later
// attempt gets them in that order, and only then the ends that are new. A function with one step at a time notes nothing,
// except a timer that fires before another of its timers.

import { Changes, within } from "../time.js";
import { Alarms } from "./alarms.js";
import { type Entry, type Journal, jobKey, stepKey } from "./journal.js";
import { markOf, type StepPosition } from "./replay.js";
import { asLibrary } from "./scope.js";
import type { Post } from "./step.js";
import { type Timer, Timers } from "./timers.js";
import type { Waiting } from "./waiting.js";

const PAUSE_MS = 20;
/** How long a replay waits for the function to do what it did before, beyond twice the time that it took. */
const PATIENCE_MS = 2000;
/** The same once a step runs again, because all that followed from its end may then be missing. */
const PATIENCE_AFTER_RERUN_MS = 100;
/** More timers between two other entries are a heartbeat, and are not noted. */
const TIMERS_IN_A_ROW_MAX = 64;

/** The function waits for a step. */
export interface Wait {
  step: StepPosition;
  key: string;
  /** When it ended, if that was before this attempt, so that its end comes at once. */
  endedMs?: number;
  /** The job that did it, once it has ended. */
  job?: string;
  turn?: () => void;
  /** Set while its request is held back, because the function gave it up before. */
  held?: () => void;
  receipt?: Receipt;
}

/** What is known of the event of a step that waits for one. */
export interface Receipt {
  /** The number of its event, once it has one. */
  number?: number;
  /** It has got no event up to this number. */
  noneUpTo: number;
  /** Asks the cluster, which lets the step look for its event. */
  look(): Promise<void>;
}

/** `waits` for the answer to a request; `doubts` whether the function will do what it did before. */
type Next = "acted" | "waits" | "doubts" | "idle";

export class Order {
  readonly timers = new Timers((timer) => this.#timerIsDue(timer));
  readonly alarms: Alarms;
  /** False for jobs that began before the cluster kept an order. */
  isOn = true;
  #open = new Map<string, Wait>();
  #unnamed = new Set<Wait>();
  #requested = new Set<string>();
  #givenUp = new Set<string>();
  #expected = new Set<Wait>();
  #isSorted = true;
  #arrived = new Set<Wait>();
  #deferred: Timer[] = [];
  /** New steps are held back until the recorded ones have ended again. */
  #new = new Map<Wait, () => void>();
  #cursor = 0;
  #doubtedMs = 0;
  #patienceMs = PATIENCE_MS;
  #hasRerun = false;
  #hasLostTimer = false;
  #missed: Entry[] = [];
  #pauses = 0;
  #unnumbered = 0;
  #isRunning = false;
  #changes = new Changes();
  #turned = performance.now();
  #timerMs = 0;
  #timersInARow = 0;
  /** The entries of timers that have fired before another one while no step was open. They matter only to a later step. */
  #unnoted: string[] = [];
  #timersBetweenSteps = 0;

  constructor(
    readonly journal: Journal,
    private waiting: Waiting,
    post: Post,
  ) {
    this.alarms = new Alarms(this.timers, post);
  }

  /** Whether the function has acted on one outcome of a race or timeout, and has now taken the other. */
  get hasStrayed(): boolean {
    return this.#missed.some((entry) => entry.kind === "=" || !this.#isMet(entry));
  }

  /** A step is late if something other than the end of a step has led to it. */
  begin(step: StepPosition, isLate: boolean): Wait | undefined {
    if (!this.isOn) return undefined;
    const wait: Wait = { step, key: stepKey(step) };
    const unnoted = this.#unnoted.splice(0);
    if (!this.journal.named.has(wait.key)) {
      if (!step.record) for (const word of unnoted) this.journal.add(word, true);
      const waitedMs = Math.max(Math.round(performance.now() - this.#turned), this.#timerMs);
      // A recorded step may have been alone the first time, and have led to entries that are still to come.
      if (step.record && this.#cursor < this.journal.entries.length) this.#unnamed.add(wait);
      else if (isLate && (this.#open.size || this.#hasEndsAhead()))
        this.#note(`${this.#counted(wait)}!${wait.key}:${waitedMs}`);
      else if (this.#open.size > this.#unnamed.size) this.journal.add(`${this.#counted(wait)}+${wait.key}`);
      else this.#unnamed.add(wait);
    }
    this.#open.set(wait.key, wait);
    this.#requested.add(wait.key);
    this.#compareEnd(wait, step.record?.job);
    wait.endedMs = step.record?.ended_ms ?? (this.journal.ends.has(wait.key) ? 0 : undefined);
    if (wait.endedMs !== undefined) {
      this.#expected.add(wait);
      this.#isSorted = false;
    }
    if (this.#isRunning || this.#hasEntries()) this.#wake();
    return wait;
  }

  /** Returns when the step may be requested. */
  async admit({ record }: StepPosition, wait: Wait): Promise<void> {
    const gaveUp = this.journal.giveUps.get(wait.key);
    if (gaveUp) {
      // After a failure, its request would start it again.
      gaveUp.isPassed = false;
      await new Promise<void>((resolve) => {
        wait.held = resolve;
      });
    }
    if (!record && (this.#expected.size || this.#hasEntries())) {
      this.#wake();
      await new Promise<void>((resolve) => this.#new.set(wait, resolve));
    }
  }

  /** Notes that a step has no end yet, although it had one: it runs again. */
  runsNow(wait?: Wait): void {
    if (!wait || !this.#expected.delete(wait)) return;
    this.#voidEnd(wait);
    this.#wake();
  }

  /** Whether the function may have the end of a step now. If not, it must wait for `turnOf`. */
  passes(wait?: Wait): boolean {
    if (!wait || !this.#open.has(wait.key)) return true;
    const isAlone = this.#open.size === 1 && this.#unnamed.has(wait) && !this.#isRunning && !this.#pauses;
    if (!isAlone || this.alarms.isSet) return false;
    this.#turnedTo(wait);
    return true;
  }

  turnOf(wait: Wait, job?: string): Promise<void> {
    wait.job = job;
    if (this.#compareEnd(wait, job)) this.#expected.delete(wait);
    if (!this.#expected.has(wait)) this.#arrived.add(wait);
    this.#wake();
    return new Promise((resolve) => {
      wait.turn = resolve;
    });
  }

  /** `afterMs` is set if a signal has aborted it, which may have a timer that only time can fire. */
  giveUp(wait?: Wait, afterMs?: number): void {
    if (!wait || !this.#open.has(wait.key)) return;
    this.#givenUp.add(wait.key);
    const end = this.journal.ends.get(wait.key);
    if (end?.isOwn && !this.#hasRerun) this.#missed.push(end);
    else if (this.journal.giveUps.get(wait.key)?.isPassed ?? true)
      this.#note(afterMs === undefined ? `-${wait.key}` : `-${wait.key}:${afterMs}`);
    this.#close(wait);
  }

  /** Closes a wait that has had no end, and that the function will begin again. */
  forget(wait?: Wait): void {
    if (wait) this.#close(wait);
  }

  /** Fires a timer whose alarm has ended. */
  ring(timer: Timer): void {
    this.#timerIsDue(timer);
  }

  /** Nothing else happens to the function meanwhile, so it does not matter that a replay skips this work. */
  async paused(work: () => Promise<void>): Promise<void> {
    this.#pauses++;
    try {
      await work();
    } finally {
      this.#pauses--;
      this.#wake();
    }
  }

  /** A step waits for its count. No timer may win against it meanwhile, because no entry could name it. */
  async numbered(step: StepPosition): Promise<void> {
    this.#unnumbered++;
    while (step.count === undefined) await this.waiting.changes.next();
    this.#unnumbered--;
    if (this.#deferred.length) this.#wake();
  }

  #close(wait: Wait): void {
    this.#open.delete(wait.key);
    for (const waits of [this.#unnamed, this.#expected, this.#arrived]) waits.delete(wait);
    this.#changes.notify();
  }

  /** True if the end that the function saw before was that of another job. */
  #compareEnd(wait: Wait, job?: string): boolean {
    const end = this.journal.ends.get(wait.key);
    if (!end || end.value === jobKey(job)) return false;
    this.#voidEnd(wait);
    return true;
  }

  #voidEnd({ key }: Wait): void {
    const end = this.journal.ends.get(key);
    if (!end) return;
    this.journal.ends.delete(key);
    end.isDone = this.#hasRerun = true;
  }

  /** Notes a choice. All steps that are open are part of it. */
  #note(word: string): void {
    for (const wait of this.#unnamed) this.journal.add(`${this.#counted(wait)}+${wait.key}`);
    this.#unnamed.clear();
    this.#timersInARow = word.startsWith("~") ? this.#timersInARow + 1 : 0;
    this.journal.add(word, true);
  }

  /** Without a record, a step could get another count in the next attempt, and its entries would be lost. */
  #counted({ step, job }: Wait): string {
    return job || step.record ? "" : `#${markOf(step)}:${step.count} `;
  }

  #hand(wait: Wait, wasAlone = false): Next {
    if (!wait.turn) return "waits";
    const word = `=${wait.key}:${jobKey(wait.job)}`;
    const end = this.journal.ends.get(wait.key);
    if (end) end.isDone = true;
    else if ((this.#open.size > 1 && !wasAlone) || (wait.endedMs === undefined && this.alarms.isSet)) this.#note(word);
    else if (!this.#unnamed.has(wait)) this.journal.add(word);
    this.#turnedTo(wait);
    wait.turn();
    return "acted";
  }

  #turnedTo(wait: Wait): void {
    this.#close(wait);
    this.timers.follow(wait.key);
    this.#timerMs = 0;
    this.#turned = performance.now();
  }

  #timerIsDue(timer: Timer): void {
    const isBusy = this.#isRunning || this.#expected.size || this.#pauses || (this.#unnumbered && this.isOn);
    if (this.waiting.isOver) this.timers.fire(timer);
    else if (isBusy || this.#nextTimerEntry()) {
      this.#deferred.push(timer);
      this.#wake();
    } else this.#fire(timer, "new");
  }

  #fire(timer: Timer, how: "new" | "early" | "again"): Next {
    const word = `~${timer.name}:${timer.delayMs}`;
    if (this.#open.size) {
      if (how === "new" && this.#timersInARow < TIMERS_IN_A_ROW_MAX) this.#note(word);
    } else if (this.#timersBetweenSteps < TIMERS_IN_A_ROW_MAX && this.timers.pending().length > 1) {
      this.#timersBetweenSteps++;
      if (how === "new") this.#unnoted.push(word);
    }
    this.#hasLostTimer ||= how === "again";
    this.#timerMs = Math.max(this.#timerMs, timer.delayMs);
    this.timers.fire(timer);
    return "acted";
  }

  #wake(): void {
    this.#changes.notify();
    if (this.#isRunning) return;
    this.#isRunning = true;
    void asLibrary(() => this.waiting.besides(() => this.#run()));
  }

  /** Lets one thing happen to the function whenever it has come as far as it can. Meanwhile it keeps its slot. */
  async #run(): Promise<void> {
    for (let what: Next = "acted"; what !== "idle";) {
      this.#doubtedMs = what === "doubts" ? this.#doubtedMs + PAUSE_MS : 0;
      if (what !== "acted") await within(what === "doubts" ? PAUSE_MS : PATIENCE_MS, this.#changes.next());
      await this.waiting.quiet();
      if (this.waiting.isOver) break;
      what = this.#pauses ? "waits" : (this.#replay() ?? this.#goOn());
    }
    this.#isRunning = false;
    if (this.waiting.isOver) for (const timer of this.#deferred.splice(0)) this.timers.fire(timer);
  }

  /** A new step that comes before these ends must be named. Otherwise the next replay would take it to have led to them. */
  #hasEndsAhead(): boolean {
    const ahead = this.journal.entries.slice(this.#cursor);
    return ahead.some((entry) => entry.kind === "=" && !entry.isDone && !entry.isPassed && !this.#isMet(entry));
  }

  #hasEntries(): boolean {
    return this.#cursor < this.journal.entries.length && this.#open.size > this.#unnamed.size;
  }

  /** Repeats the next entry. One that the function does not reach is passed, but still counts if it does later. */
  #replay(): Next | undefined {
    const { entries } = this.journal;
    for (let at = this.#hasEntries() ? this.#cursor : Infinity; at < entries.length; at++) {
      const entry = entries[at] as Entry;
      entry.isDone ||= this.#isMet(entry);
      const what = entry.isDone ? undefined : this.#repeat(entry);
      if (what) return what;
      if (entry.isDone && at === this.#cursor) this.#cursor++;
    }
    return undefined;
  }

  #isMet({ kind, step }: Entry): boolean {
    if (kind === "-") return this.#givenUp.has(step);
    return "+!".includes(kind) ? this.#requested.has(step) : this.#hasEnded(step);
  }

  #hasEnded(step: string): boolean {
    return this.#requested.has(step) && !this.#open.has(step);
  }

  #repeat(entry: Entry): Next | undefined {
    if (entry.kind === "~") return this.#repeatTimer(entry);
    const wait = this.#open.get(entry.step);
    if (wait && entry.kind === "=") return this.#hand(wait);
    const what = entry.isPassed ? undefined : this.#await(entry);
    if (what || !wait?.held) return what;
    // A loser that runs again is cancelled again.
    this.journal.cancelled.delete(wait.key);
    wait.held();
    wait.held = undefined;
    return "acted";
  }

  /** The next entry, if no step is open, and it is about a timer that is set. */
  #nextTimerEntry(): Entry | undefined {
    const { entries } = this.journal;
    if (this.#open.size) return undefined;
    let entry = entries[this.#cursor];
    while (entry && (entry.isDone || this.#isMet(entry))) entry = entries[++this.#cursor];
    return entry?.kind === "~" && this.#timerOf(entry) ? entry : undefined;
  }

  #timerOf(entry: Entry): Timer | undefined {
    const ms = Number(entry.value);
    const fits = ({ name, delayMs }: Timer) => name === entry.step && Math.abs(delayMs - ms) <= Math.max(ms / 20, 25);
    return this.timers.pending().find(fits);
  }

  #repeatTimer(entry: Entry): Next | undefined {
    const timer = this.#timerOf(entry);
    const [after = ""] = entry.step.split(".");
    // It may still be set, unless it follows an earlier end.
    entry.isDone = Boolean(timer) || (after !== this.timers.after && (!after || this.#hasEnded(after)));
    this.#hasLostTimer ||= !timer;
    return timer && this.#fire(timer, "early");
  }

  /** Helps the function to reach an entry. Nothing if that is hopeless. */
  #await(entry: Entry): Next | undefined {
    for (const wait of this.#unnamed)
      if (wait.turn || this.#expected.has(wait)) return this.#hand(wait, this.#expected.has(wait));
    const isExcused = this.#hasRerun || entry.mayBeVoid;
    const patienceMs = Math.min(this.#patienceMs, isExcused ? PATIENCE_AFTER_RERUN_MS : PATIENCE_MS);
    const isTimed = entry.kind === "!" || (entry.kind === "-" && this.#open.has(entry.step));
    const isHopeless = this.#doubtedMs >= patienceMs + (isTimed ? 2 * Number(entry.value) : 0);
    this.#deferred = this.#deferred.filter((timer) => this.timers.isPending(timer));
    const [timer] = this.#deferred;
    if (timer && (isHopeless || "-!".includes(entry.kind))) return this.#fire(timer, "again");
    if (!isHopeless) return "doubts";
    entry.isPassed = true;
    this.#patienceMs = 0;
    // A request that an end has led to can only be missing because the code has changed, as it may.
    const isChoice = { "!": true, "-": this.#open.has(entry.step), "+": this.#hasLostTimer }[entry.kind];
    if (isChoice && entry.isOwn && !isExcused) this.#missed.push(entry);
    return undefined;
  }

  /** What no entry is about: first the ends from before this attempt, in the order in which they happened. */
  #goOn(): Next {
    if (!this.#isSorted)
      this.#expected = new Set([...this.#expected].sort((a, b) => (a.endedMs ?? 0) - (b.endedMs ?? 0)));
    this.#isSorted = true;
    const [expected] = this.#expected;
    const rung = this.alarms.rungBefore(expected ? (expected.endedMs ?? 0) : Infinity);
    if (rung && this.#open.size && !this.#unnumbered) return this.#fire(rung, "new");
    if (expected) return this.#handEarliest(expected);
    for (const wait of this.#new.keys()) this.#release(wait);
    this.#deferred = this.#deferred.filter((timer) => this.timers.isPending(timer));
    if (this.#deferred[0] && !this.#unnumbered) {
      const entry = this.#nextTimerEntry();
      return (entry && this.#repeatTimer(entry)) ?? this.#fire(this.#deferred[0], "new");
    }
    for (const wait of this.#arrived) return this.#handEarliest(wait);
    return "idle";
  }

  #release(wait: Wait): void {
    this.#new.get(wait)?.();
    this.#new.delete(wait);
  }

  /** R151: of the open waits for events, the one with the earliest event ends first. */
  #handEarliest(wait: Wait): Next {
    const number = wait.receipt?.number;
    if (!wait.turn || number === undefined) return this.#hand(wait);
    const rivals = [...this.#open.values()].filter(({ receipt, held }) => receipt && !held);
    const receipts = rivals.flatMap(({ receipt }) => receipt ?? []);
    const unsure = receipts.filter((receipt) => receipt.number === undefined && receipt.noneUpTo < number);
    if (unsure.length) {
      const known = Math.max(...receipts.map((receipt) => receipt.number ?? 0));
      for (const receipt of unsure) receipt.noneUpTo = known;
      // The step's own request gets the same error.
      void this.paused(async () => void (await Promise.allSettled(unsure.map((receipt) => receipt.look()))));
      return "waits";
    }
    const numberOf = ({ receipt }: Wait) => receipt?.number ?? Infinity;
    const first = rivals.reduce((one, other) => (numberOf(other) < numberOf(one) ? other : one), wait);
    this.#release(first);
    return this.#hand(first);
  }
}
