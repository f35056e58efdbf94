// The requests about steps, by the rules of the ledger (R33, R36, R61 to R64, R147 to R149).
//
// An attempt is told to wait for every step that had not ended when it began. So a function begins again after each.

import { invalid, Refused } from "../errors.js";
import { DEFAULTS_STEP } from "../steps/defaults.js";
import type { End } from "../steps/failures.js";
import { scope } from "../steps/scope.js";
import { STOP } from "../steps/step.js";
import { within } from "../time.js";
import type * as api from "../types.js";
import { checkTopic, giveBack } from "./events.js";
import type { Node } from "./node.js";
import type { JobRecord, Slot } from "./record.js";
import { recall, recallEarlierRuns } from "./repeats.js";
import { identity } from "./requests.js";
import { difference, isFinal, isKept, isVoid, Stops } from "./stops.js";

const STEPS_MAX = 10_000;
const STEP_DEPTH_MAX = 16;

/** The fields of all requests about steps. */
export interface StepRequestBody extends Partial<End> {
  fence: number;
  count: number;
  fingerprint?: string;
  job: api.JobRequest;
  undo?: api.JobRequest;
  when?: "end" | "failure";
  question?: api.Question;
  name: string;
  input: string;
  steps: string[];
  any?: boolean;
  unused: number[];
  offset: number;
  text: string;
  before?: api.NextEffect;
  cancel: string[];
  keep?: string[];
  timeout_ms: number;
}

/** One request of a running attempt. */
export class Steps {
  constructor(
    private node: Node,
    private job: JobRecord,
    private asked: StepRequestBody,
  ) {
    // R62: a step with an undo that has run in the function's process is recorded even while that is being stopped.
    const hasEffect = asked.outcome && asked.undo;
    if (asked.fence === job.fence && (!job.outcome || hasEffect) && job.stop) return;
    throw new Refused("request a step: the attempt is over", "attempt_is_over", { code: "attempt_is_over" });
  }

  /** R37: a function with timers of its own keeps running beside a short step, so that they can fire. */
  async run(): Promise<api.StepRun> {
    const run = this.#request();
    const { timeout_ms } = this.asked;
    const step = this.node.jobs.get(run.job.id);
    if (!step || !run.must_wait || !timeout_ms || !scope.getStore()?.timers?.pending().length) return run;
    const isUnderWay = () => step.stop || step.outcome || (step.question?.within_ms ?? Infinity) <= timeout_ms;
    await this.node.reviewed();
    await within(
      timeout_ms,
      this.node.changes.until(() => step.hasEnded || !isUnderWay() || !this.job.stop),
    );
    if (!step.hasEnded) return run;
    step.endedFence = 0;
    return { ...new Steps(this.node, this.job, this.asked).#request(), replayed: run.replayed };
  }

  /** Finds or starts a call, command or question. */
  #request(): api.StepRun {
    const step = this.node.draft(this.asked.job, this.job, this.asked.when);
    step.question = this.asked.question;
    const former = this.#former(step);
    const standing = former && this.#standing(former, step);
    if (standing) return this.#told(standing, true);
    this.job.recording?.step(step, this.asked.count);
    return this.#told(this.#accept(step, former), false);
  }

  /** Finds or records a step of the function's own process. */
  async local(): Promise<api.LocalStepRun> {
    const { name, input, outcome, failure, saved } = this.asked;
    const step = this.node.draft({ name, stdin: input }, this.job, "local");
    const former = this.#former(step);
    const isRepeated = former?.fence !== this.job.fence;
    const standing = former && this.#standing(former, step);
    if (standing && !standing.isAnnounced)
      return { step: standing.id, must_run: false, run: this.#told(standing, true) };
    if (this.job.recording && name !== DEFAULTS_STEP) {
      this.job.recording.step(step, this.asked.count);
      return { step: step.id, must_run: false, run: this.#told(this.#accept(step, former), false) };
    }
    const end = outcome ? { outcome, failure, saved } : await this.node.attempts.localFake(step);
    if (!end && !this.asked.undo) return { must_run: true };
    if (former && standing) {
      standing.repeatsUnknown ||= isRepeated;
      former.failedAttempts = this.job.failedAttempts;
    }
    const own = standing ?? this.#accept(step, former);
    own.isHeld = !end;
    if (!end) return { step: own.id, must_run: true };
    this.node.conclude(own, end);
    return { step: own.id, must_run: false, run: this.job.outcome ? undefined : this.#told(own, false) };
  }

  /** Lets the job wait, even if the steps have ended. */
  wait(): api.StepsAwaited {
    this.job.awaited = this.asked.steps.flatMap((step) => this.node.jobs.get(step) ?? []);
    this.job.awaitsAny = this.asked.any ?? false;
    return { waits: true };
  }

  replay(): api.ReplayPage {
    const steps = this.job.slots.flatMap((slot, number) => {
      const { job: step, count, fingerprint, mayDiffer, undo } = slot;
      const output = step.output();
      const isSettled = output && !output.bytes_omitted && !step.end?.saved && !mayDiffer && !step.isCleanUp && !undo;
      return count < 0 || step.name.startsWith(STOP)
        ? []
        : {
            number,
            name: step.name,
            count,
            job: step.id,
            requested: fingerprint,
            fingerprint: isSettled ? fingerprint : null,
            output: output?.bytes,
            ended_ms: step.endNumber,
            input: step.request.stdin,
            is_void: isVoid(slot),
            received: step.receipt,
          };
    });
    return { steps, order: this.job.order, first_job: this.job.firstJob };
  }

  /** Appends to the order of the steps, and cancels the losers of races. */
  order(): api.OrderRecorded {
    this.job.order += this.asked.text.slice(this.job.order.length - this.asked.offset);
    for (const step of this.asked.cancel.flatMap((step) => this.node.jobs.get(step) ?? [])) {
      step.isUnwanted = true;
      if (!step.outcome && !step.isAnnounced)
        this.node.stopStep(step, "it has lost a race, or the timeout around it is over");
      giveBack(step);
    }
    for (const slot of this.job.slots) slot.isKept ||= this.asked.keep?.includes(slot.job.id);
    return { recorded: true };
  }

  /** The recorded steps that the attempt has not requested. */
  leftOut(): api.StepsLeftOut {
    this.job.unused = new Set(this.asked.unused);
    if (this.asked.before) return { left_out: [], stop: new Stops(this.node, this.job).before(this.asked.before)?.id };
    const unused = this.asked.unused.flatMap((number) => this.job.slots[number] ?? []);
    const left = new Set(unused.filter((slot) => slot.fence !== this.job.fence && !slot.job.isCleanUp));
    const names = [...left].map((slot) => slot.job.name);
    // R43: the new steps of a program that skips recorded ones are no progress.
    const isLeftOut = this.job.slots
      .filter(({ job }) => !job.isCleanUp && !job.name.startsWith(STOP))
      .map((slot) => left.has(slot));
    if (left.size && isLeftOut.includes(false, isLeftOut.indexOf(true))) this.job.failures = this.job.failedAttempts;
    this.job.shown.left_out_steps = names;
    return { left_out: names };
  }

  #told(step: JobRecord, replayed: boolean): api.StepRun {
    // A stop is never the answer: the function must ask again.
    if (step.name.startsWith(STOP)) return { job: step.view(), must_wait: true, replayed };
    const isSeen = step.isHeld || (step.endedFence ?? Infinity) < this.job.fence;
    return { job: step.view(), output: step.output(), must_wait: !isSeen, replayed };
  }

  #former({ name }: JobRecord): Slot | undefined {
    return this.job.slots.find((slot) => slot.count === this.asked.count && slot.job.name === name);
  }

  /** The job that is the answer, or that must end first. None if the step runs again. */
  #standing(slot: Slot, requested: JobRecord): JobRecord | undefined {
    const { job: step, undo } = slot;
    if (undo && !undo.isHeld && !undo.hasEnded) return undo;
    if (isVoid(slot)) return undefined;
    const parts = identity(requested);
    const hasInput = parts.input === slot.identity.input;
    if (!this.#isDueAgain(slot)) {
      const differing = Object.entries(parts).find(([part, text]) => text !== slot.identity[part]);
      if (!differing) return this.#confirm(slot);
      const stops = new Stops(this.node, this.job);
      const answer = stops.answerToChange(step);
      if (answer === "use-recorded") return this.#confirm(slot);
      const isRepeated = slot.fence === this.job.fence;
      if (step.isAnnounced && !isRepeated) return undefined;
      const hasKey = step.key === requested.key;
      const isRetry = step.parent !== this.job && (hasKey || !hasInput);
      const mayDiffer = slot.mayDiffer && (isRetry || (hasKey && !(undo?.hasEnded && step.hasSucceeded)));
      if (isRepeated || (answer !== "continue" && (!mayDiffer || isFinal(slot, requested)))) {
        const how = difference(slot, ...differing);
        if (isRepeated || this.job.recording)
          throw new Refused(`the step ${step.name} differs: ${how}`, "step_differs");
        return stops.forChange(slot, how);
      }
      if (!step.hasEnded && !step.isHeld) {
        if (!step.hasUsedItsOnlyRun && !step.outcome)
          this.node.stopStep(step, "its job has requested it with another input", true);
        return step;
      }
    }
    if (!undo?.isHeld || !step.effect || (step.effect === "unknown" && hasInput)) return undefined;
    this.node.release(undo);
    return undo;
  }

  #confirm(slot: Slot): JobRecord {
    slot.fence = this.job.fence;
    slot.mayDiffer = slot.isReopened = false;
    if (this.asked.undo && !slot.undo?.isHeld)
      this.#arm(slot, this.node.draft(this.asked.undo, this.job, "undo"), slot.undo);
    return slot.job;
  }

  /** Whether it has failed or cleaned up, and its requester has failed since. */
  #isDueAgain(slot: Slot): boolean {
    const { job: step, failedAttempts } = slot;
    const hasFailed = !step.hasSucceeded && !step.hasUsedItsOnlyRun && !isKept(slot, this.job);
    const isEarlier = step.parent !== this.job || failedAttempts !== this.job.failedAttempts;
    return isEarlier && step.hasEnded && (hasFailed || step.isCleanUp);
  }

  #accept(step: JobRecord, found?: Slot): JobRecord {
    const undo = this.asked.undo && this.node.draft(this.asked.undo, this.job, "undo");
    this.#check(step, undo);
    let former = found;
    if (!former) {
      this.job.failures = 0;
      if (this.job.earlier) recallEarlierRuns(step, this.asked.count, this.job.earlier);
    } else if (former.job.isHeld) {
      // A clean-up step for something else stays, but no request finds it.
      former.count = -1;
      former = undefined;
    } else this.#continue(step, former);
    if (step.isCleanUp) step.earlier = undefined;
    if (former) giveBack(former.job);
    const slot = this.#place(step, this.asked.count, former?.job);
    slot.isKept = former?.isKept && !former.isVoid;
    slot.orderLength = former && !former.isVoid ? former.orderLength : this.job.order.length;
    if (former?.undo?.isHeld) this.node.callOff(former.undo, "cancelled", "its step runs again");
    if (undo) this.#arm(slot, undo, former?.undo);
    return step;
  }

  /** Lets a step take over from the job that it replaces, unless that one's work is void. */
  #continue(step: JobRecord, former: Slot): void {
    const { job } = former;
    const isChanged = new Stops(this.node, this.job).answerToChange(job) === "continue";
    const goesOn = this.#isDueAgain(former)
      ? !job.hasSucceeded
      : job.parent !== this.job && !job.isCleanUp && !isChanged;
    const isAfresh = job.isUndone || Boolean(former.isVoid) || !goesOn;
    recall(step, former, isAfresh);
    step.repeatsUnknown = Boolean(former.undo?.isHeld) && job.effect === "unknown";
    // R62: its new result may change all steps after it.
    if (job.isUndone) step.stepsAtFailure = this.job.slots.indexOf(former) + 1;
    if (isAfresh) return;
    step.firstJob = job.firstJob;
    step.rerunsBefore = this.job.rerunsBefore;
    step.slots = job.slots;
    step.order = job.order;
    step.received = job.received;
    step.stepsAtFailure = job.hasSucceeded ? undefined : job.stepsAtFailure;
    for (const below of step.slots) below.mayDiffer = true;
  }

  #arm(slot: Slot, undo: JobRecord, replaced?: JobRecord): void {
    undo.undoes = slot.job;
    this.job.recording?.undo(undo);
    slot.undo = this.#place(undo, -1, replaced).job;
  }

  #place(step: JobRecord, count: number, replaced?: JobRecord): Slot {
    const { slots, fence, failedAttempts } = this.job;
    const slot = {
      job: step,
      count,
      identity: identity(step),
      fingerprint: this.asked.fingerprint,
      fence,
      failedAttempts,
    };
    step.isHeld = step.isCleanUp;
    this.node.accept(step);
    slots[replaced ? slots.findIndex(({ job }) => job === replaced) : slots.length] = slot;
    return slot;
  }

  #check(step: JobRecord, undo?: JobRecord): void {
    const above = [];
    for (let job = step.parent; job; job = job.parent) above.push(job);
    const { answers = [], otherwise } = step.question ?? {};
    if (this.job.request.restart === "never") throw invalid("jobs with `restart: never` can't request steps");
    if (this.job.slots.length >= STEPS_MAX)
      throw new Refused(`a job can have at most ${STEPS_MAX} steps`, "limit_exceeded");
    if (above.length > STEP_DEPTH_MAX)
      throw new Refused(`steps can be nested at most ${STEP_DEPTH_MAX} levels deep`, "limit_exceeded");
    if (step.key && above.some(({ key }) => key === step.key))
      throw invalid(`a job that waits for the step ${step.name} has the same key`);
    if (step.question?.event) checkTopic(step.question.event);
    if (undo && step.isCleanUp) throw invalid("a step with `when` can't have an undo");
    if (undo?.function && step.request.large_input)
      throw invalid(`the input of ${step.name} is too large to be passed to an undo`);
    if (answers.length && otherwise != null && !answers.includes(otherwise))
      throw invalid(`\`otherwise\` of "${step.name}" is not one of its answers`);
  }
}
