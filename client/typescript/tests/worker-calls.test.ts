// What surrounds the calls of a worker: their retries, and middleware.

import assert from "node:assert/strict";
import { after, type TestContext, test } from "node:test";
import { type Client, call, Failure, type NewJob, Worker } from "quorla";
import { Cluster } from "quorla/testing";
import { offered, startCluster } from "./harness.js";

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
