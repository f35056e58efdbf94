// Checks and completes the request of a job, as a node does when it accepts one.

import { CONTEXT_BYTES_MAX, isTooLarge } from "../carried.js";
import { invalid } from "../errors.js";
import { isName } from "../steps/names.js";
import type { FunctionDefaults, JobRequest } from "../types.js";
import { parseValue, stringify } from "../wire.js";
import { isCleanUp, type JobRecord, unsupported } from "./record.js";

const ATTEMPTS_MAX = 100;

/** The role of each field in the cluster in memory. A `term` must be the same whenever a step is requested again. */
const FIELDS: Record<keyof JobRequest, "term" | "option" | "unsupported"> = {
  after: "unsupported",
  tty: "unsupported",
  allow_functions: "term",
  command: "term",
  constraints: "term",
  env: "term",
  files: "term",
  image: "term",
  large_input: "term",
  network: "term",
  run_as: "term",
  sandbox: "term",
  save: "term",
  seccomp: "term",
  secrets: "term",
  working_directory: "term",
  workspace: "term",
  budget: "option",
  openai: "option",
  anthropic: "option",
  cache_ms: "option",
  context: "option",
  counted_resources: "option",
  debounce_ms: "option",
  explicit: "option",
  function: "option",
  idempotency_key: "option",
  ignore_trigger: "option",
  input_sets: "option",
  key: "option",
  kill_grace_ms: "option",
  kill_signal: "option",
  labels: "option",
  limits: "option",
  name: "option",
  no_cache: "option",
  not_before_ms: "option",
  notify: "option",
  notify_format: "option",
  notify_on: "option",
  notify_secret: "option",
  output_tail_bytes: "option",
  priority: "option",
  queue: "option",
  replace: "option",
  resources: "option",
  restart: "option",
  retry: "option",
  stdin: "option",
  timeouts: "option",
  traceparent: "option",
  unique: "option",
  workspace_files: "option",
};
const NAMES = Object.keys(FIELDS) as (keyof JobRequest)[];

/** R113: a new job cancels a debounced one that has never started, and with `replace` the holder of its key. */
export function replacedBy(job: JobRecord, live: Iterable<JobRecord>, now: number): JobRecord[] {
  const sameKey = job.isDebounced ? [...live].filter((other) => other.key === job.key && !other.isHeld) : [];
  const holder = sameKey.find((other) => other.fence || other.notBefore <= now);
  return sameKey
    .filter((other) => other.name === job.name && other.function === job.function && !other.outcome && !other.isCleanUp)
    .filter((other) => (other.isDebounced && !other.fence) || (other === holder && job.request.replace));
}

/** The request with the defaults of its function, and the labels and the context of the job above. */
export function completed(request: JobRequest, defaults: FunctionDefaults = {}, parent?: JobRecord): JobRequest {
  check(request);
  if (!parent && request.cache_ms && hasCodeOnNode(request))
    throw invalid("submit a job: it has a cache time, but the cache can't notice changes of its code on a node");
  const usable = { ...defaults, [request.key ? "cache_ms" : "debounce_ms"]: undefined } as JobRequest;
  const whole = {
    ...usable,
    ...request,
    retry: { ...defaults.retry, ...request.retry },
    timeouts: { ...defaults.timeouts, ...request.timeouts },
    labels: { ...parent?.request.labels, ...defaults.labels, ...request.labels },
    context: { ...parent?.request.context, ...request.context },
  };
  if (request.unique && parent) throw invalid("request a step: a step can't be unique; submit it as a job of its own");
  if (request.unique) whole.debounce_ms = undefined;
  whole.unique &&= !(parent || replaces(whole));
  if (whole.restart === "always") throw unsupported("run jobs with `restart: always`");
  return whole;
}

/** Whether it asks for a sandbox, or for something that needs one. */
export function isSandboxed(request: JobRequest): boolean {
  return Boolean(request.sandbox || request.image || request.seccomp || (request.network ?? "host") !== "host");
}

/** What a step does, by parts. */
export function identity(job: JobRecord, input = (_: string, part: unknown) => part): Record<string, string> {
  const parts: Record<string, unknown> = {
    function: job.function,
    input: job.hasValues ? parseValue(job.stdin || "null", input) : job.request.stdin,
    key: job.key,
    kind: job.kind,
    answers: job.question?.answers?.toSorted(),
    by: job.question?.answered_by?.toSorted(),
    event: job.question?.event,
  };
  for (const name of NAMES) if (FIELDS[name] === "term") parts[name] = job.request[name];
  return Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, stringify(part ?? null, sorted)]));
}

/** Equal for jobs that share a cached result. A `File` counts by its path and content (R72). */
export function cacheKey(job: JobRecord): string {
  const isFile = (part: unknown): part is object => isObject(part) && "$files" in part && "content" in part;
  return JSON.stringify(identity(job, (_, part) => (isFile(part) ? { ...part, $files: null } : part)));
}

/** R172: equal for unique jobs of which only one may be live. */
export function uniqueKey(job: JobRecord): string | undefined {
  const { unique, queue = "default" } = job.request;
  return unique ? JSON.stringify([queue, job.name, job.function, job.key ?? cacheKey(job)]) : undefined;
}

/** R72: no result is cached above a step that reads what can change, unless the job has that secret itself. */
export function noteStepInputs(step: JobRecord): void {
  if (isCleanUp(step.kind)) return;
  const secrets = (job: JobRecord) => Object.values(job.request.secrets ?? {});
  const { files = [], image } = step.request;
  const hasName = files.some(({ set }) => !/^([0-9a-f]{64}$|job:|\+)/.test(set)) || (image && !image.includes("@"));
  for (let above = step.parent; above; above = above.parent) {
    const own = secrets(above);
    if (above.cacheKey && (hasName || (step.key && step.function) || secrets(step).some((one) => !own.includes(one))))
      above.shown.not_cached =
        "one of its steps uses a secret, a named file set or image, or the state of a key, which can change";
  }
}

/** R160: whether it runs code that the key of a cached result can't cover. */
function hasCodeOnNode(request: JobRequest): boolean {
  const isOwn = /^\/(?!(usr|bin|sbin)\/)/.test(request.command?.[0] ?? "");
  return Boolean(isOwn || request.working_directory) && !isSandboxed(request);
}

function replaces(request: JobRequest): boolean {
  return request.debounce_ms != null || Boolean(request.replace);
}

function check(request: JobRequest): void {
  for (const name in request) {
    if (!Object.hasOwn(FIELDS, name)) throw invalid(`submit a job: there is no option \`${name}\``);
    if (FIELDS[name as keyof JobRequest] === "unsupported") throw unsupported(`run jobs with \`${name}\``);
  }
  const attempts = request.retry?.attempts_max ?? 1;
  const hasKey = request.key || request.workspace;
  const faults: [unknown, string][] = [
    [request.unique && replaces(request), "a unique job can't have debounce or `replace`"],
    [
      Object.entries(request.context ?? {}).some(([name, text]) => !name || typeof text !== "string"),
      "its context has texts with names",
    ],
    [isTooLarge(request.context ?? {}), `its context has more than ${CONTEXT_BYTES_MAX} bytes`],
    [attempts < 1 || attempts > ATTEMPTS_MAX, `attempts must be from 1 to ${ATTEMPTS_MAX}`],
    [attempts > 1 && request.restart === "never", "with `restart: never`, it has only one attempt"],
    [request.debounce_ms != null && !hasKey, "debounce needs a key"],
    [request.replace && !hasKey, "replace needs a key"],
    [request.cache_ms && request.key && request.function, "a call with a key can't be cached"],
    [request.save && request.function, "only commands have `save`; a function returns its files"],
    [request.workspace && request.function, "only commands have a workspace"],
    [request.workspace && request.key, "it has a key and a workspace"],
    [isSandboxed(request) && request.function, "only commands have a sandbox; a function runs in its worker"],
    [
      request.allow_functions?.length && (request.network === "none" || !isSandboxed({ ...request, image: undefined })),
      "`allow_functions` needs a sandbox with a network",
    ],
    [request.name != null && !isName(request.name), "its name may have letters, digits, spaces and . _ - / :"],
  ];
  for (const [applies, why] of faults) if (applies) throw invalid(`submit a job: ${why}`);
}

function isObject(part: unknown): part is object {
  return typeof part === "object" && part !== null && !Array.isArray(part);
}

function sorted(_: string, part: unknown): unknown {
  return isObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part;
}
