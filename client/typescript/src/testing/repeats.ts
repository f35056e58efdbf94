// Retries of jobs, and the consent that a step with `restart: never` needs before it is repeated (R63).

import { invalid, Refused } from "../errors.js";
import { STOP } from "../steps/step.js";
import type * as api from "../types.js";
import { stringify } from "../wire.js";
import type { Node } from "./node.js";
import { type EarlierSteps, JobRecord, label, type Slot } from "./record.js";
import { firstKeptEffect } from "./stops.js";

export interface Changes {
  from?: string | null;
  input?: unknown;
  latest?: boolean;
  ignore_after?: boolean;
  rerun_failures?: boolean;
  budget?: string;
}

/** Runs an ended job again, as a new one that takes over its steps. */
export function retry(node: Node, job: JobRecord, changes: Changes): api.Submitted {
  const { from, input, latest, ignore_after, rerun_failures, budget } = changes;
  const attempt = `retry the job ${job.name}`;
  if (!job.hasEnded) throw new Refused(`${attempt}: it has not ended`, "job_has_not_ended");
  if (job.kind === "local" || job.question)
    throw invalid(`${attempt}: it is a question, or ran in the process of its job; retry that job`);
  if (job.reason === "it was skipped" && !job.undoes && !ignore_after) {
    const why = "it cleans up after a failure, and was skipped because there was no need";
    throw invalid(`${attempt}: ${why}; to run it anyway, add --ignore-after`);
  }
  const undone = job.undoes && slotOfUndo(node, job, attempt);
  if (job.shown.retried_by) throw invalid(`${attempt}: it was retried already, as ${job.shown.retried_by}`);
  if (latest) throw invalid(`${attempt}: only a whole run of a definition has a latest version`);
  const next = new JobRecord({ ...job.request, not_before_ms: undefined, ...(budget && { budget }) }, node.now);
  next.earlier = job.stepsLeftBehind();
  next.undoes = job.failedToUndo;
  if (input != null) {
    next.request.stdin = job.function || typeof input !== "string" ? stringify(input) : input;
    next.request.large_input = undefined;
  }
  if (!job.parent) {
    if ([...node.live].some(({ slots }) => slots === job.slots))
      throw invalid(`${attempt}: another retry of it has not ended`);
    if (job.slots.some(({ undoRetry }) => undoRetry && !undoRetry.hasEnded))
      throw invalid(`${attempt}: the retry of one of its undos has not ended`);
    next.firstJob = job.firstJob;
    next.slots = job.slots;
    next.order = job.order;
    next.received = job.received;
    next.earlier = job.earlier;
  }
  const first = from == null ? Infinity : numberOf(next.slots, from);
  const kept = next.stdin !== job.stdin && firstKeptEffect(next.slots.slice(0, first));
  if (kept) {
    const why = `the step ${kept} has run with the old input, and the retry would keep that`;
    throw invalid(`${attempt}: ${why}; run it again with --from '${kept}', or submit a new job`);
  }
  if (undone) undone.undoRetry = next;
  if (rerun_failures) next.rerunsBefore = node.nextFence;
  let last = job;
  while (last.retriedAs) last = last.retriedAs;
  last.retriedAs = next;
  next.budgeted = new Map(last.budgeted);
  if (!next.slots[first]?.isVoid) next.order = next.order.slice(0, next.slots[first]?.orderLength);
  next.slots.forEach((slot, number) => {
    slot.mayDiffer = true;
    slot.isVoid ||= number >= first;
  });
  next.shown.retry_of = job.id;
  const { id } = node.accept(next, true);
  // R224
  if (!job.hasSucceeded) job.shown.retried_by = id;
  return { job_id: id, existing: false };
}

/** R153: only the latest try of an undo is retried, and only while the effect of its step is there and not needed. */
function slotOfUndo(node: Node, undo: JobRecord, attempt: string): Slot {
  const step = undo.undoes;
  const slot = step?.parent?.slots.find(({ job }) => job === step);
  const refuse = (why: string) => invalid(`${attempt}: ${why}`);
  if (step?.isUndone) throw refuse("its step is undone already, and an undo takes effect only once");
  if (!slot || !undo.failedToUndo)
    throw refuse("this undo has nothing to undo: its step had no effect, is still needed, or is gone");
  if (slot.undoRetry && slot.undoRetry !== undo)
    throw refuse(`this undo was retried as job ${slot.undoRetry.id}; retry that one`);
  if ([...node.live].some(({ slots, outcome }) => slots.includes(slot) && !outcome))
    throw refuse("a retry of its job has not ended");
  return slot;
}

/** Tells a new step of the job that it repeats. */
export function recall(step: JobRecord, { job }: Slot, isAfresh: boolean): void {
  step.earlier = isAfresh ? job.stepsLeftBehind() : job.earlier;
  if (!job.mustNotRunTwice || step.kind !== "job" || step.question) return;
  step.needsConsent = step.awaitsConsent = true;
  if (!job.isUndone && !job.function === !step.function) step.earlierEnd = job.hasSucceeded ? job.end : job.earlierEnd;
}

/** The same for a step that is new in the list of a program that has run before. */
export function recallEarlierRuns(step: JobRecord, count: number, earlier: EarlierSteps): void {
  const former = earlier.slots.find((slot) => slot.count === count && slot.job.name === step.name);
  if (former) recall(step, former, true);
  if (earlier.isComplete) return;
  step.earlier = { slots: step.earlier?.slots ?? [], isComplete: false };
  if (step.request.restart === "never" && step.kind === "job") step.needsConsent = step.awaitsConsent = true;
}

function numberOf(slots: Slot[], text: string): number {
  const steps = slots.flatMap(({ job: { name }, count }, number) =>
    count < 0 || name.startsWith(STOP) ? [] : { name, count, number },
  );
  if (!steps.length) throw invalid("retry a job: the job has no steps");
  const named = steps.filter(({ name, count }) => {
    const rest = text.startsWith(name) && /^\?*(?: #?(\d+))?$/.exec(text.slice(name.length));
    return rest && Number(rest[1] ?? 1) === count + 1;
  });
  const [found] = named.sort((one, other) => other.name.length - one.name.length);
  if (found) return found.number;
  const hint = `Its steps are ${steps.map(label).join(", ")}.`;
  throw new Refused(`retry a job: the job has not requested a step "${text}"`, "not_found", { hint });
}
