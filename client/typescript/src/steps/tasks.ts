// Tells the parallel tasks of a function apart: the branches of `Promise.all`, of its relatives, and of `job.race`.
//
// JavaScript has no objects for them, but V8's stack traces show which branch awaits the running code. Without these
// traces, as in Bun, only the functions of `job.race` are known.

import { scope } from "./scope.js";

const FRAMES_MAX = 128;
const BRANCH = /async Promise\.\w+ \(index (\d+)\)/;

/** One branch. `site` is the place that awaits all of them. */
export interface Fork {
  site: unknown;
  index: number;
}

/** The running code's place in its function. */
export interface Task {
  /** The outermost first. */
  forks: Fork[];
  /** Whether the function does not await it in a way that shows, so that it may be any task. */
  isDetached: boolean;
}

/** Runs a function of a job, or of a race. Its frame shows where the stack of a task ends. */
export async function awaitQuorlaTask<T>(work: () => T): Promise<Awaited<T>> {
  return await work();
}

/** Code that has not awaited anything yet counts as the task that has called it. */
export function currentTask(): Task {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES_MAX;
  const frames = String(new Error().stack).split("\n");
  Error.stackTraceLimit = limit;
  const root = frames.findIndex((frame) => frame.includes(awaitQuorlaTask.name));
  const forks = frames.slice(0, root < 0 ? undefined : root).flatMap((frame, at) => {
    const index = BRANCH.exec(frame)?.[1];
    return index ? { site: frames[at + 1], index: Number(index) } : [];
  });
  const outer = scope.getStore()?.branch?.forks ?? [];
  return { forks: [...outer, ...forks.reverse()], isDetached: root < 0 && !process.versions.bun };
}

/** True only if it is certain that they run beside each other, and neither awaits the other. */
export function areSiblings(one: Task, other: Task): boolean {
  if (one.isDetached || other.isDetached) return false;
  for (const [depth, fork] of one.forks.entries()) {
    const beside = other.forks[depth];
    if (!beside || beside.site !== fork.site) return false;
    if (beside.index !== fork.index) return true;
  }
  return false;
}

/**
 * A step may fail before the function awaits it. Node must not end the worker for that. The handler is added only then,
 * because a stack trace ends at a promise that has two.
 */
export function handled<T>(promise: Promise<T>): Promise<T> {
  const given: Promise<T> = promise.catch((error) => {
    given.catch(() => {});
    throw error;
  });
  return given;
}
