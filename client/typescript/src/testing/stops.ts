// Compares an attempt with the recorded steps, by the rules of the ledger: changed steps (R147), steps that it has passed
// over (R148), and failures that it has acted on (R149).

import { STOP } from "../steps/step.js";
import type * as api from "../types.js";
import type { Node } from "./node.js";
import { JobRecord, label, type Slot } from "./record.js";

const SHOWN_CHARS = 80;
const NAMED_MAX = 3;

/** The questions that stop the running attempt of a job. */
export class Stops {
  constructor(
    private node: Node,
    private job: JobRecord,
  ) {}

  answerToChange(step: JobRecord): string | undefined {
    return answerTo(this.#last(`${STOP}changed step ${step.id}`));
  }

  forChange(slot: Slot, how: string): JobRecord {
    const text = `The step ${labelOf(slot)} differs from the recorded one: ${how}`;
    return this.#ask(`${STOP}changed step ${slot.job.id}`, text, ["continue", "use-recorded", "check-again"]);
  }

  /** The stop that must be answered before this effect starts. An export has its own comparison. */
  before(next: api.NextEffect): JobRecord | undefined {
    const { slots, recording } = this.job;
    const reruns = slots.filter(({ job }) => !job.hasEnded).map(({ job }) => job.stepsAtFailure ?? Infinity);
    let passed = recording ? [] : this.#unrequested(next).filter((slot) => slots.indexOf(slot) < Math.min(...reruns));
    for (let [first] = passed; first; [first] = passed) {
      const name = `${STOP}passed over step ${first.job.id}`;
      const asked = this.#last(name);
      if (!asked || answerTo(asked) !== "continue") {
        const effect = next.asks_model ? "ask a model anew" : `start the step ${next.name}`;
        const names = passed.slice(0, NAMED_MAX).map(labelOf).join(", ") + (passed[NAMED_MAX] ? ", and more" : "");
        const text = `The program is about to ${effect}, but has passed over recorded steps: ${names}`;
        return this.#ask(name, text, ["continue", "check-again"]);
      }
      // The answer is about the steps that were recorded when the question was asked.
      passed = passed.filter((slot) => slots.indexOf(slot) > slots.indexOf(asked));
    }
    return undefined;
  }

  #unrequested(next: api.NextEffect): Slot[] {
    const { slots, unused, fence } = this.job;
    const isLeftOut = (slot: Slot) => unused.has(slots.indexOf(slot)) && slot.fence !== fence;
    let followsUnusedAnswer = false;
    return slots.filter((slot, number) => {
      if (!countsAsDone(slot)) return false;
      if (slot.job.answer) followsUnusedAnswer ||= Boolean(next.asks_model) && isLeftOut(slot);
      else if (!isLeftOut(slot)) followsUnusedAnswer = false;
      if (slot.job.answer || !isLeftOut(slot)) return false;
      // Other code may add a step before this one. It has skipped this one if it has reached a later one.
      const isReached = (later: Slot) => !later.job.isCleanUp && !isLeftOut(later) && codeOf(later) === codeOf(slot);
      return codeOf(slot) === codeOf(next) || followsUnusedAnswer || slots.slice(number).some(isReached);
    });
  }

  #last(name: string): Slot | undefined {
    return this.job.slots.findLast(({ job }) => job.name === name);
  }

  #ask(name: string, text: string, answers: string[]): JobRecord {
    const last = this.#last(name);
    if (last && (!last.job.hasEnded || (answerTo(last) ?? "check-again") !== "check-again")) return last.job;
    const { slots, fence, failedAttempts } = this.job;
    const stop = new JobRecord({ name, command: [text] }, this.node.now, this.job);
    stop.question = { answers };
    slots.push({ job: stop, count: last ? last.count + 1 : 0, identity: {}, fence, failedAttempts });
    return this.node.accept(stop);
  }
}

/** Whether it counts as not having happened. */
export function isVoid({ job, isVoid }: Slot): boolean {
  return job.isUndone || Boolean(isVoid);
}

/** Whether its failure stands for this job. */
export function isKept(slot: Slot, { slots, rerunsBefore }: JobRecord): boolean {
  return hasLaterTry(slot, slots) || (Boolean(slot.isKept) && slot.fence >= rerunsBefore);
}

/** The failed steps that a job has acted on, also inside steps that would run again. */
export function keptFailures({ slots }: JobRecord): string[] {
  return slots
    .filter((slot) => hasFailed(slot) && !isVoid(slot) && !hasLaterTry(slot, slots))
    .flatMap((slot) =>
      slot.isKept ? labelOf(slot) : keptFailures(slot.job).map((inner) => `${labelOf(slot)} > ${inner}`),
    );
}

/** Whether only the answer to a stop can replace it. A step with `restart: never` has a question of its own. */
export function isFinal({ job, undo }: Slot, requested: JobRecord): boolean {
  const hasRun = job.fence > 0 || (job.hasEnded && job.outcome !== "cancelled");
  return hasRun && !(job.mustNotRunTwice && requested.kind === "job" && !requested.question && !undo?.isHeld);
}

/** R152: the first of these steps that has had an effect. */
export function firstKeptEffect(slots: Slot[]): string | undefined {
  const first = slots.find((slot) => mayHaveActed(slot) && !isVoid(slot));
  return first && labelOf(first);
}

/** How a part of a request differs from that of the recorded step. */
export function difference(slot: Slot, part: string, now: string): string {
  const before = slot.identity[part] ?? "";
  let alike = 0;
  while (before[alike] === now[alike]) alike++;
  const start = Math.max(alike - SHOWN_CHARS / 2, 0);
  const shown = (text: string) => text.slice(start, start + SHOWN_CHARS);
  return `the ${part} was ${shown(before)}, and is now ${shown(now)}`;
}

function hasFailed({ job }: Slot): boolean {
  return job.hasEnded && !job.hasSucceeded && !job.isCleanUp;
}

/** Whether the function has tried the failed call again, and that try has not failed. Both must not succeed. */
function hasLaterTry(slot: Slot, slots: Slot[]): boolean {
  const isSameCall = ({ job, identity }: Slot) =>
    job.name === slot.job.name && JSON.stringify(identity) === JSON.stringify(slot.identity);
  const later = hasFailed(slot) ? slots.slice(slot.job.stepsAtFailure ?? Infinity) : [];
  return later.some((other) => other.count > slot.count && isSameCall(other) && !hasFailed(other) && !isVoid(other));
}

/** Sleeps, clean-up steps and stops are no effects. A step that has failed has had none, except through its own steps. */
function mayHaveActed(slot: Slot): boolean {
  const { job } = slot;
  const isEffect = !job.isCleanUp && !job.isSleep && !job.name.startsWith(STOP);
  return isEffect && (!hasFailed(slot) || job.slots.length > 0);
}

function countsAsDone(slot: Slot): boolean {
  const isGivenUp = slot.job.outcome === "cancelled" || slot.job.isUnwanted;
  return mayHaveActed(slot) && !isGivenUp && !slot.isReopened && !isVoid(slot);
}

function answerTo(stop?: Slot): string | undefined {
  return stop?.job.view().question?.answer ?? undefined;
}

function codeOf({ fingerprint }: { fingerprint?: string | null }): string | undefined {
  return fingerprint?.split("@")[1];
}

function labelOf({ job: { name }, count }: Slot): string {
  return label({ name, count });
}
