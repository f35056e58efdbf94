// A job of the cluster in memory, and what the API shows of it. Times are milliseconds on the cluster's clock.

import { Refused } from "../errors.js";
import { doneOf, type End } from "../steps/failures.js";
import type * as api from "../types.js";
import { RESULT_BYTES_MAX, randomHex, toBytes, toPayload, toText } from "../wire.js";
import type { Recording } from "./recording.js";

/** The codes of failures that have no exit code. */
export const CODES = { deadline_exceeded: 124, failed: 125, cancelled: 130 };

/** A step in the list of its job. If the step runs again, it gets a new slot in the same place. */
export interface Slot {
  job: JobRecord;
  /** -1 if no request can find it. */
  count: number;
  identity: Record<string, string>;
  fingerprint?: string;
  /** The last attempt that has requested it. */
  fence: number;
  /** The failed attempts of its requester at the first request. */
  failedAttempts: number;
  undo?: JobRecord;
  mayDiffer?: boolean;
  /** That of its job's order when it was first requested. */
  orderLength?: number;
  /** Whether a retry from a step repeats it. */
  isVoid?: boolean;
  /** Whether the function has acted on its failure (R149). */
  isKept?: boolean;
  /** Whether it may have followed from a failure that has since been repaired. */
  isReopened?: boolean;
  /** The latest retry of its undo (R153). */
  undoRetry?: JobRecord;
}

/** The steps of the last run of a program that starts from nothing. If there were others, any step may have run. */
export interface EarlierSteps {
  slots: Slot[];
  isComplete: boolean;
}

export class JobRecord {
  readonly id = `${randomHex(8)}-${randomHex(5)}`;
  question?: api.Question;
  slots: Slot[] = [];
  /** The order in which its program has seen its steps end (R106). */
  order = "";
  /** How many jobs had ended before it. Many end at the same time on the cluster's clock. */
  endNumber?: number;
  undoes?: JobRecord;
  /** Whether it is a clean-up step that waits for the end of its job. */
  isHeld = false;
  notBefore = 0;
  cacheKey?: string;
  uniqueKey?: string;
  progress: () => api.Progress | undefined = () => undefined;

  fence = 0;
  started = 0;
  /** Set while an attempt runs. */
  stop?: () => void;
  isTimedOut = false;
  awaited: JobRecord[] = [];
  awaitsAny = false;
  /** Failed attempts since its last new step (R43). */
  failures = 0;
  failedAttempts = 0;
  /** Whether its attempt is being ended to wait for a budget. */
  awaitsBudget = false;
  /** What its budget has counted, by the end of the period. */
  budgeted = new Map<number, bigint>();
  /** Its output, with one list for each attempt. */
  writes: Uint8Array[][] = [];

  /** The state in which it ends, after its steps have ended. */
  outcome?: "succeeded" | keyof typeof CODES;
  stops = 0;
  /** Set when it has ended. Only later attempts of its requester see that, so they all begin again. */
  endedFence?: number;
  reason?: string;
  /** What its last attempt has reported. */
  end?: End;
  /** How many steps its requester had when this step, or its earlier run, failed. */
  stepsAtFailure?: number;
  /** The numbers of the events that its steps have got. Its continuation has the same set. */
  received = new Set<number>();
  /** The event that this step has got. */
  eventNumber?: number;
  receipt?: api.ReceivedEvent;
  /** Set for a request to a model, which ends without an attempt. */
  answer?: Promise<object>;
  /** The job that has begun its steps: itself, or the first one that it retries or continues. */
  firstJob = this.id;
  /** The job that its spending has passed to. */
  retriedAs?: JobRecord;
  /** Kept failures run again, unless an attempt with at least this fence has requested them. */
  rerunsBefore = 0;
  /** The steps that its running attempt has not used. */
  unused = new Set<number>();
  /** Whether it replaces earlier jobs, and later ones replace it until it starts. */
  isDebounced = false;
  /** Further fields of its view. */
  readonly shown: Partial<api.JobView> = {};

  /** Set if it is a step with an undo that may finish its attempt, and is then cancelled. */
  finishesBy?: number;
  /** Whether it is undone however its job ends. */
  isUnwanted = false;
  isInterrupted = false;
  repeatsUnknown = false;
  /** The result of a function that has returned after it was stopped. */
  lateEnd?: End;
  isUndone = false;
  /** Its own and those of its steps, with what a person must know. */
  failedUndos: { id: string; words: string }[] = [];
  needsConsent = false;
  awaitsConsent = false;
  /** The result that it has if a person says that its work is done. */
  earlierEnd?: End;
  earlier?: EarlierSteps;
  /** Set in a replay. */
  recording?: Recording;

  constructor(
    readonly request: api.JobRequest,
    public since: number,
    readonly parent?: JobRecord,
    readonly kind: api.StepKind = "job",
  ) {}

  get function(): string | undefined {
    return this.request.function?.name;
  }

  get name(): string {
    return (
      this.request.name ??
      this.function ??
      (this.request.command?.[0] ?? this.request.image?.split("@")[0])?.replace(/.*\//, "") ??
      ""
    );
  }

  /** Its queue and key, if it has a key. A workspace is one key in all queues. */
  get key(): string | undefined {
    if (this.request.workspace) return JSON.stringify(["", this.request.workspace]);
    return this.request.key ? JSON.stringify([this.request.queue ?? "default", this.request.key]) : undefined;
  }

  /** Its input, unless that is large. */
  get stdin(): string {
    return toText(this.request.stdin ?? "");
  }

  /** Whether its input and result are JSON. */
  get hasValues(): boolean {
    return this.function !== undefined || this.kind === "local";
  }

  get isCleanUp(): boolean {
    return isCleanUp(this.kind);
  }

  get isSleep(): boolean {
    return this.question?.answers?.join() === "now";
  }

  /** Whether it is an open question, and neither a sleep nor a wait for an event. */
  get isAsked(): boolean {
    return !this.outcome && (this.awaitsConsent || Boolean(this.question && !this.isSleep && !this.question.event));
  }

  /** This job, and all below it that have no outcome. */
  get liveSteps(): JobRecord[] {
    return [this, ...this.slots.flatMap(({ job }) => (job.outcome || job.answer ? [] : job.liveSteps))];
  }

  get hasEnded(): boolean {
    return this.endedFence !== undefined;
  }

  get hasSucceeded(): boolean {
    return this.hasEnded && this.outcome === "succeeded";
  }

  get hasUsedItsOnlyRun(): boolean {
    return this.request.restart === "never" && this.fence > 0;
  }

  /** Whether a person must agree before it is repeated. A step that has asked stands for the one before it. */
  get mustNotRunTwice(): boolean {
    return (this.hasUsedItsOnlyRun || (this.needsConsent && !this.fence)) && !this.isCleanUp;
  }

  /** R62: `taken` if it has delivered its result, even too late, and `unknown` if it was interrupted. */
  get effect(): "taken" | "unknown" | undefined {
    if (this.hasSucceeded || this.lateEnd) return "taken";
    return this.isInterrupted || this.repeatsUnknown ? "unknown" : undefined;
  }

  /** R62: whether it is a local step with an undo whose code has begun, and whose end was not reported. */
  get isAnnounced(): boolean {
    return this.isHeld && this.kind === "local";
  }

  /** The step whose effect is still there, if this is its undo. */
  get failedToUndo(): JobRecord | undefined {
    return this.hasSucceeded || (this.parent && this.outcome === "cancelled") ? undefined : this.undoes;
  }

  /** What a job that repeats this one from nothing must know. */
  stepsLeftBehind(): EarlierSteps | undefined {
    return this.slots.length ? { slots: this.slots, isComplete: !this.earlier } : this.earlier;
  }

  /** The result or output, once it has succeeded. */
  get done(): api.Payload | undefined {
    return this.hasSucceeded && this.end ? doneOf(this.end) : undefined;
  }

  /** What the function that has requested it gets, or would get for that end. */
  output(end?: End): api.Tail | undefined {
    const done = end ? doneOf(end) : this.done;
    if (done === undefined) return undefined;
    const whole = toBytes(done);
    const omitted = this.hasValues
      ? 0
      : Math.max(whole.length - (this.request.output_tail_bytes ?? RESULT_BYTES_MAX), 0);
    return { bytes: toPayload(whole.subarray(omitted)), bytes_omitted: omitted };
  }

  view(): api.JobView {
    const { request, question, outcome, reason } = this;
    let failure: api.JobFailure | undefined;
    if (this.hasEnded && outcome && outcome !== "succeeded") {
      failure = (outcome === "failed" && this.end?.failure) || { type: outcome, message: reason, code: CODES[outcome] };
      let message = failure.message ?? "";
      for (const { id, words } of this.failedUndos) if (!message.includes(id)) message += `; ${words}, see job ${id}`;
      failure = { ...failure, message };
    }
    return {
      id: this.id,
      name: this.name,
      command: request.command ?? [],
      function: request.function,
      queue: request.queue ?? "default",
      labels: request.labels ?? {},
      priority: request.priority ?? 0,
      submitted_ms: this.since,
      step_of: this.parent?.id,
      steps: this.slots.length,
      progress: this.progress(),
      terms: { unique: Boolean(this.uniqueKey), context: request.context } as api.JobTerms,
      state: (this.hasEnded && outcome) || (this.stop ? "running" : "queued"),
      phase: this.isAsked ? "asked" : undefined,
      reason,
      attempts_total: Number(this.fence > 0),
      attempts: [],
      result: this.hasValues ? this.done : undefined,
      question: question && {
        answers: [],
        answered_by: [],
        ...question,
        answer: this.done && toText(this.done),
        details: request.stdin,
        received: this.receipt,
      },
      saved: this.end?.saved,
      failure,
      ...this.shown,
    };
  }
}

/** As `quorla job info` shows a step. */
export function label({ name, count }: { name: string; count: number }): string {
  return count ? `${name} ${count + 1}` : name;
}

export function isCleanUp(kind?: api.StepKind): boolean {
  return kind === "end" || kind === "failure" || kind === "undo";
}

/** The refusal of a request that only a real cluster can answer. */
export function unsupported(what: string): Refused {
  return new Refused(`a Cluster in memory can't ${what}`, "unsupported", { hint: "Use DevCluster." });
}
