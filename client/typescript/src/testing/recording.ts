// Replays what `quorla job export` has written: programs run, and their other steps end as they did then.

import { readFile } from "node:fs/promises";
import { Refused } from "../errors.js";
import { decode } from "../node/text.js";
import { ALARM } from "../steps/alarms.js";
import { DEFAULTS_STEP } from "../steps/defaults.js";
import { doneOf, type End } from "../steps/failures.js";
import { stepKey } from "../steps/journal.js";
import type * as api from "../types.js";
import { parseValue, stringify, toBytes, toText } from "../wire.js";
import { ModelError, type ModelRequest } from "./models.js";
import type { Node } from "./node.js";
import { type JobRecord, label } from "./record.js";

const FORMAT = 1;
const MODEL_FUNCTION = "quorla:model";
const SHOWN_CHARS = 80;

/** A job or step of an export. */
interface Exported {
  name: string;
  count: number;
  kind: api.StepKind;
  function: string | null;
  command: string[];
  key: string | null;
  params?: Record<string, string>;
  input: api.Payload;
  large_input?: string;
  state_before?: api.Payload;
  state: api.JobState;
  ended_ms: number | null;
  result: api.Payload | null;
  large_result?: string;
  continues?: boolean;
  saved_files?: string;
  failure: api.JobFailure | null;
  left_out?: boolean;
  order?: string;
  steps: Exported[];
}

/** Today's code does not do what the exported job did. */
export class Differs extends Error {
  override name = "Differs";

  /** `where` has the names of the job, and of the steps down to the one that differs. */
  constructor(
    readonly where: readonly string[],
    how: string,
  ) {
    super(`the replay first differs at ${where.join(" > ")}: ${how}`);
  }
}

/** One replay. It stops at the first difference. */
export class Replay {
  readonly top: Recording;
  /** Steps that wait for their turn to end. */
  readonly pending = new Set<JobRecord>();
  difference?: Differs;
  isOver = false;

  private constructor(
    readonly node: Node,
    recorded: Exported,
    readonly nested: boolean,
  ) {
    this.top = new Recording(this, recorded, [recorded.name], true);
  }

  static async read(node: Node, path: string | URL, nested: boolean): Promise<Replay> {
    const text = decode(await readFile(path));
    let document: { quorla_export?: number; job: Exported } | null;
    try {
      document = JSON.parse(text);
    } catch (error) {
      throw new TypeError(`${path} is not the output of \`quorla job export\`: ${error}`);
    }
    if (document?.quorla_export === undefined)
      throw new TypeError(`${path} is not the output of \`quorla job export\``);
    if (document.quorla_export !== FORMAT)
      throw new TypeError(`${path} has the format ${document.quorla_export}; install a newer library`);
    const name = document.job.function;
    if (name && node.attempts.offers.has(name)) return new Replay(node, document.job, nested);
    const what = name ? `the function ${name}, which no worker of this Cluster offers` : "a command";
    throw new TypeError(`${path} can't be replayed: it ran ${what}`);
  }

  /** Returns the job when it has ended. */
  async run(): Promise<JobRecord> {
    const { node, top } = this;
    const { name, input, key, state } = top.recorded;
    const job = node.draft({ function: { name: top.recorded.function ?? "" }, name, stdin: input, key });
    node.accept(top.attach(job));
    while (!job.hasEnded) {
      await node.settle(() => this.isOver);
      if (job.hasEnded || (!this.isOver && (top.fireTimer() || this.#endNextStep()))) continue;
      top.checkUnused();
      this.isOver = true;
      // The steps of a job that took too long were cleaned up like those of a failed one.
      node.callOff(job, state === "deadline_exceeded" ? state : "cancelled", "the export ends here");
      await node.settle();
    }
    return job;
  }

  differs(where: readonly string[], how: string): void {
    if (!this.isOver) this.difference = new Differs(where, how);
    this.isOver = true;
  }

  /** Ends one step at a time, in the recorded order, so that races have the same winners. */
  #endNextStep(): boolean {
    let next: JobRecord | undefined;
    let first = Infinity;
    for (const step of this.pending) {
      if (step.outcome) this.pending.delete(step);
      const endedMs = step.outcome ? Infinity : (step.recording?.endedMs() ?? Infinity);
      if (endedMs < first) [next, first] = [step, endedMs];
    }
    next?.recording?.end(next);
    return next !== undefined;
  }
}

/** What is recorded of one job or step. */
export class Recording {
  #unused: Exported[];
  #below: Recording[] = [];
  #order: string[];
  #job?: JobRecord;

  /** `runs` says whether today's code runs for it. */
  constructor(
    private replay: Replay,
    readonly recorded: Exported,
    private where: readonly string[],
    readonly runs: boolean,
  ) {
    const isRequested = ({ kind, name }: Exported) =>
      kind !== "undo" && name !== DEFAULTS_STEP && !name.startsWith(ALARM);
    this.#unused = runs ? recorded.steps.filter(isRequested) : [];
    this.#order = runs ? (recorded.order?.split(" ").filter(Boolean) ?? []) : [];
  }

  /** Whether the job was stopped, or had not ended when it was exported. */
  get isCutShort(): boolean {
    return !ranToItsEnd(this.recorded.state);
  }

  /** Makes a job follow this recording, and nothing else. */
  attach(job: JobRecord): JobRecord {
    job.recording = this;
    this.#job = job;
    for (const name of ["cache_ms", "debounce_ms", "not_before_ms", "retry", "budget"] as const)
      delete job.request[name];
    if (this.runs && job.key) this.replay.node.setState(job, this.recorded.state_before ?? "{}");
    return job;
  }

  /** Finds the record of a new step. Throws `Refused` if the replay ends here. */
  step(step: JobRecord, count: number): Recording {
    const { replay } = this;
    if (this.#wasGivenUp(step.name, count)) {
      const recording = new Recording(replay, { ...this.recorded, state: "queued", ended_ms: null }, this.where, false);
      recording.attach(step);
      return recording;
    }
    const named = this.#unused.filter((one) => one.name === step.name && one.function !== MODEL_FUNCTION);
    // Branches may reach their steps in another order than they did then.
    named.sort((one, other) => Number(one.count !== count) - Number(other.count !== count));
    const found = named.find((one) => !difference(one, step));
    const where = [...this.where, label({ name: step.name, count })];
    if (!found && named[0]) replay.differs(where, difference(named[0], step) ?? "");
    else if (!found) this.#isNew(where, "the export has no such step");
    if (!found || replay.isOver) {
      replay.node.changes.notify();
      throw new Refused(`run the step ${step.name}: the replay has ended`, "step_differs");
    }
    this.#unused.splice(this.#unused.indexOf(found), 1);
    const isProgram = found.steps.length > 0 && ranToItsEnd(found.state) && step.kind === "job";
    const runs = replay.nested && isProgram && replay.node.attempts.offers.has(step.function ?? "");
    const recording = new Recording(replay, found, where, runs);
    this.#below.push(recording);
    recording.attach(step);
    if (!step.isCleanUp && !runs) replay.pending.add(step);
    return recording;
  }

  /** An undo is not compared, and nothing runs for it. */
  undo(undo: JobRecord): void {
    new Recording(this.replay, this.recorded, this.where, false).attach(undo);
  }

  /** The recorded answer to a request to a model. `identity` gives what is compared. Throws `ModelError`. */
  model(body: ModelRequest, identity: (body: object) => object): object {
    const change = (path: string, step: Exported) =>
      firstDifference(path, identity(bodyIn(step.input)), identity(body));
    const asked = this.recorded.steps.filter((step) => step.function === MODEL_FUNCTION);
    const unused = asked.filter((step) => this.#unused.includes(step) && hasResponse(step));
    const found =
      unused.find((step) => !change("", step)) ??
      // The prompt of a private or very large request is not recorded.
      unused.find((step) => bodyIn(step.input).not_recorded);
    const next = found ?? unused[0];
    const where = [...this.where, `request ${(next ? asked.indexOf(next) : asked.length) + 1} to a model`];
    if (found) this.#unused.splice(this.#unused.indexOf(found), 1);
    else if (next) this.replay.differs(where, change("request", next) ?? "");
    else this.#isNew(where, "the export has no such request");
    if (found?.failure) {
      const { status, error, is_in_stream } = bodyIn(found.failure.details);
      throw Object.assign(new ModelError(status, error.message, error.code), { isInStream: Boolean(is_in_stream) });
    }
    const answer = bodyIn(found?.result);
    if (answer?.not_recorded)
      this.replay.differs(where, "its answer was not recorded, because the models were private");
    if (this.replay.isOver) throw new ModelError(409, "the replay has ended", "step_differs");
    return answer;
  }

  /** Lets a function that waits begin again with a timer of its own, if that has fired before its steps ended. */
  fireTimer(): boolean {
    if (this.#below.some((below) => below.fireTimer())) return true;
    const job = this.#job;
    if (!this.#order.length || !job?.awaited.length || job.outcome) return false;
    const slots = job.slots.filter(({ count }) => count >= 0);
    const steps = new Map(slots.map(({ job: step, count }) => [stepKey({ name: step.name, count }), step]));
    const missing = new Set(this.#required().flatMap(({ owner, step }) => (owner === this ? stepKey(step) : [])));
    for (let word = this.#order[0]; word; word = this.#order[0]) {
      const [kind, key = ""] = [word.charAt(0), word.slice(1).split(":")[0]];
      if (("+!".includes(kind) && missing.has(key)) || (kind === "=" && steps.get(key)?.hasEnded === false)) break;
      this.#order.shift();
      if (kind !== "~") continue;
      for (const [open, step] of steps) if (!step.outcome && !step.isHeld) job.order += `+${open} `;
      job.order += `${word} `;
      job.awaited = [];
      return true;
    }
    return false;
  }

  /** When it ended. Never, if that was only because the whole job was stopped. */
  endedMs(): number {
    const { top } = this.replay;
    const isLast = this.recorded.state === "cancelled" && top.isCutShort && !top.#required().length;
    return isLast ? Infinity : (this.recorded.ended_ms ?? Infinity);
  }

  /** Its end, as a worker would report it. */
  report(): End {
    const { failure, result, saved_files } = this.recorded;
    const saved = saved_files ? ({ files: saved_files } as End["saved"]) : undefined;
    if (!failure) return { outcome: { done: result ?? "" }, saved };
    return { outcome: { failed: { code: failure.code ?? 1, message: failure.message ?? "" } }, failure, saved };
  }

  /** Ends a job as it has ended then. */
  end(job: JobRecord): void {
    const { node } = this.replay;
    const { state, result, failure } = this.recorded;
    job.fence ||= Number(!job.question);
    if (job.isCleanUp) {
      node.conclude(job, { outcome: { done: "" } });
      return;
    }
    if (!job.function) job.writes = [[toBytes(result ?? "")]];
    if (state === "cancelled" || state === "deadline_exceeded") node.callOff(job, state, failure?.message ?? "");
    else node.conclude(job, this.report());
  }

  /** Compares the end of a program with the recorded one. */
  checkEnd({ outcome, end }: JobRecord): void {
    if (!this.runs || !outcome || !ranToItsEnd(outcome)) return;
    const failure = outcome === "failed" ? end?.failure : undefined;
    const [was, now] = [ending(this.recorded.state, this.recorded.failure), ending(outcome, failure)];
    const isAlike = was.compared === now.compared || (this.isCutShort && !this.#required().length);
    if (isAlike || !failure) this.checkUnused();
    const hasResults = outcome === "succeeded" && this.recorded.state === outcome;
    const how = isAlike
      ? hasResults && end && otherResult(this.recorded, end)
      : `it ${was.words}, and now ${now.words}`;
    if (how) this.replay.differs(this.where, how);
  }

  /** Notes the first recorded step that was not requested. */
  checkUnused(): void {
    const [first] = this.#required();
    if (!first) return;
    const name = first.step.function === MODEL_FUNCTION ? "a request to a model" : label(first.step);
    this.replay.differs([...first.owner.where, name], "the job requested it, and now does not");
  }

  /** Whether a step has lost a race before the cluster heard of it. */
  #wasGivenUp(name: string, count: number): boolean {
    const { order = "", steps } = this.recorded;
    const isExported = steps.some((step) => step.name === name && step.count === count);
    return !isExported && order.includes(` -${stepKey({ name, count })}`);
  }

  #required(): { owner: Recording; step: Exported }[] {
    const own = this.#unused.filter(
      (step) => !step.left_out && (step.function !== MODEL_FUNCTION || hasResponse(step)),
    );
    return [...this.#below.flatMap((below) => below.#required()), ...own.map((step) => ({ owner: this, step }))];
  }

  #isNew(where: readonly string[], how: string): void {
    const missing = this.#required().find(({ owner }) => owner === this);
    if (missing) this.replay.differs(where, `${how}; its next one is ${label(missing.step)}`);
    else if (!this.isCutShort) this.replay.differs(where, how);
    this.replay.isOver = true;
  }
}

function ranToItsEnd(state: api.JobState): boolean {
  return state === "succeeded" || state === "failed";
}

function hasResponse({ state, failure }: Exported): boolean {
  return state === "succeeded" || failure?.type === "ModelError";
}

function valueIn(payload?: api.Payload | null) {
  return parseValue(toText(payload || "null"));
}

/** A request to a model or its answer, as the clients of models read it. */
function bodyIn(payload?: api.Payload | null) {
  return JSON.parse(toText(payload || "null"));
}

/** What is compared of an end, and its words. Messages often have paths and ids. */
function ending(state: api.JobState, failure?: api.JobFailure | null) {
  if (state !== "failed" || !failure) return { compared: state, words: state === "succeeded" ? state : `was ${state}` };
  return { compared: `${failure.type} ${failure.code}`, words: `failed with ${failure.type}: ${failure.message}` };
}

function otherResult(recorded: Exported, end: End): string | undefined {
  if (!recorded.continues !== !end.continues)
    return recorded.continues ? "it went on as a new job, and now does not" : "now it goes on as a new job";
  if (recorded.continues) return undefined;
  const large = end.saved?.large_result;
  if (large) return large === recorded.large_result ? undefined : "its result, which is large, is another one now";
  return firstDifference("result", valueIn(recorded.result), valueIn(doneOf(end)));
}

/** How a request differs from the recorded step. */
function difference(recorded: Exported, step: JobRecord): string | undefined {
  const { key, command, large_input, stdin } = step.request;
  const how =
    firstDifference("kind", recorded.kind, step.kind) ??
    firstDifference("function", recorded.function, step.function ?? null) ??
    firstDifference("key", recorded.key, key ?? null) ??
    (!step.hasValues && command?.length ? firstDifference("command", recorded.command, command) : undefined);
  if (how) return how;
  if (large_input || recorded.large_input)
    return large_input === recorded.large_input ? undefined : "its input, which is large, is another one now";
  if (step.hasValues) return firstDifference("input", valueIn(recorded.input), valueIn(stdin));
  return firstDifference("input", toText(recorded.input), step.stdin);
}

function firstDifference(path: string, was: unknown, now: unknown): string | undefined {
  const isNested = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;
  if (isNested(was) && isNested(now) && Array.isArray(was) === Array.isArray(now)) {
    for (const name of new Set([...Object.keys(was), ...Object.keys(now)])) {
      const how = firstDifference(Array.isArray(was) ? `${path}[${name}]` : `${path}.${name}`, was[name], now[name]);
      if (how) return how;
    }
    return undefined;
  }
  const [before, after] = [stringify(was) ?? "missing", stringify(now) ?? "missing"];
  if (before === after) return undefined;
  let alike = 0;
  while (before[alike] === after[alike]) alike++;
  const start = Math.max(alike - SHOWN_CHARS / 2, 0);
  const shown = (text: string) => (start ? "..." : "") + text.slice(start, start + SHOWN_CHARS);
  return `${path} was ${shown(before)}, and is now ${shown(after)}`;
}
