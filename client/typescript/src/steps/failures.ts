// An error as the cluster records it: a text for people, and structured fields for programs.

import { inspect, types } from "node:util";
import { BudgetExceeded, Failure, JobNotSucceeded } from "../errors.js";
import type { RetryOn } from "../retries.js";
import type { CallEnd, JobFailure, Payload } from "../types.js";
import { encode, InvalidValue } from "../values.js";
import { cut, exceeds, RESULT_BYTES_MAX } from "../wire.js";

/** The code for an input or result that can't be converted. Another attempt would fail in the same way. */
const UNFIT = 65;
const DETAILS_BYTES_MAX = 16 * 1024;
const MESSAGE_BYTES_MAX = 4096;
const CAUSES_MAX = 32;
const WRAPPERS_MAX = 6;

export type End = Omit<CallEnd, "job" | "fence">;

export function failed(error: unknown, retryOn?: RetryOn): End {
  const own = asFailure(error);
  const failure: JobFailure = {
    ...brief(own),
    code: own.code,
    job: own.job,
    retry: own.retry,
    retry_after_ms: own.retryAfterMs,
  };
  for (let inner = own, depth = 0; inner.cause != null && depth < CAUSES_MAX; depth++) {
    inner = asFailure(inner.cause);
    failure.cause = brief(inner);
  }
  try {
    if (own.details !== undefined)
      failure.details = limited(encode(own.details, "details"), "details", DETAILS_BYTES_MAX);
  } catch (why) {
    failure.message = `${cut(own.message, MESSAGE_BYTES_MAX / 2)} [its details are left out: ${cut(String(why), 256)}]`;
  }
  const stack = (types.isNativeError(error) && error !== own && error.stack) || own.message;
  // The first line becomes the job's reason, which should not grow with each level of steps.
  const text = error instanceof JobNotSucceeded ? `${own}\n${stack}` : stack;
  const code = retryOn?.codeOf(error, own.code) ?? own.code;
  return { outcome: { failed: { code, message: cut(text, RESULT_BYTES_MAX) } }, failure };
}

/** Runs the code of a `job.step`. */
export async function localEnd(work: () => unknown): Promise<End> {
  try {
    return { outcome: { done: encode(await work(), "result") } };
  } catch (error) {
    return failed(error);
  }
}

export function doneOf({ outcome }: End): Payload | undefined {
  return typeof outcome === "object" && "done" in outcome ? outcome.done : undefined;
}

export function limited(text: string, name: string, bytesMax = RESULT_BYTES_MAX): string {
  if (exceeds(text, bytesMax))
    throw new InvalidValue(`${name}: it has ${Buffer.byteLength(text)} bytes, and at most ${bytesMax} are kept`);
  return text;
}

/** Whether a budget has refused an expense, or the request of any client of a model. Frameworks wrap such errors. */
export function isBudgetRefusal(error: unknown, depth = 0): boolean {
  if (error instanceof BudgetExceeded) return true;
  if (typeof error !== "object" || !error || depth > WRAPPERS_MAX) return false;
  // The clients of OpenAI and Anthropic have the body in `error`, and Vercel's AI SDK in `data`, or only as text.
  const { code, responseBody, error: body, data, lastError, cause } = error as Record<string, unknown>;
  if (code === "budget_exceeded") return true;
  if (typeof responseBody === "string" && responseBody.includes('"code":"budget_exceeded"')) return true;
  return [body, data, lastError, cause].some((inner) => isBudgetRefusal(inner, depth + 1));
}

function brief({ type, message }: Failure) {
  return { type: cut(type, MESSAGE_BYTES_MAX), message: cut(message, MESSAGE_BYTES_MAX) };
}

function asFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof JobNotSucceeded) return error.failure;
  if (error instanceof InvalidValue) return new Failure(error.message, { type: error.name, code: UNFIT, retry: false });
  if (error instanceof Error || types.isNativeError(error)) {
    return new Failure(error.message, {
      type: error.name === "Error" ? error.constructor.name : error.name,
      cause: error.cause,
      retry: !isBudgetRefusal(error),
    });
  }
  return new Failure(typeof error === "string" ? error : inspect(error), { type: "Error" });
}
