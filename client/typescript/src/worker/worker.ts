// A worker: a program that runs functions for a cluster.

import { hostname } from "node:os";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type Duration, toMs } from "../amounts.js";
import { Client } from "../client.js";
import { log } from "../errors.js";
import { type Abortable, HttpLink } from "../link.js";
import type { Remote } from "../options.js";
import { capture } from "../steps/scope.js";
import { withParent } from "../traces.js";
import {
  addOffer,
  type CallMiddleware,
  type FunctionOptions,
  findOffer,
  type Handler,
  type Offer,
  offerOf,
} from "./offer.js";
import { Session } from "./session.js";

/** The part of a job's grace period that is kept for giving up unfinished calls. */
const LAST_REPORTS_MS = 2000;
const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;

type Memory = Record<string, unknown>;

export interface WorkerOptions {
  /** Default: `Client.fromEnv()`, when the worker starts. */
  client?: Client;
  /** Calls at once: 4 by default, up to 160. */
  slots?: number;
  name?: string;
  /** Its labels, which the constraints of calls are matched against. */
  labels?: Record<string, string>;
}
interface Serving extends WorkerOptions, Abortable {
  /**
   * How long running calls may take to finish at shutdown. Default: 30 seconds, or the grace period of the job that
   * runs this program.
   */
  drain?: Duration;
}

export class Worker {
  /** By name. Of several versions, all but the last are under `name@version`. */
  readonly offers = new Map<string, Offer>();
  #middleware: CallMiddleware[] = [(_, job, next) => withParent(job.traceparent ?? "", next)];
  #sessions = new Set<Session>();

  constructor(private options: WorkerOptions = {}) {}

  /**
   * Offers a function. Pass the returned value to `call`, which then knows its types and version. Of several versions
   * of one name, offer the newest last: new calls that name no version get that one.
   */
  function<V, R, S = Memory>(name: string, handler: Handler<V, R, S>): Remote<V, Awaited<R>>;
  function<I, V, R, S = Memory>(
    name: string,
    options: Omit<FunctionOptions, "input"> & { input: StandardSchemaV1<I, V> },
    handler: Handler<NoInfer<V>, R, S>,
  ): Remote<I, Awaited<R>>;
  function<V, R, S = Memory>(
    name: string,
    options: FunctionOptions & { input?: undefined },
    handler: Handler<V, R, S>,
  ): Remote<V, Awaited<R>>;
  function(name: string, second: FunctionOptions | Handler, third?: Handler): Remote {
    const [options, handler] = typeof second === "function" ? [{}, second] : [second, third];
    if (typeof name !== "string" || typeof handler !== "function")
      throw new TypeError("worker.function takes a name, optional options, and a function");
    const known = findOffer(this.offers, name, options.version);
    if (known && known.described.version === options.version)
      throw new TypeError(`the function ${name} is offered twice: give each a version of its own`);
    if (this.#sessions.size) throw new TypeError(`offer the function ${name} before the worker runs`);
    addOffer(this.offers, { ...offerOf(name, options, handler), middleware: this.#middleware });
    return { name, version: options.version };
  }

  /**
   * Adds code that runs around each attempt of each function. It must await `next`, which runs the function, and rejects
   * with its error. The first one is the outermost.
   */
  middleware(middleware: CallMiddleware): void {
    this.#middleware.push(middleware);
  }

  /** Works until SIGTERM, SIGINT, SIGHUP or `stop`. A second signal ends the program at once. */
  async run(options?: Serving): Promise<void> {
    const stop = () => {
      for (const signal of SIGNALS) process.off(signal, stop);
      this.stop();
    };
    for (const signal of SIGNALS) process.on(signal, stop);
    await this.serve(options).finally(stop);
  }

  /** Like `run`, but leaves the signals of the process alone. Throws if the cluster refuses the worker. */
  async serve(options: Serving = {}): Promise<void> {
    const {
      client = Client.fromEnv(),
      name = `${hostname()}-${process.pid}`,
      slots = 4,
      labels = {},
      drain,
      signal,
    } = { ...this.options, ...options };
    if (!(client.link instanceof HttpLink))
      throw new TypeError("a cluster in memory runs the functions itself: pass the worker to it");
    if (signal?.aborted) return;
    if (!this.offers.size) log.warn(`the worker ${name} offers no function`);
    const link = new HttpLink(client.link.options);
    const session = new Session(link, { name, slots, labels }, this.offers);
    const stop = () => session.stop();
    capture();
    this.#sessions.add(session);
    signal?.addEventListener("abort", stop);
    try {
      await session.run(drainMs(drain));
    } finally {
      signal?.removeEventListener("abort", stop);
      this.#sessions.delete(session);
      link.close();
    }
  }

  /** Lets `run` end after the running calls. */
  stop(): void {
    for (const session of this.#sessions) session.stop();
  }
}

function drainMs(asked?: Duration): number {
  const grace = Number.parseInt(process.env.QUORLA_KILL_GRACE_MS ?? "", 10);
  if (Number.isNaN(grace)) return toMs(asked ?? "30s");
  if (toMs(asked ?? 0) > grace)
    log.warn(`drain is ${asked}, but this job is killed after ${grace} ms: raise its --kill-grace`);
  return Math.min(toMs(asked ?? grace), Math.max(grace - LAST_REPORTS_MS, grace / 2));
}
