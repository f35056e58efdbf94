// The backend of a chat: it runs each turn as a job, and answers the requests of `QuorlaTransport`.

import { createHash } from "node:crypto";
import {
  APICallError,
  convertToModelMessages,
  type ModelMessage,
  RetryError,
  type TextStreamPart,
  type UIMessage,
} from "ai";
import {
  type Action,
  canonical,
  type Message,
  type Part,
  REQUESTED,
  stage,
  type TurnView,
  toolName,
} from "../chat/protocol.js";
import { Client, hasEnded } from "../client.js";
import { Failure, jsonOrText, NotNow, OutcomeUnknown, Refused } from "../errors.js";
import type { Store } from "../files/store.js";
// The index also lets the library use Node, and a program need not import it.
import { Worker } from "../index.js";
import { call, type Defaults } from "../options.js";
import type { Job } from "../steps/job.js";
import type { JobView } from "../types.js";
import { randomHex, toText } from "../wire.js";
import { Conversation, history, keep, type Stored, type StoredTurn, settled, unlessMissing } from "./conversation.js";
import { observers } from "./tools.js";
import { Answer, mediaType } from "./turn.js";

const ID_CHARS_MAX = 128;
const SLOTS = 64;
const FILE_PATH = /\/(chat-[0-9a-f]{20}-[0-9a-f]{20})\/([0-9a-f]{32})\/([^/]+)$/;
/** With `sandbox`, a document has an origin of its own, and runs no script. */
const FILE_HEADERS = {
  "content-security-policy": "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "private, max-age=3600",
};

export interface ChatOptions
  extends Pick<Defaults, "attempts" | "backoff" | "budget" | "jobTimeout" | "killGrace" | "queue"> {
  /** Default: `Client.fromEnv()`. */
  client?: Client;
  /** Turns at once in this process: 64 by default. A turn that waits for an approval needs none. */
  slots?: number;
  /** The path or URL at which the application serves `file`. Default: "/chat-files". */
  files?: string;
}
/** What the agent answers. */
export interface Turn {
  user: string;
  /** The id of the chat. */
  id: string;
  /** The conversation, which ends with the user's new message. */
  messages: ModelMessage[];
  /** The same, for a program that calls `convertToModelMessages` with options. */
  uiMessages: UIMessage[];
}
// biome-ignore lint/suspicious/noExplicitAny: a stream with any tools fits
type Streamed = { stream: AsyncIterable<TextStreamPart<any>> };
/** Returns the stream of a durable agent: `durable(agent, job).stream({ messages })`. */
export type TurnHandler = (turn: Turn, job: Job) => Streamed | PromiseLike<Streamed>;

interface TurnInput {
  user: string;
  id: string;
  turn: string;
  message: Message;
}

/** The other side of `QuorlaTransport`. It offers the function `name` for turns, and `name-messages`. */
export class ChatBackend {
  /** It runs the turns. Add the functions that your tools call. */
  readonly worker: Worker;
  /** With `worker`, the one that stores the conversations. That has its own slots, so no page waits for a turn. */
  readonly workers: readonly Worker[];
  #name: string;
  #options: Omit<ChatOptions, "client" | "slots" | "files">;
  #files: string;
  #client?: Client;

  constructor(name: string, options: ChatOptions, handler: TurnHandler) {
    const { client, slots = SLOTS, files = "/chat-files", ...defaults } = options;
    this.#name = name;
    this.#options = defaults;
    this.#files = files.replace(/\/$/, "");
    this.#client = client;
    this.worker = new Worker({ client, slots });
    this.worker.function(name, defaults, (input: TurnInput, job) => this.#turn(input, job, handler));
    const keeper = new Worker({ client, slots: SLOTS, name: `messages-${randomHex(4)}` });
    keeper.function(`${name}-messages`, keep);
    this.workers = [this.worker, keeper];
  }

  /** Runs the workers until SIGTERM, SIGINT or `worker.stop()`. */
  async run(): Promise<void> {
    const keeper = this.workers[1] as Worker;
    await Promise.all([keeper.serve(), this.worker.run().finally(() => keeper.stop())]);
  }

  /** The key of a conversation, as for `quorla forget --key`. Up to the last dash, it depends only on the user. */
  key(user: string, id: string): string {
    const hash = (text: string) => createHash("sha256").update(text).digest("hex").slice(0, 20);
    return `chat-${hash(`${this.#name}\n${user}`)}-${hash(id)}`;
  }

  /** Answers a GET or POST of the transport. `user` is who has logged in. Each user has their own chats. */
  async respond(request: Request, user: string | null | undefined): Promise<Response> {
    const reply = (status: number, body: object) =>
      Response.json(body, { status, headers: { "cache-control": "no-store" } });
    try {
      if (!user) throw new Problem(401, "log in to use this chat");
      if (request.method === "POST") return reply(200, await this.#act(user, await actionOf(request)));
      if (request.method !== "GET") throw new Problem(405, "a chat takes GET and POST");
      const query = new URL(request.url).searchParams;
      const conversation = this.#conversation(user, checkedId(query.get("id")));
      const stored = await conversation.read();
      const turn = await this.#view(conversation, stored, query.get("turn") ?? undefined);
      return reply(200, { turn, messages: query.has("messages") ? shown(stored, turn) : undefined });
    } catch (error) {
      if (error instanceof Problem) return reply(error.status, { detail: error.message });
      if (error instanceof NotNow || error instanceof OutcomeUnknown)
        return reply(503, { detail: "the chat is not available now" });
      throw error;
    }
  }

  /** Answers a GET of a file that a tool has returned. It needs no login, because the link is a secret. */
  async file(request: Request): Promise<Response> {
    const [, key, hash, escaped = ""] = FILE_PATH.exec(new URL(request.url).pathname) ?? [];
    const files = key ? await this.#cluster.getFiles(key).catch(unlessMissing) : undefined;
    const [file] = (await files?.glob(`files/${hash}/**`)) ?? [];
    if (!file || escaped !== encodeURIComponent(file.name)) return new Response("no such file", { status: 404 });
    const type = mediaType(file.name).replace(/^text\/.*/, "$&; charset=utf-8");
    const headers = { ...FILE_HEADERS, "content-type": type, "content-length": String(file.size) };
    const chunks = file.chunks();
    const pull = async (body: ReadableStreamDefaultController) => {
      const { done, value } = await chunks.next();
      if (done) body.close();
      else body.enqueue(value);
    };
    return new Response(new ReadableStream({ pull }), { headers });
  }

  get #cluster(): Client {
    this.#client ??= Client.fromEnv();
    return this.#client;
  }

  #conversation(user: string, id: string, client = this.#cluster): Conversation {
    return new Conversation(client, `${this.#name}-messages`, this.key(user, id), user);
  }

  async #turn({ user, id, turn, message }: TurnInput, job: Job, handler: TurnHandler): Promise<string> {
    const { store } = job as unknown as { store: Store };
    const conversation = this.#conversation(user, id, new Client(store.link));
    const begin = async () => {
      const { secret, turns } = await conversation.read({ id: turn, job: job.id, message });
      return JSON.stringify([secret, [...history(turns.filter((one) => one.id !== turn)), message]]);
    };
    const [secret, uiMessages]: [string, UIMessage[]] = JSON.parse(await job.step("messages", begin));
    const links = `${this.#files}/${conversation.key}/`;
    const answer = new Answer({ id: turn, job, store, conversation, secret, links });
    observers.set(job, answer);
    try {
      const messages = await convertToModelMessages(uiMessages);
      return await answer.read((await handler({ user, id, messages, uiMessages }, job)).stream);
    } catch (error) {
      const last = RetryError.isInstance(error) ? error.lastError : error;
      if (!(APICallError.isInstance(last) && last.responseBody?.includes('"budget_exceeded"'))) throw error;
      throw new Failure(last.message, { type: "BudgetExceeded", retry: false });
    }
  }

  async #act(user: string, { id, turn, message, approvals, stop }: Action): Promise<{ turn?: TurnView }> {
    const conversation = this.#conversation(user, id);
    const stored = await conversation.read();
    // An idempotency key counts only for its token, and a repeat may reach a backend that has another one.
    if (message && turn && !stored.turns.some((one) => one.id === turn)) {
      const { key } = conversation;
      const options = { ...this.#options, key, replace: true, labels: { user }, idempotencyKey: `${key}/${turn}` };
      const job = await this.#cluster.submit(call(this.#name, { user, id, turn, message }, options));
      // The turn stores its message too, but the next message may replace it before it has begun.
      return { turn: await this.#view(conversation, await conversation.read({ id: turn, job, message }), turn) };
    }
    const job = turnOf(stored, turn)?.job;
    // What has ended or was answered meanwhile stays as it is, and the page learns how.
    const unlessLate = (error: unknown) => {
      if (!(error instanceof Refused) || error.code === "denied") throw error;
    };
    if (job && stop) await this.#cluster.cancel(job, "its user has stopped it").catch(unlessLate);
    const open = job && approvals ? await this.#approvals(job) : [];
    for (const { id, approved } of approvals ?? [])
      if (open.some((question) => question.id === id))
        await this.#cluster.answer(id, approved ? "yes" : "no").catch(unlessLate);
    return stop ? {} : { turn: await this.#view(conversation, stored, turn) };
  }

  async #view(conversation: Conversation, stored: Stored, id?: string): Promise<TurnView | undefined> {
    let turn = turnOf(stored, id);
    if (!turn || turn.isDone) return turn && { id: turn.id, parts: forPage(settled(turn.parts)) };
    const job = await this.#cluster.info(turn.job).catch(unlessMissing);
    const isOver = !job || hasEnded(job);
    const open = isOver ? [] : await this.#approvals(job.id);
    // A turn stores its parts before it asks or ends, so this read has them.
    if (isOver || open.length) turn = turnOf(await conversation.read(), turn.id) as StoredTurn;
    if (isOver) return { id: turn.id, parts: forPage(settled(turn.parts)), error: job && reasonOf(job) };
    const parts = forPage(turn.parts).map((part) => {
      const at = stage(part) === REQUESTED ? open.findIndex((question) => asksFor(question, part)) : -1;
      return at < 0 ? part : { ...part, approval: { id: open.splice(at, 1)[0]?.id as string } };
    });
    const { path } = await this.#cluster.jobUrl(job.id);
    return { id: turn.id, parts, path, attempt: job.attempts_total };
  }

  /** The open questions that the user may answer. Those that a tool asks by itself are not among them. */
  async #approvals(job: string): Promise<JobView[]> {
    const open = (await this.#cluster.questions(job).catch(unlessMissing)) ?? [];
    return open.filter(
      ({ step_of, command, question }) =>
        step_of === job && /^Run \S+\?$/.test(command[0] ?? "") && !question?.answered_by.length,
    );
  }
}

/** A request that the backend refuses. */
class Problem extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

function checkedId(id: unknown): string {
  if (typeof id === "string" && id.length <= ID_CHARS_MAX && /^[!-~]+$/.test(id)) return id;
  throw new Problem(400, `an id must have 1 to ${ID_CHARS_MAX} visible characters of ASCII`);
}

/** A page decides only what its user says. It can't add to the history, or make the worker fetch a URL. */
async function actionOf(request: Request): Promise<Action> {
  // A form of another site can't send this type.
  if (!request.headers.get("content-type")?.startsWith("application/json")) throw new Problem(415, "send JSON");
  const { id, turn, message, approvals, stop } = (await request.json().catch(() => null)) ?? {};
  const action = { id: checkedId(id), turn: stop && turn === undefined ? undefined : checkedId(turn) };
  if (stop === true) return { ...action, stop };
  if (Array.isArray(approvals) && approvals.every((one) => typeof one?.approved === "boolean"))
    return { ...action, approvals };
  if (message?.role !== "user" || !Array.isArray(message.parts) || !message.parts.length)
    throw new Problem(400, "send a message of the user, answers to approvals, or a stop");
  const parts = message.parts.map((part: Record<string, unknown> | null) => {
    const { type, text, url, mediaType, filename } = part ?? {};
    if (type === "text" && typeof text === "string") return { type, text: text.toWellFormed() };
    if (type === "file" && typeof url === "string" && url.startsWith("data:") && typeof mediaType === "string")
      return { type, url, mediaType, filename: typeof filename === "string" ? filename : undefined };
    throw new Problem(400, "a message can have only text, and files as data URLs");
  });
  return { ...action, message: { id: checkedId(message.id), role: "user", parts } };
}

/** By default, the last one. */
function turnOf({ turns }: Stored, id?: string): StoredTurn | undefined {
  const turn = id === undefined ? turns.at(-1) : turns.find((one) => one.id === id);
  if (!turn && id !== undefined) throw new Problem(404, "this chat has no such turn");
  return turn;
}

function asksFor({ command, question }: JobView, part: Part): boolean {
  const details = toText(question?.details ?? "");
  const isEqual = details === part.input || canonical(jsonOrText(details)) === canonical(part.input);
  return command[0] === `Run ${toolName(part)}?` && isEqual;
}

function forPage(parts: Part[]): Part[] {
  return parts.map(({ isBegun, providerMetadata, callProviderMetadata, ...part }) => part);
}

function shown({ turns }: Stored, last?: TurnView): Message[] {
  return turns.flatMap(({ id, message, parts: stored, isReplaced }) => {
    const parts = id === last?.id ? last.parts : forPage(settled(stored));
    return isReplaced ? [] : parts.length ? [message, { id, role: "assistant" as const, parts }] : [message];
  });
}

/** What the user may know of a failure. The message of any other error could have secrets. */
function reasonOf({ state, failure }: JobView): string | undefined {
  if (state === "succeeded" || state === "cancelled") return undefined;
  if (state === "deadline_exceeded") return "The answer has taken too long.";
  if (failure?.type === "BudgetExceeded") return "The budget is used up.";
  return (failure?.type === "Failure" && failure.message) || "The answer has failed.";
}
