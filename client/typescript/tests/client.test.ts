// The client, and what only a real cluster shows of workers.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { inspect } from "node:util";
import { type api, Client, call, Failure, job, log, NotNow, Refused, WaitTimedOut, Worker } from "quorla";
import { z } from "zod";
import { generated } from "./generate.js";
import { directoryWith, eventually, PACKAGE, PROGRAM, Process, startCluster } from "./harness.js";
import { NodeProxy } from "./proxy.js";

const warnings: string[] = [];
log.warn = (message) => warnings.push(message);
const cluster = await startCluster();
const { client } = cluster;
after(() => cluster.stop());

async function outputOf(id: string): Promise<string> {
  return (await Array.fromAsync(client.follow(id)))
    .map((piece) => (piece.kind === "output" ? piece.text : ""))
    .join("");
}

test("the JSON types are those of the node's OpenAPI document", async () => {
  const isCurrent =
    readFileSync(join(PACKAGE, "src/types.ts"), "utf8") === generated(await client.ask("GET", "/v1/openapi.json"));
  assert(isCurrent, "src/types.ts is out of date: run make typescript-types");
});

test("a login is used if QUORLA_PROFILE names it", async (t) => {
  const env = { XDG_STATE_HOME: directoryWith(t) };
  const logIn = (...words: string[]) => new Process(t, [PROGRAM, "login", cluster.token, ...words], { env }).output();
  await logIn("--address", cluster.urls[0] as string);
  await logIn("--profile", "direct");
  await logIn("--address", cluster.urls[0] as string, "--profile", "dev");
  const id = await client.submit(["true"]);
  const script = `import { Client } from "quorla"; console.log((await Client.fromEnv().wait("${id}")).state);`;
  for (const [QUORLA_PROFILE, expected] of [
    ["default", /^succeeded/],
    ["dev", /^succeeded/],
    ["", /To use a login, set QUORLA_PROFILE/],
    ["direct", /the profile direct has no URL/],
    ["other", /quorla login URL --profile other/],
  ] as const) {
    const words = [process.execPath, "--input-type=module", "--eval", script];
    const run = new Process(t, words, { cwd: PACKAGE, env: { ...env, QUORLA_PROFILE } });
    await run.ended;
    assert.match(run.stdout + run.stderr, expected);
  }
});

test("the jobs that match a filter are cancelled, and retried once", async () => {
  await client.pauseQueue("bulk");
  const submit = (customer: string) => client.submit(["true"], { queue: "bulk", labels: { customer } });
  const [first, other] = [await submit("a"), await submit("b")];
  const ids = ({ jobs }: api.ChangedJobs) => jobs.map((one) => one.job_id);
  assert.deepEqual(ids(await client.cancelMatching({ labels: { customer: "b" }, dryRun: true })), [other]);
  assert.deepEqual(ids(await client.cancelMatching({ labels: { customer: "a" }, reason: "left" })), [first]);
  assert.deepEqual(ids(await client.retryMatching({ queue: "bulk", state: "cancelled" })), [first]);
  assert.deepEqual(ids(await client.retryMatching({ queue: "bulk", state: "cancelled" })), []);
});

test("a secret can be restricted to other tokens", async () => {
  await client.setSecret("theirs", "a-long-value", { allow: { tokens: ["ann"] } });
  await assert.rejects(client.submit(["true"], { secrets: { S: "theirs" } }), { code: "denied" });
  await client.restrictSecret("theirs");
  await client.wait(await client.submit(["true"], { secrets: { S: "theirs" } }));
  await client.removeSecret("theirs");
});

test("a signed URL follows a job, and cancels it only if that was asked for", async () => {
  const id = await client.submit(["sleep", "600"]);
  const cancel = async ({ url }: api.JobUrl) => (await fetch(`${url}/cancel`, { method: "POST" })).status;
  const follows = await client.jobUrl(id);
  assert.equal(await cancel(follows), 403);
  assert.equal(await cancel(await client.jobUrl(id, { expires: "1d", cancel: true })), 204);
  assert.match(await (await fetch(follows.url)).text(), /event: end\ndata: \{"state":"cancelled"/);
});

test("a job is submitted, followed, listed and retried", async () => {
  const labels = { "a&b": "c=d é" };
  const id = await client.submit(["sh", "-c", "cat; exit 3"], { stdin: "é", labels, cpu: "100m", killGrace: "1s" });
  assert.equal(await outputOf(id), "é");
  assert.deepEqual(await client.input(id), new TextEncoder().encode("é"));
  const found = await Array.fromAsync(client.search("É", { ignoreCase: true, labels, parts: ["input", "output"] }));
  assert.deepEqual(
    found.map((one) => `${one.part} ${one.line}`),
    ["input é", "output é"],
  );
  const again = await client.retry(id);
  assert.equal((await client.wait(again)).failure?.code, 3);
  assert.deepEqual(
    (await Array.fromAsync(client.list({ labels }))).map((one) => one.id),
    [again, id],
  );
});

test("ended jobs are read from the archive, and a queue has its own retention", async (t) => {
  const archiving = await startCluster({ settings: { "archive.target": directoryWith(t), "archive.every": "1s" } });
  try {
    const { client } = archiving;
    const id = await client.submit(["cat"], { name: "kept", stdin: "é" });
    await eventually("it is archived", async () => (await client.archiveStatus()).jobs);
    // Only in the ledger, because it never ends.
    await client.submit(call("absent", "é", { name: "kept" }));
    const archive = { archive: true };
    assert.deepEqual(await client.info("kept", archive), await client.info(id));
    assert.deepEqual(await Array.fromAsync(client.follow("kept", archive)), await Array.fromAsync(client.follow(id)));
    assert.deepEqual(await client.input("kept", archive), await client.input(id));
    assert.equal((await Array.fromAsync(client.list(archive))).length, 1);
    assert.equal((await Array.fromAsync(client.search("é", archive))).length, 2);
    assert.equal((await client.retainQueue("billing", "2h")).retention_ms, 7_200_000);
  } finally {
    await archiving.stop();
  }
});

test("many jobs, graphs and arrays are submitted", async () => {
  const [first, refused, last] = await client.submitMany([
    ["true"],
    job(["true"], { priority: 999 }),
    job(["true"], { delay: "1h" }),
  ]);
  assert(typeof first === "string" && refused instanceof Refused && typeof last === "string");
  assert.equal(await client.cancel(last), "cancelled");
  const [, second = ""] = await client.submitGraph([
    job(["true"], { name: "a" }),
    job(["echo", "b"], { after: [{ name: "a" }] }),
  ]);
  const array = await client.submitArray(["echo", "{}"], { items: ["x", "y"], runningMax: 1 });
  assert.deepEqual([await outputOf(second), await outputOf(`${array}/1`)], ["b\n", "y\n"]);
});

test("definitions start by name and by event, and the cluster's events have no gap", async () => {
  const applied = await client.applyDefinition({ name: "invoice", on: { event: "orders" }, job: job(["cat"]) });
  assert.deepEqual(
    (await Array.fromAsync(client.definitions())).map(({ name }) => name),
    [applied.name],
  );
  await assert.rejects(client.applyDefinition({ name: "invoice", job: job(["true"]) }, { ifVersion: 2 }), {
    code: "definition_changed",
  });
  const { next } = await client.ask<api.EventPage>("GET", "/v1/events?limit=1");
  assert.equal((await client.publish("orders", 7)).runs.length, 1);
  const run = await client.startRun("invoice", { order: 8 });
  assert.equal(await outputOf(run), '{"order":8}');
  assert.equal((await outputOf(await client.startRun("invoice", "x".repeat(2 << 20)))).length, (2 << 20) + 2);
  let expected = next;
  for await (const event of client.events({ start: next })) {
    assert.equal(event.sequence, expected++);
    if (event.job === run) break;
  }
});

test("a retry with another input is refused while a step would keep its result", async () => {
  const steps = [
    { name: "fetch", job: job(["true"]) },
    { name: "check", job: job(["false"]) },
  ];
  await client.applyDefinition({ name: "nightly", steps });
  const { id } = await client.wait(await client.startRun("nightly", 1));
  await assert.rejects(client.retry(id, { value: 2 }), /the step fetch has run with the old input/);
});

test("secrets are set and removed, and audited", async () => {
  assert.equal(await client.setSecret("db", "a long password"), 1);
  assert.deepEqual(
    (await client.secrets()).map(({ name }) => name),
    ["db"],
  );
  await client.removeSecret("db");
  assert.equal((await Array.fromAsync(client.audit({ target: "db" }))).length, 2);
});

test("a client manages teams, and acts in one", async () => {
  await client.createTeam("red", { share: 2, slotsMax: 3 });
  const { settings } = await client.setTeam("red", { slotsMax: null, cpuMax: 1.5 });
  assert.deepEqual(
    [settings.share, settings.quotas?.slots_max ?? null, settings.quotas?.cpu_milli_max],
    [2, null, 1500],
  );
  const red = new Client({ url: cluster.urls, token: cluster.token, team: "red" });
  assert.equal((await client.wait(await red.submit(job(["true"])))).team, "red");
  await assert.rejects(red.wait(await client.submit(job(["true"]))), Refused);
  assert.equal((await red.shareQueue("model", "customer")).fair_by, "customer");
  assert.equal((await red.shareQueue("model", null)).fair_by, null);
  await client.removeTeam("red");
  assert.equal((await client.teams()).length, 1);
});

test("a signal ends streams and waits, and a timeout leaves the job running", async () => {
  const id = await client.submit(call("absent"));
  const signal = AbortSignal.timeout(50);
  const waits = [
    client.wait(id, { signal }),
    Array.fromAsync(client.follow(id, { signal })),
    Array.fromAsync(client.events({ signal })),
  ];
  await Promise.all(waits.map((wait) => assert.rejects(wait, { name: "TimeoutError" })));
  const error = await client.call("absent", null, { timeout: 1 }).catch((thrown) => thrown);
  assert(error instanceof WaitTimedOut);
  for (const waiting of [id, error.jobId ?? ""]) assert.equal(await client.cancel(waiting), "cancelled");
});

test("errors have codes, and a client shows no token", async (t) => {
  await assert.rejects(client.info("nothing"), { name: "Refused", code: "not_found" });
  await assert.rejects(client.submit(["true"], { atempts: 2 } as object), { code: "unknown_field" });
  assert.throws(() => new Worker().function("f", { cpu: 1 } as object, () => 1), /cpu can't be a default/);
  const stranger = new Client({ url: cluster.urls, token: "wrong" });
  await assert.rejects(new Worker({ client: stranger }).serve(), { code: "unauthorized" });
  const down = await new NodeProxy().start(t);
  await assert.rejects(new Client({ url: down.url, token: cluster.token, patience: 1 }).info("last"), NotNow);
  assert(!inspect(client, { depth: null }).includes(cluster.token));
});

test("the command that undoes a step has its workspace", async () => {
  const worker = new Worker();
  const edit = worker.function("edit", async (_: null, job) => {
    await job.run(["touch", "made"], { workspace: "edited", undo: ["mv", "made", "undone"] });
    throw new Failure("no");
  });
  const stop = await cluster.serve(worker);
  assert.equal((await cluster.run(edit, null)).state, "failed");
  await stop();
  assert.equal(await (await client.getFiles("edited")).file("undone").text(), "");
});

test("a workspace is read, and its outside links need consent", async (t) => {
  const script = "echo more >> log; chmod 600 log; touch -d @1000.5 log; ln -sfn /bin/sh shell";
  const run = async () => client.wait(await client.submit(["sh", "-ec", script], { workspace: "w" }));
  await run();
  assert.equal((await run()).workspace?.saved?.version, 2);
  const files = await client.getFiles("w");
  assert.equal(await files.file("log").text(), "more\nmore\n");
  const copy = directoryWith(t);
  await assert.rejects(files.download(copy), /outsideLinks/);
  await files.download(copy, { outsideLinks: true });
  const { mtimeMs, mode } = statSync(join(copy, "log"));
  assert.deepEqual([mtimeMs, mode & 0o777, readlinkSync(join(copy, "shell"))], [1_000_500, 0o600, "/bin/sh"]);
});

test("a directory has the digest that the command line gives it, and comes back unchanged", async (t) => {
  const large = Buffer.concat([randomBytes(3 << 20), Buffer.alloc(2 << 20), randomBytes(5)]);
  const ignored = {
    ".env": "",
    ".DS_Store": "",
    "a.log": "",
    "out/x": "",
    "deep/only-here": "",
    "deep/.gitignore": "/only-here",
  };
  const kept = { large, "a-b": "", "a/b é": "1", run: "", "keep.log": "", "only-here": "", "{a,b}": "", "(c)": "" };
  const directory = directoryWith(t, { ...kept, ...ignored, ".gitignore": "*.log\n!keep.log\nout/\n" });
  chmodSync(join(directory, "run"), 0o755);
  symlinkSync("a/b é", join(directory, "link"));
  const files = await client.putFiles(directory);
  assert.match(await cluster.quorla("file", "put", directory, "-o", "json"), new RegExp(files.digest));
  const copy = directoryWith(t);
  await files.download(copy);
  assert.deepEqual(await client.putFiles(copy, { ignore: false }), files);
  assert(large.equals(await files.file("large").read()));
  assert.equal(await (await fetch(new URL(await files.file("link").url(), cluster.urls[0]))).text(), "1");
  writeFileSync(join(directory, "a-b"), "changed");
  assert.notDeepEqual(await client.putFiles(directory), files);
});

test("a function is described, shows progress and what it printed, and learns of a cancel", async () => {
  const worker = new Worker();
  const options = { version: "2", description: "Waits.", input: z.object({ to: z.string() }), queue: "slow" };
  const waits = worker.function("waits", options, async (_, job) => {
    job.progress(0.5, "half of it");
    console.log("printed by the function");
    await once(job.signal, "abort");
    job.signal.throwIfAborted();
  });
  const stop = await cluster.serve(worker);
  const described = JSON.stringify(await client.ask("GET", "/v1/functions/waits"));
  for (const part of ['"Waits."', '"to":{"type":"string"}', '"slow"']) assert(described.includes(part), described);
  const run = await cluster.start(waits, { to: "ann" });
  await eventually("its progress shows", async () => JSON.stringify(await client.info(run.id)).includes("half of it"));
  await run.cancel();
  assert.equal((await run.wait()).state, "cancelled");
  assert.equal(await outputOf(run.id), "printed by the function\n");
  await stop();
});

test("a worker has its own hash although other code is described as it starts", async () => {
  await client.ask("POST", "/v1/functions", { functions: [{ name: "raced", source: "of other code" }] });
  const worker = new Worker();
  const raced = worker.function("raced", { cache: "1h" }, () => Math.random());
  const stop = await cluster.serve(worker);
  assert.equal(await client.call(raced, null), await client.call(raced, null));
  await stop();
});

test("a worker that is a job needs no token, and its commands get its files", async () => {
  const library = JSON.stringify(join(PACKAGE, "dist/index.js"));
  const source = `import { Worker } from ${library};
    const worker = new Worker();
    worker.function("list", async (_, job) => (await job.run(["ls"])).output);
    await worker.run();`;
  const worker = await client.submit([process.execPath, "main.mjs"], {
    files: await client.putFile("main.mjs", source),
  });
  assert.equal(await client.call("list", null, { timeout: "2m" }), "main.mjs\n");
  await client.cancel(worker);
});
