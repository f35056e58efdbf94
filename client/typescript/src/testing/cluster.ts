// A cluster without nodes and without real time.

import { type Duration, toMs } from "../amounts.js";
import { Client } from "../client.js";
import { type Called, type Remote, remoteOf } from "../options.js";
import { decode } from "../values.js";
import { toText } from "../wire.js";
import { addOffer, type Offer } from "../worker/offer.js";
import type { Worker } from "../worker/worker.js";
import { Attempts } from "./attempts.js";
import { Fake, type Outcome } from "./fakes.js";
import type { ModelRequest } from "./models.js";
import { Node, stateKey } from "./node.js";
import type { JobRecord } from "./record.js";
import { Replay } from "./recording.js";
import { MemoryLink, type Published } from "./routes.js";
import { AnyCluster, Run, Stuck } from "./run.js";

/** How often the clock jumps while a test waits for one thing. */
const JUMPS_MAX = 10_000;

export interface ClusterOptions {
  /** Lets commands without a fake run on this machine. */
  runCommands?: boolean;
  /** Become `job.params`. */
  params?: Record<string, string>;
}

/**
 * Runs the functions of these workers in this process. Each function begins again after every step, so what would
 * break a replay fails here. Sleeps, backoffs and the time for answers pass at once.
 */
export class Cluster extends AnyCluster {
  /** All events that were published. */
  readonly events: readonly Published[];
  #node: Node;

  constructor(workers: Worker | readonly Worker[] = [], { runCommands = false, params = {} }: ClusterOptions = {}) {
    const events: Published[] = [];
    const offers = new Map<string, Offer>();
    for (const worker of [workers].flat()) for (const offer of worker.offers.values()) addOffer(offers, offer);
    const inside = (node: Node) => new MemoryLink(node, events, (job) => node.changes.until(() => job.hasEnded));
    const node = new Node(new Attempts(offers, runCommands, params), inside);
    const outside = new MemoryLink(node, events, (job) =>
      until(
        node,
        async () => job.hasEnded,
        () => reasons(node),
        job,
      ),
    );
    super(new Client(outside), { settle: () => node.settle(), until: (holds, whyNot) => until(node, holds, whyNot) });
    this.events = events;
    this.#node = node;
    node.attempts.models.node = node;
  }

  /** The time that has passed on the cluster's clock. */
  get elapsedMs(): number {
    return this.#node.now;
  }

  /**
   * Replaces a function, or the calls, commands and `job.step`s with this name. Each attempt takes the next outcome,
   * and the last one is repeated.
   */
  fake<V, R>(step: Remote<V, R>, ...outcomes: Outcome<NoInfer<V>, NoInfer<R>>[]): Fake<V>;
  fake<V = unknown>(step: string, ...outcomes: Outcome<V, object | string | number | boolean | null>[]): Fake<V>;
  fake(step: Called, ...outcomes: unknown[]): Fake {
    const fake = new Fake(outcomes);
    this.#node.attempts.fakes.set(remoteOf(step).name, fake);
    return fake;
  }

  /** Answers this question whenever it is asked. A function gets the details. The last answer is repeated. */
  answer<Details = unknown>(question: string, ...answers: (string | ((details: Details) => string))[]): Fake<Details> {
    const fake = new Fake(answers);
    this.#node.attempts.answers.set(question, fake);
    return fake as Fake<Details>;
  }

  /**
   * Scripts a language model for `job.openai` and `job.anthropic`, in all their formats.
   *
   * An answer is text, a value for structured output, a `ToolCall` or a list of them, a list of vectors for embeddings,
   * a `ModelError`, or a function that gets the request's body. Each request takes the next one, and the last one is
   * repeated. Replays take none.
   */
  model(name: string, ...answers: Outcome<ModelRequest, string | object>[]): Fake<ModelRequest> {
    const fake = new Fake<ModelRequest>(answers);
    this.#node.attempts.models.add(name, fake as Fake);
    return fake;
  }

  /**
   * Runs today's code against a file of `quorla job export`, and throws `Differs` where it first does something else.
   * Steps, questions and models give their recorded results, and nothing runs for them. Functions that had steps of
   * their own are replayed too, unless `nested` is false.
   */
  async replay(path: string | URL, { nested = true }: { nested?: boolean } = {}): Promise<Run> {
    const replay = await Replay.read(this.#node, path, nested);
    this.#node.attempts.models.listen();
    const job = await replay.run();
    if (replay.difference) throw replay.difference;
    return new Run(this.client, this.pace, job.view()).refresh();
  }

  /** Advances the clock by this time, and runs what becomes due. */
  async advance(time: Duration): Promise<void> {
    await this.#node.settle();
    for (const end = this.#node.now + toMs(time); this.#node.jump(end);) await this.#node.settle();
    await this.pace.settle();
  }

  /** What a function remembers for this key. */
  state(called: Called, key: string): unknown {
    return decode(toText(this.#node.states.get(stateKey(remoteOf(called).name, key)) ?? "{}"), "state", this.store);
  }
}

/** With `awaited`, other attempts may still run when this returns. */
async function until(
  node: Node,
  holds: () => Promise<unknown>,
  whyNot: () => string,
  awaited?: JobRecord,
): Promise<void> {
  for (let jumps = 0; jumps < JUMPS_MAX; jumps++) {
    await node.settle(() => awaited?.hasEnded ?? false);
    if (await holds()) return;
    if (node.jump()) continue;
    // The test may answer or cancel in a parallel branch, which needs no time.
    await node.settle();
    if (await holds()) return;
    if (!node.jump()) break;
  }
  throw new Stuck(`after ${node.now} ms on the cluster's clock, the test still waits:${whyNot()}`);
}

function reasons(node: Node): string {
  return Array.from(node.live, ({ name, reason }) => (reason ? `\n  ${name}: ${reason}` : "")).join("");
}
