// Which failures of a function are retried, and whether the job has attempts left.

import { JobNotSucceeded } from "./errors.js";
import type { JobView } from "./types.js";

/** The code of an attempt that has thrown a class of `retryOn`. The cluster knows only codes. */
const TEMPORARY = 75;

type ErrorClass = abstract new (...parameters: never[]) => unknown;
export type CodeOrClass = number | ErrorClass;

/** The option `retryOn` of a function. */
export class RetryOn {
  /** What the cluster is told. */
  readonly codes: number[];
  #classes: ErrorClass[];

  constructor(given: CodeOrClass | CodeOrClass[]) {
    this.#classes = [given].flat().filter((one) => typeof one === "function");
    const codes = [given].flat().filter((one) => typeof one !== "function");
    this.codes = [...new Set(this.#classes.length ? [...codes, TEMPORARY] : codes)];
  }

  /** The code of an attempt that has thrown this error, whose own code is given. */
  codeOf(error: unknown, code: number): number {
    // Of the error of a step, only the name of its class is recorded.
    const recorded = error instanceof JobNotSucceeded ? error.failure.type : undefined;
    const isListed = this.#classes.some((one) => error instanceof one || one.name === recorded);
    return isListed && !this.codes.includes(code) ? TEMPORARY : code;
  }
}

/** Whether the job has no attempt left if the one that runs fails. */
export function isLastAttempt({ attempts, attempts_total, steps, terms }: JobView): boolean {
  const listed = attempts.filter(({ outcome }) => outcome === "failed" || outcome === "timed_out").length;
  // Only the last attempts are listed. Earlier ones of a job with steps have probably ended to wait.
  const failures = listed + (steps ? 0 : attempts_total - attempts.length);
  return terms?.restart !== "always" && failures + 1 >= (terms?.retry.attempts_max ?? 1);
}
