// What a function knows about its job, and the steps that it can request.

import { type EventKey, keyText } from "../administration.js";
import { type Duration, toMs } from "../amounts.js";
import { type Amount, type SpendOptions, toMoney } from "../costs.js";
import { invalid, JobNotSucceeded, Refused, TimeoutError } from "../errors.js";
import type { ExecOptions, ExecResult } from "../exec.js";
import { givenFiles, type NewJob } from "../files/large.js";
import { FileMethods } from "../files/methods.js";
import { Files } from "../files/references.js";
import type { OpenAiSettings } from "../link.js";
import {
  type Arguments,
  type Called,
  type CallOptions,
  call,
  job as commandJob,
  type Options,
  remoteOf,
} from "../options.js";
import { never } from "../time.js";
import type { EventPublished, Progress } from "../types.js";
import { type Done, decode, encode, type Received } from "../values.js";
import { cut, RESULT_BYTES_MAX, toBytes, toText } from "../wire.js";
import { limited } from "./failures.js";
import { journals } from "./journal.js";
import { ModelRequests } from "./models.js";
import { isName, NAME_BYTES_MAX, programName, questionName } from "./names.js";
import { Publications, type PublishOptions } from "./publications.js";
import { checkRacers, given, madeOf, type Raced, type Racer, race } from "./races.js";
import { checkUnmasked, whole } from "./results.js";
import type { Runner } from "./runner.js";
import { scope } from "./scope.js";
import { localInput, type Step, timerQuestion } from "./step.js";
import { outputs } from "./writes.js";

const PROGRESS_BYTES_MAX = 256;

type Index<I> = I extends `${infer N extends number}` ? N : number;
/** Any undo fits a step whose types are unknown. */
type NeverIfUnknown<T> = unknown extends T ? never : T;
/** A function or its name, a command, or what `call` or `job` has returned. */
type Undo<V, R> =
  Called<Done<NeverIfUnknown<V>, NeverIfUnknown<R>>> | readonly string[] | (NewJob & { version?: never });
/** The step is only recorded now, and runs when this job ends, or when it fails. */
interface DeferredOptions {
  when: "end" | "failure";
}
export interface StepOptions<V = never, R = never> {
  /** Runs if the step has succeeded and this job does not. */
  undo?: Undo<V, R>;
  /** Adds what the step writes to the output of this job. */
  echo?: boolean;
}
type Calling<V = never, R = never> = CallOptions & StepOptions<NoInfer<V>, NoInfer<Received<R>>>;
export interface RunOptions extends Options, StepOptions, Partial<DeferredOptions> {
  /** False returns a failure as `exitCode`. A timeout still throws. */
  check?: boolean;
  /** True returns the output even if the value of a secret in it was replaced with `***`. Otherwise that throws. */
  masked?: boolean;
}
export interface RunResult {
  output: string;
  exitCode: number;
  /** The files that the command has saved. Throws if there are none. */
  readonly files: Files;
}
export interface AskOptions<A extends string = string> {
  details?: unknown;
  /** The allowed answers. Default: any. */
  answers?: readonly A[];
  within?: Duration;
  /** The answer after the time `within`. Without it, the step fails then. */
  otherwise?: NoInfer<A>;
  /** The names of the tokens whose holders may answer. */
  by?: readonly string[];
}

export interface ReceiveOptions {
  /** The key that the event must have. Default: it must have none. */
  key?: EventKey;
  within?: Duration;
}

export interface TimerOptions {
  /** With a name, it keeps its record when new code changes its time. */
  name?: string;
}

/** What a job needs from the execution of its function. */
export interface Host {
  readonly signal: AbortSignal;
  state?: { value: unknown };
  progress?: Progress;
  continueAs(value: unknown): void;
}

/** While all open steps must wait, the function is dropped. Later it begins again, and gets their recorded results. */
export class Job<State = Record<string, unknown>> extends FileMethods {
  readonly id: string;
  /** The name of the function that it calls. */
  readonly function: string;
  /**
   * The fencing token, which rises with each attempt. Send it with writes to other systems, and refuse lower ones
   * there.
   */
  readonly fence: bigint;
  readonly attempt: number;
  /** Whether it is a run of `quorla job trial`. Its steps then get recorded results, and don't run. */
  readonly isTrial: boolean;
  readonly key?: string;
  readonly arrayIndex?: number;
  readonly deadlineMs?: number;
  /** The span of this attempt, as in W3C's header. With OpenTelemetry, it is the active span already. */
  readonly traceparent?: string;
  /** What has travelled with it from its caller, such as the id of a request. Its steps inherit that. */
  readonly context: Readonly<Record<string, string>>;
  /** The parameters of the run, if a definition has created this job. */
  readonly params: Record<string, string>;
  /** The due time of the run. If it was started without one: that moment. */
  readonly due?: Date;
  /** For a step of a definition that runs after a failure: the steps that have failed. */
  readonly failedSteps: string[];
  #runner: Runner;
  #host: Host;
  #publications: Publications;
  #models: ModelRequests;

  constructor(runner: Runner, host: Host) {
    super(runner.store);
    const { origin, ...told } = runner.call;
    this.#runner = runner;
    this.#host = host;
    this.#publications = new Publications(runner);
    this.#models = new ModelRequests(runner);
    journals.set(this, runner.order.journal);
    outputs.set(this, runner.writes);
    this.id = told.job;
    this.function = told.function;
    this.fence = told.fence;
    this.attempt = told.attempt;
    this.isTrial = told.is_trial ?? false;
    this.key = told.key ?? undefined;
    this.arrayIndex = told.array_index ?? undefined;
    this.deadlineMs = told.deadline_ms ?? undefined;
    this.traceparent = told.traceparent ?? undefined;
    this.context = Object.freeze({ ...told.context });
    this.params = origin?.params ?? {};
    this.failedSteps = origin?.failed_steps ?? [];
    const cause = origin?.cause;
    const dueMs = typeof cause === "object" && "schedule" in cause ? cause.schedule.due_ms : origin?.default_due_ms;
    if (dueMs != null) this.due = new Date(dueMs);
  }

  /**
   * Aborts when this run of the function should end: the job was cancelled or timed out, the worker is shutting down or
   * losing its lease, or the job waits for steps.
   */
  get signal(): AbortSignal {
    return this.#host.signal;
  }

  /**
   * Lets OpenAI's client use the models of the cluster: `new OpenAI(job.openai)`. Each request is then a step of this
   * job: it is paid once, and its cost is this job's. Don't keep the client for another job or attempt.
   */
  get openai(): OpenAiSettings {
    const settings = this.store.link.openai(`/v1/jobs/${encodeURIComponent(this.id)}/attempts/${this.fence}`);
    return { ...settings, fetch: this.#models.fetch };
  }

  /** The same for Anthropic's client: `new Anthropic(job.anthropic)`. */
  get anthropic(): OpenAiSettings {
    return this.openai;
  }

  /** What the function remembers for its key: JSON of up to 1 MiB, at first `{}`. It is kept if the call succeeds. */
  get state(): Partial<State> {
    return this.#memory().value as Partial<State>;
  }

  set state(value: Partial<State>) {
    this.#memory().value = value;
  }

  /** Calls a function of any worker. Throws `JobNotSucceeded` if it has no result. */
  call<V = unknown>(called: Called<V>, value: NoInfer<V>, options: CallOptions & DeferredOptions): Promise<void>;
  call<V = unknown, R = unknown>(
    called: Called<V, R>,
    ...rest: Arguments<NoInfer<V>, Calling<V, R>>
  ): Promise<Received<R>>;
  call(called: Called, value?: unknown, options: Calling & Partial<DeferredOptions> = {}): Promise<unknown> {
    return this.#call(called, value, options);
  }

  /** Calls a function with each value. When all have ended, it returns their results, or throws the first failure. */
  map<V = unknown, R = unknown>(
    called: Called<V, R>,
    values: Iterable<NoInfer<V>>,
    options?: Calling<V, R>,
  ): Promise<Received<R>[]> {
    const result = (one: PromiseSettledResult<Received<R>>) => {
      if (one.status === "rejected") throw one.reason;
      return one.value;
    };
    const settled = this.mapSettled(called, values, options);
    return given(
      settled.then((all) => all.map(result)),
      settled,
    );
  }

  /** Like `map`, with results and failures in the form of `Promise.allSettled`. */
  mapSettled<V = unknown, R = unknown>(
    called: Called<V, R>,
    values: Iterable<NoInfer<V>>,
    options: Calling<V, R> = {},
  ): Promise<PromiseSettledResult<Received<R>>[]> {
    const all = [...values];
    const calls = all.map((value) => this.#call(called, value, options, all) as Promise<Received<R>>);
    return madeOf(Promise.allSettled(calls), ...calls);
  }

  /** Runs a program. Unless the worker is a job itself, give it `files` or a `workingDirectory`. */
  run(
    command: readonly string[],
    { echo, check = true, masked, when, undo, ...options }: RunOptions = {},
  ): Promise<RunResult> {
    return this.#request(commandJob(command, options), { when, undo }, async (step) => {
      step.keepsFailure = !check;
      const ended = await this.#runner.finish(step, echo);
      const unchecked = !check && ended.job?.state === "failed" && ended.job;
      if (unchecked && !masked) checkUnmasked(unchecked);
      const saved = ended.job?.saved?.files;
      const result = unchecked
        ? { output: await this.#runner.failedOutput(unchecked), exitCode: new JobNotSucceeded(unchecked).failure.code }
        : { output: when ? "" : whole(ended, masked), exitCode: 0 };
      const get = () => {
        if (saved) return new Files(this.store, saved);
        throw new Refused("the command has saved no files", "not_found", { hint: "Name them with `save`." });
      };
      return Object.defineProperty(result, "files", { get, enumerable: Boolean(saved) }) as RunResult;
    });
  }

  /**
   * As `run`, but returns the id of the step at once. With `exec`, this keeps one sandbox for many commands. If the step
   * still runs when this job ends, it is cancelled.
   */
  start(command: readonly string[], options: Options = {}): Promise<string> {
    return this.#request(commandJob(command, options), {}, async (step) => {
      step.isBackground = true;
      await this.#runner.finish(step);
      return step.job as string;
    });
  }

  /**
   * Runs a command inside a step that `start` has returned. This is not a step, and is not recorded: if the function begins
   * again, it runs again. To prevent that, call it within `job.step`.
   */
  exec(step: string, command: readonly string[], options: ExecOptions = {}): Promise<ExecResult> {
    return this.#runner.effect(() => this.#runner.client.exec(step, command, { signal: this.signal, ...options }));
  }

  /** Runs code in this process and records its result or failure. `input` is passed to it, and compared in a replay. */
  step<R, V = undefined>(
    name: string,
    work: (input: V) => R,
    options: { input?: V; undo?: Undo<never, never> } = {},
  ): Promise<Received<Awaited<R>>> {
    // What the cluster would refuse is refused here, before the work has run.
    if (typeof work !== "function")
      throw new TypeError('job.step takes a name and a function: job.step("now", Date.now)');
    checkName(name);
    let input = encode(options.input, "input");
    if (options.undo) limited(input, "the input of a step with an undo");
    else input = localInput(input);
    const run = () => work(options.input as V);
    return this.#runner.step(name, { name, input, undo: undoOf(options.undo, {}) }, async (step) => {
      return decode(whole(await this.#runner.local(step, run)), "result", this.store) as Received<Awaited<R>>;
    });
  }

  /** Asks people, and returns the answer that `quorla job answer` or `client.answer` gives. */
  ask<const A extends string = string>(text: string, options: AskOptions<A> = {}): Promise<A> {
    const { details, answers = [], within, otherwise, by = [], ...unknown } = options;
    for (const name in unknown) throw new TypeError(`job.ask has no option ${name}`);
    const stdin = details === undefined || typeof details === "string" ? details : encode(details, "details");
    const question = {
      answers: answers.slice(),
      otherwise,
      answered_by: by.slice(),
      within_ms: within === undefined ? null : toMs(within),
    };
    const name = questionName(text);
    return this.#runner.step(
      name,
      { job: { name, command: [text], stdin }, question },
      async (step) => whole(await this.#runner.finish(step)) as A,
    );
  }

  /**
   * Waits for an event with this name and key, and returns its value. The event may have been published before, while
   * the cluster keeps it. A job gets each event once and in order, also across retries and `continueAs`. After the time
   * `within`, the result is `otherwise`; without that, it throws `JobNotSucceeded`.
   */
  receive<V = unknown>(event: string, options?: ReceiveOptions & { otherwise?: NoInfer<V> }): Promise<V> {
    const { key, within, otherwise, ...unknown } = options ?? {};
    for (const name in unknown) throw new TypeError(`job.receive has no option ${name}`);
    if (otherwise !== undefined && within === undefined)
      throw new TypeError("otherwise is the result after the time `within`, which is missing");
    const question = {
      event: { name: event, key: keyText(key) },
      otherwise: otherwise === undefined ? undefined : encode(otherwise, "otherwise"),
      within_ms: within === undefined ? null : toMs(within),
    };
    const name = questionName(`receive ${event}`);
    return this.#runner.step(
      name,
      { job: { name, command: [`receive ${event}`] }, question },
      async (step) => decode(whole(await this.#runner.finish(step)), "event", this.store) as V,
    );
  }

  /** Waits, also for weeks, and needs no slot meanwhile. `quorla job answer JOB now` ends it earlier. */
  sleep(time: Duration, options: TimerOptions = {}): Promise<void> {
    return this.#timer("sleep", time, options);
  }

  /**
   * Runs steps, or functions with steps, until one has ended. Returns its index and result, or throws its error. The
   * open steps of the others are cancelled. The job needs no slot while all of them wait.
   */
  race<R extends Racer[]>(...racers: R): Promise<{ [I in keyof R]: [index: Index<I>, result: Raced<R[I]>] }[number]> {
    this.#beginRace("job.race", racers);
    return race(this.#runner, racers) as Promise<never>;
  }

  /**
   * Returns the result of a step, or of a function with steps. If that takes longer than `time`, it cancels the open
   * steps and throws `TimeoutError`. The job needs no slot meanwhile.
   */
  timeout<T>(time: Duration, work: Racer<T>, options: TimerOptions = {}): Promise<T> {
    this.#beginRace("job.timeout", [work]);
    const raced = race(this.#runner, [this.#timer("timeout", time, options), work]);
    const result = raced.then(([index, value]) => {
      if (index === 0)
        throw new TimeoutError(`the time of job.timeout is over: ${time}${typeof time === "number" ? " ms" : ""}`);
      return value as T;
    });
    return given(result, raced);
  }

  /** Ends the function, and continues it as a new job with this input and no steps: `return job.continueAs(next)`. */
  continueAs(value?: unknown): Promise<never> {
    if (scope.getStore()?.step) throw new TypeError("continueAs can't be used within job.step");
    this.#host.continueAs(value);
    return never();
  }

  /**
   * Adds what the job pays for a service to its cost. Call it before you pay: if a budget has no room, nothing is
   * recorded, and it throws `BudgetExceeded`, or the job waits and begins again. Each call counts, so make it where the
   * money is spent, such as within `job.step`.
   */
  async spend(amount: Amount, options: SpendOptions = {}): Promise<void> {
    const { on, paid = false, inputTokens, outputTokens, ...unknown } = options;
    for (const name in unknown) throw new TypeError(`job.spend has no option ${name}`);
    const tokens = { input_tokens: inputTokens, output_tokens: outputTokens };
    await this.#runner.spend({ amount: toMoney(amount), on, paid, ...tokens }, paid);
  }

  /**
   * Whether the job has no attempt left if this one fails. It asks the cluster. Unlike `attempt`, it counts only the
   * attempts that have failed or timed out.
   */
  isLastAttempt(): Promise<boolean> {
    return this.#runner.isLastAttempt();
  }

  /** Publishes an event. It is a step, so readers get it once, also if the function begins again or is retried. */
  publish(event: string, value?: unknown, options: PublishOptions = {}): Promise<EventPublished> {
    return this.#publications.publish(event, value, options);
  }

  /** Adds to the job's output. Awaiting it keeps a fast writer from getting more than 1 MiB ahead. */
  async write(output: string | Uint8Array): Promise<void> {
    const { awaited, waiting, writes } = this.#runner;
    if (!awaited.size && !waiting.isOver) await writes.write(new Uint8Array(toBytes(output)));
  }

  /**
   * Reports progress: the fraction that is done, from 0 to 1, and a message. Only the last report of each second is
   * sent, and the very last one.
   */
  progress(share: number | string, message = typeof share === "string" ? share : ""): void {
    const permille = typeof share === "number" ? Math.round(Math.min(Math.max(share, 0), 1) * 1000) : null;
    this.#host.progress = { permille, message: cut(message, PROGRESS_BYTES_MAX) };
  }

  /** The files that the call was given with the option `files`. */
  files(): Promise<Files> {
    const { files, files_from } = this.#runner.call;
    return this.store.during(() => givenFiles(this.store, files, files_from));
  }

  #beginRace(method: string, racers: Racer[]): void {
    if (scope.getStore()?.step) throw new TypeError(`${method} can't be used within job.step`);
    checkRacers(method, racers);
    this.#runner.order.isOn = true;
  }

  #timer(kind: "sleep" | "timeout", time: Duration, { name: own, ...unknown }: TimerOptions): Promise<void> {
    for (const option in unknown) throw new TypeError(`job.${kind} has no option ${option}`);
    const name = own === undefined ? kind : `${kind} ${own}`;
    checkName(name);
    const question = timerQuestion(toMs(typeof time === "number" ? Math.max(time, 0) : time));
    return this.#runner.step(name, { job: { name, command: [kind] }, question }, async (step) => {
      step.isDeadline = kind === "timeout";
      whole(await this.#runner.finish(step));
    });
  }

  #memory(): { value: unknown } {
    if (this.key === undefined)
      throw invalid('use the state of a function: this call has no key; give it one, such as { key: "ann" }');
    this.#host.state ??= { value: decode(toText(this.#runner.call.state ?? "{}"), "state", this.store) };
    return this.#host.state;
  }

  #call(
    called: Called,
    value: unknown,
    { echo, when, undo, ...options }: Calling & Partial<DeferredOptions>,
    group?: object,
  ): Promise<unknown> {
    // A clean-up step may run days later, when no worker has today's version.
    const named = remoteOf(called);
    return this.#request(call(when ? named.name : named, value, options), { when, undo }, async (step) => {
      const ended = await this.#runner.finish(step, echo, group);
      return when ? undefined : decode(whole(ended), "result", this.store);
    });
  }

  #request<T>(
    job: NewJob,
    { when, undo }: StepOptions & Partial<DeferredOptions>,
    work: (step: Step) => Promise<T>,
  ): Promise<T> {
    const name = job.name ?? job.function?.name ?? programName(job.command?.[0] ?? job.image?.split("@")[0] ?? "");
    return this.#runner.step(
      name,
      { job: { output_tail_bytes: RESULT_BYTES_MAX, ...job, name }, when, undo: undoOf(undo, job) },
      work,
    );
  }
}

// What a command that undoes another one has in common with it.
const SANDBOX = ["sandbox", "network", "allow_functions", "image", "seccomp"] as const;
const FILES = ["files", "workspace", "workspace_files"] as const;
const SURROUNDINGS = ["working_directory", "env", "secrets", "run_as", "constraints", ...FILES] as const;

function undoOf(undo: Undo<never, never> | undefined, step: NewJob): NewJob | undefined {
  if (undo === undefined) return undefined;
  if (Array.isArray(undo)) {
    const shared = step.command ? [...SURROUNDINGS, ...SANDBOX].map((name) => [name, step[name]]) : [];
    return { ...Object.fromEntries(shared), ...commandJob(undo) };
  }
  const job = undo as NewJob;
  if (job.function || job.command) return { ...job, stdin: job.stdin === "null" ? undefined : job.stdin };
  return { function: { name: remoteOf(undo as Called).name } };
}

function checkName(name: string): void {
  if (isName(name)) return;
  throw new TypeError(
    `"${name}" is no name of a step: use letters, digits, spaces and . _ - / :, in ${NAME_BYTES_MAX} bytes`,
  );
}
