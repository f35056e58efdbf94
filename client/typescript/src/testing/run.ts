// What a test sees of a job. It uses only the HTTP API, so it is the same for both kinds of cluster.

import type { EventKey } from "../administration.js";
import { type Client, hasEnded, type RetryOptions } from "../client.js";
import { type Failure, JobNotSucceeded } from "../errors.js";
import { FileMethods } from "../files/methods.js";
import { Store } from "../files/store.js";
import { type Arguments, type Called, type CallOptions, call } from "../options.js";
import { DEFAULTS_STEP } from "../steps/defaults.js";
import type { JobState, JobView, StepKind } from "../types.js";
import type { Received } from "../values.js";
import { parseValue } from "../wire.js";
import { isCleanUp } from "./record.js";

/** The condition that the test waits for does not come true. */
export class Stuck extends Error {
  override name = "Stuck";
}

/** How time passes in a cluster. */
export interface Pace {
  /** Lets the cluster do what needs neither time nor an answer, if it can tell. */
  settle(): Promise<void>;
  /** Lets time pass until something holds. Throws `Stuck`. */
  until(holds: () => Promise<unknown>, whyNot: () => string): Promise<void>;
  /** Keeps the properties of a run up to date. */
  follow?(run: Run): void;
}

/** What `Cluster` and `DevCluster` have in common. */
export class AnyCluster extends FileMethods {
  #runs = new Set<Run>();
  protected readonly pace: Pace;

  /** `client` is for code that submits and calls. */
  constructor(
    readonly client: Client,
    pace: Pace,
  ) {
    super(new Store(client.link));
    const refresh = async () => {
      await Promise.all(Array.from(this.#runs, async (run) => hasEnded(await run.refresh()) && this.#runs.delete(run)));
    };
    this.pace = {
      settle: () => pace.settle().then(refresh),
      until: (holds, whyNot) => pace.until(() => refresh().then(holds), whyNot).then(refresh),
      follow: (run) => this.#runs.add(run),
    };
  }

  /** Calls a function, and returns when its job has ended, also without success. */
  async run<V = unknown, R = unknown>(
    called: Called<V, R>,
    ...rest: Arguments<NoInfer<V>, CallOptions>
  ): Promise<Run<Received<R>>> {
    return (await this.start(called, ...rest)).wait();
  }

  /** Calls a function, and does not wait for its end. */
  async start<V = unknown, R = unknown>(
    called: Called<V, R>,
    ...rest: Arguments<NoInfer<V>, CallOptions>
  ): Promise<Run<Received<R>>> {
    const id = await this.client.submit(call(called, ...rest));
    const run = new Run<Received<R>>(this.client, this.pace, await this.client.info(id));
    this.#runs.add(run);
    await this.pace.settle();
    return run;
  }

  /** Publishes an event, and lets the jobs go on that wait for it. */
  async publish(event: string, value?: unknown, options: { key?: EventKey } = {}): Promise<void> {
    await this.client.publish(event, value, options);
    await this.pace.settle();
  }
}

/** A job, or one of its steps. Its properties are renewed whenever the test awaits a method of the cluster or of a run. */
export class Run<R = unknown> {
  #client: Client;
  #pace: Pace;
  #view: JobView;
  #kind?: StepKind;
  #steps: Run[] = [];
  #isFinal = false;
  #refreshed: Promise<unknown> = Promise.resolve();

  constructor(client: Client, pace: Pace, view: JobView, kind?: StepKind) {
    this.#client = client;
    this.#pace = pace;
    this.#view = view;
    this.#kind = kind;
  }

  /** If the function continues as a new job, this object then stands for that one. */
  get id(): string {
    return this.#view.id;
  }

  /** The name of the function, command or step, or the text of the question. */
  get name(): string {
    return (this.#isQuestion && this.#view.command[0]) || this.#view.name;
  }

  /** At the end: `succeeded`, `failed`, `cancelled` or `deadline_exceeded`. */
  get state(): JobState {
    return this.#view.state;
  }

  /** Why it has not succeeded. */
  get failure(): Failure | undefined {
    return this.#view.failure ? new JobNotSucceeded(this.#view).failure : undefined;
  }

  /** What it has spent so far, with its steps, as exact text. */
  get cost(): string {
    return this.#view.cost?.amount ?? "0";
  }

  /** Its steps, in the order in which they first started. Clean-up steps that have not run are left out. */
  get steps(): Run[] {
    const hasRun = (step: Run) => isCleanUp(step.#kind) && (step.#view.attempts_total || step.state === "failed");
    return [...this.#steps.filter((step) => !isCleanUp(step.#kind)), ...this.#steps.filter(hasRun).reverse()];
  }

  /** Lets time pass until it has ended. */
  async wait(): Promise<this> {
    await this.#pace.until(
      async () => this.#isFinal,
      () => this.#why(),
    );
    return this;
  }

  /** Its result, output, answer or event. Waits for its end, and throws `JobNotSucceeded`. */
  async result(): Promise<R> {
    const view = (await this.wait()).#view;
    if (view.state !== "succeeded") throw new JobNotSucceeded(view);
    if (view.function || this.#kind === "local") return this.#client.result(view.id) as R;
    if (view.question?.event) return parseValue(view.question.answer ?? "null");
    return (this.#isQuestion ? view.question?.answer : this.output()) as R;
  }

  /** What a function has written with `job.write`, or a command has printed. Waits for its end. */
  async output(): Promise<string> {
    let written = "";
    for await (const piece of this.#client.follow((await this.wait()).id, { stream: "stdout", result: false })) {
      if (piece.kind === "attempt") written = "";
      else if (piece.kind === "output") written += piece.text;
    }
    return written;
  }

  /** Lets time pass until it, or a step of it, asks a question; with `text`, until it asks that one. */
  async question(text?: string): Promise<Run<string>> {
    let found: Run | undefined;
    const asks = async () => {
      found = this.#live().find((run) => run.#view.phase === "asked" && run.name === (text ?? run.name));
      return found ?? this.#isFinal;
    };
    await this.#pace.until(asks, () => this.#why());
    if (found) return found as Run<string>;
    throw new Stuck(`${this} has ended, and does not ask ${text === undefined ? "a question" : `"${text}"`}`);
  }

  /** Answers its next question. */
  async answer(answer: string): Promise<void> {
    await this.#client.answer((await this.question()).id, answer);
    await this.#pace.settle();
  }

  /** Cancels it. Its clean-up steps and undos then run. */
  async cancel(): Promise<void> {
    await this.#client.cancel((await this.refresh()).id);
    await this.#pace.settle();
  }

  /** Runs it again as a new job, which takes over its steps, and does not wait for the end. */
  async retry(options: Omit<RetryOptions, "latest" | "ignoreAfter"> = {}): Promise<Run<R>> {
    const id = await this.#client.retry((await this.wait()).id, options);
    const run = new Run<R>(this.#client, this.#pace, await this.#client.info(id));
    this.#pace.follow?.(run);
    await this.#pace.settle();
    return run;
  }

  /** Reads its state and its steps again. */
  async refresh(): Promise<this> {
    // One at a time, so that an older answer never replaces a newer one.
    const read = async () => this.#isFinal || this.#read();
    this.#refreshed = this.#refreshed.then(read, read);
    await this.#refreshed;
    return this;
  }

  toString(): string {
    return `${this.name} (${this.state}${this.#view.reason ? `: ${this.#view.reason}` : ""})`;
  }

  get #isQuestion(): boolean {
    return Boolean(this.#view.question && !this.#view.function);
  }

  async #read(): Promise<void> {
    let view = await this.#client.info(this.id);
    while (view.continued_as) view = await this.#client.info(view.continued_as);
    const known = new Map(this.#steps.map((step) => [step.id, step]));
    const listed = await Array.fromAsync(this.#client.steps(view.id));
    const steps = [];
    for (const { job, kind } of listed.filter((step) => step.job.name !== DEFAULTS_STEP)) {
      const step = known.get(job.id) ?? new Run(this.#client, this.#pace, await this.#client.info(job.id), kind);
      steps.push(await step.refresh());
    }
    this.#view = view;
    this.#steps = steps;
    this.#isFinal = hasEnded(view);
  }

  /** This job, and all below it that have not ended. */
  #live(): Run[] {
    return [this, ...this.#steps.flatMap((step) => (hasEnded(step) ? [] : step.#live()))];
  }

  #why(): string {
    return this.#live()
      .map((run) => `\n  ${run}`)
      .join("");
  }
}
