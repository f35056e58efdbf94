// The context of the running code, which the jobs that it submits get.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Context } from "../carried.js";

export const contexts = new AsyncLocalStorage<Context>();

/** The context of the job whose function runs here, and what `withContext` has added. Empty elsewhere. */
export function currentContext(): Context {
  return contexts.getStore() ?? {};
}

/** Adds these values to the context of the jobs that `work` submits. Whoever can see a job can read them. */
export function withContext<T>(values: Context, work: () => T): T {
  return contexts.run(Object.freeze({ ...currentContext(), ...values }), work);
}
