// The requests of a function to language models. Each is a step, whose end and giving up are in the recorded order (R150).
//
// The request is always sent: the cluster records it, and replays its answer. A stream is two steps in the order, because a
// function can act on its first words and on its end.

import { within } from "../time.js";
import { digest, fingerprintOf, UNKNOWN, WITHIN_STEP } from "./replay.js";
import type { Runner } from "./runner.js";
import { asLibrary, scope } from "./scope.js";
import type { Step } from "./step.js";
import { handled } from "./tasks.js";
import { modelIdentity } from "./turns.js";

const STEP_HEADER = "quorla-step";
/** An adapter sets this header on the turns of an agent. It is not sent. */
export const TURN_HEADER = "quorla-turn";
/** How often the clients of OpenAI and Anthropic have sent this request before. */
const RETRIES_HEADER = "x-stainless-retry-count";
const ROUTE = /\/attempts\/\d+(?:\/v1)?\/([^?]*)/;
/** Begins the event after which a client may take a stream as complete. */
const LAST_EVENT = /^(data: \[DONE\]|event: (message_stop|response\.(completed|incomplete)))\r?$/m;
const LAST_EVENT_CHARS = 32;
const REPLAYED_WITHIN_MS = 2000;

/** A response, and its body while that arrives. */
interface Answer {
  response: Response;
  /** Passes all on but the last event. False if the stream has ended without it. */
  arrived: Promise<boolean>;
  /** Passes on the rest. */
  finish(): void;
  fail(error: unknown): void;
}

export class ModelRequests {
  /** For each series of equal requests: how many it has, and how many responses the last one has got. */
  #series = new Map<string, { count: number; responses: number }>();

  constructor(private runner: Runner) {}

  readonly fetch: typeof fetch = async (input, options) => {
    // A `Request` follows the signal that it was given only until it is collected.
    const signal = options?.signal ?? (input instanceof Request ? input.signal : undefined);
    const request = new Request(input, options);
    const isTurn = request.headers.has(TURN_HEADER);
    request.headers.delete(TURN_HEADER);
    const { replay } = this.runner;
    if (request.method !== "POST" || replay.isOld) return this.#unordered(request, signal);
    const route = ROUTE.exec(request.url)?.[1] ?? "";
    const body = parsed(typeof options?.body === "string" ? options.body : await request.clone().text());
    const enclosing = scope.getStore()?.enclosing;
    const call = digest([route, modelIdentity(route, body, isTurn), enclosing]);
    const series = this.#series.get(call) ?? { count: 0, responses: 0 };
    if (!series.count || !Number(request.headers.get(RETRIES_HEADER)))
      this.#series.set(call, { count: series.count + 1, responses: 0 });
    const own = this.#series.get(call) ?? series;
    // The cluster counts equal requests as they arrive, and a replay does not send those that were given up.
    const place = [enclosing, own.count > 1 && `#${own.count}`].filter(Boolean).join(" ");
    const identity = digest([call, own.count]);
    const fingerprint = fingerprintOf(enclosing ? WITHIN_STEP : UNKNOWN, identity, identity, replay.code);
    request.headers.set(STEP_HEADER, JSON.stringify({ scope: place, fingerprint, is_turn: isTurn }));
    if (enclosing) return this.#unordered(request, signal);
    const step: Step = { name: `model ${identity}`, count: own.responses, terms: {}, fingerprint, modelCall: call };
    step.record = replay.claimAnswer(fingerprint);
    const response = await this.#ordered(step, request, signal);
    own.responses++;
    return response;
  };

  async #ordered(step: Step, request: Request, signal?: AbortSignal | null): Promise<Response> {
    const { runner } = this;
    const closing = new AbortController();
    const send = async () => {
      const sent = this.#send(request, closing.signal);
      void this.#watch(step, sent);
      const answer = await sent.catch((error) => {
        // This is no end: the client sends the request again.
        runner.order.forget(step.wait);
        throw error;
      });
      step.job = answer.response.headers.get("x-request-id") ?? undefined;
      step.hasFailed = !answer.response.ok;
      if (!isStream(answer.response)) await answer.arrived;
      return answer;
    };
    const close = (error: unknown) => {
      closing.abort(error);
      throw error;
    };
    const answer = await this.#step(step, send, signal).catch(close);
    if (!isStream(answer.response)) {
      answer.finish();
      return answer.response;
    }
    const { name, count, fingerprint, record, job, modelCall } = step;
    const rest: Step = { name: `${name} end`, count, terms: {}, fingerprint, record, job, modelCall, isRest: true };
    const arrived = async () => {
      rest.hasFailed = !(await answer.arrived.catch(() => false));
      await answer.arrived;
    };
    this.#step(rest, arrived, signal).catch(close).then(answer.finish, answer.fail);
    return answer.response;
  }

  /** Other ends wait behind a recorded one, but not behind a request that is made again. Only its duration shows that. */
  async #watch({ record, wait }: Step, sent: Promise<unknown>): Promise<void> {
    if (!record || record.fingerprint) return;
    if (record.is_void || !(await within(REPLAYED_WITHIN_MS, Promise.allSettled([sent]))))
      this.runner.order.runsNow(wait);
  }

  /** Runs a step that the function gives up with the signal. */
  async #step<T>(step: Step, work: () => Promise<T>, signal?: AbortSignal | null): Promise<T> {
    signal?.throwIfAborted();
    const since = performance.now();
    const giveUp = () => this.runner.giveUp(step, Math.round(performance.now() - since));
    signal?.addEventListener("abort", giveUp);
    try {
      return await this.runner.open(step, work);
    } catch (error) {
      throw signal?.aborted ? signal.reason : error;
    } finally {
      signal?.removeEventListener("abort", giveUp);
    }
  }

  /** For a request within `job.step`, which is skipped with it, and for steps that began before requests had an order. */
  #unordered(request: Request, signal?: AbortSignal | null): Promise<Response> {
    const { runner } = this;
    const isEffect = request.method === "POST" && !scope.getStore()?.step;
    if (isEffect) runner.failures.actOn();
    return new Promise((resolve, reject) => {
      const send = async () => {
        if (isEffect) await runner.backstop.report();
        await runner.order.journal.commit();
        const answer = await this.#send(request, signal);
        resolve(answer.response);
        await answer.arrived.then(answer.finish, answer.fail);
      };
      runner.waiting.during(send).catch(reject);
    });
  }

  /** The body is read whether or not the caller does. Until its end, the function keeps its grace period after a cancel. */
  async #send(request: Request, signal?: AbortSignal | null): Promise<Answer> {
    const { runner } = this;
    const done = () => {
      runner.working--;
      // By then the function has got the answer or the error, and may still clean up.
      setImmediate(() => runner.waiting.changes.notify());
    };
    runner.working++;
    try {
      const answer = asLibrary(async () => passedOn(await fetch(request, { signal })));
      void (await answer).arrived.then(done, done);
      return await answer;
    } catch (error) {
      done();
      throw error;
    }
  }
}

/** The cluster refuses a body that is no JSON. */
function parsed(text: string): object {
  try {
    return Object(JSON.parse(text));
  } catch {
    return { text };
  }
}

function isStream({ headers }: Response): boolean {
  return Boolean(headers.get("content-type")?.startsWith("text/event-stream"));
}

function passedOn(response: Response): Answer {
  let reader: ReadableStreamDefaultController<Uint8Array> | undefined;
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      reader = controller;
    },
    cancel() {
      reader = undefined;
    },
  });
  const held: Uint8Array[] = [];
  const read = async () => {
    let tail = "";
    for await (const chunk of response.body ?? []) {
      // The event may have begun in the chunk before.
      const text = tail + Buffer.from(chunk).toString("latin1");
      const at = held.length ? 0 : LAST_EVENT.exec(text)?.index;
      const passed = at === undefined ? chunk.length : Math.max(at - tail.length, 0);
      tail = text.slice(-LAST_EVENT_CHARS);
      if (passed) reader?.enqueue(chunk.subarray(0, passed));
      if (at !== undefined) held.push(chunk.subarray(passed));
    }
    return held.length > 0;
  };
  const finish = () => {
    for (const chunk of held) reader?.enqueue(chunk);
    reader?.close();
  };
  const passed = new Response(response.body && body, response);
  return { response: passed, arrived: handled(read()), finish, fail: (error) => reader?.error(error) };
}
