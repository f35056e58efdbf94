// The answer of one attempt of a turn. It writes each change for the page, and stores each finished part (R158, R159).

import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type TextStreamPart, type ToolSet, toUIMessageChunk, type UIMessageChunk } from "ai";
import mime from "mime";
import { ENDED, type Line, type Part, stage } from "../chat/protocol.js";
import { File } from "../files/references.js";
import type { Store } from "../files/store.js";
import type { Job } from "../steps/job.js";
import { asLibrary } from "../steps/scope.js";
import { handled } from "../steps/tasks.js";
import { outputs } from "../steps/writes.js";
import { toBytes } from "../wire.js";
import type { Conversation } from "./conversation.js";
import { type Call, type Observer, plain } from "./tools.js";

export interface Surroundings {
  id: string;
  job: Job<unknown>;
  store: Store;
  conversation: Conversation;
  secret: string;
  /** What the links to the conversation's files begin with. */
  links: string;
}

/** Scripts count as text, so that no page can load one from the application's origin. */
export function mediaType(name: string): string {
  const type = mime.getType(name) ?? "application/octet-stream";
  return type.endsWith("script") ? "text/plain" : type;
}

export class Answer implements Observer {
  #parts: Part[] = [];
  /** The texts of this step, by their kind and id. */
  #texts = new Map<string, Part>();
  /**
   * The calls of this step. One becomes a part when it begins or needs an approval: the SDK sends no answer from the
   * page while another call of its step is open.
   */
  #calls = new Map<string, Part>();
  #saved: Promise<unknown> = Promise.resolve();

  constructor(private within: Surroundings) {
    // The last attempt may have ended within a line.
    this.#print("\n");
  }

  /** Returns when the agent has ended, and its answer is stored. */
  async read(stream: AsyncIterable<TextStreamPart<ToolSet>>): Promise<string> {
    let failure: { error: unknown } | undefined;
    try {
      // Nothing is awaited here, so a tool or a question finds all parts that have come before it.
      for await (const part of stream) {
        if (part.type === "error") failure ??= part;
        if (part.type === "abort") failure ??= { error: new DOMException(part.reason, "AbortError") };
        // After an error, the SDK ends the broken text as if it were whole.
        const chunk = !failure && toUIMessageChunk(part, { sendSources: true });
        if (chunk) this.#take(chunk);
      }
    } catch (error) {
      failure ??= { error };
    }
    await this.#save({ isDone: !failure });
    if (failure) throw failure.error;
    return this.#parts.findLast(({ type }) => type === "text")?.text ?? "";
  }

  async approval(call: Call, isForUser: boolean, ask: () => Promise<boolean>): Promise<boolean> {
    await nextTurn();
    // The tool that runs an inner agent is still open, and would hold up the page's answer.
    if ([...this.#calls.values()].some((part) => this.#parts.includes(part) && !stage(part)))
      this.#set({ type: "step-start" });
    const part = this.#set(this.#called(call), isForUser ? { state: "approval-requested", approval: { id: "" } } : {});
    await this.#save();
    const approved = await ask();
    this.#set(part, { state: "approval-responded", approval: { id: "", approved } });
    void this.#save();
    return approved;
  }

  async call(call: Call, step: (around: (work: () => Promise<unknown>) => Promise<unknown>) => unknown) {
    await nextTurn();
    const part = this.#set(this.#called(call));
    return step(async (work) => {
      part.isBegun = true;
      await this.#save();
      const files: Record<string, File> = {};
      let output: unknown;
      try {
        this.within.job.signal.throwIfAborted();
        output = this.#linked(await work(), files);
      } catch (error) {
        if (this.within.job.signal.aborted) throw error;
        Object.assign(part, {
          state: "output-error",
          errorText: error instanceof Error ? error.message : String(error),
        });
        await this.#save();
        throw error;
      }
      // This is stored also after a stop, when the step's own result no longer is.
      Object.assign(part, { state: "output-available", output: plain(output) });
      await this.#save({}, Object.keys(files).length ? files : undefined).catch((error) => {
        throw new Error(`The tool has run, but its result could not be stored: ${error.message}`);
      });
      return output;
    });
  }

  #take(chunk: UIMessageChunk): void {
    switch (chunk.type) {
      case "start-step":
        this.#calls.clear();
        this.#texts.clear();
        this.#set({ type: "step-start" });
        break;
      case "reset-step":
        this.#parts.length = this.#parts.findLastIndex((part) => part.type === "step-start" || part.isBegun) + 1;
        this.#texts.clear();
        break;
      case "finish-step":
        // Only now, because tools end in another order in each attempt.
        for (const link of [...this.#calls.values()].flatMap(({ output }) => this.#linksIn(output)))
          this.#set({ type: "file", ...link });
        if (this.#calls.size) void this.#save();
        break;
      case "file":
      case "source-url":
      case "source-document":
      case "custom":
      case "reasoning-file":
        this.#set({ ...chunk });
        break;
      default:
        if ("toolCallId" in chunk) this.#takeCall(chunk);
        else if (/^(text|reasoning)-/.test(chunk.type)) this.#takeText(chunk as never);
    }
  }

  #takeText(chunk: Pick<Part, "type" | "providerMetadata"> & { id: string; delta?: string }): void {
    const [type = "", event] = chunk.type.split("-");
    let part = this.#texts.get(type + chunk.id);
    if (!part || event === "start" || (chunk.delta && part.state === "done")) {
      part = this.#set({ type, text: "", state: "streaming" });
      this.#texts.set(type + chunk.id, part);
    }
    part.providerMetadata = chunk.providerMetadata ?? part.providerMetadata;
    if (chunk.delta) {
      this.#write({ at: this.#parts.indexOf(part), from: part.text?.length ?? 0, text: chunk.delta });
      part.text += chunk.delta;
    }
    if (event !== "end") return;
    this.#set(part, { state: "done" });
    void this.#save();
  }

  #takeCall(chunk: Extract<UIMessageChunk, { toolCallId: string }>): void {
    if (chunk.type === "tool-input-available" || chunk.type === "tool-input-error") {
      const part = this.#called(chunk, chunk.dynamic);
      Object.assign(part, { providerExecuted: chunk.providerExecuted, callProviderMetadata: chunk.providerMetadata });
      if (chunk.type === "tool-input-error") this.#set(part, { state: "output-error", errorText: chunk.errorText });
      else if (chunk.providerExecuted) this.#set(part, { isBegun: true });
      return;
    }
    const { toolCallId } = chunk;
    const part = this.#calls.get(toolCallId) ?? this.#parts.findLast((one) => one.toolCallId === toolCallId);
    if (!part) return;
    if (chunk.type === "tool-output-denied")
      this.#set(part, { state: "output-denied", approval: { id: "", approved: false } });
    else if (chunk.type === "tool-output-error") this.#set(part, { state: "output-error", errorText: chunk.errorText });
    else if (chunk.type === "tool-output-available" && !chunk.preliminary)
      this.#set(part, { state: "output-available", output: plain(chunk.output) });
  }

  #called({ toolName, toolCallId, input }: Call, isDynamic = false): Part {
    const known = this.#calls.get(toolCallId);
    // An inner agent may use the same ids.
    if (known && stage(known) !== ENDED && (known.toolName ?? known.type.slice(5)) === toolName) return known;
    const named = isDynamic ? { type: "dynamic-tool", toolName } : { type: `tool-${toolName}` };
    const part = { ...named, toolCallId, input: plain(input), state: "input-available" };
    if (!known || stage(known) === ENDED) this.#calls.set(toolCallId, part);
    return part;
  }

  /** Changes a part, or adds it. */
  #set(part: Part, changes: Partial<Part> = {}): Part {
    if (!this.#parts.includes(part)) {
      // Some providers end a text only after the calls that follow it.
      for (const open of part.toolCallId === undefined ? [] : this.#parts)
        if (open.state === "streaming") this.#set(open, { state: "done" });
      this.#parts.push(part);
    }
    const { providerMetadata, callProviderMetadata, ...shown } = Object.assign(part, changes);
    this.#write({ at: this.#parts.indexOf(part), part: shown });
    return part;
  }

  #write(line: Omit<Line, "attempt"> & Record<string, unknown>): void {
    this.#print(`${JSON.stringify({ attempt: this.within.job.attempt, ...line })}\n`);
  }

  #print(text: string): void {
    void asLibrary(() => outputs.get(this.within.job)?.write(toBytes(text)));
  }

  /** Stores the finished parts. The job keeps its slot meanwhile. */
  #save(more: { isDone?: boolean } = {}, files?: Record<string, File>): Promise<unknown> {
    const { id, store, conversation } = this.within;
    const parts = structuredClone(this.#parts.filter(({ state }) => state !== "streaming"));
    // Each has all parts, so a later one makes up for one that has failed.
    const before = this.#saved.catch(() => {});
    this.#saved = handled(store.during(() => before.then(() => conversation.write({ id, parts, ...more }, files))));
    return this.#saved;
  }

  /** A tool's result with a link in place of each file. `files` gets them by their paths in the conversation's set. */
  #linked(value: unknown, files: Record<string, File>): unknown {
    if (value instanceof File) {
      const { secret, links } = this.within;
      const hash = createHash("sha256").update(`${secret}/${value.digest}/${value.path}`).digest("hex").slice(0, 32);
      files[`files/${hash}/${value.name}`] = value;
      const url = `${links}${hash}/${encodeURIComponent(value.name)}`;
      return { url, mediaType: mediaType(value.name), filename: value.name };
    }
    if (Array.isArray(value)) return value.map((item) => this.#linked(item, files));
    if (!value || Object.getPrototypeOf(value) !== Object.prototype) return value;
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, this.#linked(item, files)]));
  }

  #linksIn(value: unknown): object[] {
    if (!value || typeof value !== "object") return [];
    const { url, mediaType, filename } = value as Record<string, unknown>;
    if (typeof url === "string" && url.startsWith(this.within.links)) return [{ url, mediaType, filename }];
    return Object.values(value).flatMap((item) => this.#linksIn(item));
  }
}
