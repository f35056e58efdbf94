// Which call and which `job.step` the running code belongs to, and what that call has printed.

import { AsyncLocalStorage } from "node:async_hooks";
import { format } from "node:util";
import { concat, toBytes, toText } from "../wire.js";
import type { Branch } from "./races.js";
import type { Timers } from "./timers.js";

const PRINTED_BYTES_MAX = 16 * 1024;
const LEVELS = ["debug", "log", "info", "warn", "error"] as const;

export const scope = new AsyncLocalStorage<{
  printed?: Printed;
  step?: string;
  /** Stands for the name and the count of that step. */
  enclosing?: string;
  /** If that step runs afresh: the job that it replaces. */
  voided?: string;
  traceparent?: string;
  timers?: Timers;
  /** Whether this code runs for the function, but is not its own. */
  isLibrary?: boolean;
  /** The function of a `job.race` or `job.timeout` that this code runs in. */
  branch?: Branch;
  /** Fails the call with an error that no code has caught. */
  crash?: (error: unknown) => void;
}>();

/** A step was requested within `job.step`. */
export class StepWithinStep extends TypeError {}

export function asLibrary<T>(work: () => T): T {
  return scope.run({ ...scope.getStore(), isLibrary: true }, work);
}

/** The end of what one call has printed. */
export class Printed {
  #end: Uint8Array = new Uint8Array();
  #bytes = 0;

  add(bytes: Uint8Array): void {
    this.#bytes += bytes.length;
    this.#end = concat([this.#end, bytes.subarray(-PRINTED_BYTES_MAX)]).subarray(-PRINTED_BYTES_MAX);
  }

  told(): { text: string; bytes_omitted: number } | undefined {
    if (!this.#bytes) return undefined;
    // The first character may have been cut.
    const start = this.#bytes > this.#end.length ? this.#end.subarray(0, 4).findIndex((byte) => byte >> 6 !== 2) : 0;
    const end = this.#end.subarray(Math.max(start, 0));
    // A replacement character has three bytes, and could take the text over its limit.
    return { text: toText(end).replaceAll("\ufffd", "?"), bytes_omitted: this.#bytes - end.length };
  }
}

let isCapturing = false;

/** From now on, what calls print is kept. It is passed on as before. */
export function capture(): void {
  for (const stream of isCapturing ? [] : [process.stdout, process.stderr]) {
    const write = stream.write;
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      scope.getStore()?.printed?.add(toBytes(chunk));
      return Reflect.apply(write, stream, [chunk, ...rest]);
    };
  }
  // Bun's console does not write to these streams.
  for (const level of isCapturing || !process.versions.bun ? [] : LEVELS) {
    const print = console[level];
    console[level] = (...parts: unknown[]) => {
      scope.getStore()?.printed?.add(toBytes(`${format(...parts)}\n`));
      Reflect.apply(print, console, parts);
    };
  }
  isCapturing = true;
}
