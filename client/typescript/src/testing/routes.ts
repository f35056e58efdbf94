// The link to the cluster in memory. It answers the routes of a node, so jobs and clients run their usual code.

import type { EventSourceMessage } from "eventsource-parser";
import { Refused } from "../errors.js";
import type { Abortable, Asking, Link, OpenAiSettings } from "../link.js";
import { abortable } from "../time.js";
import { concat, parseValue, stringify, toPayload } from "../wire.js";
import type { Node } from "./node.js";
import { type JobRecord, unsupported } from "./record.js";
import { type Changes, retry } from "./repeats.js";
import { type Expense, spend } from "./spending.js";
import { type StepRequestBody, Steps } from "./steps.js";

const STEP_ROUTES = new Map<string, "run" | "local" | "replay" | "leftOut" | "order" | "wait">([
  ["POST steps", "run"],
  ["POST steps/local", "local"],
  ["POST steps/replay", "replay"],
  ["POST steps/left-out", "leftOut"],
  ["POST steps/order", "order"],
  ["POST await", "wait"],
]);

export interface Published {
  event: string;
  value: unknown;
}

export class MemoryLink implements Link {
  readonly fakesSteps = true;
  /** By idempotency key. */
  #answered = new Map<string | undefined, object>();

  /** `ended` returns when a job has ended. */
  constructor(
    private node: Node,
    private events: Published[],
    private ended: (job: JobRecord) => Promise<void>,
  ) {}

  openai(path: string): OpenAiSettings {
    return this.node.attempts.models.settings(path);
  }

  close(): void {}

  async ask<T>(method: string, path: string, body?: unknown, { key, signal }: Asking = {}): Promise<T> {
    signal?.throwIfAborted();
    const words = path.replace(/\?.*/, "").split("/").slice(2).map(decodeURIComponent);
    const [noun = "", name = "", ...rest] = words;
    const asked = body instanceof Uint8Array ? body : parseValue(stringify(body ?? null));
    if (noun.startsWith("file")) return this.node.sets.ask(method, words, asked) as T;
    const repeated = key && this.#answered.get(key);
    if (repeated) return (noun === "jobs" ? { ...repeated, existing: true } : repeated) as T;
    if (noun === "jobs" && method === "POST" && rest[0] === "answer") {
      this.node.answer(this.node.questionOf(this.#job(name), asked.answer), asked.answer);
      return this.#remember(key, { job_id: name, answer: asked.answer });
    }
    if (noun === "jobs" && name)
      return abortable(this.#ofJob(this.#job(name), `${method} ${rest.join("/")}`.trim(), asked), signal) as T;
    if (method !== "POST" || (noun !== "jobs" && noun !== "events")) throw unsupported(`answer ${method} ${path}`);
    if (noun === "jobs") return this.#remember(key, this.node.submit(this.node.draft(asked)));
    const topic = { name, key: new URLSearchParams(path.split("?")[1]).get("key") };
    const published = this.node.publish(topic, stringify(body ?? null));
    this.events.push({ event: name, value: asked });
    return this.#remember(key, published);
  }

  async pass(ms: number): Promise<void> {
    await this.node.settle();
    for (const end = this.node.now + ms; this.node.jump(end);) await this.node.settle();
  }

  #remember<T>(key: string | undefined, answer: object): T {
    this.#answered.set(key, answer);
    return answer as T;
  }

  bytes(method: string, path: string, body?: unknown, options?: Abortable): Promise<Uint8Array> {
    return this.ask(method, path, body, options);
  }

  async *messages(path: string, _last?: string, signal?: AbortSignal): AsyncGenerator<EventSourceMessage> {
    const id = /^\/v1\/jobs\/(.+)\/logs/.exec(path)?.[1];
    if (!id) throw unsupported(`answer GET ${path}`);
    const job = this.#job(id);
    await abortable(this.ended(job), signal);
    const written = toPayload(concat(job.writes.flat()));
    const bytes = written || (!path.includes("result=false") && job.done);
    const record = { attempt: 1, sequence: 0, stream: "stdout", at_ms: this.node.now, bytes };
    if (bytes && !path.includes("stream=stderr")) yield { event: "record", data: JSON.stringify({ record }) };
  }

  #job(id: string): JobRecord {
    const job = this.node.jobs.get(id);
    if (job) return job;
    throw new Refused(`there is no job ${id}`, "not_found");
  }

  async #ofJob(
    job: JobRecord,
    route: string,
    asked: StepRequestBody & { reason?: string; expires_in_ms?: number },
  ): Promise<unknown> {
    const ofSteps = STEP_ROUTES.get(route);
    if (ofSteps) return new Steps(this.node, job, asked)[ofSteps]();
    if (route === "POST spend") return spend(job, asked as unknown as Expense, this.node.now);
    if (route === "POST retry" || route === "POST rerun") return retry(this.node, job, (asked ?? {}) as Changes);
    if (route === "GET steps") {
      return {
        steps: job.slots.flatMap(({ job: step, count }, number) =>
          step.answer ? [] : { number, name: step.name, count, kind: step.kind, job: step.view() },
        ),
      };
    }
    if (route === "POST url") {
      // Nothing serves it, but a backend that hands it out can be tested.
      const path = `/.quorla/jobs/${job.id}`;
      return { url: `memory:${path}`, path, expires_ms: this.node.now + (asked.expires_in_ms ?? 0) };
    }
    if (route === "GET wait") {
      await this.ended(job);
      // Other work keeps its requester running, which must then get the result without beginning again.
      job.endedFence = 0;
    } else if (route === "POST cancel") {
      if (job.hasEnded) throw new Refused(`cancel the job ${job.name}: it has ended`, "job_has_ended");
      this.node.callOff(job, "cancelled", asked.reason ?? "it was cancelled");
    } else if (route !== "GET") throw unsupported(`answer ${route} of a job`);
    return job.view();
  }
}
