// Scripted answers in the formats of OpenAI and Anthropic, whole and as streams. A token is a word.

import { inflateSync } from "node:zlib";
import { randomHex } from "../wire.js";

/** The body of a request, in its format. One for Responses or embeddings has `input` in place of `messages`. */
export interface ModelRequest {
  model: string;
  messages: { role: string; content?: unknown; [field: string]: unknown }[];
  [field: string]: unknown;
}

/** An answer in which the model calls a tool. A list of them is one answer with several calls. */
export class ToolCall {
  constructor(
    readonly name: string,
    readonly input: object = {},
  ) {}
}

/** The requests and answers of one route. */
export interface Format {
  /** From the request, and from what the script says. */
  answer(body: ModelRequest, said: unknown): object;
  events?(body: ModelRequest, answer: object): object[];
  /** Fields that are refused, because they need state at the provider. */
  state?: string[];
}

const STATE = ["previous_response_id", "conversation", "prompt", "background"];
export const COUNTS_OF_TOKENS = ["messages/count_tokens", "responses/input_tokens"];
export const FORMATS = new Map<string, Format>([
  ["chat/completions", { answer: completion, events: chunks }],
  ["embeddings", { answer: embeddings }],
  ["responses", { answer: response, events: responseEvents, state: STATE }],
  ["responses/compact", { answer: compaction, state: STATE }],
  ["responses/input_tokens", { answer: (body) => ({ input_tokens: inputTokens(body) }), state: STATE }],
  ["messages", { answer: message, events: messageEvents, state: ["thread"] }],
  ["messages/count_tokens", { answer: (body) => ({ input_tokens: inputTokens(body) }), state: ["thread"] }],
]);

/** The server-sent events of an answer. A real cluster has recorded them in it. */
export function stream(format: Format, body: ModelRequest, answer: object): string {
  if ("quorla_events" in answer) return inflateSync(Buffer.from(String(answer.quorla_events), "base64")).toString();
  const lines = (format.events?.(body, answer) ?? []).map(
    (event) => `${"type" in event ? `event: ${event.type}\n` : ""}data: ${JSON.stringify(event)}\n\n`,
  );
  return lines.join("") + ("choices" in answer ? "data: [DONE]\n\n" : "");
}

function split(said: unknown): { text: string | null; calls: ToolCall[] } {
  const calls = [said].flat().filter((one) => one instanceof ToolCall);
  return { text: calls.length ? null : typeof said === "string" ? said : JSON.stringify(said ?? null), calls };
}

function inputTokens(body: ModelRequest): number {
  return words(JSON.stringify(body.messages ?? body.input)).length;
}

type Completion = ReturnType<typeof completion>;

function completion(body: ModelRequest, said: unknown) {
  const { text: content, calls } = split(said);
  const tool_calls = calls.map(({ name, input }) => {
    return {
      id: `call_${randomHex(6)}`,
      type: "function",
      function: { name, arguments: JSON.stringify(input) },
    };
  });
  const choice = {
    index: 0,
    message: { role: "assistant", content, ...(calls.length > 0 && { tool_calls }) },
    finish_reason: calls.length ? "tool_calls" : "stop",
  };
  const asked = inputTokens(body);
  const answered = words(content).length;
  return {
    id: `chatcmpl-${randomHex(6)}`,
    object: "chat.completion",
    created: 0,
    model: body.model,
    choices: [choice] as const,
    usage: { prompt_tokens: asked, completion_tokens: answered, total_tokens: asked + answered },
  };
}

/** One for each word. */
function chunks(body: ModelRequest, { choices: [{ message, finish_reason }], usage, ...rest }: Completion): object[] {
  const head = { ...rest, object: "chat.completion.chunk" };
  const chunk = (delta: object, reason: string | null = null) => {
    return { ...head, choices: [{ index: 0, delta, finish_reason: reason }] };
  };
  const wantsUsage = (body.stream_options as { include_usage?: boolean } | undefined)?.include_usage;
  return [
    chunk({
      ...message,
      content: message.content == null ? null : "",
      tool_calls: message.tool_calls?.map((call, index) => ({ ...call, index })),
    }),
    ...words(message.content).map((content) => chunk({ content })),
    chunk({}, finish_reason),
    ...(wantsUsage ? [{ ...head, choices: [], usage }] : []),
  ];
}

function embeddings(body: ModelRequest, vectors: number[][]): object {
  const written = (vector: number[]) =>
    body.encoding_format === "base64" ? Buffer.from(new Float32Array(vector).buffer).toString("base64") : vector;
  const data = vectors.map((vector, index) => ({ object: "embedding", index, embedding: written(vector) }));
  return { object: "list", model: body.model, data, usage: { prompt_tokens: 0, total_tokens: 0 } };
}

function response(body: ModelRequest, said: unknown) {
  const { text, calls } = split(said);
  const head = (type: string, prefix: string) => ({ type, id: prefix + randomHex(6), status: "completed" });
  const called = calls.map(({ name, input }) => {
    return { ...head("function_call", "fc_"), call_id: `call_${randomHex(6)}`, name, arguments: JSON.stringify(input) };
  });
  const content = [{ type: "output_text", text, annotations: [] }];
  const [asked, answered] = [inputTokens(body), words(text).length];
  return {
    id: `resp_${randomHex(6)}`,
    object: "response",
    created_at: 0,
    model: body.model,
    status: "completed",
    output: calls.length ? called : [{ ...head("message", "msg_"), role: "assistant", content }],
    parallel_tool_calls: true,
    tool_choice: "auto",
    tools: [],
    usage: {
      input_tokens: asked,
      input_tokens_details: { cached_tokens: 0, cache_write_tokens: 0 },
      output_tokens: answered,
      output_tokens_details: { reasoning_tokens: 0 },
      total_tokens: asked + answered,
    },
  };
}

function responseEvents(_: ModelRequest, whole: ReturnType<typeof response>): object[] {
  const events: object[] = [];
  const add = (type: string, ...fields: object[]) =>
    events.push(Object.assign({ type: `response.${type}`, sequence_number: events.length }, ...fields));
  add("created", { response: { ...whole, status: "in_progress", output: [], usage: null } });
  for (const [output_index, item] of whole.output.entries()) {
    const at = { output_index, item_id: item.id };
    const empty = "content" in item ? { content: [] } : { arguments: "" };
    add("output_item.added", at, { item: { ...item, ...empty, status: "in_progress" } });
    for (const part of "content" in item ? item.content : []) {
      const within = { ...at, content_index: 0, logprobs: [] };
      add("content_part.added", within, { part: { ...part, text: "" } });
      for (const delta of words(part.text)) add("output_text.delta", within, { delta });
      add("output_text.done", within, { text: part.text });
      add("content_part.done", within, { part });
    }
    if ("arguments" in item) {
      add("function_call_arguments.delta", at, { delta: item.arguments });
      add("function_call_arguments.done", at, { name: item.name, arguments: item.arguments });
    }
    add("output_item.done", at, { item });
  }
  add("completed", { response: whole });
  return events;
}

function message(body: ModelRequest, said: unknown) {
  const { text, calls } = split(said);
  const uses = calls.map(({ name, input }) => ({ type: "tool_use", id: `toolu_${randomHex(6)}`, name, input }));
  return {
    id: `msg_${randomHex(6)}`,
    type: "message",
    role: "assistant",
    model: body.model,
    content: calls.length ? uses : [{ type: "text", text }],
    stop_reason: calls.length ? "tool_use" : "end_turn",
    stop_sequence: null,
    usage: { input_tokens: inputTokens(body), output_tokens: words(text).length },
  };
}

function messageEvents(_: ModelRequest, whole: ReturnType<typeof message>): object[] {
  const blocks = whole.content.flatMap((block, index) => {
    const deltas =
      "text" in block
        ? words(block.text).map((text) => ({ type: "text_delta", text }))
        : [{ type: "input_json_delta", partial_json: JSON.stringify(block.input) }];
    const content_block = { ...block, ...("text" in block ? { text: "" } : { input: {} }) };
    return [
      { type: "content_block_start", index, content_block },
      ...deltas.map((delta) => ({ type: "content_block_delta", index, delta })),
      { type: "content_block_stop", index },
    ];
  });
  return [
    { type: "message_start", message: { ...whole, content: [], stop_reason: null } },
    ...blocks,
    { type: "message_delta", delta: { stop_reason: whole.stop_reason, stop_sequence: null }, usage: whole.usage },
    { type: "message_stop" },
  ];
}

function words(content: string | null | undefined): string[] {
  return content?.match(/\s*\S+|\s+/g) ?? [];
}

function compaction(body: ModelRequest, said: unknown): object {
  const whole = response(body, said);
  const item = { type: "compaction", id: `cmp_${whole.id}`, encrypted_content: typeof said === "string" ? said : "" };
  return { ...whole, object: "response.compaction", output: [item] };
}
