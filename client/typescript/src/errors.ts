// The errors of the library. Each error says whether the request was carried out.

import { type Duration, toMs } from "./amounts.js";
import { sharedByCopies } from "./copies.js";
import type { JobView } from "./types.js";
import { parseValue, toText } from "./wire.js";

export interface Problem {
  code?: string;
  status?: number;
  detail?: string;
  hint?: string;
  retry_after_ms?: number;
}

/** Replace `log.warn` to send the library's warnings elsewhere. */
export const log = { warn: (message: string): void => console.warn(`quorla: ${message}`) };

export class QuorlaError extends Error {
  override name = "QuorlaError";
  readonly hint?: string;
  readonly retryAfterMs?: number;
  /** The job that was accepted before this error. It continues. */
  jobId?: string;

  /** `code` is stable, for programs: `not_found`, `denied`, `no_quorum`. */
  constructor(
    message: string,
    readonly code: string,
    readonly problem: Problem = {},
  ) {
    super(`${message} (${code}).${problem.hint ? ` ${problem.hint}` : ""}`);
    this.hint = problem.hint;
    this.retryAfterMs = problem.retry_after_ms;
  }

  /** Whether the token has expired, was revoked or is invalid. */
  get isLoggedOut(): boolean {
    return this.problem.status === 401 || String(this.problem.detail).endsWith("the token has expired");
  }
}

/** The request was refused. It was not done, and retrying does not help. */
export class Refused extends QuorlaError {
  override name = "Refused";
}

/** A budget has no room for an expense, so it was not recorded. */
export class BudgetExceeded extends Refused {
  override name = "BudgetExceeded";
}

/** The request was not done, and may succeed later. */
export class NotNow extends QuorlaError {
  override name = "NotNow";
}

/** The request may have been done. Repeat it only with the same idempotency key. */
export class OutcomeUnknown extends QuorlaError {
  override name = "OutcomeUnknown";
}

/** The job has not ended within the caller's timeout, and continues. */
export class WaitTimedOut extends QuorlaError {
  override name = "WaitTimedOut";
}

export interface FailureOptions extends ErrorOptions {
  /** 1 to 255. It is compared with `retryOn`. */
  code?: number;
  /** By default, the name of the class. */
  type?: string;
  /** JSON for programs, of up to 16 KiB. */
  details?: unknown;
  /** False if another attempt is useless. */
  retry?: boolean;
  /** Replaces the backoff. A number means milliseconds, so add "s" to the seconds of a `Retry-After` header. */
  retryAfter?: Duration;
}

/** A function throws this, and its callers find it in `JobNotSucceeded.failure`. */
export class Failure extends Error {
  readonly code: number;
  readonly type: string;
  readonly details: unknown;
  readonly retry: boolean;
  readonly retryAfterMs?: number;
  /** For callers: the job or step in which the failure began. */
  job?: string;

  constructor(message: string, options: FailureOptions = {}) {
    super(message, options);
    this.name = this.type = options.type ?? new.target.name;
    this.code = Math.min(Math.max(Math.trunc(options.code ?? 1) || 1, 1), 255);
    if (this.code !== (options.code ?? 1))
      log.warn(`the code ${options.code} of a failure becomes ${this.code}: codes are 1 to 255. Put it in details.`);
    this.details = options.details;
    this.retry = options.retry ?? true;
    if (options.retryAfter !== undefined) this.retryAfterMs = toMs(options.retryAfter);
  }
}

/** A job has ended without a result. `code` is its state. */
export class JobNotSucceeded extends QuorlaError {
  override name = "JobNotSucceeded";
  readonly failure: Failure;

  constructor(readonly job: JobView) {
    super(`job ${job.id}: ${job.reason ?? "it gave no reason"}`, job.state);
    const shape = job.failure ?? {};
    this.failure = new Failure(shape.message ?? job.reason ?? job.state, {
      code: shape.code,
      type: shape.type ?? job.state,
      retry: shape.retry,
      retryAfter: shape.retry_after_ms ?? undefined,
      details: shape.details ? jsonOrText(toText(shape.details)) : undefined,
      cause: shape.cause ? new Failure(shape.cause.message ?? "", { type: shape.cause.type }) : undefined,
    });
    this.failure.job = shape.job ?? job.id;
  }
}

const KINDS = { QuorlaError, Refused, BudgetExceeded, NotNow, OutcomeUnknown, WaitTimedOut, Failure, JobNotSucceeded };
for (const [name, kind] of Object.entries(KINDS)) sharedByCopies(kind, name);

export function jsonOrText(text: string): unknown {
  try {
    return parseValue(text);
  } catch {
    return text;
  }
}

export function invalid(message: string): Refused {
  return new Refused(message, "invalid_request");
}

/** The time of a `job.timeout` is over. */
export class TimeoutError extends Error {
  override name = "TimeoutError";
}
