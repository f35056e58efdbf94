// A worker while it runs: takes orders, and starts and stops calls. A result counts only within the lease of its call.

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { MessageChannel, receiveMessageOnPort } from "node:worker_threads";
import { log } from "../errors.js";
import type { HttpLink } from "../link.js";
import type { End } from "../steps/failures.js";
import { backoff, Changes, sleep, within } from "../time.js";
import { Missed } from "../tries.js";
import type { Call, Progress, Schedule, WorkPage } from "../types.js";
import { now } from "./clock.js";
import { Execution, GIVEN_UP } from "./execution.js";
import { type Held, HUNG_LIMITS } from "./hung.js";
import { type Beat, giveUpAtExit, type Renewed, startKeeper } from "./keeper.js";
import { findOffer, type Offer, schedulesOf, withSource } from "./offer.js";
import { passes, Registration } from "./registration.js";

const TICK_MS = 250;
const PROGRESS_PAUSE_MS = 1000;
const EMPTY_PAUSE_MS = 50;
/** For a function that is asked to stop when the worker ends. */
const LAST_GRACE_MS = 1000;
const LAST_REPORTS_MS = 5000;
const ENDS_PROGRAM = "this program ends after its other calls; with `processes: 1`, a new process would take over";
const KEEPS_SLOT = "it keeps its slot until it returns";

export interface Opening {
  name: string;
  slots: number;
  labels: Record<string, string>;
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
  /** R175: it has outlived its grace period, and is reported only when it returns, or when this process has ended. */
  isHung?: boolean;
  toldProgress?: Progress;
}

export class Session {
  /** Whether it takes no more calls, so that its process can be replaced. */
  isRetiring = false;
  #registrations = new Set<Registration>();
  #waiting = new Map<bigint, HeldCall>();
  #running = new Map<bigint, Running>();
  #schedules?: Record<string, Schedule>;
  #hasHadCalls = false;
  #tasks = 0;
  #reports = 0;
  #changes = new Changes();
  #keeper = new MessageChannel();
  #over = new AbortController();
  #isStopped = false;
  #failure: unknown;

  /** Without a replacement, a hung call keeps its slot. With "exit", the program is to end, and no other follows. */
  constructor(
    private link: HttpLink,
    private opening: Opening,
    private offers: ReadonlyMap<string, Offer>,
    private replacement?: Replacement | "exit",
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
    this.#spawn(this.#findSchedules().then(() => this.#serve()));
    await this.#changes.until(() => this.#isClosing);
    for (const registration of this.#registrations) this.#leave(registration);
    this.#startCalls();
    // After the token has expired, calls may finish for as long as the node renews their lease.
    await this.#changes.until(() => this.#isStopped || this.#hasOnlyHung);
    await within(
      drainMs,
      this.#changes.until(() => this.#hasOnlyHung),
    );
    for (const running of this.#running.values()) this.#ask(running, LAST_GRACE_MS);
    // A registration ends only after its hung calls.
    await within(
      LAST_REPORTS_MS,
      this.#changes.until(() => (this.#running.size ? this.#hasOnlyHung && !this.#reports : !this.#tasks)),
    );
    const failure = this.#failure;
    this.#over.abort();
    for (const timer of timers) clearInterval(timer);
    if (this.replacement === "exit" && this.hasCalls) {
      // It renews their lease until then.
      thread.unref();
      this.#keeper.port1.postMessage({ calls: [] } satisfies Beat);
      process.once("exit", () => giveUpAtExit(this.#keeper.port1, this.held()));
    } else await thread.terminate();
    if (failure) throw failure;
  }

  stop(): void {
    this.#isStopped = true;
    this.#changes.notify();
  }

  /** Takes no more calls. `run` ends when only hung calls are left, however long the others take. */
  retire(): void {
    if (!this.isRetiring) this.#supervised?.begin();
    this.isRetiring = true;
    this.#changes.notify();
  }

  held(): Held[] {
    return Array.from(this.#running.values(), ({ registration, call, execution, overdue, isHung }) => ({
      node: registration.node,
      path: registration.path,
      job: call.job,
      fence: String(call.fence),
      overdue,
      printed: isHung ? execution.printed.told() : undefined,
    }));
  }

  /** Whether calls have outlived `run`. */
  get hasCalls(): boolean {
    return this.#running.size > 0;
  }

  /** Whether `run` has ended only because of hung calls, or of its memory. */
  get isRetired(): boolean {
    return this.isRetiring && !this.#isStopped;
  }

  get #supervised(): Replacement | undefined {
    return this.replacement === "exit" ? undefined : this.replacement;
  }

  get #hasOnlyHung(): boolean {
    return this.#running.values().every(({ isHung }) => isHung);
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

  async #findSchedules(): Promise<void> {
    this.#schedules = await schedulesOf(this.offers);
    const names = Object.keys(this.#schedules ?? {}).join(", ");
    if (names && !process.env.QUORLA_SERVICE)
      log.warn(`the schedules of ${names} take effect only if this worker runs as a service`);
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
      const opening = { ...this.opening, name, schedules: this.#schedules };
      const answer = await registration.open(opening, described).catch(Missed.only);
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
    const registrations = Array.from(this.#registrations, ({ id, node }) => ({ id, node }));
    this.#keeper.port1.postMessage({ registrations } satisfies Beat);
    const time = this.#now();
    for (const running of this.#running.values())
      if (time >= running.registration.notice) this.#ask(running, HUNG_LIMITS.graceMs);
    this.#startCalls();
    this.#noteCalls();
    // A program that is too large from its start would otherwise never do any work.
    const most = this.#hasHadCalls && !this.#isClosing && this.#supervised?.memoryMax;
    if (!most || process.memoryUsage.rss() <= most) return;
    log.warn(`process ${process.pid} of the worker uses more than ${most} bytes, so it is replaced`);
    this.retire();
  }

  /** Says which calls run, before they can block. */
  #noteCalls(): void {
    if (this.replacement === "exit") this.#keeper.port1.postMessage({ calls: this.held() } satisfies Beat);
    else this.replacement?.note(this.held());
  }

  #tellProgress(): void {
    for (const registration of this.#registrations) {
      const progress = [];
      for (const running of this.#running.values()) {
        const { call, execution } = running;
        if (running.registration !== registration || execution.progress === running.toldProgress) continue;
        progress.push({ job: call.job, fence: call.fence, progress: execution.progress });
        running.toldProgress = execution.progress;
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
    const grace = graceMs || HUNG_LIMITS.graceMs;
    running.overdue ??= now() + grace;
    this.#ask(running, grace);
  }

  #ask(running: Running, graceMs: number): void {
    running.execution.stop(graceMs, () => {
      running.isHung = true;
      const hung = [...this.#running.values()].filter(({ isHung }) => isHung);
      // A program does not end for a call that has only lost its lease, as on a laptop that slept.
      const ends = this.replacement === "exit" && (running.isOrderedToStop || hung.length >= this.opening.slots);
      const cure = this.#supervised ? "its process is replaced" : ends ? ENDS_PROGRAM : KEEPS_SLOT;
      const what = `job ${running.call.job}: its function ignores job.signal, and has outlived its grace period`;
      log.warn(this.#isStopped ? `${what}; the worker ends before it` : `${what}, so ${cure}`);
      if (this.#supervised || ends) this.retire();
      this.#changes.notify();
    });
  }

  async #call({ registration, call }: HeldCall, offer: Offer): Promise<void> {
    const { job, fence } = call;
    const execution = new Execution(offer, call, this.link, (write) => registration.write({ ...write, job, fence }));
    const running: Running = { registration, call, execution };
    this.#waiting.delete(fence);
    this.#running.set(fence, running);
    this.#hasHadCalls = true;
    this.#noteCalls();
    const since = performance.now();
    const end = await execution.run();
    // A function that the worker has asked to stop may have done half of its work, whatever it returns.
    const counts = this.#now() < registration.leaseEnds && (running.isOrderedToStop || !execution.isStopped);
    this.#end(running, { ...(counts ? end : GIVEN_UP), wall_ms: Math.round(performance.now() - since) });
    this.#startCalls();
  }

  #end({ registration, call: { job, fence } }: HeldCall, end: End): void {
    const execution = this.#running.get(fence)?.execution;
    const printed = execution?.printed.told();
    this.#waiting.delete(fence);
    this.#running.delete(fence);
    this.#reports++;
    const reported = registration.report(
      { ...end, progress: execution?.progress, job, fence },
      printed && { ...printed, job, fence },
    );
    this.#spawn(reported.finally(() => this.#reports--));
  }
}
