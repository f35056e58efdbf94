// A worker while it runs: takes orders, and starts and stops calls. A result counts only within the lease of its call.

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { MessageChannel, receiveMessageOnPort } from "node:worker_threads";
import { log } from "../errors.js";
import type { HttpLink } from "../link.js";
import type { End } from "../steps/failures.js";
import { backoff, Changes, sleep, within } from "../time.js";
import { Missed } from "../tries.js";
import type { Call, WorkPage } from "../types.js";
import { now } from "./clock.js";
import { Execution, GIVEN_UP } from "./execution.js";
import { type Beat, type Renewed, startKeeper } from "./keeper.js";
import { findOffer, type Offer, withSource } from "./offer.js";
import { passes, Registration } from "./registration.js";

const TICK_MS = 250;
const PROGRESS_PAUSE_MS = 1000;
const EMPTY_PAUSE_MS = 50;
/** The grace period of a function that the worker itself asks to stop. */
const OWN_GRACE_MS = 1000;
/** That before its process is replaced, if the order to stop it names no time. */
export const GRACE_MS = 10_000;
const LAST_REPORTS_MS = 5000;

export interface Opening {
  name: string;
  slots: number;
  labels: Record<string, string>;
}
/** A call that runs, as its supervisor knows it. */
export interface Held {
  node: string;
  /** That of its registration. */
  path: string;
  job: string;
  fence: string;
  /** The end of its grace period, once it was told to stop. */
  overdue?: number;
  printed?: { text: string; bytes_omitted: number };
}
/** How the process of a worker is replaced. */
export interface Replacement {
  memoryMax?: number;
  note(calls: Held[]): void;
  /** Called when it takes no more calls. */
  begin(): void;
}
interface HeldCall {
  registration: Registration;
  call: Call;
}
interface Running extends HeldCall {
  execution: Execution;
  isOrderedToStop?: boolean;
  overdue?: number;
}

export class Session {
  /** Whether it takes no more calls, so that its process can be replaced. */
  isRetiring = false;
  #registrations = new Set<Registration>();
  #waiting = new Map<bigint, HeldCall>();
  #running = new Map<bigint, Running>();
  /** They are reported only when this process has ended. */
  #hung: Running[] = [];
  #hasHadCalls = false;
  #tasks = 0;
  #reports = 0;
  #changes = new Changes();
  #keeper = new MessageChannel();
  #over = new AbortController();
  #isStopped = false;
  #failure: unknown;

  constructor(
    private link: HttpLink,
    private opening: Opening,
    private offers: ReadonlyMap<string, Offer>,
    private replacement?: Replacement,
  ) {
    setMaxListeners(0, this.#over.signal);
  }

  /** Works until it is stopped or refused. */
  async run(drainMs: number): Promise<void> {
    const thread = startKeeper(this.#keeper.port2, this.link.access);
    thread.on("error", (error) => log.warn(`a function that blocks the event loop can lose its lease: ${error}`));
    const timers = [
      setInterval(() => this.#tick(), TICK_MS),
      setInterval(() => this.#tellProgress(), PROGRESS_PAUSE_MS),
    ];
    this.#tick();
    this.#spawn(this.#serve());
    await this.#changes.until(() => this.#isClosing);
    for (const registration of this.#registrations) this.#leave(registration);
    this.#startCalls();
    // After the token has expired, calls may finish for as long as the node renews their lease.
    await this.#changes.until(() => this.#isStopped || !this.#running.size);
    await within(
      drainMs,
      this.#changes.until(() => !this.#running.size),
    );
    for (const { execution } of this.#running.values()) execution.stop(OWN_GRACE_MS);
    // A registration ends only after its hung calls.
    await within(
      LAST_REPORTS_MS,
      this.#changes.until(() => !(this.#hung.length ? this.#running.size + this.#reports : this.#tasks)),
    );
    const failure = this.#failure;
    this.#over.abort();
    for (const timer of timers) clearInterval(timer);
    await thread.terminate();
    if (failure) throw failure;
  }

  stop(): void {
    this.#isStopped = true;
    this.#changes.notify();
  }

  /** Takes no more calls. `run` ends when only hung calls are left, however long the others take. */
  retire(): void {
    if (!this.isRetiring) this.replacement?.begin();
    this.isRetiring = true;
    this.#changes.notify();
  }

  held(): Held[] {
    return [...this.#running.values(), ...this.#hung].map(({ registration, call, execution, overdue }) => ({
      node: registration.node,
      path: registration.path,
      job: call.job,
      fence: String(call.fence),
      overdue,
      printed: execution.isHung ? execution.printed.told() : undefined,
    }));
  }

  get #isClosing(): boolean {
    return this.#isStopped || this.isRetiring || this.#failure !== undefined;
  }

  /** If a task fails, the whole worker ends. */
  #spawn(task: Promise<unknown>): void {
    this.#tasks++;
    task
      .catch((error) => {
        this.#failure ??= error;
      })
      .finally(() => {
        this.#tasks--;
        this.#changes.notify();
      });
  }

  /** Registers at any node. The node `leaves` is tried last. */
  async #serve(leaves?: string): Promise<void> {
    const { nodes } = this.link;
    const first = leaves ? nodes.indexOf(leaves) + 1 : randomInt(nodes.length);
    const described = Array.from(this.offers.values(), withSource);
    // An earlier registration keeps its name for a while.
    let isMarked = leaves !== undefined;
    for (let tries = 0; !this.#isClosing; tries++) {
      const registration = new Registration(
        this.link,
        nodes[(first + tries) % nodes.length] as string,
        this.#over.signal,
      );
      const name = this.opening.name + (isMarked ? `.${registration.id.slice(0, 4)}` : "");
      const answer = await registration.open({ ...this.opening, name }, described).catch(Missed.only);
      if (!(answer instanceof Missed)) {
        if (tries || leaves) log.warn(`the worker ${name} is registered at ${registration.node}`);
        return this.#takeOrders(registration, answer);
      }
      if (answer.code === "invalid_request" && !isMarked) isMarked = true;
      else if (!passes(answer)) throw answer.refusal();
      else if (tries < nodes.length) log.warn(`the worker ${name} can't register yet: ${answer.message}`);
      await sleep(backoff(tries));
    }
  }

  async #takeOrders(registration: Registration, first: WorkPage): Promise<void> {
    this.#registrations.add(registration);
    this.#tick();
    let page: WorkPage | Missed = first;
    for (let asked = 0; !(page instanceof Missed); page = await registration.take().catch(Missed.only)) {
      for (const order of page.orders) {
        if ("stop" in order) this.#stopCall(order.stop.fence, order.stop.grace_ms);
        else if (!registration.kept.has(order.run.fence)) {
          registration.kept.add(order.run.fence);
          this.#waiting.set(order.run.fence, { registration, call: order.run });
        }
      }
      this.#startCalls();
      if (page.closing || this.#isClosing) this.#leave(registration);
      if (!page.orders.length && now() - asked < EMPTY_PAUSE_MS) await sleep(EMPTY_PAUSE_MS);
      asked = now();
    }
    registration.isGone = true;
    this.#registrations.delete(registration);
    if (registration.isLeft) return;
    log.warn(`the worker ${this.opening.name} has lost ${registration.node}: ${page.message}`);
    this.#leave(registration);
    await registration.deliver({ keeps: [...registration.kept] });
  }

  /** Its calls may end there; new ones come from another node. */
  #leave(registration: Registration): void {
    if (registration.isLeft) return;
    registration.isLeft = true;
    this.#spawn(this.#serve(registration.node));
    this.#spawn(registration.close());
  }

  /** The current time for lease checks, after reading the renewals of the keeper thread. */
  #now(): number {
    while (true) {
      const renewed: Renewed | undefined = receiveMessageOnPort(this.#keeper.port1)?.message;
      if (!renewed) return now();
      for (const registration of this.#registrations)
        if (registration.id === renewed.id) registration.prolong(renewed.asked, renewed.leaseMs);
    }
  }

  #tick(): void {
    this.#keeper.port1.postMessage(Array.from(this.#registrations, ({ id, node }) => ({ id, node })) satisfies Beat);
    const time = this.#now();
    for (const { registration, execution } of this.#running.values())
      if (time >= registration.notice) execution.stop(OWN_GRACE_MS);
    this.#startCalls();
    this.replacement?.note(this.held());
    // A program that is too large from its start would otherwise never do any work.
    const most = this.#hasHadCalls && !this.#isClosing && this.replacement?.memoryMax;
    if (!most || process.memoryUsage.rss() <= most) return;
    log.warn(`process ${process.pid} of the worker uses more than ${most} bytes, so it is replaced`);
    this.retire();
  }

  #tellProgress(): void {
    for (const registration of this.#registrations) {
      const progress = [];
      for (const { registration: own, call, execution } of this.#running.values()) {
        if (own !== registration || !execution.progress) continue;
        progress.push({ job: call.job, fence: call.fence, progress: execution.progress });
        execution.progress = undefined;
      }
      if (progress.length) void registration.tell("reports", { progress });
    }
  }

  #startCalls(): void {
    const time = this.#now();
    for (const held of this.#waiting.values()) {
      const offer = findOffer(this.offers, held.call.function, held.call.version);
      if (!offer || this.#isClosing || time >= held.registration.notice) this.#end(held, GIVEN_UP);
      else if (this.#running.size < this.opening.slots) this.#spawn(this.#call(held, offer));
    }
  }

  #stopCall(fence: bigint, graceMs: number): void {
    const held = this.#waiting.get(fence);
    const running = this.#running.get(fence);
    if (held) this.#end(held, GIVEN_UP);
    if (!running) return;
    running.isOrderedToStop = !running.execution.isStopped || running.isOrderedToStop;
    const grace = this.replacement ? graceMs || GRACE_MS : graceMs;
    running.overdue ??= now() + grace;
    running.execution.stop(grace);
  }

  async #call({ registration, call }: HeldCall, offer: Offer): Promise<void> {
    const { job, fence } = call;
    const execution = new Execution(offer, call, this.link, (write) => registration.write({ ...write, job, fence }));
    const running: Running = { registration, call, execution };
    this.#waiting.delete(fence);
    this.#running.set(fence, running);
    this.#hasHadCalls = true;
    this.replacement?.note(this.held());
    const since = performance.now();
    const end = await execution.run();
    if (execution.isHung && this.replacement) {
      this.#running.delete(fence);
      this.#hung.push({ ...running, overdue: now() });
      return this.retire();
    }
    // A function that the worker has asked to stop may have done half of its work, whatever it returns.
    const counts = this.#now() < registration.leaseEnds && (running.isOrderedToStop || !execution.isStopped);
    this.#end(running, { ...(counts ? end : GIVEN_UP), wall_ms: Math.round(performance.now() - since) });
    this.#startCalls();
  }

  #end({ registration, call: { job, fence } }: HeldCall, end: End): void {
    const printed = this.#running.get(fence)?.execution.printed.told();
    this.#waiting.delete(fence);
    this.#running.delete(fence);
    this.#reports++;
    const reported = registration.report({ ...end, job, fence }, printed && { ...printed, job, fence });
    this.#spawn(reported.finally(() => this.#reports--));
  }
}
