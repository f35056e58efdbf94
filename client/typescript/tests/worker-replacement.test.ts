// The processes of a worker: several of them, and new ones in place of those that hang, grow or die.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type api, type CallOptions, call, Worker, type WorkerOptions } from "quorla";
import { directoryWith, eventually, PACKAGE, Process, startCluster } from "./harness.js";

/** Each test has a cluster of its own: a killed worker stays registered until its lease ends. */
async function start(t: TestContext, options: WorkerOptions, token?: string) {
  const cluster = await startCluster();
  const { client } = cluster;
  const cwd = directoryWith(t);
  const env = { ...cluster.env, QUORLA_URL: cluster.urls.join(), QUORLA_TOKEN: token ?? cluster.token };
  const worker = new Process(t, [process.execPath, join(PACKAGE, "build/replaced.js"), JSON.stringify(options)], {
    env,
    cwd,
  });
  t.after(() => cluster.stop());
  return {
    client,
    worker,
    go: (gate = "go") => writeFileSync(join(cwd, gate), ""),
    async begin(name: string, value?: unknown, more?: CallOptions) {
      const job = await client.submit(call(name, value, { killGrace: 100, ...more }));
      await eventually(`${name} begins`, () => existsSync(join(cwd, job)));
      return job;
    },
    /** Waits until so many processes other than these take calls. */
    others: (count: number, ...known: unknown[]) =>
      eventually(`${count} other processes take calls`, async () => {
        const open = (await client.ask<api.WorkerView[]>("GET", "/v1/workers")).filter(({ closing }) => !closing);
        return open.filter(({ name }) => !known.some((pid) => name.endsWith(`-${pid}`))).length === count;
      }),
  };
}

test("a hung call ends with its process, after the other calls", async (t) => {
  const { client, worker, begin, go, others } = await start(t, { processes: 1 });
  const first = await client.call("pid");
  const other = await begin("waits");
  const hung = await begin("hangs", false, { timeout: "2s", attempts: 2, backoff: 1 });
  await others(1, first);
  assert.notEqual(await client.call("pid"), first);
  assert.deepEqual(
    (await client.info(hung)).attempts.map(({ outcome }) => outcome),
    ["stopping"],
  );
  go();
  assert.equal(await client.result(other), first);
  assert.equal(await client.result(hung), false);
  assert.equal((await client.info(hung)).attempts[0]?.outcome, "timed_out");
  const pieces = await Array.fromAsync(client.follow(hung));
  assert(pieces.some((piece) => piece.kind === "output" && piece.text.includes("about to hang")));
  assert.equal(await worker.stop(), 0, worker.stderr);
});

test("by default, a hung call ends the program, after the other calls", async (t) => {
  const { client, worker, begin, go, others } = await start(t, {});
  const other = await begin("waits");
  const hung = await begin("hangs", false);
  await client.cancel(hung);
  await others(0);
  assert.equal((await client.info(hung)).state, "stopping");
  go();
  assert.equal(await worker.ended, 75, worker.stderr);
  assert.equal((await client.info(other)).state, "succeeded");
  assert.equal((await client.wait(hung)).state, "cancelled");
  const pieces = await Array.fromAsync(client.follow(hung));
  assert(pieces.some((piece) => piece.kind === "output" && piece.text.includes("about to hang")));
});

test("by default, a program continues if its hung call returns first, and is killed if it is blocked", async (t) => {
  const { client, worker, begin, go, others } = await start(t, {});
  const other = await begin("waits");
  const slow = await begin("waits", "late");
  await client.cancel(slow);
  await others(0);
  go("late");
  assert.equal((await client.wait(slow)).state, "cancelled");
  go();
  assert.equal(await client.call("pid"), await client.result(other));
  const blocks = await begin("hangs", true);
  await client.cancel(blocks);
  await worker.ended;
  assert.match(worker.stderr, new RegExp(`is blocked, and is killed with: ${blocks}`));
});

test("a call that outlives its worker is given up when the program has ended", async (t) => {
  const { client, worker, begin } = await start(t, { drain: 0 } as WorkerOptions);
  const job = await begin("hangs", false);
  assert.equal(await worker.stop(), 0, worker.stderr);
  assert.match(worker.stderr, /the worker ends before it/);
  await eventually("its attempt ends", async () => (await client.info(job)).attempts[0]?.ended_ms);
  assert.equal((await client.info(job)).attempts[0]?.outcome, "moved");
});

test("a blocked process is killed after a cancel", async (t) => {
  const { client, worker, begin } = await start(t, { processes: 1 });
  const job = await begin("hangs", true);
  await client.cancel(job);
  assert.equal((await client.wait(job)).state, "cancelled");
  assert(await client.call("pid"));
  assert.equal(await worker.stop(), 0, worker.stderr);
  assert.match(worker.stderr, new RegExp(`is blocked, and is killed with: ${job}`));
});

test("processes share the calls, are replaced, and end with their supervisor", async (t) => {
  const { client, worker, begin, go, others } = await start(t, { processes: 2, slots: 1, memoryMax: "280MiB" });
  const both = [await begin("waits"), await begin("waits")];
  go();
  const first = await Promise.all(both.map((job) => client.result<number>(job)));
  const large = await client.call("grows");
  await others(2, large);
  await eventually("the large process ends", () => !existsSync(`/proc/${large}`));
  const killed = first.find((pid) => pid !== large);
  assert(killed);
  process.kill(killed, "SIGKILL");
  await others(2, ...first);
  // Its output closes only when all of its processes have ended.
  await worker.stop("SIGKILL");
  assert.match(worker.stderr, new RegExp(`process ${killed} of the worker has ended by SIGKILL`));
});

test("all processes finish their calls when the worker stops", async (t) => {
  const { client, worker, begin, go, others } = await start(t, { processes: 2, slots: 1 });
  const job = await begin("waits");
  await client.call("stops");
  await others(0);
  go();
  await worker.output();
  assert.equal((await client.info(job)).state, "succeeded");
});

test("a worker whose processes are refused throws that", async (t) => {
  const { worker } = await start(t, { processes: 2 }, "quorla-token_x");
  assert.equal(await worker.ended, 1);
  assert.equal(worker.stderr.match(/^Refused: /gm)?.length, 1, worker.stderr);
});

test("options that would have no effect are refused", async () => {
  await assert.rejects(new Worker({ memoryMax: "1GiB" }).run(), /needs the option/);
  await assert.rejects(new Worker({ processes: 2 }).serve(), /needs `run` in the main thread/);
});
