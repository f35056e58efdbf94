// Stops a function that is about to start a new effect, although it has passed over recorded steps (R148).
//
// The cluster decides which steps count, and asks a person. Only the library knows which records were not claimed, and when
// all tasks have replayed as far as they can.

import { sleep } from "../time.js";
import type { RecordedStep, StepsLeftOut } from "../types.js";
import { type Journal, stepKey } from "./journal.js";
import type { Numbering } from "./numbering.js";
import { codeOf, digest, isLate, isModel, isTimer, ledTo, type Replay, withCode } from "./replay.js";
import type { Post, Step } from "./step.js";
import type { Waiting } from "./waiting.js";

const PAUSE_MS = 20;
/** How long a task may take to reach a record that no step has led to, beyond twice the time that it may have taken. */
const PATIENCE_MS = 2000;
const TOOK_MS_MAX = 60_000;

/** What the function is about to start. */
export type Effect = Pick<Step, "name" | "fingerprint" | "modelCall" | "isLost" | "unpark">;

/** The parts of an attempt that the backstop works with. */
export interface Attempt {
  replay: Replay;
  numbering: Numbering;
  waiting: Waiting;
  journal: Journal;
  post: Post;
  /** Whether the function has taken another branch of a race than before. */
  hasStrayed(): boolean;
}

export class Backstop {
  /** The unused records that the cluster was told of last. */
  reported = "";
  /** Recorded steps whose results may still come at once, and let their tasks go on. */
  #repeating = new Set<Step>();
  /** All recorded steps that are open. */
  #open = new Set<Step>();
  #cleared = new Set<string>();
  /** How many records were unclaimed when a task last began to wait for others, and when that was. */
  #stalled = { unclaimed: 0, since: 0 };

  constructor(private attempt: Attempt) {}

  /** The function has requested a recorded step again. */
  begin(step: Step): void {
    this.#open.add(step);
    this.#repeating.add(step);
  }

  waitsFor(step: Step): void {
    this.#repeating.delete(step);
  }

  close(step: Step): void {
    this.#open.delete(step);
    this.#repeating.delete(step);
  }

  /** False if `clear` would return at once. */
  get hasDoubts(): boolean {
    return this.attempt.replay.unclaimed.size > 0 || this.reported !== "";
  }

  /** Returns when the effect may start. */
  async clear(effect: Effect): Promise<void> {
    const { waiting, post, hasStrayed } = this.attempt;
    for (;;) {
      await this.#untilAtRest(effect);
      await waiting.decided();
      const unused = this.#unused();
      const first = unused.find((record) => this.#mayCount(record));
      if (effect.isLost) return;
      if (!first) return this.renew();
      // New code may add steps, but it must not act on both outcomes of a race.
      const fingerprint = hasStrayed() ? withCode(effect.fingerprint, codeOf(first)) : effect.fingerprint;
      const before = { name: effect.name, fingerprint, asks_model: effect.modelCall !== undefined };
      const numbers = unused.map(({ number }) => number);
      const question = [numbers, before.asks_model, hasStrayed()].join(" ");
      if (this.#cleared.has(question)) return;
      this.reported = numbers.join();
      const { stop } = await post<StepsLeftOut>("steps/left-out", { unused: numbers, before });
      if (!stop) return void this.#cleared.add(question);
      if (!effect.isLost) await waiting.park(stop, effect);
    }
  }

  /** For an effect that the cluster compares by itself with the last report. */
  async report(): Promise<void> {
    const unused = this.#unused().map(({ number }) => number);
    if (unused.join() === this.reported) return;
    this.reported = unused.join();
    await this.attempt.post("steps/left-out", { unused });
  }

  /** The cluster would go on to miss the steps of an outdated report. */
  async renew(): Promise<void> {
    if (this.reported) await this.report();
  }

  /** The unclaimed records, except those of lost races, and those that follow a step which is still open. */
  #unused(): RecordedStep[] {
    const { replay, journal } = this.attempt;
    const blocked = new Set(Array.from(this.#open, ({ name, count }) => digest([name, count])));
    return [...replay.unclaimed].filter((record) => {
      const isBlocked = blocked.has(ledTo(record));
      if (isBlocked) blocked.add(digest([record.name, record.count]));
      return !isBlocked && !journal.cancelled.has(stepKey(record));
    });
  }

  #mayCount(record: RecordedStep): boolean {
    return !record.is_void && !isTimer(record) && !isModel(record);
  }

  async #untilAtRest(effect: Effect): Promise<void> {
    const { waiting, numbering, replay } = this.attempt;
    numbering.blocked++;
    while (!waiting.isOver && !effect.isLost && this.#unused().some((record) => this.#mayCount(record))) {
      await waiting.quiet();
      const isBusy = this.#repeating.size > 0 || numbering.doubtful.length > 0;
      if (isBusy || this.#stalled.unclaimed !== replay.unclaimed.size)
        this.#stalled = { unclaimed: replay.unclaimed.size, since: performance.now() };
      if (!isBusy && performance.now() - this.#stalled.since >= this.#patienceMs()) break;
      await sleep(PAUSE_MS);
    }
    numbering.blocked--;
  }

  /** A task that awaits something other than a step may still be on its way. */
  #patienceMs(): number {
    const { replay } = this.attempt;
    const late = this.#unused().find((record) => isLate(record) && !record.is_void);
    if (!late) return 0;
    return PATIENCE_MS + (codeOf(late) === replay.code ? 2 * Math.min(replay.tookMs(late), TOOK_MS_MAX) : 0);
  }
}
