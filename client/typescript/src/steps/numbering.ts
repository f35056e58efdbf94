// Gives each request of a function its fingerprint and its count. `Replay` finds its record; here it waits while that is in doubt.

import { sleep } from "../time.js";
import { digest, fingerprintOf, ofTask, type Replay, UNKNOWN } from "./replay.js";
import { asLibrary } from "./scope.js";
import { PUBLISH, type Step, type Terms } from "./step.js";
import { currentTask } from "./tasks.js";
import type { Waiting } from "./waiting.js";

const DOUBT_PAUSE_MS = 20;
/** Idle pauses in which a late branch can claim its record, before the step of another counts as a change of it. */
const DOUBTS_MAX = 100;

export class Numbering {
  /** The step whose result the function has got in this turn of the event loop. */
  before = UNKNOWN;
  /** The steps that have no count yet. */
  doubtful: Step[] = [];
  /** How many open steps wait for those to get one. */
  blocked = 0;
  /** By name and fingerprint: the last `job.step` that followed something other than a step. */
  #late = new Map<string, { step: Step; run: object; isDetached: boolean }>();
  /** The same while the function runs without an `await`. */
  #run?: object;

  constructor(
    private replay: Replay,
    private waiting: Waiting,
  ) {}

  /** The step that the running code requests. Throws if a replay could not tell it from another one. */
  draft(name: string, terms: Terms): Step {
    const task = this.before === UNKNOWN ? currentTask() : undefined;
    const indexes = task && !this.replay.isOld ? task.forks.map(({ index }) => index) : [];
    const before = indexes.length ? ofTask(indexes) : this.before;
    // R173: the context may differ between attempts.
    const fixed = terms.job?.context ? { ...terms, job: { ...terms.job, context: undefined } } : terms;
    const fingerprint = fingerprintOf(before, digest(identity(terms)), digest(fixed), this.replay.code);
    const step = { name, terms, fingerprint };
    if (task && !terms.job && !name.startsWith(PUBLISH)) this.#checkDistinct(step, task.isDetached);
    return step;
  }

  number(step: Step): void {
    if (!this.replay.exactly(step) && this.doubtful.push(step) === 1) void asLibrary(() => this.#numberRest());
  }

  #checkDistinct(step: Step, isDetached: boolean): void {
    if (!this.#run) {
      queueMicrotask(() => {
        this.#run = undefined;
      });
    }
    this.#run ??= {};
    const key = step.name + step.fingerprint;
    const last = this.#late.get(key);
    this.#late.set(key, { step, run: this.#run, isDetached });
    if (!last || last.run === this.#run || last.step.isLost) return;
    if (last.step.lose || last.isDetached || isDetached) {
      throw new TypeError(
        `parallel tasks run equal steps named ${step.name}, which would get each other's results in a replay. Give each its own name or { input }.`,
      );
    }
  }

  async #numberRest(): Promise<void> {
    const { replay, waiting } = this;
    const numbers = (how: (step: Step) => boolean) => {
      const before = this.doubtful.length;
      this.doubtful = this.doubtful.filter((step) => !how(step));
      waiting.changes.notify();
      return this.doubtful.length < before;
    };
    for (let doubts = 0; this.doubtful.length && !waiting.isOver;) {
      await waiting.quiet();
      if (numbers((step) => replay.afterJoin(step)) || numbers((step) => replay.changed(step))) continue;
      doubts = waiting.active > this.doubtful.length + this.blocked ? 0 : doubts + 1;
      if (doubts > DOUBTS_MAX) numbers((step) => replay.anyhow(step));
      else await sleep(DOUBT_PAUSE_MS);
    }
  }
}

/** What a step does, without its options. */
function identity({ input, when, question, job = {} }: Terms): unknown[] {
  return [
    input,
    when,
    job.function?.name,
    job.command,
    job.stdin,
    job.key,
    job.env,
    job.files,
    job.working_directory,
    job.constraints,
    ...(question?.event ? [question.event] : []),
  ];
}
