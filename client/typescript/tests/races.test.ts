// Races take the same branch in every attempt, and an error that is not caught fails only its call. Each case runs
// against the cluster in memory and against a real one.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, log, TimeoutError, Worker } from "quorla";
import { type AnyCluster, Cluster, type Run } from "quorla/testing";
import { eventually, PACKAGE, Process, startCluster } from "./harness.js";

const effects: unknown[] = [];
const warnings: string[] = [];
const world = { isReleased: false, isChanged: false };
log.warn = (message) => warnings.push(message);
const worker = new Worker({ slots: 16 });

const slow = worker.function("slow", async (value: string, job) => {
  while (!world.isReleased && !job.signal.aborted) await sleep(10);
  return value;
});
const note = worker.function("note", (word: string) => {
  effects.push(word);
  if (word.endsWith("!") && effects.filter((one) => one === word).length === 1) throw new Error(word);
  return word;
});

/** Acts on an outcome, lets the loser end, and begins again. */
async function act(job: Job, word: string): Promise<string> {
  await job.call(note, word, { name: word });
  world.isReleased = true;
  await job.ask("Go on?");
  return word;
}

const nativeTimer = worker.function("native_timer", async (_: null, job) => {
  const timers = world.isChanged ? [] : [sleep(300, "refund")];
  return act(job, await Promise.race([job.call(slow, "ship"), ...timers]));
});
const nativeAny = worker.function("native_any", async (_: null, job) => {
  const word = await Promise.any([job.call(note, "first!"), job.ask("Ship?"), job.sleep(500).then(() => "refund")]);
  await job.call(note, word, { name: "chosen" });
  await job.call(note, "fails once!");
  await job.ask("Go on?");
  return word;
});
const heartbeat = worker.function("heartbeat", (_: null, job) => {
  const beat = (): Promise<void> => sleep(3_600_000, null, { signal: job.signal }).then(beat, () => {});
  void beat();
  return job.ask("Ship?");
});
const approval = worker.function("approval", async (ms: number, job) => {
  const asked = job.timeout(ms, async () => {
    await job.call(note, "asking");
    return job.ask("Ship?").catch(() => job.call(note, "a loser went on"));
  });
  return act(job, await asked.catch((error) => (error instanceof TimeoutError ? "refund" : Promise.reject(error))));
});
const busy = worker.function("busy", (_: null, job) =>
  job.timeout("3d", () => sleep(500).then(() => job.call(note, "done"))),
);
const quotes = worker.function("quotes", async (word: string, job) => {
  const won = await job.race(job.sleep("1d"), () => job.ask("Quote?"), job.call(note, word, { name: "quote" }));
  if (won[0] === 2) won[1] satisfies string;
  await job.call(note, "fails once!");
  await job.ask("Go on?");
  return won;
});
const takeBack = worker.function("take_back", ({ input }: { input: string }) => void effects.push(`undone ${input}`));
const bookings = worker.function("bookings", (_: null, job) =>
  job.race(job.call(note, "winner", { undo: takeBack }), job.call(note, "loser", { undo: takeBack })),
);
const foreign = worker.function("foreign", (_: null, job) => job.race(Promise.resolve(1)));
const inARow = worker.function("in_a_row", async (_: null, job) => {
  for (const word of "abc") {
    await job.call(note, word);
    await job.step(word, Date.now);
    await sleep(1);
  }
});

const real = await startCluster();
after(() => real.stop());
await real.serve(worker);

function inBoth(claim: string, check: (cluster: AnyCluster) => Promise<void>): void {
  for (const [kind, cluster] of Object.entries({ memory: new Cluster(worker), real })) {
    test(`${claim} (${kind})`, { timeout: 180_000 }, () => {
      effects.length = warnings.length = 0;
      Object.assign(world, { isReleased: false, isChanged: false });
      return check(cluster);
    });
  }
}

const stateOf = (run: Run, name: string) => run.steps.find((step) => step.name === name)?.state;

async function untilItWaits(run: Run, text = "Go on?"): Promise<Run> {
  await eventually("it waits", () => run.question(text).then(() => run.state === "queued"));
  return run.question(text);
}

async function finish<R>(run: Run<R>, loser: string): Promise<R> {
  const question = await untilItWaits(run);
  await run.steps.find((step) => step.name === loser)?.wait();
  await question.answer("yes");
  return run.result();
}

inBoth("a timer that has won a race wins it in every attempt", async (cluster) => {
  assert.equal(await finish(await cluster.start(nativeTimer, null), "slow"), "refund");
  assert.deepEqual(effects, ["refund"]);
});

inBoth("Promise.any keeps its winner, and the failure before it", async (cluster) => {
  const run = await cluster.start(nativeAny, null, { attempts: 2, backoff: "1ms" });
  await run.question("Go on?");
  await (await run.question("Ship?")).answer("ship");
  assert.equal(await finish(run, "Ship?"), "refund");
  assert.deepEqual(effects.toSorted(), ["fails once!", "fails once!", "first!", "refund"]);
});

inBoth("a branch that can't be taken again stops before the other", async (cluster) => {
  const run = await cluster.start(nativeTimer, null);
  await untilItWaits(run);
  world.isChanged = true;
  await run.steps.find((step) => step.name === "slow")?.wait();
  await run.answer("yes");
  assert.match((await run.question()).name, /start the step ship, but has passed over recorded steps: refund/);
  assert.deepEqual(effects, ["refund"]);
  await run.cancel();
});

test("timers that would wake a waiting job for ever are refused", async () => {
  assert.match(String((await new Cluster(worker).run(heartbeat, null)).failure), /timer after timer/);
});

inBoth("a durable timeout cancels its steps", async (cluster) => {
  const run = await cluster.start(approval, cluster === real ? 1500 : 86_400_000);
  assert.equal(await finish(run, "timeout"), "refund");
  assert.deepEqual([stateOf(run, "Ship?"), effects, warnings], ["cancelled", ["asking", "refund"], []]);
});

inBoth("a durable timeout holds no slot, and ends with its work", async (cluster) => {
  const run = await cluster.start(approval, 86_400_000);
  await (await untilItWaits(run, "Ship?")).answer("ship");
  assert.equal(await finish(run, "timeout"), "ship");
  assert.deepEqual([stateOf(run, "timeout"), effects], ["cancelled", ["asking", "ship"]]);
});

inBoth("a durable timeout alone does not end its function", async (cluster) => {
  assert.equal(await (await cluster.run(busy, null)).result(), "done");
});

inBoth("a durable race cancels its losers for good", async (cluster) => {
  const run = await cluster.start(quotes, "cheap", { attempts: 2, backoff: "1ms" });
  assert.deepEqual(await finish(run, "sleep"), [2, "cheap"]);
  assert.deepEqual([stateOf(run, "sleep"), stateOf(run, "Quote?")], ["cancelled", "cancelled"]);
  assert.deepEqual(effects, ["cheap", "fails once!", "fails once!"]);
});

inBoth("a race throws the error of its winner, and is run again with it", async (cluster) => {
  assert.match(String((await cluster.run(quotes, "dear!")).failure), /dear!/);
  const run = await cluster.start(quotes, "odd!", { attempts: 3, backoff: "1ms" });
  assert.deepEqual(await finish(run, "sleep"), [2, "odd!"]);
  assert.deepEqual([stateOf(run, "sleep"), stateOf(run, "Quote?")], ["cancelled", "cancelled"]);
});

test("a loser that has taken effect is undone, although its job succeeds", async () => {
  effects.length = 0;
  assert.deepEqual(await (await new Cluster(worker).run(bookings, null)).result(), [0, "winner"]);
  assert.deepEqual(effects, ["winner", "loser", "undone loser"]);
});

test("a race refuses a promise whose steps it could not cancel", async () => {
  assert.match(String((await new Cluster(worker).run(foreign, null)).failure), /Pass other work as a function/);
});

test("one step at a time costs no further request", async (t) => {
  const cluster = new Cluster(worker);
  const ask = t.mock.method(Object.getPrototypeOf(cluster.client.link), "ask");
  assert.equal((await cluster.run(inARow, null)).state, "succeeded");
  const routes = new Set(
    ask.mock.calls.map((call: { arguments: unknown[] }) => String(call.arguments[1]).split("/").at(-1)),
  );
  assert.deepEqual([routes.has("steps"), routes.has("order")], [true, false]);
});

const CARELESS = `
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "quorla";
import { Cluster } from "quorla/testing";

const worker = new Worker();
let mistakes = 0;
worker.function("careless", async (how) => {
  const fail = () => { throw new RangeError(how); };
  mistakes++;
  if (how === "thrown") setImmediate(fail);
  else if (how === "timer") setTimeout(fail, 1);
  else (async () => fail())();
  if (how !== "returned") await new Promise(() => {});
});
worker.function("neighbour", async () => { while (mistakes < 4) await sleep(10); return sleep(100, process.pid); });
const { failure } = await new Cluster(worker).run("careless", "memory");
console.log(String(failure));
mistakes = 0;
process.on("SIGUSR2", () => Promise.reject(new Error("of the program itself")));
await worker.run();
`;

test("an error that is not caught fails only its call", { timeout: 180_000 }, async (t) => {
  const words = [process.execPath, "--input-type=module", "--eval", CARELESS];
  const program = new Process(t, words, { cwd: PACKAGE, env: { ...process.env, ...real.env } });
  const neighbour = await real.start("neighbour");
  for (const how of ["rejected", "returned", "thrown", "timer"]) {
    const { failure } = await real.run("careless", how);
    assert.deepEqual([failure?.type, failure?.message], ["RangeError", how]);
  }
  await neighbour.wait();
  assert.equal((await real.client.info(neighbour.id)).attempts_total, 1);
  assert.match(program.stdout, /RangeError: memory/);
  assert.equal(await program.stop("SIGUSR2"), 1, "other errors end the process as before");
  assert.match(program.stderr, /of the program itself/);
});
