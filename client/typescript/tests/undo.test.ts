// Nothing is paid twice, and what has taken effect is undone: in the cluster in memory and in a real one. And replays.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import OpenAI from "openai";
import { Failure, type Job, JobNotSucceeded, log, Worker } from "quorla";
import { type AnyCluster, Cluster, Differs, type Run } from "quorla/testing";
import * as functions from "./functions.js";
import { effects, type Line, note, script } from "./functions.js";
import { directoryWith, eventually, PYTHON, ROOT, startCluster } from "./harness.js";

const PAY: Line = { value: "pay", name: "pay", restart: "never" };
const worker = new Worker({ slots: 8 });
const seen = new Set<string>();

/** Goes on for a while after the function that wants it has given up. */
async function booking(word: string): Promise<string> {
  seen.add("begun");
  await eventually("the trip has given up", () => seen.has("given up"));
  await sleep(200);
  effects.push(word);
  return word.toUpperCase();
}
const book = worker.function("book", booking);
const decline = worker.function("decline", async () => {
  await eventually("the booking has begun", () => seen.has("begun"));
  throw new Failure("no");
});
const trip = worker.function("trip", async (how: string, job) => {
  const undo = "take_back";
  const booked = how === "step" ? job.step("book", booking, { input: "seat", undo }) : job.call(book, "seat", { undo });
  const declined = how === "step" ? sleep(50).then(() => Promise.reject(new Failure("no"))) : job.call(decline, null);
  await Promise.all([booked, declined]).finally(() => seen.add("given up"));
});
const whenStopped = (word: string, job: Job) => once(job.signal, "abort").then(() => word.toUpperCase());
worker.function("late", whenStopped);
const lateHere = worker.function("late_here", (_: null, job) =>
  job.step("book", (word) => whenStopped(word, job), { input: "seat", undo: "take_back" }),
);
worker.function("stubborn", async (_: null, job) => {
  await once(job.signal, "abort");
  throw job.signal.reason;
});
const stubbornHere = worker.function("stubborn_here", (_: null, job) =>
  job.step("book", () => once(job.signal, "abort").then(() => job.signal.throwIfAborted()), { undo: "take_back" }),
);
const outrun = worker.function("outrun", async (_: null, job) => {
  const begun = () => eventually("the booking has begun", () => seen.has("begun"));
  const [winner] = await job.race(
    job.step("book", booking, { input: "seat", undo: "take_back" }),
    job.step("begun", begun),
  );
  seen.add("given up");
  return winner;
});
worker.function("flaky_undo", () => assert(effects.push("undo") > 3));

/** An order, with what a test changes in its code. */
function shop({ amount = 40, prompt = "judge", mails = true, extra = false, total = "done" } = {}) {
  const worker = new Worker();
  const judge = worker.function("judge", async (text: string, job) => {
    const messages = [{ role: "user" as const, content: `${prompt} ${text}` }];
    return (await new OpenAI(job.openai).chat.completions.stream({ model: "smart", messages }).finalContent()) ?? "";
  });
  const order = worker.function("order", async (item: string, job: Job<{ orders: number }>) => {
    job.state.orders = (job.state.orders ?? 0) + 1;
    const reference = await job.step("reference", Math.random);
    const verdict = await job.call(judge, item);
    await job.call("note", `${reference}`, { undo: "take_back" });
    assert.equal(await Promise.race([job.call("hang", null), sleep(300, "late")]), "late");
    assert.equal((await job.race(job.sleep("1h"), job.call("double", "c")))[0], 1);
    const declined = await job.call("note", "final!", { name: "card" }).catch((error) => {
      assert(error instanceof JobNotSucceeded);
      return error.failure.type;
    });
    await job.call("double", `${amount}`, { name: "charge" });
    if (extra) await job.call("note", "extra", { name: "survey" });
    const answer = await job.ask("Ship it?");
    if (mails) await job.call("note", "mail", { name: "mail" });
    return { total, verdict, declined, answer, orders: job.state.orders };
  });
  return { worker, order };
}

log.warn = () => {};
const real = await startCluster();
after(() => real.stop());
await Promise.all([real.serve(worker), real.serve(functions.worker)]);
const clusters = { memory: new Cluster([worker, functions.worker]), real };

function inBoth(claim: string, check: (cluster: AnyCluster) => Promise<void>): void {
  for (const [kind, cluster] of Object.entries(clusters)) {
    test(`${claim} (${kind})`, { timeout: 180_000 }, () => {
      effects.length = 0;
      seen.clear();
      return check(cluster);
    });
  }
}

inBoth("a payment with another input asks after a retry", async (cluster) => {
  for (const [answer, result] of Object.entries({ done: "PAY", "not-done": "MORE" })) {
    const run: Run = await cluster.run(script, [PAY, { value: "mail!" }]);
    const value = [{ ...PAY, value: "more" }];
    await assert.rejects(run.retry({ value }), /the step pay has run with the old input/);
    const retry: Run = await run.retry({ value, fromStep: "pay" });
    assert.deepEqual([(await retry.question()).name, effects.splice(0)], ["pay", ["pay", "mail!"]]);
    await retry.answer(answer);
    assert.deepEqual([await retry.result(), effects.splice(0).length], [[result], Number(answer === "not-done")]);
  }
});

inBoth("a payment inside a step that runs afresh asks", async (cluster) => {
  const run = await cluster.run(script, [{ function: "script", value: [{ value: "check" }, PAY] }]);
  const retry = await run.retry({ fromStep: "script" });
  await retry.answer("done");
  assert.deepEqual([await retry.result(), effects], [[["CHECK", "PAY"]], ["check", "pay", "check"]]);
});

inBoth("a retry from a step keeps the steps before it", async (cluster) => {
  const run = await cluster.run(script, [{ value: "a" }, { value: "b" }, { value: "c" }]);
  await assert.rejects(run.retry({ fromStep: `${note.name} 4` }), { hint: "Its steps are note, note 2, note 3." });
  const retry = await run.retry({ fromStep: "note 2" });
  assert.deepEqual([await retry.result(), effects.join("")], [["A", "B", "C"], "abcbc"]);
});

inBoth("a person is told of an interrupted local step", async (cluster) => {
  const run = await cluster.run(stubbornHere, null, { jobTimeout: "1s" });
  assert.match(String(run.failure?.message), /the step book was interrupted and not undone/);
  assert.deepEqual(effects, []);
});

inBoth("a local step that has lost a race is undone", async (cluster) => {
  assert.deepEqual([await (await cluster.run(outrun, null)).result(), effects], [1, ["seat", ["seat", "SEAT"]]]);
});

inBoth("a booking that outlasts the failure of its sibling is undone", async (cluster) => {
  for (const how of ["call", "step"]) {
    seen.clear();
    assert.equal((await cluster.run(trip, how)).state, "failed");
    assert.deepEqual(effects.splice(0), ["seat", ["seat", "SEAT"]], how);
  }
});

inBoth("a function or a local step that returns after it was stopped is undone", async (cluster) => {
  await cluster.run(script, [{ function: "late", value: "seat", timeout: 300, undo: "take_back" }]);
  assert.equal((await cluster.run(lateHere, null, { jobTimeout: "1s" })).state, "deadline_exceeded");
  assert.deepEqual(effects, [
    ["seat", "SEAT"],
    ["seat", "SEAT"],
  ]);
});

inBoth("a person is told of an interrupted step", async (cluster) => {
  const run = await cluster.run(script, [{ function: "stubborn", value: null, timeout: 300, undo: "take_back" }]);
  const told = "the step stubborn was interrupted and not undone: it is unknown whether it has taken effect";
  assert.deepEqual(
    [run.failure?.message.split("; ").at(-1), effects],
    [`${told}, see job ${run.steps.at(-1)?.id}`, []],
  );
});

inBoth("an undo that was not needed is not retried", async (cluster) => {
  const run = await cluster.run(script, [{ value: "seat", name: "book", undo: "take_back" }]);
  const undo = (await Array.fromAsync(cluster.client.steps(run.id))).find(({ kind }) => kind === "undo");
  assert(undo);
  await assert.rejects(cluster.client.retry(undo.job.id, { ignoreAfter: true }), /nothing to undo/);
  assert.deepEqual(effects, ["seat"]);
});

inBoth("a failed undo is in the failure once, and its retry undoes the step", async (cluster) => {
  const value: Line[] = [{ value: "seat", name: "book", undo: "flaky_undo" }, { value: "pay!" }];
  const run = await cluster.run(script, [{ function: "script", value }]);
  const undo = run.steps[0]?.steps.at(-1);
  assert(undo);
  assert.equal(run.failure?.message, `pay!; the undo of the step book failed, see job ${undo.id}`);
  assert.equal((await (await undo.retry()).wait()).state, "succeeded");
  await assert.rejects(undo.retry(), /undone already/);
  assert.equal((await (await run.retry()).wait()).state, "succeeded");
  assert.deepEqual(effects, ["seat", "pay!", "undo", "undo", "seat", "pay!"]);
});

test("an export is replayed without effects, up to the first difference", { timeout: 180_000 }, async (t) => {
  const provider = spawn(PYTHON, [join(ROOT, "client/python/tests/provider.py")], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => provider.stdin.end());
  const url = String(await once(provider.stdout, "data")).trim();
  const models = `name = "models"\n[[models.smart]]\nurl = "${url}"\nmodel = "gpt"\nprice = { input = 30, output = 60 }\n`;
  const directory = directoryWith(t, { "models.toml": models });
  await real.quorla("apply", join(directory, "models.toml"));
  const { worker, order } = shop();
  await real.serve(worker);
  const exported = async (name: string, end: "yes" | "cancel") => {
    effects.length = 0;
    const run = await real.start(order, "tea", { key: "ann" });
    await (end === "yes" ? run.answer(end) : run.question().then(() => run.cancel()));
    writeFileSync(join(directory, name), await real.quorla("job", "export", (await run.wait()).id));
    return run;
  };
  await exported("first.json", "yes");
  const second = await exported("order.json", "yes");
  await exported("cancelled.json", "cancel");
  effects.length = 0;
  const replay = (changes = {}, name = "order.json", nested = true) =>
    new Cluster([shop(changes).worker, functions.worker]).replay(join(directory, name), { nested });

  assert.deepEqual(await (await replay()).result(), await second.result());
  assert.equal((await replay({}, "cancelled.json")).state, "cancelled");
  assert.equal((await replay({ prompt: "rate" }, "order.json", false)).state, "succeeded");
  for (const [changes, expected] of [
    [{ amount: 41 }, 'order > charge: input was "40", and is now "41"'],
    [
      { prompt: "rate" },
      'order > judge > request 1 to a model: request.messages[0].content was "judge tea", and is now "rate tea"',
    ],
    [{ extra: true }, "order > survey: the export has no such step; its next one is Ship it"],
    [{ mails: false }, "order > mail: the job requested it, and now does not"],
    [{ total: "other" }, 'order: result.total was "done", and is now "other"'],
  ] as const) {
    const error = await replay(changes).catch((error) => error);
    assert(error instanceof Differs, String(error));
    assert.equal(error.message, `the replay first differs at ${expected}`);
  }
  assert.deepEqual(effects, []);
  await assert.rejects(replay({}, "models.toml"), /is not the output of `quorla job export`/);
  await assert.rejects(new Cluster().replay(join(directory, "order.json")), /function order, which no worker/);
});
