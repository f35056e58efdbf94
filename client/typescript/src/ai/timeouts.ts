// Repeats a timeout of the AI SDK in a replay. That is faster, and would otherwise get further than the first run did.

import { type LanguageModel, wrapLanguageModel } from "ai";
import type { Marks } from "./marks.js";

type Model = Extract<LanguageModel, { specificationVersion: "v4" }>;

export const isTimeout = (error: unknown) => error instanceof DOMException && error.name === "TimeoutError";

/** That of one call of `generateText` or `streamText`. Its position is the number of the model's answers before it. */
export class Timeout {
  #answers = 0;
  /** The ids of the calls that have begun since the last answer. */
  #calls: string[] = [];
  #signal?: AbortSignal;
  #questions = 0;

  constructor(
    private marks: Marks,
    private run: string,
  ) {}

  /** Throws if the time was up before this request to the model, or before this call of a tool. */
  check(call?: string): void {
    if (this.marks.has(this.#mark()) && !(call !== undefined && this.marks.has(this.#mark(call))))
      throw new DOMException("the time was up here in an earlier attempt", "TimeoutError");
    if (call === undefined) return;
    this.#calls.push(call);
    this.#note();
  }

  /** A job that gives up its slot for a question never sees the timeouts that fire meanwhile. */
  async during<T>(question: () => Promise<T>): Promise<T> {
    this.#questions++;
    try {
      return await question();
    } finally {
      this.#questions--;
      this.#note();
    }
  }

  /** Only the model gets the signal of the whole call. */
  watching(model: Model): Model {
    const answered = () => {
      if (this.#signal?.aborted) return;
      this.#answers++;
      this.#calls = [];
    };
    const begin = (signal?: AbortSignal) => {
      // A signal that only its listener refers to can be collected.
      this.#signal = signal;
      signal?.addEventListener("abort", this.#note);
      this.#note();
    };
    return wrapLanguageModel({
      model,
      middleware: {
        wrapGenerate: async ({ doGenerate, params }) => {
          begin(params.abortSignal);
          const result = await doGenerate();
          answered();
          return result;
        },
        wrapStream: async ({ doStream, params }) => {
          begin(params.abortSignal);
          const result = await doStream();
          const counting = new TransformStream({
            transform(part: { type: string }, stream) {
              if (part.type === "finish") answered();
              stream.enqueue(part);
            },
          });
          return { ...result, stream: result.stream.pipeThrough(counting) };
        },
      },
    });
  }

  /** Whether the time of this call is up. */
  get reason(): unknown {
    return isTimeout(this.#signal?.reason) ? this.#signal?.reason : undefined;
  }

  #note = (): void => {
    if (!this.reason || this.#questions) return;
    for (const call of [undefined, ...this.#calls.splice(0)]) this.marks.set(this.#mark(call));
  };

  #mark(call?: string): string {
    return JSON.stringify(["timeout", this.run, this.#answers, call]);
  }
}
