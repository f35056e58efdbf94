// One request of a function for a step, while it is open.

import type { NewJob } from "../files/large.js";
import type * as api from "../types.js";
import { exceeds } from "../wire.js";
import type { Wait } from "./order.js";
import { digest, type StepPosition } from "./replay.js";
import type { Parking } from "./waiting.js";

/** The names of stops begin with this. The cluster adds them to a job's steps (R147). */
export const STOP = "quorla: ";
/** Those of the steps that publish an event begin with this. */
export const PUBLISH = "publish ";
/** Of a longer input of a local step, only a digest is recorded. */
const LOCAL_INPUT_BYTES_MAX = 16 * 1024;

export type Post = <T>(what: string, body: object) => Promise<T>;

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
  hasFailed?: boolean;
  /** Whether the function continues as soon as it is requested. */
  isBackground?: boolean;
  /** Whether the function uses a failure as the result. */
  keepsFailure?: boolean;
  /** Set for a request to a model, or for the rest of its stream. It is the same in all tries of the request. */
  modelCall?: string;
  /** Whether it is the rest of a stream, and so starts nothing. */
  isRest?: boolean;
  /** Set until it has ended: stops waiting for it. */
  lose?(): void;
}

export function localInput(text: string): string {
  return exceeds(text, LOCAL_INPUT_BYTES_MAX) ? JSON.stringify({ digest: digest(text) }) : text;
}

/** The question of a sleep or a timeout. */
export function timerQuestion(within_ms: number): api.Question {
  return { answers: ["now"], otherwise: "now", answered_by: [], within_ms };
}

/** Sleeps, timeouts and clean-up steps are no effects. */
export function isEffect({ when, question }: Terms): boolean {
  return !when && question?.answers?.join() !== "now";
}

/** Whether the answer to a request is about a stop, and not about the step's own job. */
export function isStop({ job }: api.StepRun): boolean {
  return job.name.startsWith(STOP);
}
