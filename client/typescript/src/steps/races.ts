// `job.race` and `job.timeout`. `Order` makes their outcome the same in every attempt; here the losers are found.

import type { Runner } from "./runner.js";
import { scope } from "./scope.js";
import type { Step } from "./step.js";
import { awaitQuorlaTask, currentTask, type Fork, handled } from "./tasks.js";

/** The promise of a step, or a function that requests steps. Its signal aborts when it has lost. */
export type Racer<T = unknown> = Promise<T> | ((signal: AbortSignal) => T | Promise<T>);
export type Raced<R> = R extends Racer<infer T> ? Awaited<T> : never;

/** A function that takes part in a race. */
export class Branch {
  /** Its open steps, also those of the races within it. */
  readonly steps = new Set<Step>();
  readonly abort = new AbortController();
  /** It, and the branches around it. */
  readonly all: Branch[] = [this, ...(scope.getStore()?.branch?.all ?? [])];

  constructor(readonly forks: Fork[]) {}
}

const parts = new WeakMap<object, (Step | Branch)[]>();

/** Notes what must be cancelled if this promise loses a race. */
export function madeOf<T>(promise: Promise<T>, ...own: (Step | Branch | Promise<unknown>)[]): Promise<T> {
  parts.set(
    promise,
    own.flatMap((part) => (part instanceof Promise ? (parts.get(part) ?? []) : part)),
  );
  return promise;
}

/** What the function gets for a promise that is made of steps. */
export function given<T>(promise: Promise<T>, ...own: (Step | Promise<unknown>)[]): Promise<T> {
  return madeOf(handled(promise), ...own);
}

export function hasLost(branches: readonly Branch[]): boolean {
  return branches.some(({ abort }) => abort.signal.aborted);
}

export function checkRacers(method: string, racers: Racer[]): void {
  if (racers.length && racers.every((racer) => typeof racer === "function" || parts.has(racer))) return;
  throw new TypeError(
    `${method} takes the promises of steps, or functions. Pass other work as a function, so that its steps can be cancelled: () => work()`,
  );
}

/** The index and the result of the racer that ends first. */
export function race(runner: Runner, racers: Racer[]): Promise<[number, unknown]> {
  const { forks } = currentTask();
  const started = racers.map((racer, index) => {
    if (typeof racer !== "function") return racer;
    const branch = new Branch([...forks, { site: racers, index }]);
    return madeOf(
      scope.run({ ...scope.getStore(), branch }, () => awaitQuorlaTask(() => racer(branch.abort.signal))),
      branch,
    );
  });
  const decide = async (): Promise<[number, unknown]> => {
    const ended = (promise: Promise<unknown>, index: number) => Promise.allSettled([promise]).then(() => index);
    const index = await Promise.race(started.map(ended));
    const losers = started.flatMap((promise, at) => (at === index ? [] : (parts.get(promise) ?? [])));
    const steps = losers.flatMap((part) => (part instanceof Branch ? [...part.steps] : part));
    for (const part of losers) if (part instanceof Branch) part.abort.abort();
    await runner.cancel(steps);
    return [index, await started[index]];
  };
  return given(decide(), ...started);
}
