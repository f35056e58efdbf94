// What only the cluster in memory does: fakes, its clock, and mistakes that it finds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { log, Worker } from "quorla";
import { Cluster, DevCluster, Exit } from "quorla/testing";
import { buy, note, remember, script, textsOf, worker } from "./functions.js";

log.warn = () => {};

test("a random value outside of a step fails at once", async () => {
  const own = new Worker();
  const careless = own.function("careless", (_: null, job) => job.call(note, String(Math.random())));
  await assert.rejects(new Cluster([own, worker]).run(careless), /The step note differs from the recorded one/);
});

test("a test that is stuck says what is missing", async () => {
  const cluster = new Cluster(worker);
  await assert.rejects(cluster.run(script, [{ question: "Go?" }]), /Stuck: .*cluster\.answer\("Go\?"/s);
  await assert.rejects(cluster.run(script, [{ run: ["make"] }]), /Stuck: .*cluster\.fake\("make"/s);
  await assert.rejects(cluster.client.call("absent"), /Stuck: .*no worker offers this function/s);
  await assert.rejects(cluster.client.secrets(), { code: "unsupported" });
  await assert.rejects(DevCluster.start({ program: "/no/such/program" }), /QUORLA_PROGRAM/);
});

test("a command that needs a sandbox never runs on this machine", async () => {
  const own = new Worker();
  type Wanted = { sandbox?: boolean; network?: "none" | string[]; image?: string };
  const check = own.function("check", async (options: Wanted, job) => {
    return (await job.run(options.image ? [] : ["true"], options)).output;
  });
  const all: Wanted[] = [{ sandbox: true }, { network: "none" }, { network: ["npmjs.org"] }, { image: "acme/tool:7" }];
  for (const options of all) {
    await assert.rejects(new Cluster(own, { runCommands: true }).run(check, options), /needs a sandbox/);
  }
  const cluster = new Cluster(own);
  cluster.fake("tool:7", "faked");
  assert.equal(await (await cluster.run(check, { image: "acme/tool:7" })).result(), "faked");
});

test("a faked command has an exit code, output and files", async () => {
  const own = new Worker();
  const build = own.function("build", async (_: null, job) => {
    const { exitCode, output, files } = await job.run(["make", "all"], { check: false, save: "app" });
    await job.publish("built", job.params);
    await job.sleep("1h");
    return [exitCode, output, await textsOf(files)];
  });
  const cluster = new Cluster(own, { params: { region: "us" } });
  const make = cluster.fake("make", new Exit(2, "warning", { app: "code" }));
  const run = await cluster.start(build);
  await cluster.advance("59m");
  assert.equal(run.state, "queued");
  await cluster.advance("1m");
  assert.equal(run.state, "succeeded");
  assert.deepEqual([await run.result(), make.calls], [[2, "warning", { app: "code" }], [["make", "all"]]]);
  assert.deepEqual(cluster.events, [{ event: "built", value: { region: "us" } }]);
});

test("backoffs pass at once, and the state of a key can be read", async () => {
  const cluster = new Cluster(worker);
  cluster.fake(note, new Error("busy"), new Error("busy"), (word) => word);
  await cluster.run(remember, "hi", { key: "ann", attempts: 3, backoff: "1h" });
  assert.deepEqual([cluster.state(remember, "ann"), cluster.elapsedMs], [{ words: ["hi"] }, 2 * 3_600_000]);
});

test("a job waits for the next day of its budget", async () => {
  const cluster = new Cluster(worker);
  const run = await cluster.start(buy, ["3", "3"], { budget: "5/day:wait" });
  await cluster.advance("23h");
  assert.equal(run.cost, "3");
  await cluster.advance("1h");
  assert.deepEqual([await run.result(), run.cost], [[], "6"]);
});
