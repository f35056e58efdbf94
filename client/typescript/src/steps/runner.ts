// The steps of one attempt: each runs once, however often the function begins again.

import { Client } from "../client.js";
import { Failure, log, Refused } from "../errors.js";
import { attached, resultText, storeResult, valueLimits } from "../files/large.js";
import { Store } from "../files/store.js";
import type { Link } from "../link.js";
import { isLastAttempt } from "../retries.js";
import { Limit, never, within } from "../time.js";
import type * as api from "../types.js";
import { route, toText } from "../wire.js";
import { ALARM } from "./alarms.js";
import { Backstop } from "./backstop.js";
import { DEFAULTS_STEP, Defaults, type ExportedStep } from "./defaults.js";
import { doneOf, type End, localEnd } from "./failures.js";
import { Journal, stepKey } from "./journal.js";
import { SeenFailures } from "./kept.js";
import { Numbering } from "./numbering.js";
import { Order } from "./order.js";
import { given, hasLost, madeOf } from "./races.js";
import { Receivers } from "./receivers.js";
import { callOf, digest, Replay, START, UNKNOWN } from "./replay.js";
import { Requests, STEP_WAIT_MS } from "./requests.js";
import { type EndedStep, printedBy } from "./results.js";
import { asLibrary, StepWithinStep, scope } from "./scope.js";
import { isEffect, isStop, type Post, type Step, type Terms } from "./step.js";
import { AWAITED_MAX, Waiting } from "./waiting.js";
import type { Writes } from "./writes.js";

/** With more open steps, each is started before any is waited for. */
const REQUESTS_MAX = 64;
const ECHO_WITHIN_MS = 5000;
/** How long a running step with an undo may go on when its function no longer needs it. */
export const UNDO_GRACE_MS = 60_000;

export class Runner {
  readonly waiting: Waiting;
  readonly order: Order;
  readonly replay: Replay;
  readonly backstop: Backstop;
  readonly failures: SeenFailures;
  readonly store: Store;
  readonly client: Client;
  /** Steps that the job has waited for. Until one of them returns, the function repeats what it did before. */
  readonly awaited: Set<string>;
  /** Set while an export is replayed. */
  readonly exported?: ExportedStep[];
  /** The job that has begun these steps: this one, or the first one that it retries. */
  firstJob: string;
  /** How many `job.step`s run their code now, and how many requests to models are open. */
  working = 0;
  /** How many `job.step`s with an undo have begun, and are not recorded yet. */
  finishing = 0;
  readonly defaults = new Defaults((what, body) => this.#post(what, body));
  #numbering: Numbering;
  #keyed = new Limit(1);
  #starts = new Limit(REQUESTS_MAX);
  #waits = new Limit(REQUESTS_MAX);
  #isSlow = false;
  #receivers = new Receivers();
  #requests: Requests;

  constructor(
    readonly call: api.Call,
    private link: Link,
    readonly writes: Writes,
    code: string,
  ) {
    this.client = new Client(link);
    this.#requests = new Requests(call, link, () => this.close());
    this.awaited = new Set(call.awaited);
    this.exported = (call as { exported_steps?: ExportedStep[] }).exported_steps;
    this.firstJob = call.job;
    const waiting = new Waiting({
      watch: (step, signal) => this.client.wait(step, { signal }),
      suspend: (steps, any) => this.#suspend(steps, any),
    });
    const post: Post = (what, body) => this.#post(what, body);
    const journal = new Journal(call.job, (body) => post("steps/order", body));
    const replay = new Replay(code);
    const numbering = new Numbering(replay, waiting);
    this.waiting = waiting;
    this.replay = replay;
    this.#numbering = numbering;
    this.order = new Order(journal, waiting, post);
    this.order.alarms.isOn = !this.exported;
    this.failures = new SeenFailures(journal);
    const hasStrayed = () => this.order.hasStrayed;
    this.backstop = new Backstop({ replay, numbering, waiting, journal, post, hasStrayed });
    this.store = new Store(link, (work) => this.waiting.during(work));
  }

  /** Fetches the recorded steps, and returns when the function may begin. */
  async begin(): Promise<void> {
    const records: api.RecordedStep[] = [];
    for (let from = this.call.has_steps ? 0 : null; from !== null;) {
      const page: api.ReplayPage = await this.waiting.during(() => this.#post("steps/replay", { from }));
      records.push(...page.steps);
      if (from === 0) {
        this.order.isOn = page.order != null;
        this.order.journal.load(page.order ?? "");
        this.firstJob = page.first_job ?? this.firstJob;
        this.replay.planned = this.order.journal.counts;
      }
      from = page.next ?? null;
    }
    const isAlarm = ({ name }: api.RecordedStep) => name.startsWith(ALARM);
    this.order.alarms.load(records.filter(isAlarm));
    this.replay.load(records.filter((record) => !isAlarm(record) && record.name !== DEFAULTS_STEP));
    this.defaults.follow(this.exported ?? []);
    this.defaults.load(records);
    // The beginning has a turn to itself too. Otherwise a timer of the function could fire before that turn is over.
    await new Promise<void>((resolve) =>
      this.#inOwnTurn(() => {
        this.#numbering.before = START;
        resolve();
      }),
    );
  }

  /** A function that has taken the other branch of a race must not succeed with it either. */
  async beforeResult(): Promise<void> {
    if (this.order.hasStrayed)
      await this.waiting.during(() => this.backstop.clear({ name: "return", fingerprint: "" }));
  }

  /** From now on, no step starts or settles. */
  close(): void {
    this.waiting.close();
    if (this.waiting.open) this.#requests.abort();
  }

  async reportLeftOut(): Promise<void> {
    const { job } = this.call;
    const unused = [...this.replay.unused].sort((a, b) => a - b);
    if (!unused.length && !this.backstop.reported) return;
    const told = await this.#requests.tryPost<api.StepsLeftOut>("steps/left-out", { unused });
    if (told?.left_out.length)
      log.warn(`job ${job} has left out steps that an earlier attempt requested: ${told.left_out.join(", ")}`);
  }

  /** Numbers a step at once, and then runs `work` for it. */
  step<T>(name: string, terms: Terms, work: (step: Step) => Promise<T>): Promise<T> {
    const outer = scope.getStore()?.step;
    if (outer)
      throw new StepWithinStep(`${name} can't be requested within job.step("${outer}"), which a later attempt skips`);
    if (hasLost(scope.getStore()?.branch?.all ?? [])) return madeOf(never());
    const step = this.#numbering.draft(name, terms);
    if (name === "sleep" && !isEffect(terms) && this.replay.hasSlept(step))
      return madeOf(Promise.resolve(undefined as T));
    this.#receivers.add(step, this.call.job);
    this.#numbering.number(step);
    return this.open(step, work);
  }

  /** Runs `work` for a step, and gives the function its end in the recorded order. */
  open<T>(step: Step, work: (step: Step) => Promise<T>): Promise<T> {
    if (hasLost(scope.getStore()?.branch?.all ?? [])) return madeOf(never());
    const call = step.modelCall ?? callOf(step);
    if (isEffect(step.terms) && !step.isRest) this.failures.actOn(call);
    const ended = async () => {
      try {
        return await this.#opened(step, work);
      } finally {
        // Here the stack shows the task that gets it.
        if (step.hasFailed && step.job && !step.isLost) this.failures.add(step.job, call);
      }
    };
    return given(ended(), step);
  }

  /** Runs an effect that is no step. The cluster first learns what has led to it. */
  effect<T>(work: () => Promise<T>): Promise<T> {
    this.#checkMayAct("have an effect that is no step");
    if (!scope.getStore()?.step) this.failures.actOn();
    return this.waiting.during(async () => {
      // A job that can't have steps does not begin again after them either.
      await this.defaults.settle()?.catch(() => {});
      await this.order.journal.commit();
      return work();
    });
  }

  /** Stops waiting for a request to a model, whose signal has aborted after this time. */
  giveUp(step: Step, afterMs: number): void {
    if (!step.lose || step.isLost) return;
    step.isLost = true;
    if (!this.waiting.isOver) this.order.giveUp(step.wait, afterMs);
    step.unpark?.();
    step.lose();
  }

  /** Cancels the steps that have lost a race, and commits that together with its outcome. */
  cancel(steps: Step[]): Promise<void> {
    const losers = steps.filter((step) => step.lose);
    const { before } = this.#numbering;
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
    this.#requests.reopen();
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
      return this.#replayed(step, record);
    }
    let body: object | undefined;
    const request = async (timeout_ms: number) => {
      body ??= await this.#body(step);
      await this.#proceeds(step);
      const post = async (timeout_ms: number) => {
        const run = await this.#post<api.StepRun>("steps", { ...body, timeout_ms: step.isBackground ? 0 : timeout_ms });
        if (isStop(run)) return run;
        step.job = run.job.id;
        if (step.wait?.receipt) step.wait.receipt.number = run.job.question?.received?.number;
        // R63: an earlier step in its place is stopped first.
        if (step.isBackground && run.job.state !== "stopping") run.must_wait = false;
        return run;
      };
      step.find = () => post(0);
      const run = await post(timeout_ms);
      if (run.replayed === false) this.awaited.clear();
      if (run.must_wait || run.replayed === false) this.#runsNow(step);
      if (timeout_ms && run.must_wait) this.#isSlow = true;
      return run;
    };
    // Requests in flight have no order, but calls with a key and waits for events must keep theirs.
    const hasKey = step.terms.job?.key != null || step.terms.question?.event != null;
    const isCrowded = () => this.waiting.open > REQUESTS_MAX;
    // Other ends wait behind one from before this attempt, so it must soon be known if the step runs again.
    const looksFirst = echo || hasKey || isCrowded() || step.wait?.endedMs !== undefined;
    let run = looksFirst ? await (hasKey ? this.#keyed : this.#starts).run(() => request(0)) : undefined;
    echoing = echoes(step.job);
    while (!run || run.must_wait) {
      run = await this.#waits.run(() => request(this.#isSlow && isCrowded() ? 0 : STEP_WAIT_MS));
      echoing ??= echoes(step.job);
      if (run.must_wait) await this.#park(step, run.job.id);
    }
    if (echoing) await within(ECHO_WITHIN_MS, echoing);
    return this.#ended(step, run);
  }

  /** Runs a step in this process and records its end, unless one is recorded already. */
  async local(step: Step, work: () => unknown): Promise<EndedStep> {
    const record = this.#recorded(step);
    if (record) return this.#replayed(step, record);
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
    const asksFirst = step.record || hasUndo || this.link.fakesSteps || this.call.is_trial;
    if (step.record || !hasUndo || this.call.is_trial || !(await this.#announce(step, body))) {
      const earlier = asksFirst ? (await settle()).run : undefined;
      if (earlier) return this.#ended(step, earlier);
      this.#checkMayAct(`run the step ${step.name}`);
      await this.#proceeds(step);
      if (hasUndo) this.finishing++;
    }
    this.awaited.clear();
    this.order.runsNow(step.wait);
    this.working++;
    const since = performance.now();
    const voided = step.record?.is_void ? step.record.job : undefined;
    const inside = { step: step.name, enclosing: digest([step.name, step.count]), voided };
    const end = await scope.run({ ...scope.getStore(), ...inside }, localEnd, work);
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
    if (told.run) return this.#ended(step, told.run);
    if (done !== undefined) return { output: toText(done) };
    step.hasFailed = true;
    // Use the cluster's record, so that this attempt and later ones get the same failure.
    return { output: "", job: await this.#requests.ask("GET", `/v1/jobs/${told.step}`) };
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
    return this.#requests.tryPost("steps/local", body);
  }

  /** Asks the cluster, unless the call says it, as in a cluster in memory. */
  async isLastAttempt(): Promise<boolean> {
    const known = (this.call as { is_last_attempt?: boolean }).is_last_attempt;
    return (
      known ??
      isLastAttempt(await asLibrary(() => this.#requests.ask<api.JobView>("GET", route("jobs", this.call.job))))
    );
  }

  /** Records an expense. Never settles if the job waits for a budget, or its attempt is over (R96). */
  spend(expense: object, isPaid: boolean): Promise<void> {
    if (!isPaid && !scope.getStore()?.step) this.failures.actOn();
    return this.waiting.during(async () => {
      if (!isPaid) await this.order.journal.commit();
      const mustEnd = await this.#requests.spend(expense, isPaid).catch((error) => {
        if (this.waiting.isOver) return true;
        throw error;
      });
      if (!mustEnd) return;
      // The code of the `job.step` that made this request will never return.
      this.working = this.finishing = 0;
      this.close();
      await never();
    });
  }

  /** The output of a failed command. */
  async failedOutput(step: api.JobView): Promise<string> {
    const { output, isCut } = await printedBy(this.client, step);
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
    const isLate = this.#numbering.before === UNKNOWN && !step.isRest;
    const run = async () => {
      if (step.count === undefined) await this.order.numbered(step);
      if (step.isLost) return never();
      step.wait = this.order.begin(step, isLate);
      try {
        await this.#admit(step);
        return await work(step);
      } finally {
        // After a cancel, a function still gets what a model has answered.
        if (!step.modelCall || !this.waiting.isOver) await this.#turnOf(step);
      }
    };
    const branches = scope.getStore()?.branch?.all ?? [];
    const ended = asLibrary(() =>
      this.waiting.during(() =>
        new Promise<T>((resolve, reject) => {
          step.lose = () => reject(new DOMException(`the step ${step.name} has lost a race`, "AbortError"));
          run().then(resolve, reject);
        }).finally(() => this.backstop.close(step)),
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

  /** Returns when the step may be requested, and the cluster has all that has led to it. */
  async #admit(step: Step): Promise<void> {
    const { order, backstop } = this;
    const { record, wait, terms } = step;
    const wasGivenUp = order.journal.giveUps.has(wait?.key ?? "");
    // It is not requested again, but it is not left out either.
    if (record && wasGivenUp) this.replay.unused.delete(record.number);
    else if (record) backstop.begin(step);
    if (wait && terms.question?.event)
      wait.receipt = { number: record?.received?.number, noneUpTo: 0, look: () => this.#look(step) };
    if (wait) await order.admit(step, wait);
    if (step.isRest) return;
    // A wait for an event takes nothing from others, and a race needs to know of it at once.
    if (!record && isEffect(terms) && backstop.hasDoubts)
      await (wait?.receipt ? backstop.renew() : backstop.clear(step));
    if (!record?.fingerprint || (!step.modelCall && !this.#recorded(step))) await order.journal.commit();
    await this.#proceeds(step);
    const settling = this.defaults.settle(step, !step.modelCall && !this.#recorded(step));
    if (settling) await settling.then(() => this.#proceeds(step));
  }

  /** R151: asks whether a step has its event by now. */
  async #look(step: Step): Promise<void> {
    const body = await this.#body(step);
    await this.order.journal.commit();
    const run = await this.#keyed.run(async () => {
      await this.#proceeds(step);
      const find = async () => {
        const run = await this.#post<api.StepRun>("steps", { ...body, timeout_ms: 0 });
        if (!isStop(run)) step.job = run.job.id;
        return run;
      };
      step.find ??= find;
      return find();
    });
    const received = run.job.question?.received;
    if (!received || !step.wait?.receipt) return;
    step.wait.receipt.number = received.number;
    step.unpark?.();
  }

  /** True if the job now waits for these steps, or for a timer of its function. */
  async #suspend(steps: string[], any: boolean): Promise<boolean> {
    await this.writes.announced();
    const alarms = await this.order.alarms.set();
    if (!Array.isArray(alarms)) {
      this.order.ring(alarms);
      return false;
    }
    // Of steps that are of use only together, one is enough to wake the job.
    const some = any ? steps.slice(0, AWAITED_MAX - alarms.length) : steps.slice(0, 1);
    const awaited = alarms.length ? { steps: [...some, ...alarms], any: true } : { steps, any };
    return (await this.#post<api.StepsAwaited>("await", awaited)).waits;
  }

  /** R236: throws in a run of a trial. */
  #checkMayAct(what: string): void {
    if (this.call.is_trial) throw new Failure(`a run of a trial can't ${what}`, { retry: false });
  }

  /** The step has no end yet. */
  #runsNow(step: Step): void {
    this.order.runsNow(step.wait);
    this.backstop.waitsFor(step);
  }

  /** Returns only if the function continues, and still waits for this step. */
  async #proceeds(step: Step): Promise<void> {
    await this.waiting.decided();
    if (step.isLost) throw new Error("it has lost a race");
  }

  async #park(step: Step, job: string): Promise<void> {
    this.#runsNow(step);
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
    return new Promise((resolve) =>
      this.#inOwnTurn(() => {
        const before = resultOf();
        this.#numbering.before = before ?? UNKNOWN;
        this.replay.passed.add(this.#numbering.before);
        if (!this.waiting.isOver) resolve(before !== undefined);
      }),
    );
  }

  #inOwnTurn(begin: () => void): void {
    setImmediate(begin);
    setImmediate(() => {
      this.#numbering.before = UNKNOWN;
    });
  }

  #recorded(step: Step): api.RecordedStep | undefined {
    // A path says nothing about the content of its files, so only the cluster can compare such a step.
    const { job, undo } = step.terms;
    const record = job?.files || job?.save || undo?.files ? undefined : this.replay.result(step);
    if (record) step.job = record.job;
    return record;
  }

  async #replayed(step: Step, record: api.RecordedStep): Promise<EndedStep> {
    step.hasFailed = Boolean(record.failed);
    await this.#pass(record.job);
    return { output: toText(record.output ?? ""), job: record.failed };
  }

  async #ended(step: Step, { job, output }: api.StepRun): Promise<EndedStep> {
    step.hasFailed = !step.terms.when && !step.isBackground && job.state !== "succeeded";
    await this.#pass(job.id);
    if (output?.bytes_omitted && !job.function) return { ...(await printedBy(this.client, job)), job };
    return {
      output: await resultText(this.store, job, output?.bytes),
      job,
      isCut: Boolean(output?.bytes_omitted) && !job.saved?.large_result,
    };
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
    // In older steps, nothing else says which failures were used.
    const kept = keepsFailure && this.replay.isOld ? { keeps_failure: true } : {};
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
    return this.#requests.post<T>(what, body).catch((error) => {
      const reduced = error instanceof Refused && error.code === "step_differs" && this.defaults.reduced(body);
      if (reduced) return this.#requests.post<T>(what, reduced);
      throw error;
    });
  }
}
