// Notes in a job's order what has happened outside of its steps, so that later attempts know.

import type { Job } from "../steps/job.js";
import { type Journal, journals } from "../steps/journal.js";
import { digest } from "../steps/replay.js";
import { asLibrary, scope } from "../steps/scope.js";

const counts = new WeakMap<object, Map<string, number>>();

/** The marks of one attempt. */
export class Marks {
  #journal: Journal;
  #counts: Map<string, number>;

  constructor(job: Job<unknown>) {
    const journal = journals.get(job);
    if (!journal) throw new TypeError("durable takes the job of a function, from the same copy of the package quorla");
    this.#journal = journal;
    this.#counts = counts.get(job) ?? new Map();
    counts.set(job, this.#counts);
  }

  /** A name for these parts, and for how often the attempt has named them. Each attempt gets the same. */
  unique(...parts: unknown[]): string {
    const key = digest([scope.getStore()?.step, ...parts]);
    const count = this.#counts.get(key) ?? 0;
    this.#counts.set(key, count + 1);
    return `${key} ${count}`;
  }

  /** Whether an earlier attempt has set it. */
  has(mark: string): boolean {
    return this.#journal.marks.has(digest(mark));
  }

  /** The cluster gets it before the function's next effect. */
  set(mark: string): void {
    this.#journal.add(`^${digest(mark)}`, true);
  }

  /** Sets it at once. False if an earlier attempt has set it. */
  async claim(mark: string): Promise<boolean> {
    if (this.has(mark)) return false;
    this.set(mark);
    await asLibrary(() => this.#journal.commit());
    return true;
  }
}
