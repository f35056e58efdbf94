// The timers that a function's own code has set with `setTimeout`.
//
// One that fires while steps are open can decide a race, so `Order` says when it fires. Intervals, timers without a
// reference, and those of the library, of the code in a `job.step` and of the rest of the program are left alone.

import { AsyncResource, createHook } from "node:async_hooks";
import { scope } from "./scope.js";

const FORGOTTEN_MIN = 64;

/** What Node keeps of a timer. There is no public way to see timers or to hold one back. */
interface NodeTimer {
  hasRef(): boolean;
  unref(): void;
  _onTimeout?: ((...given: unknown[]) => void) | null;
  _timerArgs?: unknown[];
  _idleTimeout: number;
  _repeat: unknown;
}

/** A timer that has not fired. */
export interface Timer {
  delayMs: number;
  /** On the clock of `performance`. */
  dueMs: number;
  /** The end that the function had seen last when it set the timer, and how many others it had set since. */
  name: string;
  handle: NodeTimer;
  /** Whether its time has really passed. */
  isDue?: boolean;
  run(): void;
}

const known = new WeakSet<object>();
const hook = process.versions.bun
  ? undefined
  : createHook({
      init(_id, type, _trigger, resource) {
        const within = type === "Timeout" ? scope.getStore() : undefined;
        if (within && !within.isLibrary) within.timers?.add(resource as NodeTimer);
      },
    });

/** The timers of one attempt. `due` is called in place of their callbacks. */
export class Timers {
  after = "";
  #count = 0;
  #isClosed = false;
  #set = new Set<Timer>();
  #forgetAt = FORGOTTEN_MIN;

  constructor(private due: (timer: Timer) => void) {
    hook?.enable();
  }

  /** The function has seen the end of this step. */
  follow(step: string): void {
    this.after = step;
    this.#count = 0;
  }

  add(handle: NodeTimer): void {
    const callback = handle._onTimeout;
    if (typeof callback !== "function" || handle._repeat || !handle.hasRef() || known.has(handle)) return;
    known.add(handle);
    if (this.#isClosed) handle.unref();
    const [within = {}, given = []] = [scope.getStore(), handle._timerArgs];
    const bound = AsyncResource.bind(() => callback.apply(handle, given));
    const run = () => {
      try {
        bound();
      } catch (error) {
        within.crash?.(error);
      }
    };
    const delayMs = Math.round(handle._idleTimeout);
    const timer: Timer = {
      delayMs,
      dueMs: performance.now() + delayMs,
      name: `${this.after}.${this.#count++}`,
      handle,
      run,
    };
    handle._onTimeout = () => {
      // A timer that is refreshed fires again, as usual.
      if (handle._onTimeout) handle._onTimeout = callback;
      timer.isDue = true;
      if (handle.hasRef()) return this.due(timer);
      this.#set.delete(timer);
      run();
    };
    if (this.#set.add(timer).size > this.#forgetAt) this.#forgetAt = Math.max(2 * this.pending().length, FORGOTTEN_MIN);
  }

  isPending(timer: Timer): boolean {
    return this.#set.has(timer) && timer.handle._onTimeout !== null;
  }

  /** Those that will fire, the oldest first. */
  pending(): Timer[] {
    for (const timer of this.#set) if (!this.isPending(timer)) this.#set.delete(timer);
    return [...this.#set].filter(({ handle }) => handle.hasRef());
  }

  /** The attempt is over. What is left of it may wait for ever, so its timers must not keep the process running. */
  close(): void {
    this.#isClosed = true;
    for (const { handle } of this.pending()) handle.unref();
  }

  /** Runs its callback. */
  fire(timer: Timer): void {
    if (!this.isPending(timer)) return;
    this.#set.delete(timer);
    if (!timer.isDue) clearTimeout(timer.handle as unknown as NodeJS.Timeout);
    timer.run();
  }
}
