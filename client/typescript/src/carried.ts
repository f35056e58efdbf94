// The context that travels with a job, from the code that submits it to its function, and on to what that submits.

import { platform } from "./platform.js";
import { SENTRY_HEADERS, sentryHeaders } from "./sentry.js";
import type { JobRequest } from "./types.js";
import { exceeds } from "./wire.js";

/** Of all names and values together. */
export const CONTEXT_BYTES_MAX = 8192;

export type Context = Readonly<Record<string, string>>;

/** The request with the current context, and the trace of Sentry if that fits. Its own values win. */
export function withCurrentContext(job: JobRequest): JobRequest {
  const context = { ...platform.currentContext?.(), ...sentryHeaders(), ...job.context };
  if (isTooLarge(context)) for (const name of SENTRY_HEADERS) if (!job.context?.[name]) delete context[name];
  return Object.keys(context).length ? { ...job, context } : job;
}

export function isTooLarge(context: Context): boolean {
  return exceeds(Object.entries(context).flat().join(""), CONTEXT_BYTES_MAX);
}
