// A conversation, as the state of a function with a key. Turns add to it while they run, so it has what a turn that
// never succeeds has done (R159).

import { randomBytes } from "node:crypto";
import { ENDED, identity, type Message, type Part, REQUESTED, stage } from "../chat/protocol.js";
import type { Client } from "../client.js";
import { NotNow, OutcomeUnknown, QuorlaError } from "../errors.js";
import type { File } from "../files/references.js";
import { call } from "../options.js";
import type { Job } from "../steps/job.js";
import { digest } from "../steps/replay.js";
import { exceeds } from "../wire.js";
import { DENIED } from "./tools.js";

/** A longer conversation moves from the state to its file set. */
const STATE_BYTES_MAX = 128 * 1024;
const MESSAGES = "messages.json";
const NOT_RUN = "The turn has ended before this call began, so the tool did not run.";
const UNKNOWN = "The turn has ended while this call ran. The tool may have done its work, so don't just repeat it.";

export interface StoredTurn {
  id: string;
  job: string;
  message: Message;
  parts: Part[];
  isDone?: boolean;
  /** Whether the user has edited or regenerated it, or an earlier turn. */
  isReplaced?: boolean;
}
export interface Stored {
  /** Makes the links to its files impossible to guess. */
  secret: string;
  turns: StoredTurn[];
}
/** Each change can be repeated. Without one, a call only reads. */
export type Change = Pick<StoredTurn, "id"> & Partial<Omit<StoredTurn, "isReplaced">>;
/** JSON is passed as text, so that nothing in it counts as a reference to files. */
interface Input {
  change?: string;
  files?: Record<string, File>;
  reads?: boolean;
}
interface State {
  text: string;
  digest: string;
}

/** The way to one conversation. `name` is that of the function and of its queue. */
export class Conversation {
  constructor(
    private client: Client,
    private name: string,
    readonly key: string,
    private user: string,
  ) {}

  /** Applies the change, and returns all that is stored then. */
  async read(change?: Change): Promise<Stored> {
    const job = await this.client.submit(this.#call({ change: JSON.stringify(change), reads: true }));
    return JSON.parse(await this.client.result<string>(job));
  }

  /** Returns when every later read will have the change. It outlasts an outage, or a tool's result would be lost. */
  async write(change: Change, files?: Record<string, File>): Promise<void> {
    const input = { change: JSON.stringify(change), files };
    for (;;) {
      try {
        const job = await this.client.submit(this.#call(input, `${this.key}/${digest(input)}`));
        // The link to a file must work when the page gets it.
        if (files) await this.client.result(job);
        return;
      } catch (error) {
        if (!(error instanceof NotNow || error instanceof OutcomeUnknown)) throw error;
      }
    }
  }

  #call(input: Input, idempotencyKey?: string) {
    const { name, key, user } = this;
    return call(name, input, { key, queue: name, labels: { user }, attempts: 10, idempotencyKey });
  }
}

/** The function that keeps the conversations. The name of a conversation's file set is its key. */
export async function keep({ change, files, reads }: Input, job: Job<State>): Promise<string | null> {
  const { text: short, digest: set } = job.state;
  const before = set ? await (await job.getFiles(set)).file(MESSAGES).text() : short;
  const stored: Stored = before ? JSON.parse(before) : { secret: randomBytes(16).toString("hex"), turns: [] };
  if (change) apply(stored.turns, JSON.parse(change));
  const text = JSON.stringify(stored);
  if (stored.turns.length && (text !== before || files)) {
    const isLong = exceeds(text, STATE_BYTES_MAX);
    job.state = { text };
    if (isLong || files) {
      const name = job.key as string;
      const earlier = await (await job.getFiles(name).catch(unlessMissing))?.glob("files/**");
      const content = { ...Object.fromEntries(earlier?.map((file) => [file.path, file]) ?? []), ...files };
      const saved = await job.putFiles(isLong ? { ...content, [MESSAGES]: text } : content, { name });
      if (isLong) job.state = { digest: saved.digest };
    }
  }
  return reads ? text : null;
}

export function unlessMissing(error: unknown): undefined {
  if (!(error instanceof QuorlaError && error.code === "not_found")) throw error;
}

function apply(turns: StoredTurn[], { id, job, message, parts, isDone }: Change): void {
  const turn = turns.find((one) => one.id === id);
  if (turn && parts) Object.assign(turn, { parts: merged(turn.parts, parts), isDone: turn.isDone || isDone });
  if (turn || !job || !message) return;
  const edited = turns.findIndex((one) => one.message.id === message.id && !one.isReplaced);
  for (const later of edited < 0 ? [] : turns.slice(edited)) later.isReplaced = true;
  turns.push({ id, job, message, parts: [] });
}

/** `parts` may be of a replay that has not come as far, or of an attempt that has got another answer. */
function merged(stored: Part[], parts: Part[]): Part[] {
  const rest = [...stored];
  const furthest = parts.map((part) => {
    const at = rest.findIndex((other) => identity(other) === identity(part));
    const [earlier] = at < 0 ? [] : rest.splice(at, 1);
    if (!earlier) return part;
    // A replay skips the code of a tool, so it does not know that this has run.
    const isBegun = earlier.isBegun || part.isBegun;
    return { ...(stage(earlier) > stage(part) ? earlier : part), isBegun };
  });
  const isBehind = parts.every((part, at) => stored[at] && identity(stored[at]) === identity(part));
  return [...furthest, ...rest.filter((part) => isBehind || part.isBegun)];
}

/** The parts of a turn that has ended. Each call of a tool gets an end. */
export function settled(parts: Part[]): Part[] {
  return parts.map((part) => {
    if (part.toolCallId === undefined || stage(part) === ENDED) return part;
    if (stage(part) === REQUESTED || part.approval?.approved === false)
      return { ...part, state: "output-denied", approval: { id: "", approved: false } };
    return { ...part, state: "output-error", errorText: part.isBegun || part.providerExecuted ? UNKNOWN : NOT_RUN };
  });
}

/** What the model gets of earlier turns. Of one that the user has replaced, that is only what its tools have done. */
export function history(turns: StoredTurn[]): Message[] {
  return turns.flatMap(({ id, message, parts, isReplaced }) => {
    if (isReplaced && !parts.some((part) => part.isBegun)) return [];
    const isOwn = (part: Part) => part.type !== "file" || part.url?.startsWith("data:");
    const told = settled(parts)
      .filter((part) => isOwn(part) && !(isReplaced && part.type === "text"))
      .map(({ approval, isBegun, ...part }) =>
        part.state === "output-denied" ? { ...part, state: "output-error", errorText: DENIED } : part,
      );
    // Providers refuse reasoning that nothing follows.
    while (["step-start", "reasoning"].includes(told.at(-1)?.type ?? "")) told.pop();
    return told.length ? [message, { id, role: "assistant" as const, parts: told }] : [message];
  });
}
