// Unique calls, the context, the last progress and schedules. The cluster in memory must behave like a node.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { type CallOptions, type Client, call, currentContext, Failure, Refused, Worker, withContext } from "quorla";
import { Cluster } from "quorla/testing";
import { z } from "zod";
import { startCluster } from "./harness.js";

const worker = new Worker({ slots: 32 });
let current: Client;

const reindex = worker.function("reindex", { unique: true }, (table: string, job) =>
  table === "quick" ? table : job.ask("Now?"),
);
const rebuild = worker.function("rebuild", (unique: boolean, job) =>
  job.call(reindex, "quick", unique ? { unique } : {}),
);
const seen = worker.function("seen", (_: null, job) => {
  assert.deepEqual(currentContext(), job.context);
  return job.context;
});
const relay = worker.function("relay", async (_: null, job) => {
  const stepped = await job.call(seen, null, { context: { attempt: String(job.fence) } });
  return { stepped, submitted: await current.submit(call(seen)) };
});
const count = worker.function("count", { every: "1h" }, (fails: boolean | null, job) => {
  for (let done = 1; done <= 20; done++) job.progress(done / 20, `${done} of 20`);
  if (fails) throw new Failure("no");
});

const node = await startCluster();
after(() => node.stop());
let served: Promise<unknown> | undefined;

function inBoth(claim: string, check: (client: Client) => Promise<void>): void {
  test(`${claim}: in memory`, () => {
    current = new Cluster(worker).client;
    return check(current);
  });
  test(`${claim}: on a node`, async () => {
    served ??= node.serve(worker);
    await served;
    current = node.client;
    await check(current);
  });
}

inBoth("a unique call is dropped while an equal one is live", async (client) => {
  const submit = (table: string, options?: CallOptions) => client.submit(call(reindex, table, options));
  const first = await submit("users");
  assert.equal(await submit("users", { priority: 9, context: { request_id: "2" } }), first);
  const others = [await submit("orders"), await submit("users", { unique: false }), await submit("a", { key: "k" })];
  assert.equal(await submit("b", { key: "k" }), others[2]);
  assert.equal(new Set([first, ...others]).size, 4);
  await client.cancel(first);
  assert.notEqual(await submit("users"), first);
});

inBoth("an aborted caller leaves a unique job to the others", async (client) => {
  const job = await client.submit(call(reindex, "shared"));
  const aborted = new AbortController();
  client.middleware((_, next) => next().then(() => aborted.abort()));
  await assert.rejects(client.call(reindex, "shared", { signal: aborted.signal }), { name: "AbortError" });
  await client.answer(job, "yes", { timeout: "2m" });
  assert.equal(await client.result(job), "yes");
});

inBoth("steps and replacing calls are never unique", async (client) => {
  assert.equal(await client.call(rebuild, false), "quick");
  await assert.rejects(client.call(rebuild, true), /can't be unique/);
  const submit = (more = {}) => client.submit(call(reindex, "a", { key: "r", replace: true, ...more }));
  assert.notEqual(await submit(), await submit());
  await assert.rejects(submit({ unique: true }), Refused);
});

inBoth("the context reaches steps and later submits", async (client) => {
  const { stepped, submitted } = await withContext({ request_id: "7f3a", user: "1" }, () =>
    client.call(relay, null, { context: { user: "2" } }),
  );
  const { attempt, ...inherited } = stepped;
  assert(attempt);
  for (const context of [inherited, await client.result(submitted)])
    assert.deepEqual(context, { request_id: "7f3a", user: "2" });
  assert.deepEqual(await client.call(seen), {});
  await assert.rejects(client.call(seen, null, { context: { long: "x".repeat(8192) } }), Refused);
});

inBoth("an ended job has its last progress", async (client) => {
  for (const fails of [false, true]) {
    const { progress } = await client.wait(await client.submit(call(count, fails)));
    assert.deepEqual(progress, { permille: 1000, message: "20 of 20" });
  }
});

test("a schedule that can't work is refused", async () => {
  assert.throws(() => new Worker().function("tidy", { timezone: "UTC" }, () => {}), /needs either/);
  const typed = new Worker({ client: node.client });
  typed.function("tidy", { every: "5m", input: z.string() }, () => {});
  await assert.rejects(typed.serve(), /tidy has a schedule, which calls it with null/);
});

test("schedules are checked: on a node", async () => {
  const own = new Worker({ client: node.client });
  own.function("tidy", { schedule: "0 3 * * *", timezone: "Europe/Atlantis" }, () => {});
  await assert.rejects(own.serve(), /Atlantis/);
});
