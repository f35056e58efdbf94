// The requests of one attempt about its own job. They outlast any outage, and never settle once the attempt is over (R96).

import { setMaxListeners } from "node:events";
import { BudgetExceeded, OutcomeUnknown, QuorlaError } from "../errors.js";
import { ANSWER_WITHIN_MS, type Link } from "../link.js";
import { never } from "../time.js";
import type * as api from "../types.js";
import { randomHex, route } from "../wire.js";

export const STEP_WAIT_MS = 10_000;

export class Requests {
  #over = new AbortController();
  #isAfterEnd = false;

  /** `onOver` is called when the cluster says that the attempt is over. */
  constructor(
    private call: api.Call,
    private link: Link,
    private onOver: () => void,
  ) {
    setMaxListeners(0, this.#over.signal);
  }

  abort(): void {
    this.#over.abort();
  }

  /** Allows requests again after the function has ended. Only its end waits for them, so they must settle. */
  reopen(): void {
    this.#over = new AbortController();
    this.#isAfterEnd = true;
  }

  post<T>(what: string, body: object): Promise<T> {
    return this.ask("POST", this.#path(what), { ...body, fence: this.call.fence });
  }

  /** Sends it also if the function is being ended. Undefined after an error. */
  tryPost<T>(what: string, body: object): Promise<T | undefined> {
    return this.link.ask<T>("POST", this.#path(what), { ...body, fence: this.call.fence }).catch(() => undefined);
  }

  async ask<T>(method: string, path: string, body?: object): Promise<T> {
    try {
      // Repeating the request finds the same step, so a long outage does no harm.
      return await this.link.ask(method, path, body, {
        within: STEP_WAIT_MS + ANSWER_WITHIN_MS,
        patience: Infinity,
        signal: this.#over.signal,
      });
    } catch (error) {
      if (!isOver(error)) throw error;
      if (this.#isAfterEnd) throw new OutcomeUnknown(error.message, error.code);
      this.onOver();
      return never();
    }
  }

  /** Records an expense. True if the attempt must end, such as to wait for a budget. */
  async spend(expense: object, isPaid: boolean): Promise<boolean> {
    // What is paid already is also recorded while the function is being ended.
    const asking = { key: randomHex(16), patience: Infinity, signal: isPaid ? undefined : this.#over.signal };
    try {
      const body = { ...expense, fence: this.call.fence };
      return (await this.link.ask<api.Spent>("POST", this.#path("spend"), body, asking)).waits;
    } catch (error) {
      if (!(error instanceof QuorlaError)) throw error;
      const { code, detail = error.message } = error.problem;
      if (code === "budget_exceeded") throw new BudgetExceeded(detail, code, error.problem);
      if (isOver(error)) return true;
      throw error;
    }
  }

  #path(what: string): string {
    return `${route("jobs", this.call.job)}/${what}`;
  }
}

function isOver(error: unknown): error is QuorlaError {
  return error instanceof QuorlaError && (error.isLoggedOut || error.problem.code === "attempt_is_over");
}
