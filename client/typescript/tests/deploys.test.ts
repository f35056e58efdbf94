// Jobs that wait while their code changes: schemas with new or generated defaults, and versions of a function.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Job, Worker } from "quorla";
import { Cluster } from "quorla/testing";
import { z } from "zod";
import { directoryWith, eventually, startCluster } from "./harness.js";

const cluster = await startCluster();
const { client } = cluster;
after(() => cluster.stop());

/** Starts a job with one worker, answers its question, and lets the other worker end it. */
async function across(name: string, input: unknown, before: Worker, later: Worker): Promise<unknown> {
  let served = before.serve({ client, drain: 0 });
  const job = await client.submit({ function: { name }, stdin: JSON.stringify(input) });
  const isWaiting = async () =>
    (await Array.fromAsync(client.steps(job))).some((step) => step.name === "Ship") &&
    (await client.info(job)).phase === "waiting";
  await eventually("it waits", isWaiting);
  before.stop();
  await served;
  served = later.serve({ client, drain: 0 });
  await client.answer(
    (await Array.fromAsync(client.steps(job))).find((step) => step.name === "Ship")?.job.id ?? "",
    "yes",
  );
  try {
    const stopOrEnd = async () => {
      const { state, reason } = await client.info(job);
      if (reason?.includes("stopped for a person")) throw new Error(reason);
      return ["succeeded", "failed"].includes(state);
    };
    await eventually("it ends or stops", stopOrEnd);
    return await client.result(job);
  } finally {
    later.stop();
    await served;
  }
}

/** Charges an order in several kinds of steps, asks, and ships. */
function shop(name: string, input: z.ZodType<object>, charged: unknown[], change = {}): Worker {
  const worker = new Worker();
  const charge = worker.function(`${name}-charge`, (order: object) => charged.push(order));
  worker.function(name, { input }, async (order, job) => {
    await Promise.all([job.call(charge, { ...order, ...change }), job.step("note", () => 1, { input: [order] })]);
    await job.ask("Ship?", { details: order });
    return order;
  });
  return worker;
}

const Item = z.object({ name: z.string() });
const Order = z.object({ amount: z.number(), items: z.array(Item) });
const ORDER = { amount: 40, items: [{ name: "tea" }] };
const Later = Order.extend({
  items: z.array(Item.extend({ gift: z.boolean().default(false) })),
  note: z.string().default("none"),
  trace: z.string().default(randomUUID),
});

test("a schema that gains fields with defaults leaves recorded steps as they are", async () => {
  const charged: unknown[] = [];
  const result = await across("gains", ORDER, shop("gains", Order, charged), shop("gains", Later, charged));
  assert.deepEqual([charged, (result as { note: string }).note], [[ORDER], "none"]);
});

test("a changed value still differs", async () => {
  for (const [name, change] of Object.entries({ amount: { amount: 41 }, note: { note: "other" } })) {
    const ended = across(name, ORDER, shop(name, Order, []), shop(name, Later, [], change));
    await assert.rejects(ended, /differs from the recorded one/);
  }
});

test("new code may add steps, and its sleeps take no other's record", async () => {
  const ran: string[] = [];
  const withCode = (version: string) => {
    const worker = new Worker();
    const later = async (_: null, job: Job) => {
      await job.sleep("1h");
      await job.step("added", () => ran.push("added"));
      await job.sleep("20d", { name: "trial" });
      return earlier(null, job, false);
    };
    const earlier = async (_: null, job: Job, hasTrial = true) => {
      if (hasTrial) await job.sleep(1, { name: "trial" });
      await job.sleep(2);
      await job.step("mail", () => ran.push("mail"));
      return job.ask("Ship?");
    };
    worker.function("sleeper", version === "later" ? later : earlier);
    return worker;
  };
  assert.deepEqual(
    [await across("sleeper", null, withCode("earlier"), withCode("later")), ran],
    ["yes", ["mail", "added"]],
  );
});

test("all steps and attempts see the same generated default", async () => {
  const Generated = Order.extend({ id: z.string().default(randomUUID), at: z.date().default(() => new Date()) });
  const charged: unknown[] = [];
  const [before, later] = [shop("ids", Generated, charged), shop("ids", Generated, charged)];
  assert.deepEqual([await across("ids", ORDER, before, later)], charged);

  const inMemory = new Cluster(shop("ids", Generated.readonly(), charged));
  inMemory.answer("Ship?", "yes");
  const run = await inMemory.run("ids", ORDER);
  assert.deepEqual([await run.result(), run.steps.length], [charged[1], 3]);
  assert.notDeepEqual(charged[0], charged[1]);
});

test("an export is replayed with its generated defaults, and with new ones", async (t) => {
  const id = z.string().default(randomUUID);
  const worker = shop("exported", Order.extend({ id }), []);
  const served = worker.serve({ client, drain: 0 });
  const job = await client.submit({ function: { name: "exported" }, stdin: JSON.stringify(ORDER) });
  await eventually("it asks", async () =>
    (await Array.fromAsync(client.steps(job))).some((step) => step.name === "Ship"),
  );
  const path = join(directoryWith(t, { "order.json": await cluster.quorla("job", "export", job) }), "order.json");
  worker.stop();
  await served;
  const replay = (change = {}) => new Cluster(shop("exported", Later.extend({ id }), [], change)).replay(path);
  assert.equal((await replay()).steps.length, 3);
  await assert.rejects(replay({ amount: 41 }), /first differs/);
});

test("a job continues on the version of its function that it began with", async () => {
  const withVersions = (...versions: string[]) => {
    const worker = new Worker();
    for (const version of versions)
      worker.function("order", { version }, async (asks: boolean, job: Job) => {
        if (asks) await job.ask("Ship?");
        return asks
          ? [version, await job.call("order", false), await job.call({ name: "order", version: "0" }, false)]
          : version;
      });
    return worker;
  };
  assert.deepEqual(await across("order", true, withVersions("1"), withVersions("0", "1", "2")), ["1", "2", "0"]);

  const inMemory = new Cluster(withVersions("0", "1", "2"));
  inMemory.answer("Ship?", "yes");
  assert.deepEqual(await inMemory.client.call({ name: "order", version: "1" }, true), ["1", "2", "0"]);
  assert.throws(() => withVersions("1", "2", "1"), /offered twice/);
});
