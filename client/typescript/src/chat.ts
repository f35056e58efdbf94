// The transport that connects `useChat` of Vercel's AI SDK with a `ChatBackend`. It runs in browsers.

import { APICallError, type ChatTransport, generateId, type UIMessage, type UIMessageChunk } from "ai";
import { EventSourceParserStream } from "eventsource-parser/stream";
import { Display } from "./chat/display.js";
import { type Action, type Line, type Message, type Part, REQUESTED, stage, type TurnView } from "./chat/protocol.js";
import { abortable, sleep } from "./time.js";

/** A stream can die in silence, or lack what a lost node had not sent. So the backend is asked again this often. */
const FOLLOW_MS_MAX = 30_000;
/** How long requests to the backend are repeated. That outlasts a lost node and a deploy. */
const PATIENCE_MS = 120_000;
const PAUSE_MS = [50, 2000] as const;

/** By backend and chat. A page may create a new transport each time it renders, so a transport has no state. */
const completeTurns = new Map<string, string>();
const resumptions = new Map<string, AbortSignal | undefined>();

export interface QuorlaTransportOptions {
  /** The URL of the backend. */
  api: string;
  /** For requests to the backend, such as `authorization`. A function is called for each request. */
  headers?: HeadersInit | (() => HeadersInit | Promise<HeadersInit>);
  credentials?: RequestCredentials;
  /** The origin of a gateway, at which the page follows turns. Default: that of `api`. */
  gateway?: string;
  fetch?: typeof fetch;
}
interface Asking {
  headers?: HeadersInit;
  abortSignal?: AbortSignal;
}
type Sending<M extends UIMessage> = Parameters<ChatTransport<M>["sendMessages"]>[0];

/** For `useChat({ id, transport, resume: true })`. The cluster keeps the conversation, and each turn is a job. */
export class QuorlaTransport<M extends UIMessage = UIMessage> implements ChatTransport<M> {
  readonly resumeStreamIsReplay = true;
  #options: QuorlaTransportOptions;

  constructor(options: QuorlaTransportOptions) {
    this.#options = options;
  }

  /** The conversation so far, for the option `messages` of `useChat`. */
  async messages(id: string): Promise<M[]> {
    const { messages, turn } = await this.#ask<{ messages: M[]; turn?: TurnView }>({ id, messages: "all" });
    if (turn && !turn.path && !turn.error) completeTurns.set(this.#key(id), turn.id);
    return messages;
  }

  /** Cancels a turn, by default the last one. Unlike `stop` of `useChat`, this also works during an approval. */
  async stop(id: string, turn?: string): Promise<void> {
    await this.#ask({}, { id, turn, stop: true });
  }

  /** `useChat` calls this with a new message, or with answers to approvals. */
  async sendMessages({
    chatId: id,
    messages,
    messageId,
    ...asking
  }: Sending<M>): Promise<ReadableStream<UIMessageChunk>> {
    const last = (messages.find((one) => one.id === messageId) ?? messages.at(-1)) as Message | undefined;
    if (!last) throw new TypeError("there is no message to send");
    const isNew = last.role === "user";
    const approvals = last.parts.flatMap(({ state, approval }) => (state === "approval-responded" && approval) || []);
    const action = isNew ? { id, turn: generateId(), message: last } : { id, turn: last.id, approvals };
    // A stop must not abort this request: the turn might begin all the same, and then nothing would cancel it.
    const { turn } = await this.#ask<{ turn: TurnView }>({}, action as Action, { headers: asking.headers });
    if (isNew) declineApprovals(messages as Message[]);
    return this.#stream(id, turn, isNew ? [] : last.parts, asking);
  }

  /** `useChat` calls this with `resume: true`. It rebuilds the last answer, and follows that to its end. */
  async reconnectToStream({
    chatId: id,
    ...asking
  }: { chatId: string } & Asking): Promise<ReadableStream<UIMessageChunk> | null> {
    resumptions.set(this.#key(id), asking.abortSignal);
    const { turn } = await this.#ask<{ turn?: TurnView }>({ id }, undefined, asking);
    asking.abortSignal?.throwIfAborted();
    if (!turn || completeTurns.get(this.#key(id)) === turn.id) return null;
    return this.#stream(id, turn, [], asking);
  }

  #stream(id: string, turn: TurnView, shown: Part[], { headers, abortSignal }: Asking): ReadableStream<UIMessageChunk> {
    const isResumed = () => resumptions.get(this.#key(id)) === abortSignal;
    const wasResumed = isResumed();
    // The SDK also aborts a resumption just before it begins the next one. That is no stop.
    const stop = () =>
      queueMicrotask(() => {
        if (wasResumed && !isResumed()) return;
        this.#ask({}, { id, turn: turn.id, stop: true }, { headers }).catch((error) => console.error(error));
      });
    if (abortSignal?.aborted) stop();
    abortSignal?.addEventListener("abort", stop);
    const closed = new AbortController();
    return new ReadableStream({
      start: (stream) => {
        stream.enqueue({ type: "start", messageId: turn.id });
        const emit = (chunk: UIMessageChunk) => stream.enqueue(chunk);
        const signal = AbortSignal.any([closed.signal, ...(abortSignal ? [abortSignal] : [])]);
        this.#show(id, turn, new Display(shown, emit), { headers, abortSignal: signal })
          .then((errorText) => {
            emit(errorText ? { type: "error", errorText } : { type: "finish" });
            stream.close();
          })
          .catch((error) => stream.error(error))
          .finally(() => abortSignal?.removeEventListener("abort", stop));
      },
      cancel: () => closed.abort(),
    });
  }

  /** Returns when the turn has ended or waits for the user: with the reason, if it has failed. */
  async #show(id: string, first: TurnView, display: Display, asking: Asking): Promise<string | undefined> {
    let [turn, pause]: [TurnView, number] = [first, 0];
    while (turn.path) {
      display.update(turn.parts);
      if (display.isAsking) return undefined;
      const since = performance.now();
      // A turn stores that it needs an approval just before it asks.
      if (!turn.parts.some((part, at) => display.lacksApproval(part, at)))
        await this.#follow(turn, display, asking.abortSignal as AbortSignal);
      if (performance.now() - since > PAUSE_MS[1]) pause = 0;
      await abortable(sleep(pause), asking.abortSignal);
      pause = longer(pause);
      ({ turn } = await this.#ask<{ turn: TurnView }>({ id, turn: turn.id }, undefined, asking));
    }
    display.finish(turn.parts);
    return turn.error;
  }

  /** Shows the job's output, until the backend must be asked again. */
  async #follow({ path = "", attempt = 0 }: TurnView, display: Display, stopped: AbortSignal): Promise<void> {
    let [parts, current, rest]: [Part[], number, string] = [[], attempt, ""];
    for await (const text of this.#output(path, stopped)) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      let changed = parts.length;
      for (const line of lines.map(parsed)) {
        if (!line || line.attempt < current) continue;
        if (line.attempt > current) [parts, current, changed] = [[], line.attempt, 0];
        const part = parts[line.at];
        if ("part" in line && display.lacksApproval(line.part, line.at)) return;
        if ("part" in line && line.at <= parts.length) parts[line.at] = line.part;
        // After a gap, it does not fit.
        else if ("text" in line && part?.text?.length === line.from) part.text += line.text;
        changed = Math.min(changed, line.at);
      }
      display.update(parts, changed);
    }
  }

  /** It ends with the job, with the connection, or after a time. */
  async *#output(path: string, stopped: AbortSignal): AsyncGenerator<string> {
    const { api, gateway, fetch: send = fetch } = this.#options;
    const over = new AbortController();
    const timer = setTimeout(() => over.abort(), FOLLOW_MS_MAX);
    try {
      const url = new URL(path, new URL(gateway ?? api, globalThis.location?.href));
      const response = await send(url, { signal: AbortSignal.any([stopped, over.signal]), cache: "no-store" });
      const events = response.body?.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
      for (const reader = events?.getReader(); reader;) {
        const { done, value } = await reader.read();
        if (done || value.event === "end") return;
        if (value.event === "output") yield JSON.parse(value.data).text;
        else if (value.event === "gap") yield "\n";
      }
    } catch {
      stopped.throwIfAborted();
    } finally {
      clearTimeout(timer);
      over.abort();
    }
  }

  /** Each request is safe to repeat. */
  async #ask<T>(
    query: Record<string, string>,
    action?: Action,
    { abortSignal: signal, ...asking }: Asking = {},
  ): Promise<T> {
    const { api, credentials, headers: own, fetch: send = fetch } = this.#options;
    const url = new URL(api, globalThis.location?.href);
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    for (let pause = 0, until = performance.now() + PATIENCE_MS; ; pause = longer(pause)) {
      await abortable(sleep(pause), signal);
      const headers = new Headers(typeof own === "function" ? await own() : own);
      for (const [name, value] of new Headers(asking.headers)) headers.set(name, value);
      if (action) headers.set("content-type", "application/json");
      try {
        const body = action && JSON.stringify(action);
        const response = await send(url, { method: action ? "POST" : "GET", headers, body, credentials, signal });
        if (response.ok) return await response.json();
        const { detail = `the chat's backend has answered with ${response.status}` } = await response
          .json()
          .catch(() => ({}));
        throw new APICallError({
          message: detail,
          url: url.href,
          statusCode: response.status,
          requestBodyValues: action,
        });
      } catch (error) {
        const isPassing = APICallError.isInstance(error) ? (error.statusCode ?? 0) > 501 : error instanceof TypeError;
        if (!isPassing || performance.now() > until) throw error;
      }
    }
  }

  #key(id: string): string {
    return JSON.stringify([this.#options.api, id]);
  }
}

function longer(pause: number): number {
  return Math.min(Math.max(2 * pause, PAUSE_MS[0]), PAUSE_MS[1]);
}

/** Undefined for what a lost node has left of a line, and for what the function itself has written. */
function parsed(text: string): Line | undefined {
  try {
    const line = JSON.parse(text);
    return Number.isInteger(line.attempt) && Number.isInteger(line.at) ? line : undefined;
  } catch {
    return undefined;
  }
}

/** A stream can change only its own message, so the earlier ones are changed in place. */
function declineApprovals(messages: Message[]): void {
  for (const message of messages.filter(({ parts }) => parts.some((part) => stage(part) === REQUESTED)))
    message.parts = message.parts.map((part) =>
      stage(part) === REQUESTED
        ? { ...part, state: "output-denied", approval: { id: "", ...part.approval, approved: false } }
        : part,
    );
}
