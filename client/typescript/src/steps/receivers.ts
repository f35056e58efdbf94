// The waits for events that a function has begun, and that have not returned (R102).

import { log } from "../errors.js";
import type { Step } from "./step.js";

/** Those of one attempt. Other steps are ignored. */
export class Receivers {
  /** How many steps of any kind have returned. */
  ends = 0;
  /** By name and key, the oldest first, with `ends` when they began. */
  #open = new Map<string | undefined, Map<Step, number>>();

  /** Warns if an earlier one was left behind, as the loser of `Promise.race` is. */
  add(step: Step, job: string): void {
    const event = step.terms.question?.event;
    if (!event) return;
    const same = this.#open.get(topicOf(step)) ?? new Map<Step, number>();
    const [oldest = this.ends] = same.values();
    if (oldest < this.ends) {
      log.warn(
        `job ${job} waits for the event ${event.name} again while an earlier receive is still open, and that one gets the event first. Await it, or use job.race or job.timeout.`,
      );
    }
    this.#open.set(topicOf(step), same.set(step, this.ends));
  }

  /** It has returned, or has lost a race. */
  remove(step: Step): void {
    this.#open.get(topicOf(step))?.delete(step);
  }

  steps(): Step[] {
    return [...this.#open.values()].flatMap((same) => [...same.keys()]);
  }
}

function topicOf({ terms }: Step): string | undefined {
  return JSON.stringify(terms.question?.event);
}
