// The failures that a function has got. The cluster keeps one as soon as its task starts another effect (R149).

import type { Journal } from "./journal.js";
import { areSiblings, currentTask, type Task } from "./tasks.js";

/** Those of one attempt that are not kept yet. */
export class SeenFailures {
  /** By the job of the step. */
  #seen = new Map<string, { call: string; task: Task }>();

  constructor(private journal: Journal) {}

  /** The task that awaits the running code gets this failure. `call` is the same for all tries of one call. */
  add(job: string, call: string): void {
    this.#seen.set(job, { call, task: currentTask() });
  }

  /** The running code starts an effect. The journal's next commit keeps the failures that may have led to it. */
  actOn(call?: string): void {
    if (!this.#seen.size) return;
    const task = currentTask();
    for (const [job, failure] of this.#seen) {
      if (failure.call === call || areSiblings(task, failure.task)) continue;
      this.journal.keep(job);
      this.#seen.delete(job);
    }
  }
}
