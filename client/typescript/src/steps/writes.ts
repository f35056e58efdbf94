// Sends the output that a function writes, for the clients that follow its job. An echoed step can outlive the
// function.

import { Changes } from "../time.js";
import type { CallWrite } from "../types.js";
import { concat, toPayload } from "../wire.js";

const WRITE_BYTES_MAX = 128 * 1024;
/** Beyond this many unsent bytes, writing waits. Up to twice as many are kept, to be written again after a restart. */
const PENDING_BYTES_MAX = 1 << 20;

/** False if the node takes no more. */
export type Send = (write: Omit<CallWrite, "job" | "fence">) => Promise<boolean>;

/** By the object of its job, for a chat. Unlike `job.write`, it also writes while the function repeats itself. */
export const outputs = new WeakMap<object, Writes>();

export class Writes {
  #changes = new Changes();
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #kept: { data: Uint8Array; step?: string }[] = [];
  #keptBytes = 0;
  #restarts = false;
  #holds = 0;
  #state: "unused" | "begun" | "announced" | "over" = "unused";
  #isClosed = false;

  constructor(private send: Send) {}

  /** Resolves when there is room for more. `step` is the echoed step that has written it. */
  async write(data: Uint8Array, step?: string): Promise<void> {
    if (this.#state === "over") return;
    this.#pending.push(data);
    this.#pendingBytes += data.length;
    this.#kept.push({ data, step });
    this.#keptBytes += data.length;
    while (this.#keptBytes > 2 * PENDING_BYTES_MAX) this.#keptBytes -= this.#kept.shift()?.data.length ?? 0;
    this.#changed();
    await this.#until(() => this.#pendingBytes <= PENDING_BYTES_MAX);
  }

  /** Discards what a step has written. Followers discard everything, so the rest is sent again. */
  restart(step: string): void {
    this.#kept = this.#kept.filter((part) => part.step !== step);
    this.#pending = this.#kept.map(({ data }) => data);
    this.#pendingBytes = this.#keptBytes = concat(this.#pending).length;
    this.#restarts = true;
    this.#changed();
  }

  /** Keeps the output open during this work, even if the function ends. */
  async hold(work: () => Promise<void>): Promise<void> {
    this.#holds++;
    this.#changed();
    await work().finally(() => {
      this.#holds--;
      this.#changed();
    });
  }

  /** The node must know of the output before the attempt ends. */
  announced(): Promise<void> {
    return this.#until(() => this.#state !== "begun");
  }

  close(): Promise<void> {
    this.#isClosed = true;
    if (this.#state === "unused") this.#state = "over";
    this.#changed();
    return this.#until(() => this.#state === "announced" && this.#holds);
  }

  #until(holds: () => unknown): Promise<void> {
    return this.#changes.until(() => holds() || this.#state === "over");
  }

  #changed(): void {
    if (this.#state === "unused") {
      this.#state = "begun";
      void this.#run();
    }
    this.#changes.notify();
  }

  async #run(): Promise<void> {
    const isComplete = () => this.#isClosed && !this.#holds;
    for (let from = 0; this.#state !== "over";) {
      const all = this.#pending.length === 1 ? (this.#pending[0] as Uint8Array) : concat(this.#pending);
      const data = all.subarray(0, WRITE_BYTES_MAX);
      this.#pending = [all.subarray(data.length)];
      this.#pendingBytes -= data.length;
      const ends = isComplete() && !this.#pendingBytes;
      const restarts = this.#restarts && data.length > 0;
      if (restarts) this.#restarts = false;
      this.#state = (await this.send({ from, bytes: toPayload(data), ends, restarts })) && !ends ? "announced" : "over";
      from += data.length;
      this.#changes.notify();
      await this.#until(() => this.#pendingBytes || isComplete());
    }
  }
}
