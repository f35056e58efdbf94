// Lets the timers of a function fire although its job has given up its slot.
//
// Before the job waits, each timer gets an alarm: a sleep that the job also waits for. The function then begins again and sets
// the timer anew, and `Order` fires it at once.

import type { RecordedStep, StepRun } from "../types.js";
import { type Post, timerQuestion } from "./step.js";
import type { Timer, Timers } from "./timers.js";

/** The names of alarms begin with this. */
export const ALARM = "timer after ";
/** Only the earliest timers get one at a time. */
const ALARMS_MAX = 16;
/** With more alarms between two steps, the function would begin again for as long as it waits. */
const IN_A_ROW_MAX = 64;

export class Alarms {
  /** False while an export is replayed, which has its timers in its order. */
  isOn = true;
  /** By name and count: when it has ended. */
  #known = new Map<string, Map<number, number>>();

  constructor(
    private timers: Timers,
    private post: Post,
  ) {}

  load(records: RecordedStep[]): void {
    for (const { name, count, ended_ms, output, is_void } of records)
      if (!is_void) this.#named(name).set(count, output == null ? Infinity : (ended_ms ?? Infinity));
  }

  /** Whether a timer that has not fired has an alarm. */
  get isSet(): boolean {
    return this.#known.size > 0 && this.timers.pending().some((timer) => this.#endOf(timer) !== undefined);
  }

  /** The timer whose alarm has ended first, if that was before this time. */
  rungBefore(ms: number): Timer | undefined {
    const endOf = (timer: Timer) => this.#endOf(timer) ?? Infinity;
    const rung = this.#known.size ? this.timers.pending().filter((timer) => endOf(timer) < ms) : [];
    return rung.sort((one, other) => endOf(one) - endOf(other))[0];
  }

  /** The jobs of the alarms for all timers, or the timer whose alarm has ended meanwhile. */
  async set(): Promise<string[] | Timer> {
    const jobs = [];
    const pending = this.isOn ? this.timers.pending().sort((one, other) => one.dueMs - other.dueMs) : [];
    for (const timer of pending.slice(0, ALARMS_MAX)) {
      const { name, count } = placeOf(timer);
      const named = this.#named(name);
      if (!named.has(count) && named.size >= IN_A_ROW_MAX) {
        throw new TypeError(
          `the function sets timer after timer while it waits for steps, the last for ${timer.delayMs} ms. Use job.sleep, or unref() the timer if it need not fire.`,
        );
      }
      named.set(count, Infinity);
      const question = timerQuestion(Math.max(Math.ceil(timer.dueMs - performance.now()), 0));
      const asked = { job: { name, command: ["sleep"] }, question, count, fingerprint: "timer", timeout_ms: 0 };
      const run = await this.post<StepRun>("steps", asked);
      if (!run.must_wait) return timer;
      jobs.push(run.job.id);
    }
    return jobs;
  }

  #endOf(timer: Timer): number | undefined {
    const { name, count } = placeOf(timer);
    return this.#known.get(name)?.get(count);
  }

  #named(name: string): Map<number, number> {
    const named = this.#known.get(name) ?? new Map();
    this.#known.set(name, named);
    return named;
  }
}

/** Its length plays no part, because one that is computed from a deadline is shorter in each attempt. */
function placeOf({ name }: Timer): { name: string; count: number } {
  const [after, count] = name.split(".");
  return { name: ALARM + (after || "start"), count: Number(count) };
}
