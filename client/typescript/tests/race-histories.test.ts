// Generated programs, run without interruption and begun again at any request, in memory and on a real cluster. Their effects
// are those of one run, or the job has stopped before the first that differs.
// With QUORLA_TESTS_LONG, there are more programs, from a random seed. QUORLA_TESTS_SEED chooses the seed.

import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import OpenAI from "openai";
import { Failure, type Job, log, TimeoutError, Worker } from "quorla";
import { type AnyCluster, Cluster, type ModelRequest } from "quorla/testing";
import { serveModel, startCluster } from "./harness.js";

const { QUORLA_TESTS_LONG: LONG, QUORLA_TESTS_SEED } = process.env;
const PROGRAMS = LONG ? { memory: 500, real: 100 } : { memory: 7, real: 2 };
const SEED = Number(QUORLA_TESTS_SEED ?? (LONG ? randomInt(2 ** 31) : 1));
const LEAVES = ["call", "local", "failing", "failing", "sleep", "model", "model", "events", "price", "clock"] as const;
const JOINS = ["sequence", "all", "all", "nested"] as const;
const RACES = ["race", "race_on", "any", "timer", "timer_on", "job.race", "job.timeout"] as const;

interface Program {
  kind: (typeof LEAVES)[number] | (typeof JOINS)[number] | (typeof RACES)[number];
  name: string;
  ms: number;
  parts: Program[];
  isLocal: boolean;
}
/** How a job is run. It fails once at its end, and then has another attempt or a retry. */
interface Given {
  program: Program;
  stays: boolean;
  again: "attempt" | "retry";
}
/** Returns a number below the one that it gets. */
type Draw = (below: number) => number;

log.warn = () => {};
/** What is outside of the programs. `tries` counts the calls of each failing step, and the paid requests of each prompt. */
const world = { key: "", effects: [] as string[], tries: new Map<string, number>(), clock: 0, hasFailed: false };
const beats: (NodeJS.Timeout | undefined)[] = [];
/** By job: fails its running attempt. */
const failures = new Map<string, () => void>();
const worker = new Worker({ slots: 64 });

function generate(draw: Draw, name: string, depth: number, leaves: readonly Program["kind"][]): Program {
  const kinds = depth ? [...JOINS, ...RACES] : leaves;
  const kind = kinds[draw(kinds.length)] as Program["kind"];
  const length = depth && (/time|nested/.test(kind) ? 1 : 2 + draw(2));
  const parts = Array.from({ length }, (_, at) => generate(draw, `${name}.${at}`, draw(depth), leaves));
  // A local step that is interrupted runs again, and only then would the time differ unnoticed.
  return {
    kind,
    name,
    ms: draw(12),
    parts,
    isLocal: !draw(3) && !parts.some((part) => part.kind === "clock"),
  };
}

function has(program: Program, kinds: readonly string[]): boolean {
  return kinds.includes(program.kind) || program.parts.some((part) => has(part, kinds));
}

function tried(name: string): number {
  world.tries.set(name, (world.tries.get(name) ?? 0) + 1);
  return world.tries.get(name) ?? 0;
}

/** A loser of a race can get here after the next run has begun. */
function takeEffect(effect: string, job: Job): void {
  if (job.context.key === world.key) world.effects.push(effect);
}

const work = worker.function("work", async ({ kind, name, ms }: Program) => {
  await sleep(ms);
  if (kind === "failing" && tried(name) === 1) throw new Error(name);
});
const act = worker.function("act", (effect: string, job) => takeEffect(effect, job));
const nested = worker.function(
  "nested",
  { attempts: 100, backoff: 1 },
  (program: Program, job): Promise<string> => untilItFails(job, () => run(program, job, [])),
);

/** The prompt is a name and a time. Each paid request gets another answer. */
function answerOf({ messages }: ModelRequest): Promise<string> {
  const [name = "", ms] = String(messages[0]?.content).split(" ");
  return sleep(Number(ms), `${name}/${tried(name)}`);
}

/** What a step has given. Each time that it really runs, that may be something else. */
async function leaf(program: Program, job: Job): Promise<string> {
  const { kind, name, ms, isLocal } = program;
  if (kind === "local") await job.step(name, () => sleep(ms));
  else if (kind === "sleep") await job.sleep(ms);
  else if (kind === "clock") return `${name}/${world.clock++}`;
  else if (kind === "events") return `${name}-${await events(name, job)}`;
  else if (kind === "price") {
    const price = async (item: number) => {
      await sleep(Math.random() * 12);
      return await job.step(`price ${name}`, () => item);
    };
    assert.deepEqual(await Promise.all([price(0), price(1)]), [0, 1]);
  } else if (kind === "model") {
    const { completions } = new OpenAI(job.openai).chat;
    const body = { model: "smart", messages: [{ role: "user" as const, content: `${name} ${ms}` }] };
    if (isLocal) return String(await completions.stream(body).finalContent());
    return String((await completions.create(body)).choices[0]?.message.content);
  } else if ((await Promise.allSettled([job.call(work, program)]))[0].status === "rejected") return `${name}/0`;
  return name;
}

/** Publishes three equal events, and returns how many it receives. */
async function events(name: string, job: Job): Promise<number> {
  const key = `${job.context.key} ${name}`;
  for (const _ of [1, 2]) await job.step(`publish in ${name}`, () => job.publish("ping", 1, { key }));
  await job.publish("ping", 1, { key });
  let received = 0;
  while (await job.receive("ping", { key, within: 1, otherwise: 0 })) received++;
  assert.equal(received, 3);
  return received;
}

async function outcome({ kind, parts, ms }: Program, job: Job, trace: string[]): Promise<unknown> {
  const racers = parts.map((part) => () => run(part, job, trace));
  const [first = () => Promise.resolve("")] = racers;
  if (kind === "job.race") return job.race(...racers);
  if (kind === "job.timeout")
    return job.timeout(ms, first).catch((error) => (error instanceof TimeoutError ? "late" : Promise.reject(error)));
  if (kind === "nested") return job.call(nested, parts[0] as Program);
  if (kind === "sequence") {
    const results = [];
    for (const racer of racers) results.push(await racer());
    return results;
  }
  const started = racers.map((racer) => racer());
  if (kind === "all") return Promise.all(started);
  if (kind === "any") return Promise.any(started);
  const won = await Promise.race(kind.startsWith("timer") ? [...started, sleep(ms + 1, "late")] : started);
  // Nothing is requested until the losers have ended too.
  if (kind.endsWith("_on")) await Promise.all(started);
  return won;
}

async function run(program: Program, job: Job, trace: string[]): Promise<string> {
  const { name } = program;
  if (!program.parts.length) return await leaf(program, job);
  const effect = `${name}=${await outcome(program, job, trace)}`;
  if (program.isLocal) await job.step(`act ${name}`, () => takeEffect(effect, job), { input: effect });
  // With a name of its own, a second branch would not even be a changed step.
  else await job.call(act, effect, { name: `act ${effect.replace(/[=,]/g, " ")}` });
  trace.push(effect);
  return name;
}

function untilItFails<T>(job: Job, work: () => Promise<T>): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  failures.set(`${job.id} ${job.fence}`, () => reject(new Failure("interrupted")));
  return Promise.race([work(), promise]);
}

const main = worker.function("main", { attempts: 100, backoff: 1 }, async ({ program, stays, again }: Given, job) => {
  const trace: string[] = [];
  // With a timer, a function in memory stays beside its steps as in a real cluster. Otherwise it begins again after each.
  beats.push(stays ? setTimeout(() => {}, 3_600_000) : undefined);
  await untilItFails(job, () => run(program, job, trace));
  if (world.hasFailed) return trace;
  world.hasFailed = true;
  throw new Failure("once", { retry: again === "attempt" });
});

/** The inside of a client's link. Only that of a cluster in memory has the node. */
interface Link {
  node?: { jobs: Map<string, { fence: number; awaitsBudget: boolean; stop?(): void }> };
  ask(method: string, path: string, body?: Record<string, unknown>, options?: object): Promise<unknown>;
}

/** Ends the attempt before a share of its requests reach the node, and again before their answers return. */
function interrupting(ask: Link["ask"], draw: Draw, percent: number, counted: { stops: number }): Link["ask"] {
  const stops = new Map<string, number>();
  // With the time in it, a request is a new one in each attempt, and would use up all of them.
  const stopsMax = counted.stops + 80;
  return async function (this: Link, method, path, body, options) {
    const send = () => ask.call(this, method, path, body, options);
    const id = path.split("/")[3] ?? "";
    const fail = failures.get(`${id} ${body?.fence}`);
    if (!fail || !body || /replay|left-out/.test(path)) return send();
    const point = [path, body.name, body.count, String(body.fingerprint).slice(21), !body.outcome, body.offset].join();
    const before = stops.get(point) ?? 0;
    await sleep(draw(3));
    const isStopped = before < 2 && counted.stops < stopsMax && draw(100) < percent;
    const answer = isStopped && !before ? undefined : await send();
    if (!isStopped) return sleep(draw(3), answer);
    counted.stops++;
    stops.set(point, before + 1);
    // In memory, the attempt may also be lost. Then no failed step is due again.
    const job = draw(2) ? this.node?.jobs.get(id) : undefined;
    if (job?.stop && job.fence === Number(body.fence)) Object.assign(job, { fence: -1, awaitsBudget: true }).stop?.();
    else fail();
    return new Promise(() => {});
  };
}

/** The effects of a job and its retry, without what differs between paid requests. Undefined if it has stopped. */
async function effectsOf(cluster: AnyCluster, given: Given): Promise<string[] | undefined> {
  Object.assign(world, { key: randomUUID(), effects: [], tries: new Map(), hasFailed: false });
  let run = await cluster.start(main, given, { context: { key: world.key } });
  let stop = await run.question().catch(() => undefined);
  if (!stop && run.failure?.message === "once") {
    run = await run.retry();
    stop = await run.question().catch(() => undefined);
  }
  const effects = [...new Set(world.effects)];
  const told = `${stop?.name ?? run.failure}\n${effects.join("\n")}\n${JSON.stringify(given)}`;
  assert.equal(new Set(effects.map((effect) => effect.split("=")[0])).size, effects.length, told);
  if (stop) {
    assert(has(given.program, ["clock"]), told);
    await run.cancel();
    await run.wait();
    return undefined;
  }
  assert.equal(run.state, "succeeded", told);
  for (const effect of await run.result()) assert(effects.includes(effect), `${effect}\n${told}`);
  return effects.map((effect) => effect.replace(/\/\d+/g, "")).sort();
}

async function check(t: TestContext, clusterOf: () => AnyCluster, programs: number, percents: number[]): Promise<void> {
  const links = Object.getPrototypeOf(clusterOf().client.link) as Link;
  const { ask } = links;
  const counted = { stops: 0 };
  t.after(() => {
    links.ask = ask;
    beats.forEach(clearTimeout);
  });
  const holds = async (generator: fc.GeneratorValue) => {
    const draw: Draw = (below) => generator(() => fc.noBias(fc.nat(below - 1)));
    const program = generate(draw, "p", 3, draw(4) ? LEAVES.slice(0, -1) : [...LEAVES, "clock", "clock", "clock"]);
    const given: Given = { program, stays: draw(10) < 7, again: draw(2) ? "attempt" : "retry" };
    links.ask = ask;
    const whole = await effectsOf(clusterOf(), given);
    links.ask = interrupting(ask, draw, percents[draw(percents.length)] ?? 0, counted);
    const interrupted = await effectsOf(clusterOf(), given);
    // Which racer wins is open.
    if (whole && interrupted && !has(program, RACES)) assert.deepEqual(interrupted, whole);
  };
  await fc.assert(fc.asyncProperty(fc.gen(), holds), { seed: SEED, numRuns: programs, endOnFailure: true });
  assert(counted.stops);
}

test("a race of timers between steps keeps its winner", async () => {
  const timers = new Worker();
  const race = timers.function("race", { attempts: 2 }, async (_: null, job) => {
    const [a, b] = job.attempt === 1 ? [1, 20] : [20, 1];
    await job.step(await Promise.race([sleep(a, "a"), sleep(b, "b")]), () => {});
    if (job.attempt === 1) throw new Failure("again");
  });
  const run = await new Cluster(timers).run(race, null);
  assert.deepEqual([run.state, run.steps.length], ["succeeded", 1]);
});

test("no attempt takes another branch (memory)", (t) => {
  const clusterOf = () => {
    const cluster = new Cluster(worker);
    cluster.model("smart", answerOf);
    return cluster;
  };
  return check(t, clusterOf, PROGRAMS.memory, [10, 30, 100]);
});

test("no attempt takes another branch (real)", async (t) => {
  const real = await startCluster({ timeout: "15m" });
  t.after(() => real.stop());
  await Promise.all([real.serve(worker), serveModel(real, answerOf)]);
  await check(t, () => real, PROGRAMS.real, [30, 100]);
});
