// Keeps a number of child processes of this program running, each of them a whole worker with its own registration.
//
// Calls never pass through here. It does what a child can't do for itself: it kills one that is blocked while a call has
// outlived its grace period, and reports hung calls once their process is gone, so that no next attempt runs beside them.

import { type ChildProcess, spawn } from "node:child_process";
import { log, Refused } from "../errors.js";
import type { HttpLink } from "../link.js";
import { Changes } from "../time.js";
import { Missed } from "../tries.js";
import type { WorkPage } from "../types.js";
import { CHILD_VARIABLE, type Said } from "./child.js";
import { now } from "./clock.js";
import { givingUp, type Held, HUNG_LIMITS, type LastRequest } from "./hung.js";

const LOOK_MS = 250;
/** After this time, the death of a process is no longer one of a series. */
const STEADY_MS = 10_000;
const PAUSE_MS_MAX = 5000;
/** With those that finish their last calls, there are at most this many times the wanted processes. */
const PROCESSES_FACTOR_MAX = 5;
/** A process that was told to stop is killed this long after the drain time. */
const LAST_GRACE_MS = 15_000;

/** The program may change these before it runs its worker. */
const START = { cwd: process.cwd(), env: { ...process.env }, words: [...process.execArgv, ...process.argv.slice(1)] };

interface Child {
  process: ChildProcess;
  since: number;
  heard: number;
  calls: Held[];
  /** By fence, the end of the grace period for the orders to stop that the blocked process has not read. */
  overdue: Map<string, number>;
  isChecked?: boolean;
  retires?: boolean;
  /** Whether its calls are to be given up when it has ended. Those of a crash count as lost instead. */
  leavesCalls?: boolean;
}

export class Supervisor {
  #children = new Set<Child>();
  #changes = new Changes();
  #deaths = 0;
  #startAt = 0;
  #killAt?: number;
  #hasStartedOne = false;
  #failure?: Error;

  constructor(
    private link: HttpLink,
    private wanted: number,
  ) {}

  /** Returns when it was stopped or has failed, and all of its processes have ended. */
  async run(drainMs: number): Promise<void> {
    const look = () => {
      if (!this.#isEnding) this.#startMissing();
      for (const child of this.#children) {
        if (this.#killAt !== undefined && now() >= this.#killAt + drainMs) child.process.kill("SIGKILL");
        else if (!child.isChecked && now() - child.heard >= HUNG_LIMITS.blockedMsMin) void this.#killIfHung(child);
      }
    };
    const timer = setInterval(look, LOOK_MS);
    look();
    await this.#changes.until(() => this.#isEnding && !this.#children.size);
    clearInterval(timer);
    if (this.#failure) throw this.#failure;
  }

  stop(): void {
    if (this.#killAt !== undefined) return;
    this.#killAt = now() + LAST_GRACE_MS;
    for (const child of this.#children) child.process.kill("SIGTERM");
    this.#changes.notify();
  }

  get #isEnding(): boolean {
    return this.#killAt !== undefined || this.#failure !== undefined;
  }

  #startMissing(): void {
    const working = [...this.#children].filter((child) => !child.retires).length;
    const room = this.wanted * PROCESSES_FACTOR_MAX - this.#children.size;
    for (let missing = Math.min(this.wanted - working, room); missing > 0 && now() >= this.#startAt; missing--) {
      const started = spawn(process.execPath, START.words, {
        cwd: START.cwd,
        env: { ...START.env, [CHILD_VARIABLE]: "1" },
        stdio: ["inherit", "inherit", "inherit", "ipc"],
      });
      const child: Child = { process: started, since: now(), heard: now(), calls: [], overdue: new Map() };
      this.#children.add(child);
      started.on("message", (message) => this.#hear(child, Object(message).quorla ?? {}));
      started.on("error", (error) => log.warn(`a process of the worker: ${error.message}`));
      started.on(
        "close",
        (code, signal) => void this.#ended(child, signal ? `by ${signal}` : `with exit code ${code}`),
      );
    }
  }

  #hear(child: Child, { calls, retires, leavesCalls, stops, fails }: Said): void {
    if (calls) {
      this.#hasStartedOne = true;
      child.calls = calls;
      child.heard = now();
      child.overdue.clear();
    }
    child.retires ||= retires;
    child.leavesCalls ||= leavesCalls;
    if (stops) this.stop();
    if (fails) this.#fail(Object.assign(new Refused("", fails.code, fails.problem), { message: fails.message }));
  }

  /** The other processes finish their calls, as a single one would. */
  #fail(failure: Error): void {
    this.#failure ??= failure;
    for (const child of this.#children) if (child.process.connected) child.process.send({ quorla: "retire" }, () => {});
  }

  async #ended(child: Child, how: string): Promise<void> {
    const isDeath = !child.retires && !this.#isEnding;
    child.retires = true;
    child.isChecked = true;
    if (isDeath && !this.#hasStartedOne)
      this.#fail(new Error(`start a process of the worker: it ended ${how} before it could register`));
    else if (isDeath) {
      log.warn(`process ${child.process.pid} of the worker has ended ${how}, and is replaced`);
      this.#deaths = now() - child.since < STEADY_MS ? this.#deaths + 1 : 0;
      this.#startAt = now() + Math.min(50 * 2 ** this.#deaths, PAUSE_MS_MAX);
    }
    // If that fails, the lease ends these calls.
    for (const request of child.leavesCalls ? givingUp(child.calls) : []) await this.#ask(request);
    this.#children.delete(child);
    this.#changes.notify();
  }

  async #killIfHung(child: Child): Promise<void> {
    const { calls, heard } = child;
    child.isChecked = true;
    for (const [path, [first]] of Map.groupBy(calls, (call) => call.path)) {
      // This acknowledges nothing, so the process still gets all orders if it runs again.
      const body = { after: 0, timeout_ms: 0 };
      const page = await this.#ask<WorkPage>({ node: first?.node ?? "", method: "POST", path: `${path}/work`, body });
      for (const order of page?.orders ?? [])
        if ("stop" in order && !child.overdue.has(String(order.stop.fence)))
          child.overdue.set(String(order.stop.fence), now() + (order.stop.grace_ms || HUNG_LIMITS.graceMs));
    }
    const overdue = calls.map((call) => call.overdue ?? child.overdue.get(call.fence) ?? Infinity);
    const due = Math.min(Math.max(...overdue), Math.max(Math.min(...overdue), heard) + HUNG_LIMITS.othersWaitMs);
    if (child.heard !== heard || !calls.length || now() < due) {
      child.isChecked = false;
      return;
    }
    const jobs = calls.map((call) => call.job).join(", ");
    log.warn(`process ${child.process.pid} of the worker is blocked, and is killed with: ${jobs}`);
    child.retires = true;
    child.leavesCalls = true;
    child.process.kill("SIGKILL");
  }

  /** One try. */
  async #ask<T>({ node, method, path, body, within = HUNG_LIMITS.answerWithinMs }: LastRequest) {
    const answer = await this.link.once<T>(node, method, path, body, { within }).catch(Missed.only);
    return answer instanceof Missed ? undefined : answer;
  }
}
