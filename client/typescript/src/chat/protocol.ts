// What the page, the backend and the worker of a chat tell each other. The library for Python speaks the same.

import type { ProviderMetadata } from "ai";

/** A part of a `UIMessage`, with the fields that this library reads. */
export interface Part {
  type: string;
  state?: string;
  text?: string;
  url?: string;
  providerMetadata?: ProviderMetadata;
  toolCallId?: string;
  toolName?: string;
  input?: unknown;
  output?: unknown;
  errorText?: string;
  providerExecuted?: boolean;
  callProviderMetadata?: ProviderMetadata;
  /** `id` is that of the question. Only the backend knows it, and only while the question is open. */
  approval?: { id: string; approved?: boolean };
  /** Whether the code of the tool may have run. */
  isBegun?: boolean;
}

export interface Message {
  id: string;
  role: "user" | "assistant";
  parts: Part[];
}

/** The body of a POST: one of a new turn, answers to approvals, and a stop. */
export interface Action {
  id: string;
  turn?: string;
  message?: Message;
  approvals?: { id: string; approved: boolean }[];
  stop?: boolean;
}

/** One turn, as the backend sees it now. `id` is also that of the assistant's message. */
export interface TurnView {
  id: string;
  /** What is stored, which leaves out unfinished text. */
  parts: Part[];
  /** The signed path of its job, until that has ended. */
  path?: string;
  /** The lines of earlier attempts are out of date. */
  attempt?: number;
  error?: string;
}

/**
 * A line of a turn's output sets a part, or appends to a text that has `from` units of UTF-16. Each attempt writes the
 * whole turn.
 */
export type Line = { attempt: number; at: number } & ({ part: Part } | { from: number; text: string });

export const REQUESTED = 1;
export const RESPONDED = 2;
export const ENDED = 3;

/** How far the call of a tool has come. A replay passes these stages again, and must not take one back. */
export function stage({ state }: Part): number {
  if (state?.startsWith("output-")) return ENDED;
  return state === "approval-responded" ? RESPONDED : state === "approval-requested" ? REQUESTED : 0;
}

export function toolName({ toolName, type }: Part): string {
  return toolName ?? type.slice("tool-".length);
}

/** The same text for equal JSON, whatever the order of its keys. */
export function canonical(value: unknown): string {
  const sorted = (_: string, part: unknown) =>
    part && typeof part === "object" && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part;
  return JSON.stringify(value ?? null, sorted);
}

/** Equal for the same part in two attempts. */
export function identity(part: Part): string {
  return canonical([part.type, part.toolCallId, part.input, part.text, part.url]);
}
