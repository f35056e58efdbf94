// Events that steps wait for, and answers to workflows: in memory and on a real cluster, which must not differ.
// Also, the client has a method for each operation of the API (client/operations.txt).

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { Client, call, JobNotSucceeded, log, TimeoutError, Worker } from "quorla";
import { type AnyCluster, Cluster } from "quorla/testing";
import { directoryWith, eventually, ROOT, startCluster } from "./harness.js";

const worker = new Worker();
const order = worker.function("order", async (key: string, job) => {
  return (await job.receive<{ amount: number }>("paid", { key, within: "3d" })).amount;
});
const loop = worker.function("loop", async ({ key, got }: { key: string; got: number[] }, job): Promise<number[]> => {
  got.push(await job.receive<number>("line", { key }));
  if (got.length === 2 && (await job.step("attempt", () => job.attempt)) === job.attempt) throw new Error("once");
  return got.length < 3 ? job.continueAs({ key, got }) : got;
});
const atOnce = worker.function("at-once", (key: string, job) =>
  Promise.all([1, 2, 3, 4].map(() => job.receive("line", { key }))),
);
const impatient = worker.function("impatient", async (key: string, job) => {
  const first = await job.receive("paid", { key, within: "1ms", otherwise: null });
  const second = await job.receive("paid", { key, within: "1ms" }).catch((error) => error instanceof JobNotSucceeded);
  await job.publish("paid", 7, { key });
  return [first, second, await job.receive("paid", { key, within: 0 })];
});
const racing = worker.function("racing", async (key: string, job) => {
  const [winner] = await job.race(job.receive("paid", { key }), job.sleep("1ms"));
  await job.publish("paid", 1, { key });
  return [winner, await job.receive("paid", { key, within: "30s" })];
});
/** Collects lines until a time is over, and then takes the first of two events twice. */
const batch = worker.function("batch", async (key: string, job) => {
  const got: unknown[] = [];
  const collectLines = async () => {
    for (;;) got.push(await job.receive("line", { key }));
  };
  await job.timeout("1s", collectLines).catch((error) => assert(error instanceof TimeoutError));
  for (const event of ["line", "paid"]) await job.publish(event, event, { key });
  for (const _ of [1, 2]) got.push((await job.race(job.receive("line", { key }), job.receive("paid", { key })))[1]);
  return got;
});
/** Leaves two waits behind, whose events come just before it continues. */
const forgetful = worker.function("forgetful", async ([key, isFirst]: [string, boolean], job): Promise<unknown> => {
  if (!isFirst) return Promise.all([1, 2].map(() => job.receive("line", { key, within: "5s" })));
  for (const _ of [1, 2]) await Promise.race([job.receive("line", { key }), job.ask("Next?")]);
  return job.continueAs([key, false]);
});
const askAll = worker.function("ask-all", (texts: string[], job) => Promise.all(texts.map((text) => job.ask(text))));
const approval = worker.function("approval", async (isFirst: boolean, job): Promise<string[]> => {
  if (isFirst) return job.continueAs(false);
  await job.sleep("200ms");
  return [...(await job.call(askAll, ["Ship?"])), await job.ask("Bill?")];
});
const chat = worker.function("chat", (text: string, job) => {
  job.state = { text };
});

const real = await startCluster();
after(() => real.stop());
await real.serve(worker);

function inBoth(claim: string, check: (cluster: AnyCluster, key: string) => Promise<void>): void {
  for (const [kind, cluster] of Object.entries({ memory: new Cluster(worker), real }))
    test(`${claim} (${kind})`, { timeout: 180_000 }, () => check(cluster, `a b?&${randomUUID()}`));
}

inBoth("every job gets the event of its key, whichever comes first", async (cluster, key) => {
  const early = await cluster.start(order, key);
  await cluster.publish("paid", { amount: 1 });
  await cluster.publish("paid", { amount: 2 }, { key: 17 });
  await cluster.publish("paid", { amount: 40 }, { key });
  const late = [await cluster.run(order, key), await cluster.run(order, "17")];
  assert.deepEqual(await Promise.all([early, ...late].map((run) => run.result())), [40, 40, 2]);
  assert.deepEqual([early.steps[0]?.name, await early.steps[0]?.result()], ["receive paid", { amount: 40 }]);
});

inBoth("events come once and in order, across failures and continuations", async (cluster, key) => {
  for (const number of [1, 2, 2, 3, 4])
    await cluster.client.publish("line", number, { key, idempotencyKey: `${key.slice(5)}${number}` });
  const run = await cluster.run(loop, { key, got: [] }, { attempts: 2, backoff: "1ms" });
  assert.deepEqual(await run.result(), [1, 2, 3]);
  assert.deepEqual(await (await cluster.run(atOnce, key)).result(), [1, 2, 3, 4]);
});

inBoth("a wait that is over uses no event, and a bad key is refused", async (cluster, key) => {
  assert.deepEqual(await (await cluster.run(impatient, key)).result(), [null, true, 7]);
  await assert.rejects(cluster.publish("paid", 1, { key: "" }), /key of the event/);
  assert.match(String((await cluster.run(order, "\n")).failure), /key of the event/);
});

inBoth("a wait that has lost a race uses no event", async (cluster, key) => {
  assert.deepEqual(await (await cluster.run(racing, key)).result(), [1, 1]);
});

inBoth("no event is lost in a timeout or in a race of two events", async (cluster, key) => {
  for (const number of [1, 2]) await cluster.publish("line", number, { key });
  assert.deepEqual((await (await cluster.run(batch, key)).result()).sort(), [1, 2, "line", "paid"]);
});

test("an export is replayed with its events", async (t) => {
  const key = randomUUID();
  await real.publish("line", 1, { key });
  const run = await real.run(batch, key);
  const directory = directoryWith(t, { "job.json": await real.quorla("job", "export", run.id) });
  assert.deepEqual(await (await new Cluster(worker).replay(join(directory, "job.json"))).result(), await run.result());
});

test("a continuation gets the events that its job has not seen", async (t) => {
  const warn = t.mock.method(log, "warn", () => {});
  const { client } = real;
  const key = randomUUID();
  const run = await real.start(forgetful, [key, true]);
  await run.answer("yes");
  await eventually("it waits again", async () => {
    const { steps, phase } = await client.info(run.id);
    return steps === 4 && phase === "waiting";
  });
  await client.pause(run.id);
  await run.answer("yes");
  for (const number of [1, 2]) await client.publish("line", number, { key });
  await client.resume(run.id);
  assert.deepEqual(await run.result(), [1, 2]);
  assert.match(String(warn.mock.calls[0]?.arguments), /waits for the event line again/);
});

inBoth("a question is answered by the id of its workflow, and only once", async ({ client }) => {
  const job = await client.submit(call(approval, true));
  const idempotencyKey = randomUUID();
  for (const _ of [1, 2]) await client.answer(job, "ship", { timeout: "1m", idempotencyKey });
  await client.answer(job, "bill", { timeout: "1m" });
  assert.deepEqual(await client.result(job), ["ship", "bill"]);
});

inBoth("one of several questions needs its own id", async (cluster) => {
  const run = await cluster.start(askAll, ["A?", "B?"]);
  for (const text of ["A?", "B?"]) await run.question(text);
  await assert.rejects(cluster.client.answer(run.id, "yes"), /asks 2 questions/);
  for (const { id, command } of await cluster.client.questions(run.id)) await cluster.client.answer(id, `${command}!`);
  assert.deepEqual(await run.result(), ["A?!", "B?!"]);
});

test("kept events are listed, and replayed to a later definition", async () => {
  const { client } = real;
  const numbers = [];
  for (let count = 0; count < 70; count++) numbers.push((await client.publish("sold", count)).number);
  const listed = await Array.fromAsync(client.keptEvents({ event: "sold", last: numbers[65] ?? 0 }));
  assert.deepEqual(listed.map(({ number }) => number).reverse(), numbers.slice(0, 66));
  await client.pauseQueue("late");
  await client.applyDefinition({ name: "late", on: { event: "sold" }, job: { command: ["cat"], queue: "late" } });
  for (const _ of [1, 2]) await client.replayEvents("late", { first: 1, idempotencyKey: "once" });
  assert.deepEqual(await client.replayEvents("late", { first: 1 }), { runs: [], left_out: [], handled: numbers });
  assert.equal((await client.replayEvents("late", { first: 1, again: true, dryRun: true })).runs.length, 70);
  assert.equal((await client.limitQueue("late", { starts: 5, per: "1m" })).waiting, 70);
  await client.shareQueue("shops", "shop");
  const { limits } = await client.limitQueue("shops", { runningEach: 3, rateEach: "2/min", breaker: "5/30s" });
  assert.deepEqual(
    [limits?.running_each, limits?.rate_each, limits?.breaker],
    [3, { starts: 2, per_ms: 60_000 }, { failures: 5, pause_ms: 30_000 }],
  );
});

test("an agent is found in its queue", async () => {
  await real.client.call(chat, "hello", { key: "ann", queue: "talks" });
  assert.equal((await real.client.resetAgent("chat/ann")).agent.queue, "talks");
  await real.client.rollBackAgent("chat/ann", 1);
  assert.deepEqual(await real.client.agentState("chat/ann"), { text: "hello" });
});

test("each operation of the API has a method that sends it", async () => {
  type Paths = Record<string, Record<string, { operationId: string }>>;
  const { paths } = await real.client.ask<{ paths: Paths }>("GET", "/v1/openapi.json");
  const routes = new Map<string, RegExp>();
  for (const [path, methods] of Object.entries(paths))
    for (const [method, { operationId }] of Object.entries(methods))
      routes.set(operationId, new RegExp(`^${method.toUpperCase()} ${path.replace(/\{\w+\}/g, "[^/?]+")}(\\?|$)`));
  const ask = (method: string, path: string) => Promise.reject(new Error(`${method} ${path}`));
  const client = new Client(Object.assign(Object.create(real.client.link), { ask }));
  const lines = readFileSync(join(ROOT, "client/operations.txt"), "utf8").split("\n");
  for (const line of lines.filter((line) => line.includes("|") && !line.startsWith("#"))) {
    const [operation = "", snake = "", , given] = line.split("|").map((part) => part.trim());
    const name = snake.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    const method = Reflect.get(client, name);
    assert.equal(typeof method, "function", name);
    if (!given) continue;
    const send = async () => {
      const result = await method.apply(client, JSON.parse(given));
      await result.next();
    };
    await assert.rejects(send, { message: routes.get(operation) });
  }
});
