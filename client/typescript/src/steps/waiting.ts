// Decides when a function gives up its slot: as soon as all of its open steps must wait. They become one request.

import { setImmediate as turn } from "node:timers/promises";
import { Changes, never } from "../time.js";
import { asLibrary } from "./scope.js";

/** Steps that a job waits for at a time. */
export const AWAITED_MAX = 256;
/** After this time, a step that must wait is watched from here, because others keep the function running. */
const WATCH_AFTER_MS = 250;

/** What is known of a step beside its job. */
export interface Parking {
  /** The steps of a group are of use only together. */
  group?: object;
  /** Whether it is the timer of a `job.timeout`, for which alone a function does not give up its slot. */
  isDeadline?: boolean;
  /** Set while it is parked: ends that. */
  unpark?(): void;
}
interface Parked extends Parking {
  step: string;
  resolve(): void;
  reject(error: unknown): void;
}
interface Cluster {
  /** True if the job now waits. */
  suspend(steps: string[], any: boolean): Promise<boolean>;
  watch(step: string, signal: AbortSignal): Promise<unknown>;
}

export class Waiting {
  readonly changes = new Changes();
  /** Whether steps no longer start or settle. */
  isOver = false;
  /** Steps and transfers that are under way. */
  open = 0;
  #parked = new Set<Parked>();
  #besides = 0;
  #activity = 0;
  #isConsidering = false;
  #isAsking = false;

  constructor(private cluster: Cluster) {}

  /** The number of open steps and transfers that make progress. */
  get active(): number {
    return this.open - this.#parked.size;
  }

  async during<T>(work: () => Promise<T>): Promise<T> {
    this.open++;
    this.#changed();
    try {
      return await asLibrary(work);
    } finally {
      this.open--;
      this.#changed();
    }
  }

  /** Keeps the slot during work that is no step, and that the function does not await. */
  async besides(work: () => Promise<void>): Promise<void> {
    this.#besides++;
    try {
      await work();
    } finally {
      this.#besides--;
      this.#changed();
    }
  }

  /** R96: settles only if the function continues. A throw could be swallowed by its `catch`. */
  async decided(): Promise<void> {
    while (this.#isAsking) await this.changes.next();
    if (this.isOver) await never();
  }

  /** Returns when all branches have come as far as they can without IO. */
  async quiet(): Promise<void> {
    for (let seen = -1; seen !== this.#activity;) {
      seen = this.#activity;
      await turn();
      await turn();
    }
  }

  /** Returns when it is worth asking for the step again. */
  async park(step: string, parking: Parking): Promise<void> {
    const watching = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve, reject) => {
      const parked = { step, group: parking.group, isDeadline: parking.isDeadline, resolve, reject };
      const ended = () => {
        this.#parked.delete(parked);
        resolve();
      };
      parking.unpark = ended;
      // If watching fails, the step is requested again when the others are done.
      const watch = () => this.cluster.watch(step, watching.signal).then(ended, () => {});
      if (this.#parked.add(parked).size <= AWAITED_MAX) timer = setTimeout(watch, WATCH_AFTER_MS);
      this.#changed();
    }).finally(() => {
      clearTimeout(timer);
      watching.abort();
    });
  }

  close(): void {
    this.isOver = true;
    this.#wake();
  }

  #wake(): void {
    for (const parked of this.#parked) parked.resolve();
    this.#parked.clear();
    this.#changed();
  }

  #isStalled(): boolean {
    if (this.active || this.#besides || this.isOver) return false;
    for (const { isDeadline } of this.#parked) if (!isDeadline) return true;
    return false;
  }

  #changed(): void {
    this.#activity++;
    this.changes.notify();
    if (this.#isStalled() && !this.#isConsidering) void asLibrary(() => this.#consider());
  }

  async #consider(): Promise<void> {
    this.#isConsidering = true;
    await this.quiet();
    if (this.#isStalled()) {
      const all = [...this.#parked];
      const groups = new Map(all.map((parked) => [parked.group ?? parked, parked]));
      const steps = new Set((groups.size > 1 ? [...groups.values()] : all).map(({ step }) => step));
      this.#isAsking = true;
      try {
        if (await this.cluster.suspend([...steps].slice(0, AWAITED_MAX), groups.size > 1)) this.isOver = true;
      } catch (error) {
        for (const parked of all) parked.reject(error);
      }
      this.#isAsking = false;
      this.#wake();
    }
    this.#isConsidering = false;
  }
}
