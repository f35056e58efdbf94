// What surrounds the calls of a worker: their retries, and middleware.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { after, type TestContext, test } from "node:test";
import { Client, call, Failure, type JobNotSucceeded, job, type NewJob, Refused, Worker } from "quorla";
import { Cluster } from "quorla/testing";
import { eventually, offered, startCluster } from "./harness.js";

const cluster = await startCluster();
const { client } = cluster;
after(() => cluster.stop());

async function serve(t: TestContext, worker: Worker): Promise<void> {
  const served = worker.serve({ client });
  t.after(() => {
    worker.stop();
    return served;
  });
  await offered(cluster, worker.offers.keys().next().value ?? "");
}

test("only the classes and codes of retryOn are retried", async (t) => {
  class Offline extends Error {}
  class Reset extends Offline {}
  class Busy extends Failure {}
  const errors: Record<string, Error> = {
    offline: new Offline(),
    subclass: new Reset(),
    "own code": new Busy("busy", { code: 9 }),
    "listed code": new Failure("three", { code: 3 }),
    other: new TypeError(),
    forbidden: new Busy("never", { retry: false }),
  };
  const fail = (name: string) => Promise.reject(errors[name.replace("step ", "")]);
  const worker = new Worker();
  const charge = worker.function(
    "charge",
    { attempts: 2, backoff: 1, retryOn: [Offline, Busy, 3] },
    (name: string, job) => (name.startsWith("step ") ? job.step("fail", () => fail(name)) : fail(name)),
  );
  await serve(t, worker);
  const attempts = async (job: NewJob) => (await client.wait(await client.submit(job))).attempts_total;
  const retried = [];
  for (const name of [...Object.keys(errors), "step offline", "step other"])
    if ((await attempts(call(charge, name))) === 2) retried.push(name);
  assert.deepEqual(retried, ["offline", "subclass", "own code", "listed code", "step offline"]);
  assert.equal(await attempts(call(charge, "offline", { retryOn: 3 })), 1, "a setting of the call wins");
  assert.throws(() => call(charge, "other", { retryOn: Offline as never }), /give classes to/);
});

test("a function knows its last attempt", async (t) => {
  const worker = new Worker({ slots: 1 });
  let answers: boolean[] = [];
  const nothing = worker.function("nothing", () => {});
  const fails = worker.function("fails", { attempts: 3, backoff: 1 }, async (waits: boolean, job) => {
    // It needs the only slot, so this attempt ends without a failure.
    if (waits) await job.call(nothing);
    answers.push(await job.isLastAttempt());
    throw new Failure("no");
  });
  const answersOf = async (caller: Client, job: NewJob) => {
    answers = [];
    await caller.wait(await caller.submit(job));
    return answers;
  };
  await serve(t, worker);
  assert.deepEqual(await answersOf(client, call(fails, true)), [false, false, true]);
  assert.deepEqual(await answersOf(client, call(fails, false, { attempts: 1 })), [true]);
  assert.deepEqual(await answersOf(new Cluster(worker).client, call(fails, false)), [false, false, true]);
});

test("middleware surrounds each call, and can't hide its error", async (t) => {
  const worker = new Worker();
  const current = new AsyncLocalStorage<string>();
  const events: unknown[] = [];
  const work = worker.function("work", (value: string) => {
    events.push(current.getStore());
    if (value === "fails") throw new Failure("no");
    return value;
  });
  worker.middleware((_, job, next) => current.run(job.function, next).catch((error) => events.push(error.name)));
  worker.middleware(async (value, _, next) => {
    if (value === "skips") return;
    await next();
    events.push("inner");
  });
  await serve(t, worker);
  assert.equal(await client.call(work, "works"), "works");
  await assert.rejects(client.call(work, "fails"), ({ failure }: JobNotSucceeded) => failure.message === "no");
  await assert.rejects(client.call(work, "skips"), /without calling next/);
  assert.deepEqual(events, ["work", "inner", "work", "Failure", "TypeError"]);
});

test("in a program with other work, a hung call keeps its slot and its attempt", async (t) => {
  const worker = new Worker({ slots: 1 });
  const gate = Promise.withResolvers<void>();
  const warned = t.mock.method(console, "warn", () => {});
  const events: string[] = [];
  const hangs = worker.function("hangs", { timeout: 200, killGrace: 50, attempts: 2, backoff: 1 }, async () => {
    events.push("begins");
    await gate.promise;
    events.push("ends");
  });
  await serve(t, worker);
  const id = await client.submit(call(hangs));
  await eventually("it is hung", () => warned.mock.calls.some((one) => /keeps its slot/.test(String(one.arguments))));
  assert.equal((await client.info(id)).attempts.at(-1)?.outcome, "stopping");
  gate.resolve();
  await client.wait(id);
  assert.deepEqual(events.slice(0, 2), ["begins", "ends"]);
});

test("middleware surrounds each submit", async () => {
  const own = new Client({ url: cluster.urls, token: cluster.token });
  const ends: unknown[] = [];
  own.middleware(async (jobs, next) => {
    for (const one of jobs) Object.assign(one.labels ?? {}, { request: "r7" });
    await next().then(
      () => ends.push(jobs.length),
      (error) => ends.push(error.code),
    );
  });
  const one = job(["true"], { labels: { own: "yes" } });
  const ids = [
    await own.submit(one),
    ...(await own.submitGraph([one, one])),
    await own.submitArray(one, { items: ["a"] }),
  ];
  for (const id of ids) assert.deepEqual((await own.info(id)).labels, { own: "yes", request: "r7" });
  await assert.rejects(own.submit(["true"], { attempts: 0 }), Refused);
  assert.deepEqual(ends, [1, 2, 1, "invalid_request"]);
  assert.deepEqual(one.labels, { own: "yes" });
});
