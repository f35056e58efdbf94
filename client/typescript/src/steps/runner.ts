// The steps of one attempt: each runs once, however often the function begins again.

import { setMaxListeners } from "node:events";
import { Client } from "../client.js";
import { BudgetExceeded, JobNotSucceeded, log, OutcomeUnknown, QuorlaError, Refused } from "../errors.js";
import { attached, type NewJob, resultText, storeResult, valueLimits } from "../files/large.js";
import { Store } from "../files/store.js";
import { ANSWER_WITHIN_MS, type Link } from "../link.js";
import { isLastAttempt } from "../retries.js";
import { Limit, never, sleep, within } from "../time.js";
import type * as api from "../types.js";
import { randomHex, route, toText } from "../wire.js";
import { Defaults, type ExportedStep } from "./defaults.js";
import { doneOf, type End, localEnd } from "./failures.js";
import { Journal, stepKey } from "./journal.js";
import { Order, type Wait } from "./order.js";
import { type Branch, madeOf } from "./races.js";
import { Receivers } from "./receivers.js";
import { digest, Replay, START, type StepPosition, UNKNOWN } from "./replay.js";
import { asLibrary, StepWithinStep, scope } from "./scope.js";
import { type Parking, Waiting } from "./waiting.js";
import type { Writes } from "./writes.js";

const STEP_WAIT_MS = 10_000;
/** With more open steps, each is started before any is waited for. */
const REQUESTS_MAX = 64;
const ECHO_WITHIN_MS = 5000;
/** How long a running step with an undo may go on when its function no longer needs it. */
export const UNDO_GRACE_MS = 60_000;
const DOUBT_PAUSE_MS = 20;
/** Idle pauses in which a late branch can claim its record, before the step of another counts as a change of it. */
const DOUBTS_MAX = 100;

export interface Terms {
  job?: NewJob;
  undo?: NewJob;
  when?: "end" | "failure";
  question?: api.Question;
  name?: string;
  input?: string;
}
export interface Step extends StepPosition, Parking {
  terms: Terms;
  wait?: Wait;
  /** Its job, once that is known. */
  job?: string;
  /** Set once this attempt may have started it: asks for it again. */
  find?(): Promise<unknown>;
  isLost?: boolean;
  /** Whether the function continues as soon as it is requested. */
  isBackground?: boolean;
  /** Whether the function uses a failure as the result, so that a later attempt must get the same one (R36). */
  keepsFailure?: boolean;
  /** Set until it has ended: stops waiting for it. */
  lose?(): void;
}
/** `job` is missing if the step has succeeded, and its output says everything. */
export interface EndedStep {
  output: string;
  job?: api.JobView | null;
  isCut?: boolean;
}

export class Runner {
  readonly waiting: Waiting;
  readonly order: Order;
  readonly store: Store;
  readonly client: Client;
  /** Steps that the job has waited for. Until one of them returns, the function repeats what it did before. */
  readonly awaited: Set<string>;
  /** How many `job.step`s run their code now, and how many requests to models are open. */
  working = 0;
  /** How many `job.step`s with an undo have begun, and are not recorded yet. */
  finishing = 0;
  readonly defaults = new Defaults((what, body) => this.#post(what, body));
  #replay = new Replay();
  #before = UNKNOWN;
  #doubtful: Step[] = [];
  #hasBranches = false;
  #ambiguous = new Map<string, number>();
  #keyed = new Limit(1);
  #starts = new Limit(REQUESTS_MAX);
  #waits = new Limit(REQUESTS_MAX);
  #isSlow = false;
  #isGivingBack = false;
  #receivers = new Receivers();
  #over = new AbortController();

  constructor(
    readonly call: api.Call,
    private link: Link,
    readonly writes: Writes,
  ) {
    this.client = new Client(link);
    this.awaited = new Set(call.awaited);
    this.waiting = new Waiting({
      watch: (step, signal) => this.client.wait(step, { signal }),
      suspend: async (steps, any) => {
        await writes.announced();
        this.#warnOfTimers();
        return (await this.#post<api.StepsAwaited>("await", { steps, any })).waits;
      },
    });
    const journal = new Journal(call.job, (body) => this.#post("steps/order", body));
    this.order = new Order(journal, this.waiting);
    this.store = new Store(link, (work) => this.waiting.during(work));
    setMaxListeners(0, this.#over.signal);
  }

  /** Fetches the recorded steps, and returns when the function may begin. */
  async begin(): Promise<void> {
    const records = [];
    for (let from = this.call.has_steps ? 0 : null; from !== null;) {
      const page: api.ReplayPage = await this.waiting.during(() => this.#post("steps/replay", { from }));
      records.push(...page.steps);
      if (from === 0) {
        this.order.isOn = page.order != null;
        this.order.journal.load(page.order ?? "");
        this.#replay.planned = this.order.journal.counts;
      }
      from = page.next ?? null;
    }
    this.#replay.load(records);
    this.defaults.follow((this.call as { exported_steps?: ExportedStep[] }).exported_steps ?? []);
    for (const number of this.defaults.load(records)) this.#replay.unused.delete(number);
    this.#before = START;
    setImmediate(() => {
      this.#before = UNKNOWN;
    });
  }

  /** From now on, no step starts or settles. */
  close(): void {
    this.waiting.close();
    if (this.waiting.open) this.#over.abort();
  }

  async reportLeftOut(): Promise<void> {
    const { job, fence } = this.call;
    const unused = [...this.#replay.unused].sort((a, b) => a - b);
    if (!unused.length) return;
    const told = await this.link
      .ask<api.StepsLeftOut>("POST", `${route("jobs", job)}/steps/left-out`, { fence, unused })
      .catch(() => undefined);
    if (told?.left_out.length)
      log.warn(`job ${job} has left out steps that an earlier attempt requested: ${told.left_out.join(", ")}`);
  }

  /** Numbers a step at once, and then runs `work` for it. */
  step<T>(name: string, terms: Terms, work: (step: Step) => Promise<T>): Promise<T> {
    const outer = scope.getStore()?.step;
    if (outer)
      throw new StepWithinStep(`${name} can't be requested within job.step("${outer}"), which a later attempt skips`);
    if (hasLost(scope.getStore()?.branch?.all ?? [])) return madeOf(never());
    const { job = {} } = terms;
    const identity = [
      terms.input,
      terms.when,
      job.function?.name,
      job.command,
      job.stdin,
      job.key,
      job.env,
      job.files,
      job.working_directory,
      job.constraints,
      ...(terms.question?.event ? [terms.question.event] : []),
    ];
    // R173: the context may differ between attempts.
    const fixed = job.context ? { ...terms, job: { ...job, context: undefined } } : terms;
    const step: Step = { name, terms, fingerprint: this.#before + digest(identity) + digest(fixed) };
    this.#warnIfAmbiguous(step);
    this.#receivers.add(step, this.call.job);
    if (!this.#replay.exactly(step) && this.#doubtful.push(step) === 1) void asLibrary(() => this.#numberRest());
    return handled(madeOf(this.#opened(step, work), step));
  }

  /** Cancels the steps that have lost a race, and commits that together with its outcome. */
  cancel(steps: Step[]): Promise<void> {
    const losers = steps.filter((step) => step.lose);
    const before = this.#before;
    for (const step of losers) {
      step.isLost = true;
      this.#receivers.remove(step);
      this.order.giveUp(step.wait);
      step.unpark?.();
      step.lose?.();
    }
    const cancel = async () => {
      await this.waiting.decided();
      await this.#commitLosers(losers);
      await this.#ownTurn(() => before);
    };
    return asLibrary(() => this.waiting.during(() => this.order.paused(cancel)));
  }

  /** R102: before the job continues as a new one, gives back the events that its function has not seen. */
  async stopReceiving(): Promise<void> {
    const unseen = this.#receivers.steps();
    if (!unseen.length) return;
    this.#over = new AbortController();
    this.#isGivingBack = true;
    await this.#commitLosers(unseen);
  }

  /** Requests a call, command or question, and waits for its end. */
  async finish(step: Step, echo = false, group?: object): Promise<EndedStep> {
    step.group = group;
    const echoes = (job?: string) =>
      echo && job && !this.awaited.size && !step.terms.when ? this.#echo(job) : undefined;
    const record = this.#recorded(step);
    let echoing = echoes(record?.job);
    if (record) {
      if (echoing) await within(ECHO_WITHIN_MS, echoing);
      return this.#replayed(record);
    }
    let body: object | undefined;
    const request = async (timeout_ms: number) => {
      body ??= await this.#body(step);
      await this.#proceeds(step);
      const post = async (timeout_ms: number) => {
        const run = await this.#post<api.StepRun>("steps", { ...body, timeout_ms: step.isBackground ? 0 : timeout_ms });
        step.job = run.job.id;
        // R63: an earlier step in its place is stopped first.
        if (step.isBackground && run.job.state !== "stopping") run.must_wait = false;
        return run;
      };
      step.find = () => post(0);
      const run = await post(timeout_ms);
      if (run.replayed === false) this.awaited.clear();
      if (run.must_wait || run.replayed === false) this.order.runsNow(step.wait);
      if (timeout_ms && run.must_wait) this.#isSlow = true;
      return run;
    };
    // Requests in flight have no order, but calls with a key and waits for events must keep theirs.
    const hasKey = step.terms.job?.key != null || step.terms.question?.event != null;
    const isCrowded = () => this.waiting.open > REQUESTS_MAX;
    // Other ends wait behind one from before this attempt, so it must soon be known if the step runs again.
    const looksFirst = echo || hasKey || isCrowded() || step.wait?.endedMs !== undefined;
    let run = looksFirst ? await (hasKey ? this.#keyed : this.#starts).run(() => request(0)) : undefined;
    echoing = echoes(run?.job.id);
    while (!run || run.must_wait) {
      run = await this.#waits.run(() => request(this.#isSlow && isCrowded() ? 0 : STEP_WAIT_MS));
      if (run.must_wait) await this.#park(step, run.job.id);
    }
    if (echoing) await within(ECHO_WITHIN_MS, echoing);
    return this.#ended(run);
  }

  /** Runs a step in this process and records its end, unless one is recorded already. */
  async local(step: Step, work: () => unknown): Promise<EndedStep> {
    const record = this.#recorded(step);
    if (record) return this.#replayed(record);
    const body = await this.#body(step);
    const settle = async (end?: End): Promise<api.LocalStepRun> => {
      await this.waiting.decided();
      const told = await this.#starts.run(() => this.#post<api.LocalStepRun>("steps/local", { ...body, ...end }));
      step.job = told.step ?? undefined;
      if (!told.run?.must_wait) return told;
      await this.#park(step, told.run.job.id);
      return settle(end);
    };
    const hasUndo = step.terms.undo !== undefined;
    if (step.record || !hasUndo || !(await this.#announce(step, body))) {
      const earlier = step.record || hasUndo || this.link.fakesSteps ? (await settle()).run : undefined;
      if (earlier) return this.#ended(earlier);
      await this.#proceeds(step);
      if (hasUndo) this.finishing++;
    }
    this.awaited.clear();
    this.order.runsNow(step.wait);
    this.working++;
    const since = performance.now();
    const end = await scope.run({ ...scope.getStore(), step: step.name }, localEnd, work);
    const wall_ms = Math.round(performance.now() - since);
    this.working--;
    this.waiting.changes.notify();
    const done = doneOf(end);
    let report: End = { ...end, wall_ms };
    let first: api.LocalStepRun | undefined;
    try {
      const room = valueLimits(this.call).total_bytes_max;
      if (done !== undefined) report = { ...(await storeResult(this.store, toText(done), room)), wall_ms };
      if (done !== undefined && hasUndo) first = await this.#recordEffect({ ...body, ...report });
    } finally {
      if (hasUndo) this.finishing--;
      this.waiting.changes.notify();
    }
    const told = first && !first.run?.must_wait ? first : await settle(report);
    if (told.run) return this.#ended(told.run);
    if (done !== undefined) return { output: toText(done) };
    // Use the cluster's record, so that this attempt and later ones get the same failure.
    return { output: "", job: await this.#ask("GET", `/v1/jobs/${told.step}`) };
  }

  /** R62: waits until the `job.step`s with an undo are recorded, after the function has ended. */
  async finished(): Promise<void> {
    const isFinished = () => this.finishing <= 0;
    if (!isFinished()) await within(UNDO_GRACE_MS, this.waiting.changes.until(isFinished));
  }

  /**
   * R62: announces a new local step with an undo, so that a person hears of it if this process dies. If that returns
   * true, the step is `finishing`, and must run whatever has happened meanwhile, or its effect would count as unknown.
   */
  async #announce(step: Step, body: object): Promise<boolean> {
    await this.#proceeds(step);
    this.finishing++;
    const asked = this.#starts.run(() => this.#recordEffect(body));
    step.find = async () => {
      step.job = (await asked)?.step ?? undefined;
    };
    await step.find();
    if ((await asked)?.must_run) return true;
    this.finishing--;
    this.waiting.changes.notify();
    return false;
  }

  /** Sends a request about a local step also if the function is being ended. An error shows in the next try. */
  #recordEffect(body: object): Promise<api.LocalStepRun | undefined> {
    const { job, fence } = this.call;
    const path = `${route("jobs", job)}/steps/local`;
    return this.link.ask<api.LocalStepRun>("POST", path, { ...body, fence }).catch(() => undefined);
  }

  /** Asks the cluster, unless the call says it, as in a cluster in memory. */
  async isLastAttempt(): Promise<boolean> {
    const known = (this.call as { is_last_attempt?: boolean }).is_last_attempt;
    return known ?? isLastAttempt(await asLibrary(() => this.#ask<api.JobView>("GET", route("jobs", this.call.job))));
  }

  /** Records an expense. Never settles if the job waits for a budget, or its attempt is over (R96). */
  spend(expense: object, isPaid: boolean): Promise<void> {
    const path = `${route("jobs", this.call.job)}/spend`;
    // What is paid already is also recorded while the function is being ended.
    const asking = { key: randomHex(16), patience: Infinity, signal: isPaid ? undefined : this.#over.signal };
    const mustEnd = (error: unknown) => {
      if (!(error instanceof QuorlaError)) throw error;
      const { code, detail = error.message } = error.problem;
      if (code === "budget_exceeded") throw new BudgetExceeded(detail, code, error.problem);
      if (error.isLoggedOut || code === "attempt_is_over") return true;
      throw error;
    };
    return this.waiting.during(async () => {
      if (!isPaid) await this.order.journal.commit();
      const body = { ...expense, fence: this.call.fence };
      const asked = this.link.ask<api.Spent>("POST", path, body, asking);
      if (
        !(await asked.then(
          ({ waits }) => waits,
          (error) => this.waiting.isOver || mustEnd(error),
        ))
      )
        return;
      // The code of the `job.step` that made this request will never return.
      this.working = this.finishing = 0;
      this.close();
      await never();
    });
  }

  /** The output of a failed command. */
  async failedOutput(step: api.JobView): Promise<string> {
    const { output, isCut } = await this.#printed(step);
    if (isCut) log.warn(`job ${this.call.job}: some output of its step ${step.id} is no longer kept`);
    return output;
  }

  async #commitLosers(losers: Step[]): Promise<void> {
    const { journal } = this.order;
    for (const step of losers.filter(({ terms, wait }) => !terms.when && !journal.cancelled.has(wait?.key ?? ""))) {
      // The first request could still arrive after the cancel.
      if (!step.job) await step.find?.().catch(() => {});
      const job = step.job ?? step.record?.job;
      if (job) journal.add(`x${stepKey(step)}`, true, job);
    }
    await journal.commit();
  }

  #opened<T>(step: Step, work: (step: Step) => Promise<T>): Promise<T> {
    const isLate = this.#before === UNKNOWN;
    const run = async () => {
      if (step.count === undefined) await this.order.numbered(step);
      if (step.isLost) return never();
      step.wait = this.order.begin(step, isLate);
      // It is not requested again, but it is not left out either.
      if (step.record && this.order.journal.giveUps.has(step.wait?.key ?? ""))
        this.#replay.unused.delete(step.record.number);
      try {
        if (step.wait) await this.order.admit(step, step.wait);
        await this.#proceeds(step);
        const settling = this.defaults.settle(step, !this.#recorded(step));
        if (settling) await settling.then(() => this.#proceeds(step));
        return await work(step);
      } finally {
        await this.#turnOf(step);
      }
    };
    const branches = scope.getStore()?.branch?.all ?? [];
    const ended = asLibrary(() =>
      this.waiting.during(
        () =>
          new Promise<T>((resolve, reject) => {
            step.lose = () => reject(new DOMException(`the step ${step.name} has lost a race`, "AbortError"));
            run().then(resolve, reject);
          }),
      ),
    );
    if (!branches.length) return ended;
    for (const { steps } of branches) steps.add(step);
    return ended.finally(() => {
      for (const { steps } of branches) steps.delete(step);
      // R96: a `catch` in a function that has lost must not go on to other steps.
      return hasLost(branches) ? never() : undefined;
    });
  }

  /** Returns only if the function continues, and still waits for this step. */
  async #proceeds(step: Step): Promise<void> {
    await this.waiting.decided();
    if (step.isLost) throw new Error("it has lost a race");
  }

  async #park(step: Step, job: string): Promise<void> {
    this.order.runsNow(step.wait);
    await this.#proceeds(step);
    await this.waiting.park(job, step);
  }

  async #turnOf(step: Step): Promise<void> {
    const passes = () => (step.isLost || !this.order.passes(step.wait) ? undefined : digest([step.name, step.count]));
    while (!(await this.#ownTurn(passes)))
      await (step.wait && !step.isLost ? this.order.turnOf(step.wait, step.job) : never());
    step.lose = undefined;
    this.#receivers.remove(step);
    this.#receivers.ends++;
    if (this.awaited.has(step.job ?? "")) this.awaited.clear();
  }

  /** Each result has a turn of the event loop to itself. So the steps requested in that turn belong to its branch. */
  #ownTurn(resultOf: () => string | undefined): Promise<boolean> {
    return new Promise((resolve) => {
      setImmediate(() => {
        const before = resultOf();
        this.#before = before ?? UNKNOWN;
        this.#replay.passed.add(this.#before);
        if (!this.waiting.isOver) resolve(before !== undefined);
      });
      setImmediate(() => {
        this.#before = UNKNOWN;
      });
    });
  }

  #warnOfTimers(): void {
    const [timer] = this.order.timers.pending();
    if (!timer) return;
    log.warn(
      `job ${this.call.job} gives up its slot to wait for steps, so its timer of ${timer.delayMs} ms can't fire. Use job.timeout or job.sleep.`,
    );
  }

  #warnIfAmbiguous({ name, terms, fingerprint }: Step): void {
    this.#hasBranches ||= this.waiting.open > 0;
    if (terms.job || this.#before !== UNKNOWN) return;
    const times = (this.#ambiguous.get(fingerprint) ?? 0) + 1;
    this.#ambiguous.set(fingerprint, times);
    if (times === 2 && this.#hasBranches) {
      log.warn(
        `job ${this.call.job}: in a replay, parallel steps named ${name} may get each other's results. Give each its own name or { input }.`,
      );
    }
  }

  async #numberRest(): Promise<void> {
    const replay = this.#replay;
    const numbers = (how: (step: Step) => boolean) => {
      const before = this.#doubtful.length;
      this.#doubtful = this.#doubtful.filter((step) => !how(step));
      this.waiting.changes.notify();
      return this.#doubtful.length < before;
    };
    for (let doubts = 0; this.#doubtful.length && !this.waiting.isOver;) {
      await this.waiting.quiet();
      if (numbers((step) => replay.afterJoin(step)) || numbers((step) => replay.changed(step))) continue;
      doubts = this.waiting.active > this.#doubtful.length ? 0 : doubts + 1;
      if (doubts > DOUBTS_MAX) numbers((step) => replay.anyhow(step));
      else await sleep(DOUBT_PAUSE_MS);
    }
  }

  #recorded(step: Step): api.RecordedStep | undefined {
    // A path says nothing about the content of its files, so only the cluster can compare such a step.
    const { job, undo } = step.terms;
    const record = job?.files || job?.save || undo?.files ? undefined : this.#replay.result(step);
    step.job = record?.job;
    return record;
  }

  async #replayed(record: api.RecordedStep): Promise<EndedStep> {
    await this.#pass(record.job);
    return { output: toText(record.output ?? ""), job: record.failed };
  }

  async #ended({ job, output }: api.StepRun): Promise<EndedStep> {
    await this.#pass(job.id);
    if (output?.bytes_omitted && !job.function) return { ...(await this.#printed(job)), job };
    return {
      output: await resultText(this.store, job, output?.bytes),
      job,
      isCut: Boolean(output?.bytes_omitted) && !job.saved?.large_result,
    };
  }

  /** The standard output of a command's last attempt, and whether some of it is no longer kept. */
  async #printed({ id, attempts_total }: api.JobView): Promise<EndedStep> {
    const printed = { output: "", isCut: false };
    for await (const piece of this.client.follow(id, { stream: "stdout" })) {
      if (piece.attempt !== attempts_total) continue;
      if (piece.kind === "output") printed.output += piece.text;
      printed.isCut ||= piece.kind === "gap";
    }
    return printed;
  }

  async #pass(step: string): Promise<void> {
    if (!this.awaited.has(step)) return;
    // Other branches first repeat what they did before the wait.
    await this.waiting.quiet();
    if (!this.order.isOn) this.awaited.clear();
  }

  async #body({ terms, count, fingerprint, keepsFailure }: Step): Promise<object> {
    const job = terms.job && (await attached(this.store, terms.job));
    const undo = terms.undo && (await attached(this.store, terms.undo));
    const kept = keepsFailure ? { keeps_failure: true } : {};
    // The worker may be a job itself: then commands run where it does.
    return { ...terms, ...kept, job, undo, count, fingerprint, inherits: process.env.QUORLA_JOB_ID };
  }

  #echo(step: string): Promise<void> {
    const copy = async () => {
      for await (const piece of this.client.follow(step, { stream: "stdout", result: false })) {
        if (piece.kind === "attempt") this.writes.restart(step);
        else if (piece.kind === "output") await this.writes.write(piece.data, step);
      }
    };
    return this.writes
      .hold(copy)
      .catch((error) => log.warn(`job ${this.call.job}: the output of its step ${step} is cut: ${error}`));
  }

  #post<T>(what: string, body: object): Promise<T> {
    const post = (sent: object) =>
      this.#ask<T>("POST", `${route("jobs", this.call.job)}/${what}`, { ...sent, fence: this.call.fence });
    return post(body).catch((error) => {
      const reduced = error instanceof Refused && error.code === "step_differs" && this.defaults.reduced(body);
      if (reduced) return post(reduced);
      throw error;
    });
  }

  async #ask<T>(method: string, path: string, body?: object): Promise<T> {
    try {
      // Repeating the request finds the same step, so a long outage does no harm.
      return await this.link.ask(method, path, body, {
        within: STEP_WAIT_MS + ANSWER_WITHIN_MS,
        patience: Infinity,
        signal: this.#over.signal,
      });
    } catch (error) {
      if (!(error instanceof QuorlaError && (error.isLoggedOut || error.problem.code === "attempt_is_over")))
        throw error;
      // The function has ended already, and only its end waits for this request.
      if (this.#isGivingBack) throw new OutcomeUnknown(error.message, error.code);
      this.close();
      return never();
    }
  }
}

function hasLost(branches: readonly Branch[]): boolean {
  return branches.some(({ abort }) => abort.signal.aborted);
}

/** A step may fail before the function awaits it. Node must not end the worker for that. */
export function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

/** R166: refuses the output of a step if masking has changed it. */
export function checkUnmasked(job?: api.JobView | null): void {
  if (!job?.masked?.includes("result")) return;
  const message = `read the output of step ${job.name}: the value of a secret in it was replaced with ***`;
  const hint = "To take it like that, pass `masked: true`. If it is not confidential: quorla secret set NAME --no-mask";
  throw new Refused(message, "invalid_request", { hint });
}

/** All of the output of a step that has succeeded; with `masked`, also if masking has changed it. */
export function whole({ output, job, isCut }: EndedStep, masked = false): string {
  if (job && job.state !== "succeeded") throw new JobNotSucceeded(job);
  if (!masked) checkUnmasked(job);
  if (!isCut) return output;
  const hint = "Let the step write a file, and keep it with `save`.";
  throw new Refused(
    `read the output of step ${job?.name}: it is too long, and only its end was kept`,
    "limit_exceeded",
    { hint },
  );
}
