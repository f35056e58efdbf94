// The part of a client that is about things with names: definitions and the events that they get, queues, agents,
// functions, workers and nodes.

import { Administration, type Changing, type EventKey, keyText } from "./administration.js";
import { type Duration, toMs } from "./amounts.js";
import type { Abortable } from "./link.js";
import type * as api from "./types.js";
import { decode } from "./values.js";
import { query, route, toText } from "./wire.js";

/** The limits of a queue. One that is left out is removed. */
export interface QueueLimitOptions {
  runningMax?: number;
  starts?: number;
  per?: Duration;
  /** In a shared queue: how many jobs with one value of the label run at once. */
  runningEach?: number;
  /** How many of them start, such as "2/s". */
  rateEach?: string;
  /** With "5/30s", the queue tries one job every 30 seconds after five failures in a row. */
  breaker?: string;
}

/** A selection of kept events. */
export interface EventBounds {
  key?: EventKey;
  /** The lowest number. */
  first?: number;
  /** The highest number. */
  last?: number;
  since?: Date;
  until?: Date;
}
/** `queue` is needed only if several have the agent. */
export interface AgentOptions extends Changing {
  queue?: string;
}

export class Catalog extends Administration {
  /** The published events that are kept, the newest first. An `input` needs the permission, unless it is the caller's. */
  keptEvents(options: EventBounds & Abortable & { event?: string } = {}): AsyncGenerator<api.KeptEventView> {
    const filters = { ...rangeOf(options), event: options.event, signal: options.signal };
    return this.pages("/v1/kept-events", "events", "last", filters);
  }

  /**
   * Starts a run of a definition for each kept event in the range that it reads, the oldest first. For all of
   * them, say `first: 1`. Events that have a live or succeeded run of it are left out, unless `again` is true.
   */
  async replayEvents(
    definition: string,
    options: EventBounds & Changing & { again?: boolean; dryRun?: boolean },
  ): Promise<api.EventsReplayed> {
    if ((options.first ?? options.since ?? options.key) === undefined)
      throw new TypeError("say which events are replayed: with first, since or key");
    const path = `${route("definitions", definition)}/replay${query({ dryRun: options.dryRun, again: options.again })}`;
    const handled: number[] = [];
    const whole: api.EventsReplayed = { runs: [], left_out: [], handled };
    let rest: api.EventsReplayed["next"] = rangeOf(options);
    while (rest) {
      const idempotencyKey: string | null | undefined =
        options.idempotencyKey && `${options.idempotencyKey}/${rest.first ?? 1}`;
      const part: api.EventsReplayed = await this.ask("POST", path, rest, { ...options, idempotencyKey });
      whole.runs.push(...part.runs);
      whole.left_out.push(...part.left_out);
      handled.push(...(part.handled ?? []));
      rest = part.next;
    }
    return whole;
  }

  /** A definition, by default in its current version. */
  definition(name: string, options: Abortable & { version?: number } = {}): Promise<api.DefinitionView> {
    return this.ask("GET", route("definitions", name) + query({ version: options.version }), undefined, options);
  }

  /** The newest runs of a definition, and what else has happened to it. `before` is the `next` of a page. */
  definitionHistory(name: string, options: Abortable & { before?: string } = {}): Promise<api.DefinitionHistory> {
    const path = `${route("definitions", name)}/history${query({ before: options.before })}`;
    return this.ask("GET", path, undefined, options);
  }

  /** The next due times of a schedule, or those from the day or time `first` to `last`. */
  dueTimes(
    name: string,
    options: Abortable & { count?: number; first?: string; last?: string } = {},
  ): Promise<api.DueTimes> {
    const { count, first: from, last: to } = options;
    return this.ask("GET", `${route("definitions", name)}/next${query({ count, from, to })}`, undefined, options);
  }

  /** Lets its schedule, webhook or event start no more runs. */
  pauseDefinition(name: string, reason?: string, options?: Changing): Promise<api.DefinitionSummary> {
    return this.ask("POST", `${route("definitions", name)}/pause`, { reason }, options);
  }

  resumeDefinition(name: string, options?: Changing): Promise<api.DefinitionSummary> {
    return this.ask("POST", `${route("definitions", name)}/resume`, undefined, options);
  }

  /** Stores an earlier version as the newest one, by default the one before the current. */
  rollBackDefinition(name: string, version?: number, options?: Changing): Promise<api.DefinitionSummary> {
    return this.ask("POST", `${route("definitions", name)}/rollback`, { to: version }, options);
  }

  /** Removes a definition with all its versions. Its runs go on. */
  async removeDefinition(name: string, options?: Changing): Promise<void> {
    await this.ask("DELETE", route("definitions", name), undefined, options);
  }

  /** All queues that have jobs or settings, by name. */
  queues(options: Abortable = {}): AsyncGenerator<api.QueueView> {
    return this.pages("/v1/queues", "queues", "after", options);
  }

  /** Lets no more jobs of a queue start. */
  pauseQueue(name: string, reason?: string, options?: Changing): Promise<api.QueueView> {
    return this.ask("POST", `${route("queues", name)}/pause`, { reason }, options);
  }

  resumeQueue(name: string, options?: Changing): Promise<api.QueueView> {
    return this.ask("POST", `${route("queues", name)}/resume`, undefined, options);
  }

  /** Replaces all limits of a queue: how many of its jobs run at once, and how many start `per` period. */
  async limitQueue(name: string, options: Changing & QueueLimitOptions = {}): Promise<api.QueueView> {
    const { runningMax, starts, per = "1s", runningEach, rateEach, breaker } = options;
    const limits = {
      running_max: runningMax,
      rate: starts === undefined ? undefined : { starts, per_ms: toMs(per) },
      running_each: runningEach,
      rate_each: countAndTime(rateEach, "starts", "per_ms"),
      breaker: countAndTime(breaker, "failures", "pause_ms"),
    };
    return this.ask("POST", `${route("queues", name)}/limits`, limits, options);
  }

  /** The agents: functions with their keys. */
  agents(filters: Abortable & { function?: string; queue?: string } = {}): AsyncGenerator<api.KeySummary> {
    return this.pages("/v1/agents", "agents", "after", filters);
  }

  /** An agent such as `chat/ann`, with its last calls and the versions of its state. */
  agent(agent: string, options: AgentOptions = {}): Promise<api.KeyView> {
    return this.ask("GET", route("agents", agent) + query({ queue: options.queue }), undefined, options);
  }

  /** What an agent remembers, if it has a state. */
  async agentState(agent: string, options: AgentOptions & { version?: number } = {}): Promise<unknown> {
    const path = `${route("agents", agent)}/state${query({ queue: options.queue, version: options.version })}`;
    const { state } = await this.ask<api.StateView>("GET", path, undefined, options);
    return state == null ? undefined : decode(toText(state), "state", this.store);
  }

  /** Lets the next call of an agent begin without a state. */
  resetAgent(agent: string, options: AgentOptions = {}): Promise<api.KeyView> {
    return this.ask("POST", `${route("agents", agent)}/state${query({ queue: options.queue })}`, { to: null }, options);
  }

  /** Lets the next call of an agent begin with an earlier version of its state. */
  rollBackAgent(agent: string, version: number, options: AgentOptions = {}): Promise<api.KeyView> {
    const path = `${route("agents", agent)}/state${query({ queue: options.queue })}`;
    return this.ask("POST", path, { to: version }, options);
  }

  /** The functions that workers have described, by name. */
  functions(options: Abortable = {}): AsyncGenerator<api.FunctionSummary> {
    return this.pages("/v1/functions", "functions", "after", options);
  }

  /** A function with its versions, schemas and defaults. */
  function(name: string, options?: Abortable): Promise<api.FunctionView> {
    return this.ask("GET", route("functions", name), undefined, options);
  }

  /** Removes the description of a function, by default of all its versions. */
  async removeFunction(name: string, options: Changing & { version?: string } = {}): Promise<void> {
    await this.ask("DELETE", route("functions", name) + query({ version: options.version }), undefined, options);
  }

  /** The workers that are connected. */
  workers(options?: Abortable): Promise<api.WorkerView[]> {
    return this.ask("GET", "/v1/workers", undefined, options);
  }

  /** The jobs that have a terminal. */
  async sessions(options?: Abortable): Promise<api.SessionView[]> {
    return (await this.ask<api.SessionList>("GET", "/v1/sessions", undefined, options)).sessions;
  }

  /** The state of the cluster. */
  status(options?: Abortable): Promise<api.ClusterStatus> {
    return this.ask("GET", "/v1/cluster", undefined, options);
  }

  nodes(options?: Abortable): Promise<api.NodeView[]> {
    return this.ask("GET", "/v1/nodes", undefined, options);
  }

  /** A node, with the first attempts that run on it. */
  node(name: string, options?: Abortable): Promise<api.NodeDetail> {
    return this.ask("GET", route("nodes", name), undefined, options);
  }

  /** Gives a node no new jobs. After `deadline`, those that still run on it restart elsewhere. */
  drainNode(name: string, reason?: string, options: Changing & { deadline?: Duration } = {}): Promise<api.NodeWork> {
    const body = { reason, deadline_ms: options.deadline === undefined ? undefined : toMs(options.deadline) };
    return this.ask("POST", `${route("nodes", name)}/drain`, body, options);
  }

  undrainNode(name: string, options?: Changing): Promise<api.NodeWork> {
    return this.ask("POST", `${route("nodes", name)}/undrain`, undefined, options);
  }
}

function rangeOf({ key, first, last, since, until }: EventBounds): api.EventRange {
  return { key: keyText(key), first, last, since_ms: since?.getTime(), until_ms: until?.getTime() };
}

/** Reads "2/s" or "5/30s" into the fields with these names. */
function countAndTime(text: string | undefined, count: string, time: string): Record<string, number> | undefined {
  if (text === undefined) return undefined;
  const [, number, amount, unit] = /^\s*(\d+)\s*\/\s*([\d.]*)([a-z]\w*)\s*$/.exec(text) ?? [];
  if (!unit) throw new TypeError(`"${text}" is no number and time: write 2/s, 100/min or 5/30s`);
  return { [count]: Number(number), [time]: toMs(`${amount || 1}${unit === "min" ? "m" : unit}`) };
}
