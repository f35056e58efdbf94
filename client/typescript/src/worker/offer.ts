// A function that a worker offers, with its schemas and defaults.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { type Duration, toMs } from "../amounts.js";
import { log } from "../errors.js";
import type { Next } from "../middleware.js";
import { projectHash, sha256 } from "../node/project.js";
import { type Defaults, defaultFields } from "../options.js";
import { type CodeOrClass, RetryOn } from "../retries.js";
import type { Job } from "../steps/job.js";
import { digest } from "../steps/replay.js";
import type { FunctionDescription, Missed, Schedule } from "../types.js";
import { InvalidValue, segment } from "../values.js";
import { exceeds } from "../wire.js";

const SCHEMA_BYTES_MAX = 32 * 1024;

export interface FunctionOptions extends Defaults {
  version?: string;
  /** For people and assistants. */
  description?: string;
  /** Checks the input, and can convert it. */
  input?: StandardSchemaV1;
  /** Checks the result, which stays as it is. */
  result?: StandardSchemaV1;
}
/** What `worker.function` takes. Classes are known only in its process, so they are no option of a call. */
export interface OfferOptions extends Omit<FunctionOptions, "retryOn"> {
  /** Retry only after these codes, or after errors of these classes. */
  retryOn?: CodeOrClass | CodeOrClass[];
  /** A line of cron, such as "0 3 * * *". Its runs have the input `null`. Only a worker in a service gets them. */
  schedule?: string;
  /** In place of `schedule`: the time between two runs. */
  every?: Duration;
  /** That of `schedule`, such as "Europe/Berlin". Default: UTC. */
  timezone?: string;
  /** What happens to due times that pass during an outage. Default: `once`. */
  missed?: Missed;
  /** Allows `quorla job trial`. The function's code outside of steps must then have no effects. */
  trials?: boolean;
}
export type Handler<V = unknown, R = unknown, S = Record<string, unknown>> = (value: V, job: Job<S>) => R;
export type CallMiddleware = (value: unknown, job: Job, next: Next) => unknown;
export interface Offer extends Pick<FunctionOptions, "input" | "result"> {
  handler: Handler;
  retryOn?: RetryOn;
  schedule?: Schedule;
  /** That of its worker, which may still add to it. */
  middleware?: readonly CallMiddleware[];
  described: FunctionDescription;
}

export type Offers = ReadonlyMap<string, Offer>;

export function offerOf(name: string, options: OfferOptions, handler: Handler): Offer {
  const { version, description, input, result, retryOn: given, schedule, every, timezone, missed, ...rest } = options;
  const { trials, ...others } = rest;
  const retryOn = given === undefined ? undefined : new RetryOn(given);
  const defaults = { ...others, retryOn: retryOn?.codes };
  const schemas = {
    input_schema: jsonSchema(input, `input of ${name}`),
    result_schema: jsonSchema(result, `result of ${name}`),
  };
  return {
    handler,
    input,
    result,
    retryOn,
    schedule: scheduleOf({ schedule, every, timezone, missed }),
    described: { name, version, description, defaults: defaultFields(defaults), ...schemas, ...(trials && { trials }) },
  };
}

/** R160: cached results of a function without a version become invalid when any code of its project changes. */
export function withSource({ described, handler }: Offer): FunctionDescription {
  const project = described.version ? undefined : projectHash();
  return { ...described, source: project && sha256(`${project} ${handler}`) };
}

function scheduleOf({ schedule: cron, every, timezone, missed }: OfferOptions): Schedule | undefined {
  if (cron !== undefined && every === undefined) return { times: { cron }, timezone, missed };
  if (cron === undefined && every !== undefined) return { times: { every_ms: toMs(every) }, timezone, missed };
  if ((cron ?? timezone ?? missed) === undefined) return undefined;
  throw new TypeError('a schedule needs either `schedule: "0 3 * * *"` or `every: "5m"`');
}

/** The schedules of the newest versions, by name. Throws if the schema of a function refuses their input. */
export async function schedulesOf(offers: Offers): Promise<Record<string, Schedule> | undefined> {
  const schedules: [string, Schedule][] = [];
  for (const [name, { schedule, input, described }] of offers) {
    if (!schedule || name !== described.name) continue;
    await checked(input, null, "input").catch((error) => {
      throw new TypeError(`${name} has a schedule, which calls it with null: ${error.message}`);
    });
    schedules.push([name, schedule]);
  }
  return schedules.length ? Object.fromEntries(schedules) : undefined;
}

/** R148: changes with the code of a function. New code may add steps. In a test, the project does not change. */
export function codeOf({ described, handler }: Offer, withProject: boolean): string {
  return digest([described.version, withProject && projectHash(), String(handler)]);
}

/** Adds the newest version of a function under its name. Earlier ones move to `name@version`. */
export function addOffer(offers: Map<string, Offer>, offer: Offer): void {
  const { name, version } = offer.described;
  const earlier = offers.get(name);
  offers.delete(name);
  if (earlier) offers.set(`${name}@${earlier.described.version ?? ""}`, earlier);
  offers.delete(`${name}@${version ?? ""}`);
  offers.set(name, offer);
}

/** This version of a function, or else the newest one. */
export function findOffer(offers: Offers, name: string, version?: string | null): Offer | undefined {
  return offers.get(`${name}@${version ?? ""}`) ?? offers.get(name);
}

/** The offer that a new job gets. Without a version, that is the newest one. */
export function offerCalled(
  offers: Offers,
  called?: { name: string; version?: string | null } | null,
): Offer | undefined {
  return called?.version ? findOffer(offers, called.name, called.version) : offers.get(called?.name ?? "");
}

export async function checked(schema: StandardSchemaV1 | undefined, value: unknown, name: string): Promise<unknown> {
  if (!schema) return value;
  const verdict = await schema["~standard"].validate(value);
  if (!verdict.issues) return verdict.value;
  const told = ({ path = [], message }: StandardSchemaV1.Issue) =>
    `${name}${path.map((part) => segment(typeof part === "object" ? part.key : part)).join("")}: ${message}`;
  throw new InvalidValue(verdict.issues.map(told).join("; "));
}

function jsonSchema(schema: StandardSchemaV1 | undefined, what: string): Record<string, unknown> | undefined {
  if (!schema) return undefined;
  if (!schema["~standard"]) throw new TypeError(`the ${what} must be a Standard Schema, such as one of zod`);
  try {
    const converter = (schema["~standard"] as Partial<StandardJSONSchemaV1.Props>).jsonSchema;
    if (!converter) throw new Error("its library offers no Standard JSON Schema");
    const written = converter.input({ target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } });
    if (exceeds(JSON.stringify(written), SCHEMA_BYTES_MAX))
      throw new Error(`it has more than ${SCHEMA_BYTES_MAX} bytes`);
    return written;
  } catch (error) {
    log.warn(`the ${what} is checked, but its schema is not registered: ${(error as Error).message}`);
    return undefined;
  }
}
