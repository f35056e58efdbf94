// Options with the names of the command line's flags, and the jobs that they describe.

import { type Duration, type Size, toMilli, toMs, toSize } from "./amounts.js";
import { type Amount, toBudget } from "./costs.js";
import type { GivenFiles, NewJob } from "./files/large.js";
import type { After, AfterEarlier, CallSetting, Constraint, FunctionDefaults, JobRequest } from "./types.js";
import { encode } from "./values.js";
import { RESULT_BYTES_MAX, snake, toPayload } from "./wire.js";

export const BACKOFF = { base_ms: 1000, delay_ms_max: 60_000 };

declare const signature: unique symbol;

/** A function from `V` to `R`, as `worker.function` and `remote` return it. */
export interface Remote<V = never, R = unknown> {
  readonly name: string;
  readonly version?: string;
  readonly [signature]?: (value: V) => R;
}
export type Called<V = never, R = unknown> = Remote<V, R> | string;
/** The value can be left out if the function needs none. */
export type Arguments<V, O> = null extends V ? [value?: V, options?: O] : [value: V, options?: O];

/** The options that a function can set for all of its calls. */
export interface Defaults extends Pick<JobRequest, "queue" | "priority" | "restart" | "labels" | "unique"> {
  /** Attempts that may fail, 1 to 100. */
  attempts?: number;
  /** The delay before the second attempt. It doubles each time. */
  backoff?: Duration;
  backoffMax?: Duration;
  /** Retry only after these codes. */
  retryOn?: number | number[];
  /** The same as `attemptTimeout`. Only in `client.call`, it is how long the caller waits. */
  timeout?: Duration | null;
  attemptTimeout?: Duration | null;
  queueTimeout?: Duration | null;
  jobTimeout?: Duration | null;
  killGrace?: Duration;
  /** Delays the job for this long. A later job with the same key replaces it meanwhile. */
  debounce?: Duration;
  /** Takes the result of an equal job that has succeeded within this time. */
  cache?: Duration;
  /** The most that it may spend, with its steps: 5, "5/day" or "100/month:wait". */
  budget?: Amount;
}

type Camel<S> = S extends `${infer A}_${infer B}` ? `${A}${Capitalize<Camel<B>>}` : S;
type Converted =
  "budget" | "command" | "function" | "files" | "save" | "stdin" | "after" | "large_input" | "input_sets" | "explicit";
type Fields = { [K in keyof JobRequest as Camel<Exclude<K, Converted>>]: JobRequest[K] };

/** The fields of a job and the flags of `quorla job submit`, in camel case. */
export interface Options extends Defaults, Fields {
  stdin?: string | Uint8Array;
  /** Jobs that must end first. In `submitGraph`, also earlier ones by name. */
  after?: (After | AfterEarlier)[];
  delay?: Duration;
  cpu?: string | number;
  memory?: Size;
  slots?: number;
  resource?: Record<string, number>;
  /** Such as "zone=a", "zone!=a", "zone in (a, b)" or "gpu exists". */
  constraint?: string | string[];
  cpuLimit?: string | number;
  memoryLimit?: Size;
  processLimit?: number;
  openFileLimit?: number;
  fileSizeLimit?: Size;
  coreSizeLimit?: Size;
  outputTail?: Size;
  files?: GivenFiles;
  /** Paths that are kept when an attempt ends. */
  save?: string | string[];
}
export interface CallOptions extends Omit<Options, "stdin"> {
  version?: string;
}

const listed = (value: unknown) => [value].flat();
const bound = (time: Duration | null) => (time === null ? null : toMs(time));

function codes(given: unknown): unknown[] {
  if (listed(given).some((code) => typeof code === "function"))
    throw new TypeError("a call can name only codes; give classes to worker.function");
  return listed(given);
}

const WORDS: Record<string, [path: string, read?: (value: never) => unknown]> = {
  stdin: ["stdin", toPayload],
  save: ["save", listed],
  attempts: ["retry.attempts_max"],
  backoff: ["retry.backoff.exponential.base_ms", toMs],
  backoffMax: ["retry.backoff.exponential.delay_ms_max", toMs],
  retryOn: ["retry.retryable_exit_codes", codes],
  timeout: ["timeouts.attempt_ms", bound],
  attemptTimeout: ["timeouts.attempt_ms", bound],
  queueTimeout: ["timeouts.queue_ms", bound],
  jobTimeout: ["timeouts.job_ms", bound],
  killGrace: ["kill_grace_ms", toMs],
  debounce: ["debounce_ms", toMs],
  cache: ["cache_ms", toMs],
  budget: ["budget", toBudget],
  delay: ["not_before_ms", (delay) => Date.now() + toMs(delay)],
  cpu: ["resources.cpu_milli", toMilli],
  memory: ["resources.memory_bytes", toSize],
  slots: ["resources.slots"],
  resource: ["counted_resources"],
  constraint: ["constraints", (given: string | string[]) => [given].flat().map(constraint)],
  cpuLimit: ["limits.cpu_milli", toMilli],
  memoryLimit: ["limits.memory_bytes", toSize],
  processLimit: ["limits.processes"],
  openFileLimit: ["limits.open_files"],
  fileSizeLimit: ["limits.file_bytes", toSize],
  coreSizeLimit: ["limits.core_bytes", toSize],
  outputTail: ["output_tail_bytes", toSize],
};

const DEFAULTS: Record<keyof Defaults, true> = {
  queue: true,
  priority: true,
  restart: true,
  labels: true,
  unique: true,
  attempts: true,
  backoff: true,
  backoffMax: true,
  retryOn: true,
  timeout: true,
  attemptTimeout: true,
  queueTimeout: true,
  jobTimeout: true,
  killGrace: true,
  debounce: true,
  cache: true,
  budget: true,
};

/** The defaults of a function, as the cluster takes them. */
export function defaultFields(defaults: Defaults): FunctionDefaults {
  const unfit = Object.keys(defaults).find((name) => !Object.hasOwn(DEFAULTS, name));
  if (unfit)
    throw new TypeError(`${unfit} can't be a default of a function; these can: ${Object.keys(DEFAULTS).join(", ")}`);
  const { unique, ...others } = fields(defaults);
  return unique ? { ...others, unique } : others;
}

/** Names a function of another program, with its types: `remote<string, number>("count")`. */
export function remote<V = unknown, R = unknown>(name: string, version?: string): Remote<V, R> {
  return { name, version };
}

/** A job that runs a program. With an `image`, an empty command is that of the image. */
export function job(command: readonly string[], options: Options = {}): NewJob {
  if (!Array.isArray(command) || (!command.length && !options.image))
    throw new TypeError('a command is a list of words: ["sh", "-c", "..."] runs a line of shell');
  return { command: [...command], ...fields(options) };
}

/** A job that calls a function. */
export function call<V = unknown>(called: Called<V>, ...rest: Arguments<NoInfer<V>, CallOptions>): NewJob;
export function call(called: Called, value?: unknown, { version, ...options }: CallOptions = {}): NewJob {
  const named = remoteOf(called);
  const given = fields(options);
  if (given.stdin !== undefined) throw new TypeError("the standard input of a call is its value");
  return {
    function: { name: named.name, version: version ?? named.version },
    stdin: encode(value, "input"),
    output_tail_bytes: RESULT_BYTES_MAX,
    ...given,
    explicit: explicit(given),
  };
}

export function remoteOf(called: Called): Remote<unknown> {
  if (typeof called === "string") return { name: called };
  if (typeof called === "object" && called?.name) return called as Remote<unknown>;
  throw new TypeError("expected a name, or what worker.function has returned; job.step runs other code");
}

/** Unknown names are passed on: the cluster may know them, and otherwise suggests another. */
export function fields(options: Options): NewJob {
  const all: NewJob = {};
  for (const [word, value] of Object.entries(options)) {
    if (value === undefined) continue;
    const [path, read] = WORDS[word] ?? [snake(word)];
    try {
      put(all, path.split("."), read ? read(value as never) : value);
    } catch (error) {
      throw new TypeError(`the option ${word}: ${(error as Error).message}`);
    }
  }
  if (all.retry?.backoff && "exponential" in all.retry.backoff) {
    const doubled = all.retry.backoff.exponential;
    doubled.base_ms ??= Math.min(BACKOFF.base_ms, doubled.delay_ms_max);
    doubled.delay_ms_max ??= Math.max(BACKOFF.delay_ms_max, doubled.base_ms);
  }
  return all;
}

function put(into: Record<string, unknown>, [name = "", ...rest]: string[], value: unknown): object {
  if (!rest.length && name in into) throw new TypeError(`another option sets ${name} too; leave out one of them`);
  into[name] = rest.length ? put({ ...(into[name] as object) }, rest, value) : value;
  return into;
}

/** The settings that the function's defaults must not replace, even if they have their usual values. */
function explicit({ queue, priority, restart, retry, timeouts, kill_grace_ms }: NewJob): CallSetting[] | undefined {
  const settings: Record<CallSetting, unknown> = {
    queue,
    priority,
    restart,
    attempts: retry?.attempts_max,
    backoff: retry?.backoff,
    retry_on: retry?.retryable_exit_codes,
    timeout: timeouts?.attempt_ms,
    queue_timeout: timeouts?.queue_ms,
    job_timeout: timeouts?.job_ms,
    kill_grace: kill_grace_ms,
  };
  const given = (Object.keys(settings) as CallSetting[]).filter((name) => settings[name] !== undefined);
  return given.length ? given : undefined;
}

export function constraint(text: string): Constraint {
  const [, label, sign, value = "", list] =
    /^([^\s=!]+)(?:\s*(!?=)(?!=)\s*(.*)|\s+in\s*\((.+)\)|\s+exists)$/.exec(text.trim()) ?? [];
  if (!label)
    throw new TypeError(`"${text}" is no constraint: write zone=a, zone!=a, "zone in (a, b)" or "gpu exists"`);
  if (sign) return { label, rule: sign === "=" ? { equals: value } : { not_equals: value } };
  return { label, rule: list ? { in: list.split(",").map((one) => one.trim()) } : "exists" };
}
