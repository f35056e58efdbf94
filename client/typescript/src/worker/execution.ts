// One call of a function, from its input to its end. It knows nothing of workers and leases.

import { setImmediate as turn } from "node:timers/promises";
import { inspect } from "node:util";
import { Failure, JobNotSucceeded, log, NotNow, OutcomeUnknown, QuorlaError } from "../errors.js";
import { readInput, storeResult, valueLimits } from "../files/large.js";
import { setsIn } from "../files/references.js";
import type { Link } from "../link.js";
import { around } from "../middleware.js";
import { contexts } from "../node/context.js";
import { type End, failed, limited } from "../steps/failures.js";
import { type Host, Job } from "../steps/job.js";
import { Runner } from "../steps/runner.js";
import { Printed, scope } from "../steps/scope.js";
import { awaitQuorlaTask } from "../steps/tasks.js";
import { type Send, Writes } from "../steps/writes.js";
import { timeout } from "../time.js";
import type { Call, Progress } from "../types.js";
import { decode, encode, InvalidValue } from "../values.js";
import { RESULT_BYTES_MAX, toText } from "../wire.js";
import { containCrashes } from "./crashes.js";
import { checked, codeOf, type Offer } from "./offer.js";

export const GIVEN_UP: End = { outcome: "given_up" };

type Exit = { value: unknown; continues?: boolean } | { error: unknown } | "dropped";

export class Execution implements Host {
  readonly printed = new Printed();
  state?: { value: unknown };
  progress?: Progress;
  /** Whether the function was asked to stop before it had returned. */
  isStopped = false;
  #runner: Runner;
  #abort = new AbortController();
  #exit?: Exit;
  #isSettled = false;
  #cancelGrace?: () => void;

  constructor(
    private offer: Offer,
    private call: Call,
    link: Link,
    send: Send,
  ) {
    this.#runner = new Runner(call, link, new Writes(send), codeOf(offer, !link.fakesSteps));
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  continueAs(value: unknown): void {
    this.#leave({ value, continues: true });
  }

  /** Runs the function. Always returns an end, whatever the function does. */
  run(): Promise<End> {
    return contexts.run(Object.freeze({ ...this.call.context }), () => this.#run());
  }

  async #run(): Promise<End> {
    const runner = this.#runner;
    const { waiting } = runner;
    containCrashes();
    this.#invoke().then(
      (exit) => this.#leave(exit),
      (error) => this.#leave(isOutage(error) ? "dropped" : { error }),
    );
    // A function that awaits a step would never return once steps have stopped settling.
    await waiting.changes.until(() => this.#exit || (waiting.isOver && waiting.open && !runner.working));
    this.#exit ??= "dropped";
    runner.close();
    await runner.finished();
    runner.order.timers.close();
    this.#cancelGrace?.();
    if (waiting.open) this.#abort.abort();
    // Node tells of a rejection only after the function that has left it behind has returned.
    await turn();
    this.#isSettled = true;
    const end = await this.#endOf(this.#exit).catch((error) => (isOutage(error) ? GIVEN_UP : failed(error)));
    if (end !== GIVEN_UP && !this.isStopped) await runner.reportLeftOut();
    await runner.writes.close();
    return end;
  }

  /** Asks the function to end. `onOverdue` is called if it still runs after the grace period. */
  stop(graceMs: number, onOverdue: () => void): void {
    if (this.#exit || this.isStopped) return;
    this.isStopped = true;
    this.#runner.close();
    this.#abort.abort();
    this.#cancelGrace = timeout(graceMs, onOverdue);
  }

  /** Lets `run` end, although the function may still be running. A worker must not do that (R175). */
  forget(): void {
    log.warn(`job ${this.call.job}: the function ${this.call.function} ignores job.signal, and may still be running`);
    this.#runner.finishing = 0;
    this.#leave("dropped");
  }

  #leave(exit: Exit): void {
    this.#exit ??= exit;
    this.#runner.close();
  }

  #crash(error: unknown): void {
    const exit = this.#exit;
    if (this.#isSettled || (exit && (exit === "dropped" || "error" in exit))) {
      log.warn(`job ${this.call.job}: an error was not caught after its function had ended: ${inspect(error)}`);
      return;
    }
    this.#exit = { error };
    this.#runner.close();
    this.#abort.abort();
  }

  async #invoke(): Promise<Exit> {
    const { call, offer } = this;
    if (call.is_trial && !offer.described.trials)
      throw new Failure(`${call.function} does not allow trials in this worker`, { retry: false });
    const { store } = this.#runner;
    const given = toText(call.large_input ? await readInput(store, call.large_input) : call.input);
    const plain = decode(given, "input", store);
    // Some libraries fill the defaults into the object that they check.
    const valid = offer.input ? await checked(offer.input, decode(given, "input", store), "input") : plain;
    await this.#runner.begin();
    const value = offer.input ? this.#runner.defaults.read(valid, plain) : plain;
    if (this.isStopped) return "dropped";
    const traceparent = call.traceparent ?? "";
    const { order } = this.#runner;
    const within = { printed: this.printed, traceparent, timers: order.timers, crash: this.#crash.bind(this) };
    const job = new Job(this.#runner, this);
    const { handler, middleware = [] } = offer;
    const run = async () => {
      const result = await awaitQuorlaTask(() => handler(value, job));
      await this.#runner.beforeResult();
      return result;
    };
    try {
      return {
        value: await scope.run(within, () => around<[unknown, Job], unknown>(middleware, [value, job], run)),
      };
    } catch (error) {
      return { error };
    }
  }

  async #endOf(exit: Exit): Promise<End> {
    if (exit === "dropped") return GIVEN_UP;
    if ("value" in exit) return this.#done(exit.value, exit.continues);
    if (this.isStopped) return GIVEN_UP;
    const { error } = exit;
    if (error instanceof Error && !(error instanceof Failure || error instanceof JobNotSucceeded))
      log.warn(`job ${this.call.job}: the function ${this.call.function} failed: ${error.stack}`);
    return failed(error, this.offer.retryOn);
  }

  async #done(value: unknown, continues?: boolean): Promise<End> {
    const limits = valueLimits(this.call);
    let state = this.state && limited(encode(this.state.value, "state"), "state", limits.total_bytes_max);
    if (state && setsIn(state).length) throw new InvalidValue("state: it can't keep files, which would expire");
    if (state === (this.call.state ?? "{}")) state = undefined;
    const stateBytes = Buffer.byteLength(state ?? "");
    const room = Math.min(continues ? RESULT_BYTES_MAX : limits.result_bytes_max, limits.total_bytes_max - stateBytes);
    await (continues ? this.#runner.stopReceiving() : checked(this.offer.result, value, "result"));
    const done = continues ? limited(encode(value, "next input"), "next input", room) : encode(value, "result");
    return { ...(await storeResult(this.#runner.store, done, room, stateBytes)), state, continues };
  }
}

/** If input or result can't be transferred for this reason, the function is not to blame. */
function isOutage(error: unknown): boolean {
  return (
    error instanceof NotNow || error instanceof OutcomeUnknown || (error instanceof QuorlaError && error.isLoggedOut)
  );
}
