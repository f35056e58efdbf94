// Submits jobs, calls functions, and follows their results and output.

import { archiveIncomplete, type Changing, pairs, plain } from "./administration.js";
import { type Duration, toMs } from "./amounts.js";
import { withCurrentContext } from "./carried.js";
import { type Amount, toBudget } from "./costs.js";
import { Erasures } from "./erasures.js";
import { JobNotSucceeded, log, NotNow, OutcomeUnknown, QuorlaError, Refused, WaitTimedOut } from "./errors.js";
import { attached, type NewJob, resultText, warnOfChanges } from "./files/large.js";
import { File } from "./files/references.js";
import { Store } from "./files/store.js";
import { type Abortable, ANSWER_WITHIN_MS, type ClientOptions, HttpLink, type Link } from "./link.js";
import { around, type Next } from "./middleware.js";
import {
  type Arguments,
  type Called,
  type CallOptions,
  call,
  job as commandJob,
  type Options,
  remoteOf,
} from "./options.js";
import { platform } from "./platform.js";
import { abortable, Limit, sleep, within } from "./time.js";
import type * as api from "./types.js";
import { decode, type Received } from "./values.js";
import { parse, query, route, toBytes, toText } from "./wire.js";

const ID = /^[0-9a-z]{16}-[0-9a-z]{10}(\/\d+)?$/;
const WAIT_MS_MAX = 25_000;
/** After this time, the caller of a function is told why it waits. */
const SILENT_MS_MAX = 5000;
/** For this long, the request that submits a call also waits for it. A node does both at a lower cost. */
const SHORT_CALL_MS = 200;
const CANCEL_WITHIN_MS = 3000;
const SUBMITS_IN_FLIGHT = 256;
/** The first and the longest pause between two looks for a question. */
const LOOK_PAUSE_MS = [50, 2000] as const;

/** What an attempt wrote at one time. `text` has whole characters, even if `data` ends within one. */
export interface Output {
  kind: "output";
  attempt: number;
  sequence: number;
  stream: api.OutputStream;
  atMs: number;
  data: Uint8Array;
  text: string;
}
/** A `gap` is missing output. After `attempt`, a function starts over: discard what was shown of it. */
export type Followed =
  Output | { kind: "gap"; attempt: number; reason: api.GapReason } | { kind: "attempt"; attempt: number };
export interface ReadOptions extends Abortable {
  /** Reads the archive of ended jobs. */
  archive?: boolean;
}
export interface FollowOptions extends ReadOptions {
  stream?: api.OutputStream;
  /** Resumes after this piece. */
  after?: Pick<Output, "attempt" | "sequence">;
  /** False leaves out the result of a function that writes nothing. */
  result?: boolean;
}
export interface WaitOptions extends Abortable {
  timeout?: Duration | null;
}
export interface ArrayOptions extends Changing {
  items?: string[];
  tasks?: api.Indices;
  runningMax?: number;
}
export interface Filters extends ReadOptions {
  state?: api.JobState;
  queue?: string;
  name?: string;
  node?: string;
  array?: string;
  labels?: Record<string, string>;
  sinceMs?: number;
  untilMs?: number;
  function?: string;
  withoutSteps?: boolean;
  order?: api.ListOrder;
  /** Accepts an archive that lacks jobs. Otherwise `list` and `search` end with `archive_incomplete`. */
  partial?: boolean;
}
export interface MatchingOptions extends Omit<Filters, "archive"> {
  /** Only says which jobs would be changed. */
  dryRun?: boolean;
}
export interface RetryOptions {
  /** This step and those after it run again, even if they have succeeded. */
  fromStep?: string;
  /** Another input. It is refused while a step would be kept that has had an effect with the old one. */
  value?: unknown;
  /** For a run: uses the current version of its definition. */
  latest?: boolean;
  /** Starts it even if the jobs in its `after` have not ended in the required way. */
  ignoreAfter?: boolean;
  /** Runs the failed steps again that the job has acted on. Its `kept_failures` names them. */
  rerunFailures?: boolean;
  /** Another budget. What the job has spent counts toward it. */
  budget?: Amount;
}
export interface SearchOptions extends Filters {
  /** Reads the text as a regular expression, in the syntax of ripgrep. */
  regex?: boolean;
  ignoreCase?: boolean;
  /** By default, all parts are searched. */
  parts?: api.JobPart[];
  /** Matching lines of each job, by default 10. */
  linesMax?: number;
}
export type SubmitMiddleware = (jobs: api.JobRequest[], next: Next) => unknown;
/** A command, or what `job` or `call` has returned. */
type CommandOrJob = readonly string[] | NewJob;

/** A client of one cluster. It repeats requests at other nodes, and each takes effect once. */
export class Client extends Erasures {
  #middleware: SubmitMiddleware[] = [];

  constructor(options: ClientOptions | Link) {
    super(new Store("ask" in options ? options : new HttpLink(options)));
  }

  /**
   * Uses QUORLA_URL, QUORLA_TOKEN and QUORLA_CA_CERT; or else the login that QUORLA_PROFILE names, `quorla dev`, or the
   * cluster that runs this program. Without `team`, QUORLA_TEAM gives the team.
   */
  static fromEnv({ team = platform.env.QUORLA_TEAM || undefined }: Pick<ClientOptions, "team"> = {}): Client {
    const { env } = platform;
    const given = [env.QUORLA_URL, env.QUORLA_TOKEN];
    // An instance of a service is ready only if its worker has the instance's own token.
    const findDev = env.QUORLA_SERVICE ? undefined : platform.findDev;
    // Only a login that is named: a script must not reach production because `quorla dev` is not running.
    const profile = env.QUORLA_JOB_TOKEN ? undefined : env.QUORLA_PROFILE;
    const find = () => (profile ? platform.readLogin?.(profile) : undefined) ?? findDev?.();
    const [url, token, ca] = given.some(Boolean) ? given : (find() ?? [env.QUORLA_JOB_URL, env.QUORLA_JOB_TOKEN]);
    if (url && token) return new Client({ url: url.split(","), token, caCert: env.QUORLA_CA_CERT || ca, team });
    const hint =
      "`quorla node info NODE` shows the URL, `quorla token create` creates a token. Or start `quorla dev`. " +
      "To use a login, set QUORLA_PROFILE.";
    throw new Refused(`find a cluster: ${url ? "QUORLA_TOKEN" : "QUORLA_URL"} is not set`, "no_profile", { hint });
  }

  /** Closes its connections. A program can end without this. */
  close(): void {
    this.link.close();
  }

  /**
   * Adds code that runs around each request that submits jobs. It may change these jobs in place, and must await `next`,
   * which submits them. The first one is the outermost.
   */
  middleware(middleware: SubmitMiddleware): void {
    this.#middleware.push(middleware);
  }

  /** Returns the id when the job is on the disks of a majority. */
  submit(command: readonly string[], options?: Options & Abortable): Promise<string>;
  submit(job: CommandOrJob, options?: Abortable): Promise<string>;
  async submit(job: CommandOrJob, { signal, ...options }: Options & Abortable = {}): Promise<string> {
    return (await this.#submit(await attached(this.store.until(signal), requestOf(job, options)), signal)).job_id;
  }

  /** For each job, its id or the error that `submit` would throw. Jobs with the same key keep their order. */
  async submitMany(jobs: Iterable<CommandOrJob>, options?: Abortable): Promise<(string | Error)[]> {
    const limit = new Limit(SUBMITS_IN_FLIGHT);
    const last = new Map<string, Promise<string | Error>>();
    const submit = async (job: NewJob, earlier?: Promise<string | Error>) => {
      const before = await earlier;
      if (before instanceof Error && !(before instanceof Refused))
        return new NotNow("submit a job: an earlier one with its key has to be repeated first", "unavailable");
      return limit.run(() => this.submit(job, options)).catch((error: Error) => error);
    };
    return Promise.all(
      Array.from(jobs, (job) => requestOf(job)).map((job) => {
        const key = job.workspace ?? JSON.stringify([job.queue ?? "default", job.key]);
        const outcome = submit(job, last.get(key));
        if (job.key || job.workspace) last.set(key, outcome);
        return outcome;
      }),
    );
  }

  /** Submits up to 100 jobs, all or none. One can wait for earlier ones: `after: [{ name: "build" }]`. */
  async submitGraph(graph: Iterable<NewJob>, options: Changing = {}): Promise<string[]> {
    const requests = [];
    const earlier: NewJob["after"][] = [];
    for (const { after = [], ...rest } of graph) {
      const job = await attached(this.store.until(options.signal), {
        ...rest,
        after: after.filter((other) => other.job),
      });
      requests.push(job);
      earlier.push(after.filter((other) => !other.job));
    }
    return this.#submitting(requests, async (...sent) => {
      const jobs = sent.map((job, at) => ({ job, after: earlier[at] }));
      return (await this.ask<api.GraphSubmitted>("POST", "/v1/graphs", { jobs }, options)).job_ids;
    });
  }

  /** Submits a task for each item or index, which replaces `{}` in the command. */
  async submitArray(each: CommandOrJob, { items, tasks, runningMax, ...options }: ArrayOptions): Promise<string> {
    const request = await attached(this.store.until(options.signal), requestOf(each));
    return this.#submitting([request], async ({ idempotency_key: idempotencyKey, ...job }) => {
      const array: api.NewArray = { job, items, tasks, running_max: runningMax };
      return (await this.ask<api.Submitted>("POST", "/v1/arrays", array, { idempotencyKey, ...options })).job_id;
    });
  }

  /**
   * Calls a function and returns its result. Aborting the signal cancels the job, unless that is unique. After `timeout`,
   * it continues.
   */
  call<V = unknown, R = unknown>(
    called: Called<V, R>,
    ...rest: Arguments<NoInfer<V>, CallOptions & Abortable>
  ): Promise<Received<R>>;
  async call(
    called: Called,
    value?: unknown,
    { signal, timeout, ...options }: CallOptions & Abortable = {},
  ): Promise<unknown> {
    const patience = timeout == null ? Infinity : toMs(timeout);
    const request = await attached(this.store.until(signal), call(remoteOf(called), value, options));
    signal?.throwIfAborted();
    const until = performance.now() + patience;
    const waitMs = patience > SHORT_CALL_MS ? SHORT_CALL_MS : undefined;
    const submitted = this.#submit<api.Submitted | api.JobView>(request, undefined, waitMs);
    try {
      const told = await abortable(submitted, signal);
      return await this.#result("job_id" in told ? told.job_id : told, until, signal);
    } catch (error) {
      if (signal?.aborted) await within(CANCEL_WITHIN_MS, this.#cancelOwn(submitted, options));
      throw error;
    }
  }

  /** Waits for a call that was submitted before. `of` gives the result its type. The signal ends only the wait. */
  async result<R = unknown>(job: string, options: WaitOptions & { of?: Called<never, R> } = {}): Promise<Received<R>> {
    return this.#result(job, deadline(options), options.signal) as Promise<Received<R>>;
  }

  /** Waits until the job or array has ended, and returns it. */
  async wait(job: string, options: WaitOptions = {}): Promise<api.JobView> {
    const ended = await this.#wait(job, deadline(options), options.signal, false);
    warnOfChanges(ended);
    return ended;
  }

  info(job: string, options: ReadOptions = {}): Promise<api.JobView> {
    return this.ask("GET", route(kept("jobs", options.archive), job), undefined, options);
  }

  /** The jobs that match all filters, newest first. */
  list({ labels, archive, ...others }: Filters = {}): AsyncGenerator<api.JobSummary> {
    const filters = { ...others, label: pairs(labels) };
    return this.pages(`/v1/${kept("jobs", archive)}`, "jobs", "cursor", filters);
  }

  /**
   * The input of a call or step, as a value. For a command or a run, its bytes. Unless the job is the caller's own,
   * that needs a token with the permission for inputs.
   */
  async input(job: string, options: ReadOptions = {}): Promise<unknown> {
    const shown = await this.ask<api.JobValue>(
      "GET",
      `${route(kept("jobs", options.archive), job)}/input`,
      undefined,
      options,
    );
    const file = shown.file && new File(this.store.until(options.signal), shown.file.set, shown.file.path);
    if (!shown.is_json) return file ? file.read() : toBytes(shown.value ?? "");
    return decode(file ? await file.text() : toText(shown.value ?? ""), "input", this.store);
  }

  /** The lines with this text in jobs, as they are found, the newest job first. Logs what could not be searched. */
  async *search(text: string, options?: SearchOptions): AsyncGenerator<api.SearchMatch> {
    const warned = new Set<string>();
    let gap: string | null | undefined;
    for await (const page of this.searchPages(text, options)) {
      for (const warning of searchWarnings(page)) {
        if (!warned.has(warning)) log.warn(`search jobs: ${warning}`);
        warned.add(warning);
      }
      gap ||= page.incomplete;
      yield* page.matches;
    }
    if (gap && !options?.partial) throw archiveIncomplete(`search jobs: ${gap}`);
  }

  /** Like `search`, but gives whole pages, which also name the nodes that did not answer. */
  async *searchPages(text: string, options: SearchOptions = {}): AsyncGenerator<api.SearchPage> {
    const { labels, parts, archive, partial: _, signal, ...others } = options;
    let cursor: string | null | undefined;
    do {
      const path = `/v1/${kept("search", archive)}${query({ text, part: parts, label: pairs(labels), ...others, cursor })}`;
      const page: api.SearchPage = await this.ask("GET", path, undefined, { signal });
      yield page;
      cursor = page.next;
    } while (cursor);
  }

  /** The steps of a job, including its questions. */
  steps(job: string, { archive, ...options }: ReadOptions = {}): AsyncGenerator<api.StepView> {
    return this.pages(`${route(kept("jobs", archive), job)}/steps`, "steps", "from", options);
  }

  /** The open questions of a job, of its steps and of its continuation; without a job, all of them. */
  async questions(job?: string, options: Abortable = {}): Promise<api.JobView[]> {
    if (job !== undefined) return this.#questionsBelow(await this.#newest(job, options), options);
    const asked = (await Array.fromAsync(this.list({ state: "queued", ...options }))).filter(
      ({ phase }) => phase === "asked",
    );
    return Promise.all(asked.map(({ id }) => this.info(id, options)));
  }

  /**
   * Answers a question. `job` is the question, or a job that has one open question, such as its workflow. If there is
   * none yet, it waits for one up to `timeout`, and is then refused. What may come long before the job is ready for it
   * should be an event.
   */
  async answer(job: string, answer: string, options: Changing & WaitOptions = {}): Promise<void> {
    const reading = { signal: options.signal };
    let pause: number = LOOK_PAUSE_MS[0];
    for (let left = toMs(options.timeout ?? 0); left > 0; left -= pause) {
      const newest = await this.#newest(job, reading);
      if (hasEnded(newest) || (await this.#questionsBelow(newest, reading)).length) break;
      pause = Math.min(2 * pause, LOOK_PAUSE_MS[1], left);
      await abortable(this.link.pass?.(pause) ?? sleep(pause), options.signal);
    }
    await this.ask("POST", `${route("jobs", job)}/answer`, { answer }, options);
  }

  /** Why a job waits, or how it has ended. */
  explain(job: string, options?: Abortable): Promise<api.JobExplanation> {
    return this.ask("GET", `${route("jobs", job)}/explain`, undefined, options);
  }

  /** A job with what has happened to it. */
  history(job: string, options?: Abortable): Promise<api.JobHistory> {
    return this.ask("GET", `${route("jobs", job)}/history`, undefined, options);
  }

  /** Keeps a job or an array from starting. An attempt that runs goes on. */
  async pause(job: string, reason?: string, options?: Changing): Promise<void> {
    await this.ask("POST", `${route("jobs", job)}/pause`, { reason }, options);
  }

  async resume(job: string, options?: Changing): Promise<void> {
    await this.ask("POST", `${route("jobs", job)}/resume`, undefined, options);
  }

  /** An array, with its tasks counted by state. */
  array(array: string, options?: Abortable): Promise<api.ArrayView> {
    return this.ask("GET", route("arrays", array), undefined, options);
  }

  /** The jobs that will not go on by themselves, grouped by their reasons. */
  stuck(options?: Abortable): Promise<api.Stuck> {
    return this.ask("GET", "/v1/stuck", undefined, options);
  }

  async #newest(job: string, options: Abortable): Promise<api.JobView> {
    let view = await this.info(job, options);
    while (view.continued_as) view = await this.info(view.continued_as, options);
    return view;
  }

  async #questionsBelow(view: api.JobView, options: Abortable): Promise<api.JobView[]> {
    if (view.phase === "asked") return [view];
    const steps = [
      ...(view.run_steps ?? []),
      ...(view.steps ? await Array.fromAsync(this.steps(view.id, options)) : []),
    ];
    const found = [];
    for (const { job } of steps)
      if (job && !hasEnded(job)) found.push(...(await this.#questionsBelow(await this.info(job.id, options), options)));
    return found;
  }

  /** Stops a job. Its state is then `cancelled`, or `stopping` while an attempt still runs. */
  async cancel(job: string, reason?: string, options?: Changing): Promise<api.JobState> {
    return (await this.ask<api.Cancelled>("POST", `${route("jobs", job)}/cancel`, { reason }, options)).state;
  }

  /** Cancels all jobs that match the filters, the newest first. Steps end with their job. */
  cancelMatching({ reason, ...options }: MatchingOptions & { reason?: string } = {}): Promise<api.ChangedJobs> {
    return this.#changeMatching("cancel", { reason }, options);
  }

  /**
   * Retries all jobs that match the filters and have no retry yet, the oldest first. Without `state`, these are the jobs
   * that have failed or exceeded their deadline.
   */
  retryMatching(options: MatchingOptions & Pick<RetryOptions, "rerunFailures"> = {}): Promise<api.ChangedJobs> {
    const { rerunFailures, ...matching } = options;
    return this.#changeMatching("retry", { rerun_failures: rerunFailures }, matching);
  }

  async #changeMatching(verb: string, body: object, options: MatchingOptions): Promise<api.ChangedJobs> {
    const { labels, dryRun, signal, ...filters } = options;
    const all: api.ChangedJobs = { jobs: [], refused: [], next: null };
    do {
      const path = `/v1/bulk/${verb}${query({ ...filters, label: pairs(labels), cursor: all.next })}`;
      const page = await this.ask<api.ChangedJobs>("POST", path, { ...body, dry_run: dryRun }, { signal });
      all.jobs.push(...page.jobs);
      all.refused.push(...page.refused);
      all.next = page.next;
    } while (all.next);
    const [first] = all.refused;
    if (first) log.warn(`${verb} jobs: ${all.refused.length} were refused; the first: ${first.message}`);
    return all;
  }

  /** Shares a queue fairly between the values of a label, such as `customer`. `null` turns that off. */
  async shareQueue(queue: string, fairBy: string | null, options?: Changing): Promise<api.QueueView> {
    return this.ask<api.QueueView>("POST", `${route("queues", queue)}/share`, { fair_by: fairBy }, options);
  }

  /**
   * Runs an ended job again, as a new job. Steps that have succeeded before `fromStep` keep their results. With
   * `latest`, a run gets the current version of its definition, and keeps its due time, parameters and input. A job that
   * its `after` has skipped keeps that condition, unless `ignoreAfter` is true.
   */
  async retry(job: string, options: Changing & RetryOptions = {}): Promise<string> {
    const { fromStep, value, latest, ignoreAfter, rerunFailures, budget } = options;
    const all = {
      from: fromStep,
      input: plain(value),
      latest: latest || undefined,
      ignore_after: ignoreAfter || undefined,
      rerun_failures: rerunFailures || undefined,
      budget: budget === undefined ? undefined : toBudget(budget),
    };
    const changes = value !== undefined || Object.values(all).some((one) => one != null) ? all : undefined;
    return (
      await this.ask<api.Submitted>("POST", `${route("jobs", job)}/${changes ? "rerun" : "retry"}`, changes, options)
    ).job_id;
  }

  /** A job's output as it comes, each piece once, until the job has ended. */
  async *follow(job: string, { stream, after, result, archive, signal }: FollowOptions = {}): AsyncGenerator<Followed> {
    // Resolve the name now: after a reconnect, it could refer to another job.
    const id = ID.test(job) ? job : (await this.info(job, { archive, signal })).id;
    const path = `${route(kept("jobs", archive), id)}/logs${query({ follow: true, stream, result })}`;
    const decoders: Record<string, TextDecoder> = {};
    for await (const message of this.link.messages(path, after && `${after.attempt}.${after.sequence}`, signal)) {
      if (message.event === "ended") return;
      const piece = parse<api.OutputPiece | { restarted: { attempt: number } }>(message.data);
      if ("restarted" in piece) yield { kind: "attempt", attempt: piece.restarted.attempt };
      else if ("gap" in piece) yield { kind: "gap", attempt: piece.gap.attempt, reason: piece.gap.reason };
      else if ("record" in piece) {
        const { attempt, sequence, stream, at_ms: atMs, bytes } = piece.record;
        const data = toBytes(bytes);
        decoders[stream] ??= new TextDecoder();
        yield {
          kind: "output",
          attempt,
          sequence,
          stream,
          atMs,
          data,
          text: decoders[stream].decode(data, { stream: true }),
        };
      }
    }
  }

  #submit<T = api.Submitted>(request: api.JobRequest, signal?: AbortSignal, waitMs?: number): Promise<T> {
    return this.#submitting([request], ({ idempotency_key: idempotencyKey, ...job }) =>
      // The answer after a wait does not say whether the caller's key has led to an earlier job.
      this.ask("POST", `/v1/jobs${query({ waitMs: idempotencyKey ? undefined : waitMs })}`, job, {
        idempotencyKey,
        signal,
      }),
    );
  }

  #submitting<T>(given: api.JobRequest[], send: (...jobs: api.JobRequest[]) => Promise<T>): Promise<T> {
    // The caller's objects stay as they are.
    const jobs = given.map(withCurrentContext).map((job) => (this.#middleware.length ? structuredClone(job) : job));
    return around<[api.JobRequest[]], T>(this.#middleware, [jobs], () => send(...jobs));
  }

  async #result(job: string | api.JobView, until: number, signal?: AbortSignal): Promise<unknown> {
    const jobId = typeof job === "string" ? job : job.id;
    try {
      let view = typeof job === "object" && hasEnded(job) ? job : await this.#wait(jobId, until, signal, true);
      while (view.continued_as) view = await this.#wait(view.continued_as, until, signal, true);
      if (view.state !== "succeeded") throw new JobNotSucceeded(view);
      return decode(await resultText(this.store.until(signal), view, view.result), "result", this.store);
    } catch (error) {
      if (!(error instanceof NotNow)) throw error;
      const hint = "It may still run: client.result waits for it.";
      const unknown = new OutcomeUnknown(`job ${jobId} was accepted, but the cluster is out of reach`, error.code, {
        hint,
      });
      throw Object.assign(unknown, { jobId, cause: error });
    }
  }

  async #cancelOwn(submitted: Promise<api.Submitted | api.JobView>, { idempotencyKey }: Changing): Promise<void> {
    try {
      const told = await submitted;
      // A call that existed before, with the caller's key, may belong to another program.
      if ("job_id" in told && told.existing && idempotencyKey) return;
      const job = "job_id" in told ? await this.info(told.job_id) : told;
      // Other callers may have been given a unique job in place of their own.
      if (!job.terms?.unique) await this.cancel(job.id, "its caller was interrupted");
    } catch (error) {
      if (!(error instanceof QuorlaError && error.code === "job_has_ended"))
        log.warn(`an aborted call could not be cancelled: ${error}`);
    }
  }

  async #wait(job: string, until: number, signal: AbortSignal | undefined, saysWhy: boolean): Promise<api.JobView> {
    let last: api.JobView | undefined;
    while (true) {
      const left = Math.ceil(Math.min(Math.max(until - performance.now(), 0), last ? WAIT_MS_MAX : SILENT_MS_MAX));
      const path = `${route("jobs", last?.id ?? job)}/wait?timeout_ms=${left}`;
      const view: api.JobView = await this.link.ask("GET", path, undefined, {
        within: left + ANSWER_WITHIN_MS,
        signal,
      });
      if (hasEnded(view)) return view;
      if (performance.now() >= until) {
        const message = `job ${view.id} has not ended in time${view.reason ? `: ${view.reason}` : ""}`;
        throw Object.assign(new WaitTimedOut(message, "wait_timed_out"), { jobId: view.id });
      }
      if (saysWhy && view.reason && view.reason !== last?.reason) log.warn(`job ${view.id} waits: ${view.reason}`);
      last = view;
    }
  }
}

export function hasEnded({ state }: { state: api.JobState }): boolean {
  return ["succeeded", "failed", "cancelled", "deadline_exceeded"].includes(state);
}

function kept(noun: string, archive?: boolean): string {
  return archive ? `archive/${noun}` : noun;
}

function deadline({ timeout }: WaitOptions): number {
  return timeout == null ? Infinity : performance.now() + toMs(timeout);
}

function requestOf(job: CommandOrJob, options: Options = {}): NewJob {
  if (typeof job !== "object" || "length" in job) return commandJob(job, options);
  if (Object.keys(options).length) throw new TypeError("give the options of this job to `job` or `call`");
  return job;
}

/** Says what a search has left out. */
function searchWarnings(page: api.SearchPage): string[] {
  const silent = page.silent_nodes.filter((node) => node.outputs_missing);
  return [
    ...silent.map(({ node, reason }) => `the node ${node} did not answer (${reason}), so matches may be missing`),
    page.outputs_expired ? "some output is no longer kept" : "",
    page.inputs_withheld ? "some inputs were left out: they need a token with the permission for inputs" : "",
    page.jobs_with_more.length ? "some jobs have more matching lines than linesMax" : "",
  ].filter(Boolean);
}
