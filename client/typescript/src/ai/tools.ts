// The calls of the AI SDK's tools as steps, and its approvals as questions.

import {
  type Experimental_ToolCallerTool,
  experimental_toolCaller,
  type Tool,
  type ToolApprovalConfiguration,
  type ToolApprovalStatus,
  type ToolSet,
} from "ai";
import type { Duration } from "../amounts.js";
import type { Job } from "../steps/job.js";
import { NAME_BYTES_MAX } from "../steps/names.js";
import { StepWithinStep, scope } from "../steps/scope.js";
import type { Marks } from "./marks.js";
import { unsupported } from "./models.js";
import type { Timeout } from "./timeouts.js";

export interface DurableOptions {
  /** The names of tools whose calls are not steps. They run in each attempt, and can request steps themselves. */
  unrecorded?: readonly string[];
  /** The names of the tokens whose holders may approve. */
  by?: readonly string[];
  /** After this time, a question is answered with no. */
  within?: Duration;
}

export type Approvals = ToolApprovalConfiguration<ToolSet, unknown>;
type Execute = NonNullable<Tool["execute"]>;
/** The model is told of each error of a tool, so that is a result too: a later attempt must not try the tool again. */
type Outcome = { output: string } | { thrown: string } | { error: { name: string; message: string } };

/** One call of a tool, as the model has requested it. */
export interface Call {
  toolName: string;
  toolCallId: string;
  input: unknown;
}
/** Learns what the tools of a job's agents do, before the stream tells of it. */
export interface Observer {
  /** Runs around a question. `isForUser` is false if it names the people who may answer. */
  approval(call: Call, isForUser: boolean, ask: () => Promise<boolean>): Promise<boolean>;
  /** Runs around a call in each attempt. `step` gets what must run around the tool's own code. */
  call(call: Call, step: (around: (work: () => Promise<unknown>) => Promise<unknown>) => unknown): Promise<unknown>;
}

/** By the object of its job. */
export const observers = new WeakMap<object, Observer>();

export const DENIED = "A person has denied this call, so the tool did not run.";
const DONE = "A person has confirmed that this call has done its work. Its result was lost.";
const UNKNOWN = { outcome: "unknown" };
const TAG = "$javascript";

/** The tools of one run. */
export class Tools {
  #broken?: { error: unknown };
  /** Whether an unrecorded tool was called since the model's last request. It may change a shared context. */
  #hasUnrecordedCall = false;
  /** The tools of which a person has approved a call. */
  #approved = new Set<string>();
  /** The ids of the calls that have no result, and that a person has confirmed. */
  #done = new Set<string>();
  /** That of the latest call of `generateText` or `streamText`. */
  timeout?: Timeout;

  constructor(
    private job: Job<unknown>,
    private marks: Marks,
    private options: DurableOptions,
    private tools: ToolSet,
  ) {}

  /** Throws if a step could not be requested. The SDK would tell the model of that, and go on. */
  check(): void {
    this.#hasUnrecordedCall = false;
    if (this.#broken) throw this.#broken.error;
  }

  steps(): ToolSet {
    return this.#each((name, tool) => this.#recorded(name, tool));
  }

  /** The SDK's own rules decide which calls need approval, in its order of precedence. */
  questions(rules: Approvals | undefined): Approvals {
    if (typeof rules === "function") return async (call) => this.#ask(call.toolCall, await rules(call));
    return this.#each((name, { needsApproval }) => async (input, call) => {
      const rule = rules && Object.hasOwn(rules, name) ? rules[name] : undefined;
      const asked = { toolName: name, toolCallId: call.toolCallId, input };
      if (rule != null) return this.#ask(asked, typeof rule === "function" ? await rule(input, call) : rule);
      const { toolCallId, messages, toolContext: context } = call;
      const isNeeded =
        typeof needsApproval === "function"
          ? await needsApproval(input, { toolCallId, messages, context })
          : needsApproval;
      return this.#ask(asked, isNeeded ? "user-approval" : undefined);
    });
  }

  #recorded(name: string, tool: Tool): Tool {
    // The answer would have to refer to state at the provider.
    if (tool.type === "provider" && (tool.args.requireApproval ?? "never") !== "never")
      throw unsupported(`ask for the approvals of the hosted tool ${name}`, "Get its tools with createMCPClient.");
    const execute = tool.execute?.bind(tool);
    const step: Execute | undefined =
      execute &&
      ((input, call) => {
        this.timeout?.check(call.toolCallId);
        // The tools of an agent or of code that runs within a step are part of that one.
        const isRecorded = !this.options.unrecorded?.includes(name) && !scope.getStore()?.step;
        this.#hasUnrecordedCall ||= !isRecorded && !scope.getStore()?.step;
        const run = (own: Execute) => (isRecorded ? this.#step(name, own, [input, call]) : own(input, call));
        const observer = !scope.getStore()?.step && observers.get(this.job);
        if (!observer) return run(execute);
        return observer.call({ toolName: name, toolCallId: call.toolCallId, input }, (around) =>
          run(() => around(() => last(execute(input, call)))),
        );
      });
    const convert = tool.toModelOutput?.bind(tool);
    const toModelOutput: Tool["toModelOutput"] =
      convert && ((result) => (this.#done.has(result.toolCallId) ? { type: "text", value: DONE } : convert(result)));
    const own = { ...tool, execute: step, toModelOutput } as Tool;
    // This property is not copied. With it, the SDK replaces the tool by one that knows the tools which it may call.
    const caller = (tool as Partial<Experimental_ToolCallerTool>).experimental_toolCaller;
    if (caller?.type !== "local") return caller ? experimental_toolCaller(own, caller) : own;
    return experimental_toolCaller(own, { ...caller, bind: (tools) => this.#recorded(name, caller.bind(tools)) });
  }

  #each<T>(change: (name: string, tool: Tool) => T): Record<string, T> {
    return Object.fromEntries(Object.entries(this.tools).map(([name, tool]) => [name, change(name, tool as Tool)]));
  }

  async #ask(call: Call, status: ToolApprovalStatus): Promise<ToolApprovalStatus> {
    if ((typeof status === "object" ? status.type : status) !== "user-approval") return status;
    const { toolName: tool, input } = call;
    const { by, within } = this.options;
    const terms = { answers: ["yes", "no"], by, within, otherwise: within === undefined ? undefined : "no" };
    const ask = () => this.job.ask(`Run ${tool}?`, { details: plain(input), ...terms });
    const approves = async () => (await (this.timeout?.during(ask) ?? ask())) === "yes";
    const isApproved = await (observers.get(this.job)?.approval(call, !by?.length, approves) ?? approves());
    if (isApproved) this.#approved.add(tool);
    return isApproved ? "approved" : { type: "denied", reason: DENIED };
  }

  async #step(tool: string, execute: Execute, [input, call]: Parameters<Execute>): Promise<unknown> {
    const name = `tool/${tool}/${call.toolCallId}`.replace(/[^\w./:-]/g, "-").slice(0, NAME_BYTES_MAX);
    const work = async (): Promise<Outcome> => {
      const before = snapshot(call.context);
      const outcome = await attempt();
      const after = snapshot(call.context);
      const changed = Object.keys({ ...before, ...after }).filter((field) => before[field] !== after[field]);
      if (!changed.length || this.#hasUnrecordedCall) return outcome;
      // A replay would lack the change. A context may hold credentials, so it is never stored.
      throw unsupported(
        `keep a change of its context: ${changed.join(", ")} has changed while the tool ${tool} ran`,
        "Return the value instead, or name the tool in unrecorded and put its effects into job.step.",
      );
    };
    const attempt = async (): Promise<Outcome> => {
      try {
        return { output: written(await last(execute(input, call))) };
      } catch (error) {
        if (this.job.signal.aborted) throw error;
        if (error instanceof StepWithinStep)
          throw unsupported(`request a step within the step ${name}`, "Name its tool in unrecorded.");
        return error instanceof Error
          ? { error: { name: error.name, message: error.message } }
          : { thrown: written(error) };
      }
    };
    const outcome = await this.#once(tool, name, plain(input), work).catch((error) => {
      this.#broken ??= { error };
      throw error;
    });
    if (!outcome) {
      this.#done.add(call.toolCallId);
      return DONE;
    }
    if ("output" in outcome) return read(outcome.output);
    throw "error" in outcome ? Object.assign(new Error(), outcome.error) : read(outcome.thrown);
  }

  /** An approved call begins once, unless a person says that it has not done its work. Undefined if it has. */
  async #once(tool: string, name: string, input: unknown, work: () => Promise<Outcome>): Promise<Outcome | undefined> {
    for (;;) {
      // A step can't note the start: the function may give up its slot between two steps, before the call has begun.
      const mark = this.marks.unique("begun", name, input);
      const once = async () => (!this.#approved.has(tool) || (await this.marks.claim(mark)) ? work() : UNKNOWN);
      const outcome = await this.job.step(name, once, { input });
      if (!("outcome" in outcome)) return outcome;
      const terms = { details: input, answers: ["done", "not-done"], by: this.options.by };
      const ask = () => this.job.ask(`Has ${tool} done its work?`, terms);
      if ((await (this.timeout?.during(ask) ?? ask())) === "done") return undefined;
    }
  }
}

/** A tool may yield preliminary results before its last one. */
async function last(result: unknown): Promise<unknown> {
  if (!(Symbol.asyncIterator in Object(result))) return result;
  let output: unknown;
  for await (output of result as AsyncIterable<unknown>);
  return output;
}

/** The fields of a context that are data. A client or a job changes with each use. */
function snapshot(context: unknown): Record<string, string | undefined> {
  const data = (_: string, part: unknown) => {
    if (part instanceof Map || part instanceof Set) return [...part];
    if (typeof part === "bigint") return String(part);
    const isInstance =
      typeof part === "object" && part && ![Object, Array, undefined].includes(part.constructor as never);
    return isInstance ? undefined : part;
  };
  const text = (value: unknown) => {
    try {
      return JSON.stringify(value, data);
    } catch {
      return undefined; // It has a cycle.
    }
  };
  return Object.fromEntries(Object.entries(context ?? {}).map(([name, value]) => [name, text(value)]));
}

export function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value) ?? "null");
}

/** JSON as the model gets it, but dates and bytes come back as such, for `toModelOutput`. */
function written(value: unknown): string {
  function tag(this: Record<string, unknown>, key: string, part: unknown): unknown {
    const raw = this[key];
    if (raw instanceof Date && part !== null) return { [TAG]: "Date", value: part };
    if (!(raw instanceof Uint8Array)) return part;
    return { [TAG]: Buffer.isBuffer(raw) ? "Buffer" : "Uint8Array", value: Buffer.from(raw).toString("base64") };
  }
  return JSON.stringify(value, tag) ?? "null";
}

function read(text: string): unknown {
  return JSON.parse(text, (_, part) => {
    if (part?.[TAG] === "Date") return new Date(part.value);
    if (part?.[TAG] === "Buffer") return Buffer.from(part.value, "base64");
    return part?.[TAG] === "Uint8Array" ? new Uint8Array(Buffer.from(part.value, "base64")) : part;
  });
}
