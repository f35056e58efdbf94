// A worker: a program that runs functions for a cluster.

import { hostname } from "node:os";
import { isMainThread } from "node:worker_threads";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type Duration, type Size, toMs, toSize } from "../amounts.js";
import { Client } from "../client.js";
import { log } from "../errors.js";
import { type Abortable, HttpLink } from "../link.js";
import type { Remote } from "../options.js";
import { reportErrors } from "../sentry.js";
import { capture } from "../steps/scope.js";
import { withParent } from "../traces.js";
import { end, replacementOf, runAsChild, say, takeChildRole } from "./child.js";
import {
  addOffer,
  type CallMiddleware,
  findOffer,
  type Handler,
  type Offer,
  type OfferOptions,
  offerOf,
} from "./offer.js";
import { Session } from "./session.js";
import { Supervisor } from "./supervisor.js";

/** The part of a job's grace period that is kept for giving up unfinished calls. */
const LAST_REPORTS_MS = 2000;
const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
const HUNG_EXIT_CODE = 75;
/** For the code after `run`, if a call that has outlived the worker keeps the program from ending. */
const CLEAN_UP_MS = 5000;

/** Whether the worker is a part of a program, all of a program, or one of its several processes. */
type Role = "part" | "program" | "supervisor" | "child";

type Memory = Record<string, unknown>;

export interface WorkerOptions {
  /** Default: `Client.fromEnv()`, when the worker starts. */
  client?: Client;
  /** Calls at once in each process: 4 by default, up to 160. */
  slots?: number;
  name?: string;
  /** Its labels, which the constraints of calls are matched against. */
  labels?: Record<string, string>;
  /**
   * `run` starts the program this many times, and replaces a process that dies, or whose call outlives its grace period.
   * Default: calls run in this process, and such a call ends the program with code 75, after the other calls.
   */
  processes?: number;
  /** With `processes`: one whose resident memory exceeds this finishes its calls, and is replaced. */
  memoryMax?: Size;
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
  #middleware: CallMiddleware[] = [(_, job, next) => withParent(job.traceparent ?? "", next), reportErrors];
  #sessions = new Set<Session | Supervisor>();
  #isChild = false;

  constructor(private options: WorkerOptions = {}) {}

  /**
   * Offers a function. Pass the returned value to `call`, which then knows its types and version. Of several versions
   * of one name, offer the newest last: new calls that name no version get that one.
   */
  function<V, R, S = Memory>(name: string, handler: Handler<V, R, S>): Remote<V, Awaited<R>>;
  function<I, V, R, S = Memory>(
    name: string,
    options: Omit<OfferOptions, "input"> & { input: StandardSchemaV1<I, V> },
    handler: Handler<NoInfer<V>, R, S>,
  ): Remote<I, Awaited<R>>;
  function<V, R, S = Memory>(
    name: string,
    options: OfferOptions & { input?: undefined },
    handler: Handler<V, R, S>,
  ): Remote<V, Awaited<R>>;
  function(name: string, second: OfferOptions | Handler, third?: Handler): Remote {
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
  async run(options: Serving = {}): Promise<void> {
    const { processes } = { ...this.options, ...options };
    if (processes !== undefined && !(Number.isInteger(processes) && processes >= 0))
      throw new TypeError(`processes is ${processes}, and must be a whole number from 0 on`);
    const role = !isProgram() ? "part" : !processes ? "program" : takeChildRole() ? "child" : "supervisor";
    const forget = () => {
      for (const signal of SIGNALS) process.off(signal, stop);
    };
    const stop = () => {
      // Ctrl-C reaches a child twice: from the terminal, and from its supervisor.
      if (role !== "child") forget();
      this.#stopHere();
    };
    for (const signal of SIGNALS) process.on(signal, stop);
    this.#isChild = role === "child";
    await this.#serve(options, role).finally(() => {
      forget();
      this.#stopHere();
    });
  }

  /**
   * Like `run`, for a program that has other work: it leaves the signals of the process alone, never ends it, and starts
   * no other. So a hung call keeps its slot. Throws if the cluster refuses the worker.
   */
  serve(options: Serving = {}): Promise<void> {
    return this.#serve(options, "part");
  }

  /** Lets `run` end after the running calls, in all of its processes. */
  stop(): void {
    if (this.#isChild) void say({ stops: true });
    this.#stopHere();
  }

  #stopHere(): void {
    for (const session of this.#sessions) session.stop();
  }

  async #serve(options: Serving, role: Role): Promise<void> {
    const given = { ...this.options, ...options };
    if (given.memoryMax !== undefined && !given.processes) throw new TypeError("memoryMax needs the option processes");
    if (given.processes && role === "part")
      throw new TypeError(
        "processes needs `run` in the main thread of a program. In a test, pass the worker to a cluster of quorla/testing",
      );
    const { client = Client.fromEnv(), slots = 4, labels = {}, processes = 0, drain, signal } = given;
    const name = given.name && role !== "child" ? given.name : `${given.name ?? hostname()}-${process.pid}`;
    if (!(client.link instanceof HttpLink))
      throw new TypeError("a cluster in memory runs the functions itself: pass the worker to it");
    if (signal?.aborted) return;
    if (!this.offers.size) log.warn(`the worker ${name} offers no function`);
    const memoryMax = given.memoryMax === undefined ? undefined : toSize(given.memoryMax);
    const link = new HttpLink(client.link.options);
    const replacement = role === "child" ? replacementOf(memoryMax) : role === "program" ? "exit" : undefined;
    const session =
      role === "supervisor"
        ? new Supervisor(link, processes)
        : new Session(link, { name, slots, labels }, this.offers, replacement);
    const stop = () => (role === "child" ? this.stop() : session.stop());
    capture();
    this.#sessions.add(session);
    signal?.addEventListener("abort", stop);
    try {
      await (role === "child" && session instanceof Session
        ? runAsChild(session, drainMs(drain))
        : session.run(drainMs(drain)));
    } finally {
      signal?.removeEventListener("abort", stop);
      this.#sessions.delete(session);
      link.close();
      if (role === "program" && session instanceof Session && session.hasCalls)
        setTimeout(() => process.exit(), CLEAN_UP_MS).unref();
    }
    if (!(role === "program" && session instanceof Session && session.isRetired)) return;
    if (session.hasCalls) await end(HUNG_EXIT_CODE);
    log.warn(`the hung calls of the worker ${name} have returned, so it takes calls again`);
    await this.#serve(options, role);
  }
}

/** False in a thread, a shell or a test. */
function isProgram(): boolean {
  const { NODE_TEST_CONTEXT, NODE_ENV } = process.env;
  return isMainThread && Boolean(process.argv[1]) && !NODE_TEST_CONTEXT && NODE_ENV !== "test";
}

function drainMs(asked?: Duration): number {
  const grace = Number.parseInt(process.env.QUORLA_KILL_GRACE_MS ?? "", 10);
  if (Number.isNaN(grace)) return toMs(asked ?? "30s");
  if (toMs(asked ?? 0) > grace)
    log.warn(`drain is ${asked}, but this job is killed after ${grace} ms: raise its --kill-grace`);
  return Math.min(toMs(asked ?? grace), Math.max(grace - LAST_REPORTS_MS, grace / 2));
}
