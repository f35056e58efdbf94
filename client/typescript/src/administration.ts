// The part of a client that is not about single jobs: any route, definitions, services, events, secrets and the audit log.

import { type Duration, toMs } from "./amounts.js";
import { type Amount, type BudgetScope, type CostOptions, toBudget, toDay, toScope } from "./costs.js";
import { log, QuorlaError } from "./errors.js";
import { Exec, type ExecOptions, type ExecResult, type OpenExecOptions } from "./exec.js";
import { attached, type NewJob, storeInput } from "./files/large.js";
import { FileMethods } from "./files/methods.js";
import type { Abortable, Link, OpenAiSettings } from "./link.js";
import { platform } from "./platform.js";
import { type TeamOptions, teamBody } from "./teams.js";
import type * as api from "./types.js";
import { encode } from "./values.js";
import { parse, parseValue, query, randomHex, route } from "./wire.js";

const SHORT_SECRET_CHARS = 8;

export interface Changing extends Abortable {
  idempotencyKey?: string | null;
}
export type NewDefinition = Omit<api.Definition, "job" | "steps"> & {
  job?: NewJob;
  steps?: (Omit<api.DefinitionStep, "job"> & { job: NewJob })[];
};
/** What an event is about. `17` and `"17"` are the same key. */
export type EventKey = string | number | bigint;
export interface StartOptions extends Changing {
  params?: Record<string, string>;
  /** The day or time that the run stands for. */
  due?: string | Date;
  noCache?: boolean;
}

export class Administration extends FileMethods {
  get link(): Link {
    return this.store.link;
  }

  /** Sends a request to any route; a node describes them at `/docs`. A change takes effect once. */
  async ask<T = unknown>(method: string, path: string, body?: unknown, options: Changing = {}): Promise<T> {
    if (!path.startsWith("/")) throw new TypeError(`a path begins with a slash, unlike "${path}"`);
    const key = method === "GET" ? undefined : (options.idempotencyKey ?? randomHex(16));
    return this.link.ask(method, path, body, { key, signal: options.signal });
  }

  /**
   * Creates a definition, or a new version of it. With `dryRun`, it is only checked. With `ifVersion`, it is refused unless that
   * is its current version; 0 means that it must be new. If the current version was applied with overlays, it is
   * refused unless it has the same `applied_overlays`, or `dropOverlays` is true.
   */
  async applyDefinition(
    definition: NewDefinition,
    options: Changing & { dryRun?: boolean; ifVersion?: number; dropOverlays?: boolean } = {},
  ): Promise<api.DefinitionApplied> {
    const withFiles = async (part: { job?: NewJob }) => ({
      ...part,
      job: part.job && (await attached(this.store.until(options.signal), part.job)),
    });
    const sent = {
      ...(await withFiles(definition)),
      steps: definition.steps && (await Promise.all(definition.steps.map(withFiles))),
    };
    const applied = await this.ask<api.DefinitionApplied>(
      "POST",
      `/v1/definitions${query({ dryRun: options.dryRun, ifVersion: options.ifVersion, dropOverlays: options.dropOverlays })}`,
      sent,
      options,
    );
    for (const warning of applied.warnings) log.warn(`the definition ${applied.name}: ${warning}`);
    return applied;
  }

  definitions(options: Abortable = {}): AsyncGenerator<api.DefinitionSummary> {
    return this.pages("/v1/definitions", "definitions", "after", options);
  }

  /** All services by name. `applyDefinition` creates and updates them. */
  services(options: Abortable = {}): AsyncGenerator<api.ServiceSummary> {
    return this.pages("/v1/services", "services", "after", options);
  }

  /** A service with its instances, its update, and why it has that many instances. */
  service(name: string, options?: Abortable): Promise<api.ServiceView> {
    return this.ask("GET", route("services", name), undefined, options);
  }

  /** Where the ready instances of a service listen. */
  async endpoints(name: string, options?: Abortable): Promise<api.InstanceAddress[]> {
    const path = `${route("services", name)}/endpoints`;
    return (await this.ask<api.ServiceEndpoints>("GET", path, undefined, options)).endpoints;
  }

  /** The latest requests to a service, the oldest first. With `errors`, only those with a status from 400 on. */
  async serviceRequests(name: string, options: Abortable & { errors?: boolean } = {}): Promise<api.LoggedRequest[]> {
    const path = `${route("services", name)}/requests${options.errors ? "?errors=true" : ""}`;
    return (await this.ask<api.ServiceRequests>("GET", path, undefined, options)).requests;
  }

  /**
   * A signed URL with which a browser follows the output and the result of this job, and nothing else. With `cancel` or
   * `answer`, it can also do that. Its `path` works at every gateway. It `expires` after an hour by default.
   */
  jobUrl(
    job: string,
    options: Abortable & { expires?: Duration; cancel?: boolean; answer?: boolean } = {},
  ): Promise<api.JobUrl> {
    const { expires = "1h", cancel = false, answer = false } = options;
    return this.ask("POST", `${route("jobs", job)}/url`, { expires_in_ms: toMs(expires), cancel, answer }, options);
  }

  /**
   * Runs a command inside a job, as soon as that runs: in its sandbox, as its user, and under its limits. A command that
   * fails throws nothing: the result has its `exitCode`.
   */
  async exec(job: string, command: readonly string[], { stdin, ...options }: ExecOptions = {}): Promise<ExecResult> {
    return (await this.openExec(job, command, options)).collect(stdin);
  }

  /** As `exec`, for input and output as they come. */
  openExec(job: string, command: readonly string[], options: OpenExecOptions = {}): Promise<Exec> {
    return Exec.open(this.link, job, command, options);
  }

  /** Sets the number of instances. With `null`, the definition decides again. */
  scaleService(name: string, instances: number | null, options?: Changing): Promise<api.ServiceChanged> {
    return this.ask("POST", `${route("services", name)}/scale`, { instances }, options);
  }

  /** Replaces all instances with new ones of the same version. `update` in the result is the job to wait for. */
  restartService(name: string, options?: Changing): Promise<api.ServiceChanged> {
    return this.ask("POST", `${route("services", name)}/restart`, undefined, options);
  }

  /** Moves the jobs that have begun on this old version of a service to the newest one. `null` means all. */
  moveJobs(name: string, version: number | null, options?: Changing): Promise<api.ServiceChanged> {
    return this.ask("POST", `${route("services", name)}/move`, { version }, options);
  }

  /** Starts a definition, with the value as its input. The run is a job, whose id is returned. */
  async startRun(name: string, value?: unknown, options: StartOptions = {}): Promise<string> {
    const { params, due, noCache } = options;
    const largeInput = await storeInput(this.store.until(options.signal), encode(value, "input"));
    const path =
      route("runs", name) +
      query({ param: pairs(params), due: due instanceof Date ? due.toISOString() : due, noCache, largeInput });
    return (await this.ask<api.Submitted>("POST", path, largeInput ? undefined : plain(value), options)).job_id;
  }

  /**
   * Publishes an event. Each definition that reads it gets a run, except that of `fromJob`. Each job that waits for it
   * with this `key` gets it, also if the job asks only later. If a quota or the token's limits keep it from a reader,
   * this throws `event_missed`, unless `partial` is set.
   */
  async publish(
    event: string,
    value: unknown = null,
    options: Changing & { fromJob?: string; key?: EventKey; partial?: boolean } = {},
  ): Promise<api.EventPublished> {
    const from = options.fromJob ?? platform.env.QUORLA_JOB_ID;
    const path = route("events", event) + query({ from, key: keyText(options.key) });
    const published = await this.ask<api.EventPublished>("POST", path, plain(value), options);
    const missed = [
      ...(published.left_out ?? []).map((name) => `${name} (outside of this token's limits)`),
      ...(published.over_quota ?? []).map((name) => `${name} (over its owner's quota)`),
      ...(published.leaves_steps_out ? ["some waiting jobs (outside of this token's limits)"] : []),
    ];
    if (missed.length && !options.partial) {
      const hint = "Don't publish it again: its other readers have it. To accept this, set partial.";
      const message = `the event ${event} was published, but did not reach ${missed.join(", ")}`;
      throw new QuorlaError(message, "event_missed", { ...published, hint });
    }
    return published;
  }

  /** Streams the cluster's events without gaps or an end: from the sequence `start`, or else from the first read. */
  async *events({ start, signal }: Abortable & { start?: number } = {}): AsyncGenerator<api.EventView> {
    const from = start ?? (await this.ask<api.EventPage>("GET", "/v1/events?limit=1", undefined, { signal })).next;
    for await (const message of this.link.messages(`/v1/events?from=${from}`, undefined, signal))
      yield parse<api.EventView>(message.data);
  }

  queue(name: string, options?: Abortable): Promise<api.QueueView> {
    return this.ask("GET", route("queues", name), undefined, options);
  }

  /** The teams that this client may act in, with what they use: all of them, or that of its token. */
  async teams(options?: Abortable): Promise<api.TeamView[]> {
    return (await this.ask<api.TeamList>("GET", "/v1/teams", undefined, options)).teams;
  }

  team(name: string, options?: Abortable): Promise<api.TeamView> {
    return this.ask("GET", route("teams", name), undefined, options);
  }

  async createTeam(name: string, settings: TeamOptions = {}, options?: Changing): Promise<api.TeamView> {
    return this.ask("POST", route("teams", name), teamBody(settings), options);
  }

  /** Changes these settings of a team, and keeps the others. */
  async setTeam(name: string, settings: TeamOptions, options?: Changing): Promise<api.TeamView> {
    return this.ask("POST", `${route("teams", name)}/settings`, teamBody(settings), options);
  }

  /** Removes a team with its tokens, secrets, agents and named files. It must have no live jobs or definitions. */
  async removeTeam(name: string, options?: Changing): Promise<void> {
    await this.ask("DELETE", route("teams", name), undefined, options);
  }

  /** Sums up costs. The amounts are exact strings, such as "0.0042". */
  costs({ since, until, signal, ...rest }: CostOptions & Abortable = {}): Promise<api.CostReport> {
    const path = `/v1/costs${query({ ...rest, since: toDay(since), until: toDay(until) })}`;
    return this.ask("GET", path, undefined, { signal });
  }

  /** The budgets of the team, with what is spent of them. With a label such as "customer=acme", only those that limit it. */
  budgets(options: Abortable & { label?: string } = {}): AsyncGenerator<api.BudgetView> {
    return this.pages("/v1/budgets", "budgets", "from", options);
  }

  /** Sets a budget such as "5/day" or "100/month:wait". Returns all budgets of its scope. */
  async setBudget(budget: Amount, scope: BudgetScope = {}, options?: Changing): Promise<api.BudgetView[]> {
    const body = { scope: toScope(scope), budget: toBudget(budget) };
    return (await this.ask<api.BudgetPage>("POST", "/v1/budgets", body, options)).budgets;
  }

  /** Removes the budget of a scope with this period, or all of its budgets. */
  async removeBudget(scope: BudgetScope = {}, options: Changing & { period?: api.Period } = {}): Promise<void> {
    await this.ask("POST", "/v1/budgets/remove", { scope: toScope(scope), period: options.period }, options);
  }

  /** The language models that this client may use, with the health of their providers. */
  async models(options?: Abortable): Promise<api.ModelView[]> {
    return (await this.ask<api.ModelList>("GET", "/v1/providers", undefined, options)).models;
  }

  /** Lets OpenAI's client use the models of the cluster with this client's token: `new OpenAI(client.openai)`. */
  get openai(): OpenAiSettings {
    return this.link.openai("/v1");
  }

  /** The same for Anthropic's client: `new Anthropic(client.anthropic)`. */
  get anthropic(): OpenAiSettings {
    return this.link.openai("");
  }

  /** All secrets, without their values. */
  async secrets(options?: Abortable): Promise<api.SecretView[]> {
    return (await this.ask<api.SecretList>("GET", "/v1/secrets", undefined, options)).secrets;
  }

  /** Creates a secret or replaces its value, and returns its version. Its users stay, unless `allow` replaces them. */
  async setSecret(
    name: string,
    value: string,
    options: Changing & { noMask?: boolean; allow?: api.SecretUsers } = {},
  ): Promise<number> {
    const changed = await this.ask<api.SecretChanged>(
      "POST",
      route("secrets", name),
      { value, no_mask: options.noMask, allow: options.allow },
      options,
    );
    if (!options.noMask && value.trim().length < SHORT_SECRET_CHARS)
      log.warn(`the secret ${name} is short, so masking may change other text; noMask prevents that`);
    return changed.version;
  }

  /** Names the definitions and tokens that may use a secret. Without any, all who may submit jobs. */
  async restrictSecret(name: string, allow: api.SecretUsers = {}, options?: Changing): Promise<void> {
    await this.ask<api.SecretChanged>("POST", `${route("secrets", name)}/restrict`, allow, options);
  }

  async removeSecret(name: string, options?: Changing): Promise<void> {
    const removed = await this.ask<api.SecretChanged>("DELETE", route("secrets", name), undefined, options);
    if (removed.used_by?.length)
      log.warn(`the secret ${name} was removed, but is still used by: ${removed.used_by.join(", ")}`);
  }

  /** The audit log, newest first. */
  audit(filters: Abortable & { by?: string; action?: string; target?: string } = {}): AsyncGenerator<api.AuditRow> {
    return this.pages("/v1/audit", "rows", "from", filters);
  }

  /** Keeps the ended jobs of a queue for this long, such as "90d". `null` restores the cluster's default. */
  async retainQueue(queue: string, retention: Duration | null, options?: Changing): Promise<api.QueueView> {
    const body = { retention_ms: retention === null ? null : toMs(retention) };
    return this.ask("POST", `${route("queues", queue)}/retention`, body, options);
  }

  /** The progress of the archive, and what it lacks. For administrators, operators and viewers of the cluster. */
  archiveStatus(options?: Abortable): Promise<api.ArchiveStatus> {
    return this.ask("GET", "/v1/archive", undefined, options);
  }

  protected async *pages<T>(
    path: string,
    field: string,
    cursor: string,
    { signal, partial, ...filters }: Abortable & { partial?: boolean },
  ): AsyncGenerator<T> {
    let gap: unknown;
    let page: Record<string, unknown> = {};
    do {
      const from = page.next === undefined ? {} : { [cursor]: page.next };
      page = await this.ask("GET", path + query({ ...filters, ...from }), undefined, { signal });
      gap ||= page.incomplete;
      yield* page[field] as T[];
    } while (page.next != null);
    if (gap && !partial) throw archiveIncomplete(`list jobs: ${gap}`);
  }
}

/** The error at the end of a list or search that may lack jobs. */
export function archiveIncomplete(message: string): QuorlaError {
  return new QuorlaError(message, "archive_incomplete", { hint: "To accept this, set partial." });
}

/** The key of an event, as the cluster has it. */
export function keyText(key?: EventKey): string | undefined {
  if (key === undefined || typeof key === "string") return key;
  if (typeof key === "bigint" || Number.isSafeInteger(key)) return String(key);
  throw new TypeError(`the key of an event is text or a whole number, not ${String(key)}`);
}

export function pairs(values: Record<string, string> = {}): string[] {
  return Object.entries(values).map((pair) => pair.join("="));
}

export function plain(value: unknown): unknown {
  return value === undefined ? undefined : parseValue(encode(value, "input"));
}
