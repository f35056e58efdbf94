// One registration of a worker at one node: its lease, its orders and its reports.

import { randomInt } from "node:crypto";
import { log } from "../errors.js";
import type { HttpLink } from "../link.js";
import { failed } from "../steps/failures.js";
import { backoff, sleep } from "../time.js";
import { Missed } from "../tries.js";
import type * as api from "../types.js";
import { InvalidValue } from "../values.js";
import { stringify } from "../wire.js";
import { now } from "./clock.js";

const NODE_PATIENCE_MS = 3000;
const WORK_WAIT_MS = 10_000;
/** The last part of a lease, in which calls are asked to stop. */
const NOTICE_SHARE = 0.1;
const WRITE_TRIES = 3;
const PORTION_ITEMS_MAX = 100;
const PORTION_BYTES_MAX = 512 * 1024;
const DIGITS = "0123456789abcdefghjkmnpqrstvwxyz";

export class Registration {
  readonly id = drawId();
  /** The fences of its calls, until their ends are acknowledged. */
  readonly kept = new Set<bigint>();
  leaseEnds = 0;
  notice = 0;
  /** Whether the worker takes no more work here. */
  isLeft = false;
  isGone = false;
  #next = 0;
  #ended: { end: api.CallEnd; output?: api.CallOutput }[] = [];
  #isReporting = false;
  readonly path = `/v1/workers/${this.id}`;

  constructor(
    private link: HttpLink,
    readonly node: string,
    private signal: AbortSignal,
  ) {}

  /** Describes the functions, and registers the worker with the hashes of their sources (R108). */
  async open(
    opening: Omit<api.OpenWorker, "worker" | "functions">,
    described: api.FunctionDescription[],
  ): Promise<api.WorkPage> {
    for (const left = [...described]; left.length;) await this.#send("/v1/functions", { functions: portion(left) });
    const functions = described.map(({ name, version }) => ({ name, version }));
    const runs_trials = described.some(({ trials }) => trials) || undefined;
    const worker = { ...opening, functions, worker: this.id, reads_files: true, runs_trials };
    const sources = described.flatMap(({ name, version, source }) => (source && !version ? [[name, source]] : []));
    return this.#page("/v1/workers", { ...worker, sources: Object.fromEntries(sources) });
  }

  /** Asks for orders. Throws `Missed` if the node is lost. */
  async take(): Promise<api.WorkPage> {
    const ask = (timeout_ms: number) => this.#page(`${this.path}/work`, { after: this.#next, timeout_ms });
    try {
      return await ask(WORK_WAIT_MS);
    } catch (error) {
      if (Missed.only(error).outcome === "refused") throw error;
      // The lost answer may have extended the lease, so this request does not wait.
      return ask(0);
    }
  }

  /** A lease counts from the time of its request. Answers may come late. */
  prolong(asked: number, leaseMs: number): void {
    this.leaseEnds = Math.max(this.leaseEnds, asked + leaseMs);
    this.notice = Math.max(this.notice, asked + leaseMs * (1 - NOTICE_SHARE));
  }

  /** Ends that come during a report share the next one. */
  async report(end: api.CallEnd, output?: api.CallOutput): Promise<void> {
    this.#ended.push({ end, output });
    if (this.#isReporting) return;
    this.#isReporting = true;
    await new Promise((resolve) => process.nextTick(resolve));
    while (this.#ended.length) {
      const some = portion(this.#ended);
      const output = some.flatMap((one) => one.output ?? []);
      if (output.length && !this.isGone) await this.tell("output", { output });
      await this.deliver({ ends: some.map((one) => one.end) });
      for (const one of some) this.kept.delete(one.end.fence);
    }
    this.#isReporting = false;
  }

  /** Repeats a report until any node takes it. The fences identify the calls, and duplicates are ignored. */
  async deliver(report: api.Report): Promise<void> {
    const { nodes } = this.link;
    const first = nodes.indexOf(this.node) + Number(this.isGone);
    for (let tries = 0; ; tries++) {
      try {
        return await this.#send(`${this.path}/reports`, report, nodes[(first + tries) % nodes.length]);
      } catch (error) {
        const missed = Missed.only(error);
        if (missed.code === "http_413" && report.ends?.some((end) => end.state))
          return this.deliver({ ...report, ends: report.ends.map((end) => withoutState(end, missed)) });
        if (!passes(missed))
          return log.warn(`a report of the worker was refused, so its jobs run again: ${missed.message}`);
        await sleep(backoff(tries));
      }
    }
  }

  /** Sends a report without retries. */
  tell(what: "output" | "reports" | "writes", body: object): Promise<boolean> {
    const options = { within: NODE_PATIENCE_MS, signal: this.signal };
    return this.link.once(this.node, "POST", `${this.path}/${what}`, body, options).then(
      () => true,
      () => false,
    );
  }

  async write(write: api.CallWrite): Promise<boolean> {
    for (let tries = 0; tries < WRITE_TRIES; tries++) if (await this.tell("writes", { writes: [write] })) return true;
    if (!write.ends || write.bytes)
      log.warn(`job ${write.job}: the rest of its output is lost, because ${this.node} does not take it`);
    return false;
  }

  async close(): Promise<void> {
    for (let tries = 0; !this.isGone; tries++) {
      try {
        return await this.link.once(this.node, "DELETE", this.path, undefined, { signal: this.signal });
      } catch (error) {
        if (Missed.only(error).outcome === "refused") return;
        await sleep(backoff(tries));
      }
    }
  }

  async #page(path: string, body: object): Promise<api.WorkPage> {
    const asked = now();
    const page = await this.#send<api.WorkPage>(path, body);
    this.#next = page.next;
    this.prolong(asked, page.lease_ms);
    return page;
  }

  #send<T>(path: string, body: object, node = this.node): Promise<T> {
    return this.link.once(node, "POST", path, body, { within: WORK_WAIT_MS + NODE_PATIENCE_MS, signal: this.signal });
  }
}

/** Fails a call whose state does not pass a proxy. Another attempt would end in the same way. */
function withoutState(end: api.CallEnd, missed: Missed): api.CallEnd {
  const { job, fence, wall_ms, state } = end;
  const error = new InvalidValue(`state: ${missed.message}. ${missed.problem.hint}`);
  return state ? { job, fence, wall_ms, ...failed(error) } : end;
}

/** Whether another try is worth it. */
export function passes(missed: Missed): boolean {
  return missed.outcome !== "refused" || missed.code === "internal" || missed.code === "worker_is_gone";
}

/** Removes as many items from the list as one request takes. */
function portion<T>(items: T[]): T[] {
  let bytes = 0;
  const beyond = items.findIndex((item, at) => {
    bytes += Buffer.byteLength(stringify(item));
    return at === PORTION_ITEMS_MAX || (at > 0 && bytes > PORTION_BYTES_MAX);
  });
  return items.splice(0, beyond < 0 ? items.length : beyond);
}

/** 80 random bits and the time, in base 32. */
function drawId(): string {
  const time = Date.now()
    .toString(32)
    .padStart(10, "0")
    .replace(/./g, (digit) => DIGITS.charAt(Number.parseInt(digit, 32)));
  return `${Array.from({ length: 16 }, () => DIGITS[randomInt(32)]).join("")}-${time}`;
}
