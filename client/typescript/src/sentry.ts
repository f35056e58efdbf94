// Reports the errors of functions to Sentry, if the program has set that up. This library imports none of its packages:
// it finds the SDK where all of them keep it, so it also works in a bundle.

import { Failure } from "./errors.js";
import type { Next } from "./middleware.js";
import { randomHex } from "./wire.js";

/** The names in the context of a job that carry Sentry's trace. */
export const SENTRY_HEADERS: readonly string[] = ["sentry-trace", "baggage"];
const TRACE = /^([0-9a-f]{32})-([0-9a-f]{16})(?:-([01]))?$/;

/** The parts of Sentry's types that are used here. */
interface Trace {
  traceId: string;
  parentSpanId?: string;
  propagationSpanId?: string;
  sampled?: boolean;
  sampleRand: number;
}
interface Scope {
  getClient(): unknown;
  getPropagationContext(): Trace;
  setPropagationContext(trace: Trace): void;
  clearBreadcrumbs(): void;
  setTags(tags: Record<string, string>): void;
  setContext(name: string, values: object): void;
  captureException(error: unknown, hint: object): void;
}
interface Scopes {
  getCurrentScope(): Scope;
  withIsolationScope<T>(work: (scope: Scope) => T): T;
  getActiveSpan?(): { spanContext(): { traceId: string; spanId: string } } | undefined;
}
interface Reported {
  id: string;
  function: string;
  attempt: number;
  isTrial: boolean;
  context: Readonly<Record<string, string>>;
  signal: AbortSignal;
}

function active(): Scopes | undefined {
  // By the version of the SDK. A dependency may bring another one, which has no client.
  const kept = (globalThis as { __SENTRY__?: Record<string, { acs?: Scopes }> }).__SENTRY__;
  return kept && Object.values(kept).find((one) => one?.acs?.getCurrentScope().getClient())?.acs;
}

/** For the context of a job that is being submitted. */
export function sentryHeaders(): Record<string, string> {
  const scopes = active();
  if (!scopes) return {};
  const trace = scopes.getCurrentScope().getPropagationContext();
  const { traceId = trace.traceId, spanId = trace.propagationSpanId ?? randomHex(8) } =
    scopes.getActiveSpan?.()?.spanContext() ?? {};
  return { "sentry-trace": `${traceId}-${spanId}${trace.sampled === undefined ? "" : `-${Number(trace.sampled)}`}` };
}

/** A middleware. Each call has a scope of its own, so that it does not get the tags or breadcrumbs of another. */
export function reportErrors(_value: unknown, job: Reported, next: Next): Promise<void> {
  const scopes = active();
  if (!scopes) return next();
  return scopes.withIsolationScope((scope) => {
    const [, traceId = randomHex(16), parentSpanId, flag] = TRACE.exec(job.context["sentry-trace"] ?? "") ?? [];
    const sampled = flag === undefined ? undefined : flag === "1";
    scopes.getCurrentScope().setPropagationContext({ traceId, parentSpanId, sampled, sampleRand: Math.random() });
    const tags = Object.entries(job.context).filter(([name]) => !SENTRY_HEADERS.includes(name));
    scope.clearBreadcrumbs();
    scope.setTags({ ...Object.fromEntries(tags), "quorla.function": job.function });
    scope.setContext("quorla", { job: job.id, attempt: job.attempt });
    return next().catch((error) => {
      const asksForRetry = error instanceof Failure && error.retryAfterMs !== undefined;
      if (!(asksForRetry || job.signal.aborted || job.isTrial))
        scopes.getCurrentScope().captureException(error, { mechanism: { type: "quorla", handled: false } });
    });
  });
}
