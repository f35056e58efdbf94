// The life of jobs in memory: attempts, retries, timeouts, keys, the cache and clean-up.
//
// The clock jumps to the next timer when no attempt runs.

import { invalid, Refused } from "../errors.js";
import type { Link } from "../link.js";
import { BACKOFF } from "../options.js";
import { doneOf, type End } from "../steps/failures.js";
import { UNDO_GRACE_MS } from "../steps/runner.js";
import { scope } from "../steps/scope.js";
import { Changes, within } from "../time.js";
import type * as api from "../types.js";
import { parseValue, stringify, toText } from "../wire.js";
import { offerCalled } from "../worker/offer.js";
import type { Attempts } from "./attempts.js";
import { KeptEvents } from "./events.js";
import { CODES, JobRecord } from "./record.js";
import { cacheKey, completed, noteStepInputs, replacedBy, uniqueKey } from "./requests.js";
import { Sets } from "./sets.js";
import { keptFailures } from "./stops.js";

const RUNNING_MAX = 64;
const FAILED_UNDOS_NAMED_MAX = 8;
/** How often functions continue as new jobs before the clock must move. */
const CONTINUATIONS_MAX = 1000;

type Timer = [at: number, what: "delay" | "job" | "question" | "attempt" | "queue" | "grace"];

export class Node {
  now = 0;
  readonly jobs = new Map<string, JobRecord>();
  readonly live = new Set<JobRecord>();
  readonly states = new Map<string, api.Payload>();
  readonly sets = new Sets();
  readonly changes = new Changes();
  #events = new KeptEvents();
  #link: Link;
  #fence = 0;
  #ends = 0;
  #running = 0;
  #continuations = 0;
  #cached = new Map<string | undefined, { first: JobRecord; at: number }>();
  #isDue = false;
  /** Mistakes of the test, such as an answer that is not allowed. The test gets them when it waits. */
  #errors: unknown[] = [];

  /** `connect` returns the link of the functions. */
  constructor(
    readonly attempts: Attempts,
    connect: (node: Node) => Link,
  ) {
    this.#link = connect(this);
  }

  get nextFence(): number {
    return this.#fence + 1;
  }

  /** Ends a request to a model. */
  endRequest(step: JobRecord, hasSucceeded: boolean): void {
    step.outcome = hasSucceeded ? "succeeded" : "failed";
    step.end = { outcome: { done: "" } };
    step.endedFence = 0;
    step.endNumber = ++this.#ends;
    if (!hasSucceeded) step.stepsAtFailure ??= step.parent?.slots.length;
    else for (const slot of step.parent?.slots.slice(step.stepsAtFailure ?? Infinity) ?? []) slot.isReopened = true;
  }

  /** A job that is not accepted yet. */
  draft(request: api.JobRequest, parent?: JobRecord, kind?: api.StepKind): JobRecord {
    const defaults = offerCalled(this.attempts.offers, request.function)?.described.defaults;
    return new JobRecord(completed(request, defaults, parent), this.now, parent, kind);
  }

  /** Accepts a job, unless it is unique, and an equal one waits or runs (R172). */
  submit(job: JobRecord): api.Submitted {
    const key = uniqueKey(job);
    const holds = (other: JobRecord) => other.uniqueKey === key && (!other.outcome || other.end?.continues);
    const holder = key ? this.live.values().find(holds) : undefined;
    return { job_id: (holder ?? this.accept(job)).id, existing: Boolean(holder) };
  }

  /** A retry and a continuation are repeats, and replace no job. */
  accept(job: JobRecord, isRepeat = false): JobRecord {
    const { request } = job;
    job.uniqueKey ??= uniqueKey(job);
    noteStepInputs(job);
    if (!job.recording) request.files &&= request.files.map((layer) => this.sets.pinned(layer));
    const delay = Math.round(((request.not_before_ms ?? 0) - Date.now()) / 1000) * 1000;
    job.notBefore = this.now + Math.max(delay, request.debounce_ms ?? 0);
    job.isDebounced = (request.debounce_ms != null || Boolean(request.replace)) && !isRepeat && !job.isCleanUp;
    for (const other of replacedBy(job, this.live, this.now)) {
      other.shown.replaced_by = job.id;
      this.callOff(other, "cancelled", "a later job with its key has replaced it");
    }
    if (request.cache_ms) job.cacheKey = cacheKey(job);
    this.jobs.set(job.id, job);
    this.live.add(job);
    this.#changed();
    return job;
  }

  /** Ends a job without success. The second time, its clean-up steps are stopped too. */
  callOff(job: JobRecord, outcome: keyof typeof CODES, reason: string): void {
    job.stops++;
    job.isHeld = false;
    if (!job.outcome) {
      job.outcome = outcome;
      job.reason = reason;
      job.isInterrupted ||= Boolean(job.stop || job.awaited.length);
      job.stop?.();
    }
    this.#changed();
  }

  /** Stops a step that its job no longer needs. R62: if it has an undo, it may finish its attempt. */
  stopStep(step: JobRecord, reason: string, isReplaced = false): void {
    if (!step.stop || !step.parent?.slots.some(({ job, undo }) => job === step && undo?.isHeld)) {
      this.callOff(step, "cancelled", reason);
    } else if (step.finishesBy === undefined) {
      step.finishesBy = this.now + UNDO_GRACE_MS;
      step.isUnwanted = !isReplaced;
      this.#changed();
    }
  }

  setState(job: JobRecord, state: api.Payload): void {
    this.states.set(stateKey(job.function, job.request.key), state);
  }

  /** Ends a job with the report of an attempt. */
  conclude(job: JobRecord, end: End): void {
    const failed = failedOf(end);
    job.end = end;
    job.outcome = failed ? "failed" : "succeeded";
    job.reason = failed?.message.split("\n")[0];
    this.#changed();
  }

  publish(topic: api.EventTopic, value: string): api.EventPublished {
    this.#changed();
    return this.#events.publish(topic, value, this.now, this.live);
  }

  /** The only open question that the answer to this job can be for. */
  questionOf(job: JobRecord, answer: string): JobRecord {
    const next = job.shown.continued_as && this.jobs.get(job.shown.continued_as);
    if (next) return this.questionOf(next, answer);
    if (job.outcome) throw new Refused(`answer "${job.name}": it has ended`, "job_has_ended");
    const sleeps = job.liveSteps.filter((step) => step.isSleep && answer === "now");
    const [only, ...more] = sleeps.length ? sleeps : job.liveSteps.filter((step) => step.isAsked);
    if (only && !more.length) return only;
    const why = only ? `asks ${more.length + 1} questions` : "is not waiting for an answer";
    throw invalid(`answer "${job.name}": the job ${why}`);
  }

  answer(job: JobRecord, answer: string): void {
    if (job.awaitsConsent && !job.outcome) {
      if (answer !== "done" && answer !== "not-done")
        throw invalid(`answer "${job.name}": "${answer}" is not one of done, not-done`);
      job.awaitsConsent = false;
      if (answer === "done") this.conclude(job, job.earlierEnd ?? { outcome: { done: "" } });
      this.#changed();
      return;
    }
    if (!job.question || job.outcome) throw invalid(`answer "${job.name}": it is no open question`);
    const { answers = [] } = job.question;
    if (answers.length && !answers.includes(answer))
      throw invalid(`answer "${job.name}": "${answer}" is not one of ${answers.join(", ")}`);
    this.conclude(job, { outcome: { done: answer } });
  }

  /** Lets a clean-up step start. An undo gets the result of its step. */
  release(job: JobRecord): void {
    job.isHeld = false;
    job.since = this.now;
    this.#changed();
    const step = job.undoes;
    if (!step) return;
    const output = step.output(step.lateEnd);
    if (!output)
      this.callOff(job, "failed", "its step was interrupted, so it is unknown whether that has taken effect");
    else if (output.bytes_omitted || (step.lateEnd ?? step.end)?.saved?.large_result)
      this.callOff(job, "failed", "the result of its step is too large for an undo");
    const bytes = job.outcome ? undefined : output?.bytes;
    if (job.function) {
      const read = (part: string) => (step.hasValues ? parseValue(part || "null") : part);
      const result = bytes === undefined ? null : read(toText(bytes));
      job.request.stdin = stringify({ input: read(step.stdin), result });
    } else job.request.stdin = bytes;
  }

  /** Returns after the next pass over all jobs. */
  reviewed(): Promise<void> {
    this.#changed();
    return this.changes.next();
  }

  /** Returns when no attempt runs. A timer fires meanwhile only if its time really passes. */
  async settle(isEnough = () => false): Promise<void> {
    this.#changed();
    while ((this.#isDue || this.#running) && !this.#errors.length && !isEnough()) {
      const due = this.#isDue ? Infinity : this.#nextTimer();
      if (due === Infinity) await this.changes.next();
      else if (!(await within(due - this.now, this.changes.next()))) this.#move(due);
    }
    if (this.#errors.length) throw this.#errors.shift();
  }

  /** Moves the clock to the next timer, but not past `until`. False if nothing is left to happen. */
  jump(until = Infinity): boolean {
    // Another wait of the test may have moved the clock just now.
    if (this.#isDue || this.#running) return true;
    const due = Math.min(this.#nextTimer(), until);
    return due < Infinity && this.#move(due);
  }

  #move(to: number): boolean {
    if (to <= this.now) return false;
    this.now = to;
    this.#continuations = 0;
    this.#changed();
    return true;
  }

  /** Schedules a pass over all jobs, once for all changes in this turn of the event loop. */
  #changed(): void {
    if (!this.#isDue) setImmediate(() => this.#review());
    this.#isDue = true;
  }

  #nextTimer(): number {
    return [...this.live]
      .flatMap(timersOf)
      .reduce((next, [at]) => (at > this.now ? Math.min(next, at) : next), Infinity);
  }

  #review(): void {
    this.#isDue = false;
    const taken = new Set<string>();
    try {
      for (const job of [...this.live].filter(({ isHeld }) => !isHeld)) {
        const value = this.#events.take(job, this.now);
        if (value !== undefined) this.answer(job, value);
        this.#fireTimers(job);
        const turns = [job.key, job.cacheKey].filter((turn) => turn !== undefined);
        if (job.outcome && !job.stop) this.#close(job);
        else if (!job.stop)
          job.reason = turns.some((turn) => taken.has(turn))
            ? "an earlier job has its key, or is equal"
            : this.#begin(job);
        for (const turn of turns) taken.add(turn);
      }
    } catch (error) {
      this.#errors = [error];
    }
    this.changes.notify();
  }

  #fireTimers(job: JobRecord): void {
    const what = timersOf(job).find(([at, what]) => at <= this.now && what !== "delay")?.[1];
    if (what === "attempt") {
      job.isTimedOut = job.isInterrupted = true;
      job.stop?.();
    } else if (what === "grace") this.callOff(job, "cancelled", "its job no longer needs it");
    else if (what === "question" && job.question?.otherwise != null) this.answer(job, job.question.otherwise);
    else if (what) this.callOff(job, "deadline_exceeded", `its ${what} timeout is over`);
  }

  /** Starts an attempt, or says why none can start. */
  #begin(job: JobRecord): string | undefined {
    if (job.recording && !job.recording.runs) {
      if (job.isCleanUp) job.recording.end(job);
      return "it ends as in the export";
    }
    if (job.finishesBy !== undefined && !(job.awaited.length && job.awaited.every((step) => step.outcome))) {
      this.callOff(job, "cancelled", "its job no longer needs it");
      return job.reason;
    }
    if (job.awaitsConsent) {
      const answer = this.attempts.answerTo(job);
      if (answer !== undefined) this.answer(job, answer);
      return `it would repeat a step with \`restart: never\`: cluster.answer("${job.name}", "done" or "not-done")`;
    }
    if (job.question?.event) {
      const { name, key } = job.question.event;
      return `it waits for an event: cluster.publish("${name}", ...${key == null ? "" : `, { key: "${key}" }`})`;
    }
    if (job.question) {
      const answer = this.attempts.answerTo(job);
      if (answer === undefined)
        return `it needs an answer: cluster.answer(${JSON.stringify(job.request.command?.[0])}, ...)`;
      this.answer(job, answer);
      return undefined;
    }
    if (!job.awaited[job.awaitsAny && job.awaited.length ? "some" : "every"]((step) => step.hasEnded))
      return "it waits for steps";
    if (job.notBefore > this.now || this.#running >= RUNNING_MAX || this.#continuations > CONTINUATIONS_MAX)
      return "it waits for its turn";
    const { first, at = 0 } = this.#cached.get(job.cacheKey) ?? {};
    const isFresh = this.now - at < Math.min(first?.request.cache_ms ?? 0, job.request.cache_ms ?? 0);
    if (first?.end && isFresh && !job.fence && !job.request.no_cache) {
      job.shown.cached_from = first.id;
      job.writes = first.writes;
      this.conclude(job, first.end);
      return undefined;
    }
    const why = this.attempts.whyNot(job);
    if (!why) void this.#attempt(job);
    return why;
  }

  async #attempt(job: JobRecord): Promise<void> {
    job.fence = ++this.#fence;
    job.started = this.now;
    job.isTimedOut = false;
    job.isInterrupted &&= !job.slots.length;
    job.lateEnd = undefined;
    job.awaitsBudget = false;
    job.unused.clear();
    if (!job.awaited.length) job.writes = [];
    const attempt = this.attempts.of(job, this.#link, this.states.get(stateKey(job.function, job.request.key)));
    job.awaited = [];
    job.stop = () => attempt.stop();
    this.#running++;
    // The change that has led here may have been made by another function.
    const end = await scope
      .run({}, () => attempt.run())
      .catch((error) => {
        this.#errors.push(error);
        this.callOff(job, "failed", String(error));
      });
    job.stop = undefined;
    this.#running--;
    this.#changed();
    if (end && (job.outcome || job.isTimedOut) && job.function && doneOf(end) !== undefined) job.lateEnd = end;
    if (end && !job.outcome && !job.awaited.length && !job.awaitsBudget) this.#attemptEnded(job, end);
  }

  #attemptEnded(job: JobRecord, end: End): void {
    const failed = failedOf(end);
    if (job.isTimedOut) {
      if (!this.#retries(job, CODES.deadline_exceeded))
        this.callOff(job, "deadline_exceeded", "its attempt timeout is over");
    } else if (end.outcome === "given_up") this.callOff(job, "failed", "it has given up, but waits for no step");
    else if (failed) {
      if (!this.#retries(job, failed.code, end.failure)) this.conclude(job, end);
    } else if (end.continues && job.parent) this.callOff(job, "failed", "a step can't go on as a new job");
    else {
      if (end.state != null) this.setState(job, end.state);
      this.conclude(job, end);
    }
  }

  #retries(job: JobRecord, code: number, failure?: api.JobFailure | null): boolean {
    const {
      attempts_max = 1,
      backoff = { exponential: BACKOFF },
      retryable_exit_codes: codes = [],
    } = job.request.retry ?? {};
    const delay =
      "fixed" in backoff
        ? backoff.fixed.delay_ms
        : Math.min(backoff.exponential.base_ms * 2 ** job.failures, backoff.exponential.delay_ms_max);
    job.failures++;
    job.failedAttempts++;
    job.notBefore = this.now + (failure?.retry_after_ms ?? delay);
    const isRetryable = (!codes.length || codes.includes(code)) && failure?.retry !== false;
    return isRetryable && !job.hasUsedItsOnlyRun && job.failures < attempts_max;
  }

  /** R61: stops the other steps, then runs the clean-up steps one at a time, the last one first. */
  #close(job: JobRecord): void {
    const live = job.slots.map((slot) => slot.job).filter((step) => !step.hasEnded && !step.answer);
    for (const step of live) {
      if (job.stops > 1 && step.stops <= 1)
        this.callOff(step, "cancelled", "the job that requested it was cancelled a second time");
      else if (step.isAnnounced) {
        step.isInterrupted = true;
        this.callOff(step, "cancelled", "the process of its job has ended before it");
      } else if (!step.isCleanUp && !step.outcome) this.stopStep(step, "the job that requested it has ended");
    }
    const step = live.at(-1);
    if (!step) this.#end(job);
    else if (live.every(({ isHeld }) => isHeld)) {
      const isUndone = step.undoes && needsUndo(step.undoes, job);
      const hasFailed = job.outcome === "failed" || job.outcome === "deadline_exceeded";
      if (step.kind === "end" || (step.kind === "failure" && hasFailed) || isUndone) this.release(step);
      else this.callOff(step, "cancelled", "it was skipped");
    }
  }

  #end(job: JobRecord): void {
    job.endedFence = this.#fence;
    job.endNumber = ++this.#ends;
    this.live.delete(job);
    this.#changed();
    noteUndo(job);
    if (job.recording) {
      job.recording.checkEnd(job);
      return;
    }
    if (!job.hasSucceeded) {
      job.stepsAtFailure ??= job.parent?.slots.length;
      job.shown.kept_failures = keptFailures(job);
      return;
    }
    // R63: these steps may have been a fallback.
    for (const slot of job.parent?.slots.slice(job.stepsAtFailure ?? Infinity) ?? [])
      slot.mayDiffer = slot.isReopened = true;
    if (job.end?.continues) {
      this.#continuations++;
      const request = { ...job.request, stdin: job.done, large_input: undefined, not_before_ms: undefined };
      const next = Object.assign(new JobRecord(request, this.now), { budgeted: job.budgeted, received: job.received });
      next.uniqueKey = job.uniqueKey;
      job.shown.continued_as = this.accept(next, true).id;
    } else if (job.cacheKey && job.fence && !job.shown.not_cached)
      this.#cached.set(job.cacheKey, { first: job, at: this.now });
  }
}

export function stateKey(name?: string, key?: string | null): string {
  return JSON.stringify([name, key]);
}

/** R62: whether this end of its job calls for the undo of a step. */
function needsUndo(step: JobRecord, job: JobRecord): boolean {
  if (step.isUndone || !step.hasSucceeded) return step.effect !== undefined && !step.isUndone;
  return job.outcome !== "succeeded" || (step.isUnwanted && step.parent === job);
}

/** Notes the end of an undo, and passes those that have failed on to the job above. */
function noteUndo(job: JobRecord): void {
  const failed = [...job.failedUndos];
  const step = job.failedToUndo;
  if (job.undoes && job.hasSucceeded) job.undoes.isUndone = true;
  else if (step) {
    const unknown = `the step ${step.name} was interrupted and not undone: it is unknown whether it has taken effect`;
    failed.push({
      id: job.id,
      words: step.effect === "unknown" ? unknown : `the undo of the step ${step.name} failed`,
    });
  }
  if (job.parent) job.parent.failedUndos = [...job.parent.failedUndos, ...failed].slice(0, FAILED_UNDOS_NAMED_MAX);
}

function failedOf({ outcome }: End) {
  return typeof outcome === "object" && "failed" in outcome ? outcome.failed : undefined;
}

function timersOf(job: JobRecord): Timer[] {
  if (job.outcome || job.isHeld || job.recording) return [];
  const { job_ms, attempt_ms, queue_ms } = job.request.timeouts ?? {};
  const timers: Timer[] = [
    [job.notBefore, "delay"],
    [job.since + (job_ms ?? Infinity), "job"],
    [job.finishesBy ?? Infinity, "grace"],
  ];
  if (job.question) timers.push([job.since + (job.question.within_ms ?? Infinity), "question"]);
  else if (job.stop && !job.isTimedOut) timers.push([job.started + (attempt_ms ?? Infinity), "attempt"]);
  else if (!job.fence) timers.push([Math.max(job.since, job.notBefore) + (queue_ms ?? Infinity), "queue"]);
  return timers;
}
