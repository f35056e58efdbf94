// The functions and fakes of a test. A function runs with the same code as in a worker.

import { inspect } from "node:util";
import { jsonOrText } from "../errors.js";
import { Store } from "../files/store.js";
import type { Link } from "../link.js";
import { type End, localEnd } from "../steps/failures.js";
import type { Send } from "../steps/writes.js";
import type { Call, Payload } from "../types.js";
import { parseValue, RESULT_BYTES_MAX, toBytes } from "../wire.js";
import { Execution } from "../worker/execution.js";
import { type Offer, type Offers, offerCalled } from "../worker/offer.js";
import { Command } from "./command.js";
import type { Fake } from "./fakes.js";
import { Models } from "./models.js";
import type { JobRecord } from "./record.js";
import { isSandboxed } from "./requests.js";

/** A function that ignores `job.signal` is forgotten after this real time. */
const GRACE_MS = 500;
/** What a cluster takes of a result and a state together. */
const VALUE_BYTES_MAX = 1 << 20;

export interface Attempt {
  run(): Promise<End>;
  stop(): void;
}

export class Attempts {
  readonly fakes = new Map<string | undefined, Fake>();
  /** By the text of the question. */
  readonly answers = new Map<string | undefined, Fake>();
  readonly models = new Models();

  constructor(
    readonly offers: Offers,
    private runsCommands: boolean,
    private params: Record<string, string>,
  ) {}

  /** Why a job can't run. */
  whyNot(job: JobRecord): string | undefined {
    if (this.#fake(job)) return undefined;
    const cure = `cluster.fake("${job.function ?? job.name}", ...)`;
    if (isSandboxed(job.request)) return `it needs a sandbox, which a cluster in memory can't make: use ${cure}`;
    if (job.request.workspace) return `it needs a workspace, which a cluster in memory can't make: use ${cure}`;
    if (job.request.openai || job.request.anthropic)
      return `it is a command that asks models, which only functions can in memory: use ${cure}`;
    if (!job.function) return this.runsCommands ? undefined : `it is a command: use ${cure}, or the option runCommands`;
    const offer = offerCalled(this.offers, job.request.function);
    const version = job.request.function?.version;
    if (offer && (version == null || version === offer.described.version)) return undefined;
    return `no worker offers this ${offer ? "version" : "function"}: pass one to Cluster, or use ${cure}`;
  }

  /** The next attempt of a job that can run. */
  of(job: JobRecord, link: Link, state?: Payload): Attempt {
    const written: Uint8Array[] = [];
    job.writes.push(written);
    if (!job.function) return new Command(job, new Store(link), written, this.#fake(job));
    const send: Send = async ({ bytes, restarts }) => {
      if (restarts) written.length = 0;
      written.push(toBytes(bytes));
      return true;
    };
    const { key, files, large_input, context } = job.request;
    // The result of a recording is compared in the form in which it was recorded.
    const wasLarge = job.recording?.recorded.large_result;
    const result_bytes_max = wasLarge ? 0 : job.request.cache_ms ? RESULT_BYTES_MAX : VALUE_BYTES_MAX;
    const call: Call = {
      job: job.id,
      fence: BigInt(job.fence),
      attempt: job.failedAttempts + 1,
      function: job.function,
      ...{ is_last_attempt: job.failures + 1 >= (job.request.retry?.attempts_max ?? 1) },
      input: job.stdin,
      state,
      key,
      files,
      large_input,
      context,
      awaited: job.awaited.map(({ id }) => id),
      ...(job.recording && { exported_steps: job.recording.recorded.steps }),
      has_steps: job.slots.length > 0 || job.order !== "",
      value_limits: { total_bytes_max: VALUE_BYTES_MAX, result_bytes_max },
      origin: job.parent
        ? null
        : ({ params: job.recording ? (job.recording.recorded.params ?? {}) : this.params } as Call["origin"]),
    };
    const execution = new Execution(this.#offer(job, job.function), call, link, send);
    const earlier = job.progress();
    job.progress = () => execution.progress ?? earlier;
    const run = () => this.models.listening?.then(() => execution.run()) ?? execution.run();
    return { run, stop: () => execution.stop(GRACE_MS, () => execution.forget()) };
  }

  /** The end of a `job.step`, if the test has faked it. */
  localFake(step: JobRecord): Promise<End> | undefined {
    const fake = this.#fake(step);
    return fake && localEnd(() => fake.next(parseValue(step.stdin)));
  }

  /** The answer that the test has prepared. */
  answerTo(question: JobRecord): string | undefined {
    const text = question.awaitsConsent ? question.name : question.request.command?.[0];
    const fake = this.answers.get(text);
    if (!fake) return undefined;
    const answer = fake.next(question.stdin ? jsonOrText(question.stdin) : undefined);
    if (typeof answer === "string") return answer;
    throw new TypeError(`the answer to "${text}" must be text, not ${inspect(answer)}`);
  }

  #fake(job: JobRecord): Fake | undefined {
    return job.recording ? undefined : (this.fakes.get(job.name) ?? this.fakes.get(job.function));
  }

  /** A faked function keeps its schemas. */
  #offer(job: JobRecord, name: string): Offer {
    const fake = this.#fake(job);
    const real = offerCalled(this.offers, job.request.function);
    return real && !fake
      ? real
      : { described: { name }, ...real, middleware: [], handler: (value) => fake?.next(value) };
  }
}
