// What a function has seen and then acted on is final. Each case runs against the cluster in memory and against a real one.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { openai } from "@ai-sdk/openai";
import { generateText, isStepCount, tool } from "ai";
import OpenAI from "openai";
import { Failure, type Job, log, Worker } from "quorla";
import { durable } from "quorla/ai";
import { type AnyCluster, Cluster, type ModelRequest, type Run, ToolCall } from "quorla/testing";
import { z } from "zod";
import { eventually, serveModel, startCluster } from "./harness.js";

type Program = (job: Job) => Promise<unknown>;

const effects: string[] = [];
const asked: string[] = [];
/** How often the function of the case has begun, and whether it has asked its question. */
const world = { starts: 0, isLater: false, program: (async () => {}) as Program };
log.warn = () => {};
const worker = new Worker({ slots: 16 });

/** Fails the first time if the word ends with an exclamation mark. */
const act = worker.function("act", (word: string) => {
  if (effects.push(word) && word.endsWith("!") && effects.indexOf(word) === effects.length - 1) throw new Failure(word);
  return word;
});
const main = worker.function("main", { backoff: 1 }, (_: unknown, job) => {
  world.starts++;
  return world.program(job);
});

async function answerOf({ messages, tools }: ModelRequest): Promise<unknown> {
  const text = String(messages.at(-1)?.content);
  const number = asked.push(text);
  if (text === "slow") await eventually("the race is over", () => effects.length);
  return tools && !messages.some(({ role }) => role === "tool") ? new ToolCall("refund") : `${text} ${number}`;
}

const real = await startCluster();
after(() => real.stop());
await Promise.all([real.serve(worker), serveModel(real, answerOf)]);

function inBoth(claim: string, check: (cluster: AnyCluster) => Promise<void>): void {
  for (const kind of ["memory", "real"]) {
    test(`${claim} (${kind})`, { timeout: 180_000 }, () => {
      const memory = new Cluster(worker);
      memory.model("smart", answerOf as () => Promise<string>);
      return check(kind === "real" ? real : memory);
    });
  }
}

function start(cluster: AnyCluster, program: Program, options = {}): Promise<Run> {
  effects.length = asked.length = 0;
  Object.assign(world, { starts: 0, isLater: false, program });
  return cluster.start(main, null, options);
}

const step = (job: Job, word: string) => job.call(act, word, { name: word.replace("!", "") });

/** Answers after the job has given up its slot, so that the function begins again. */
async function answer(run: Run, text: string, question?: string): Promise<void> {
  const open = await run.question(question);
  await eventually("it waits", async () => (await run.refresh()).state === "queued");
  world.isLater = true;
  await open.answer(text);
}

async function afterAWait(cluster: AnyCluster, program: Program): Promise<Run> {
  const run = await start(cluster, async (job) => [await program(job), await job.ask("Go on?")][0]);
  await answer(run, "yes", "Go on?");
  return run;
}

async function ask(job: Job, content: string, signal?: AbortSignal, stream = false): Promise<string> {
  const { completions } = new OpenAI(job.openai).chat;
  const body = { model: "smart", messages: [{ role: "user" as const, content }] };
  if (stream) return String(await completions.stream(body, { signal }).finalContent());
  return String((await completions.create(body, { signal })).choices[0]?.message.content);
}

function agent(job: Job, instructions: string, prompt: string) {
  const refund = tool({ inputSchema: z.object({}), execute: () => effects.push("refund") });
  const settings = { model: openai.chat("smart"), instructions, prompt, tools: { refund }, stopWhen: isStepCount(3) };
  return generateText(durable(settings, job)).then(({ text }) => text);
}

inBoth("an agent keeps its turns when its instructions change", async (cluster) => {
  const run = await afterAWait(cluster, (job) => agent(job, `It is ${world.starts} o'clock`, "Refund 7"));
  await run.result();
  assert.deepEqual([effects, asked.length], [["refund"], 2]);
  assert((await cluster.client.info(run.id)).has_reused_turns);
});

inBoth("another request stops the job only if an effect has followed the recorded one", async (cluster) => {
  const stopped = await afterAWait(cluster, (job) => agent(job, "Help", `Refund ${world.isLater}`));
  assert.match((await stopped.question()).name, /about to ask a model anew.*tool\/refund/);
  assert.deepEqual([effects, asked.length], [["refund"], 2]);
  await stopped.cancel();

  const program = async (job: Job) => {
    const answer = await ask(job, `attempt ${job.attempt > 1}`);
    assert(job.attempt > 1);
    return answer;
  };
  assert.equal(await (await start(cluster, program, { attempts: 2 })).result(), "attempt true 2");
});

inBoth("a race of requests to models keeps its winner", async (cluster) => {
  const races: Program[] = [
    (job) => Promise.race(["slow", "fast"].map((word) => ask(job, word))),
    (job) => Promise.race(["slow", "fast"].map((word) => ask(job, word, undefined, true))),
    async (job) => (await job.race(...["slow", "fast"].map((word) => (it: AbortSignal) => ask(job, word, it))))[1],
    (job) => ask(job, "slow", AbortSignal.timeout(200)).catch(() => "fast"),
  ];
  for (const race of races) {
    const run = await afterAWait(cluster, async (job) => step(job, String(await race(job)).slice(0, 4)));
    assert.deepEqual([await run.result(), effects], ["fast", ["fast"]], String(race));
  }
});

inBoth("equal events and requests in two steps are two", async (cluster) => {
  const key = randomUUID();
  const run = await start(cluster, async (job) => {
    const both = () => job.step("both", () => job.publish("ping", 1, { key }).then(() => ask(job, "equal")));
    const answers = [await both(), await job.ask("Go on?"), await both()];
    return [...answers, await job.receive("ping", { key }), await job.receive("ping", { key })];
  });
  await answer(run, "yes");
  assert.deepEqual(await run.result(), ["equal 1", "yes", "equal 2", 1, 1]);
});

inBoth("the earlier event wins", async (cluster) => {
  const key = randomUUID();
  for (const event of ["cancelled", "paid"]) await cluster.publish(event, event, { key });
  const checkout = (job: Job) => job.race(job.receive("paid", { key }), job.receive("cancelled", { key }));
  assert.deepEqual(await (await afterAWait(cluster, checkout)).result(), [1, "cancelled"]);
});

inBoth("a failure that was acted on is kept, until a person has it run again", async (cluster) => {
  const run = await start(
    cluster,
    async (job) => {
      await step(job, "card!").catch(() => job.sleep(1).then(() => step(job, "invoice")));
      await step(job, "ship!");
      assert(world.isLater);
    },
    { attempts: 2 },
  );
  assert.deepEqual([(await run.wait()).state, effects.splice(3)], ["failed", ["ship!"]]);
  assert.deepEqual((await cluster.client.info(run.id)).kept_failures, ["card"]);
  world.isLater = true;
  await (await run.retry({ rerunFailures: true })).result();
  assert.deepEqual(effects, ["card!", "invoice", "ship!", "card!"]);
});

inBoth("the effects of another task keep no failure, and those after a join do", async (cluster) => {
  const both = (job: Job) => {
    const failing = async () => [await step(job, "a!")];
    const other = async () => {
      await job.step("later", () => eventually("a has failed", () => effects.includes("a!")));
      await job.sleep(300);
      await step(job, "b");
    };
    return Promise.allSettled([failing(), other()]);
  };
  for (const acts of [false, true]) {
    const program = async (job: Job) => {
      const [{ status }] = await both(job);
      if (acts) await step(job, status);
      assert(job.attempt > 1);
      return status;
    };
    assert.equal(await (await start(cluster, program, { attempts: 2 })).result(), acts ? "rejected" : "fulfilled");
  }
});

inBoth("parallel tasks get their own results, or the job fails", async (cluster) => {
  const price = async (job: Job, item: number) => {
    await sleep(world.isLater === (item === 1) ? 0 : 100);
    return job.step("price", () => item);
  };
  const together = await afterAWait(cluster, (job) => Promise.all([price(job, 0), price(job, 1)]));
  assert.deepEqual(await together.result(), [0, 1]);
  const apart = await start(cluster, async (job) => {
    const prices = [price(job, 0), price(job, 1)];
    return [await prices[1], await prices[0]];
  });
  await assert.rejects(apart.result(), /parallel tasks run equal steps named price/);
});

inBoth("a timer fires although its job waits without a slot", async (cluster) => {
  const run = await start(cluster, async (job) => {
    const won = await Promise.race([job.ask("Ship?"), sleep(cluster === real ? 1500 : 3_600_000, "late")]);
    return [await step(job, won), await job.ask("Go on?")][0];
  });
  await run.question("Go on?");
  await answer(run, "yes", "Ship?");
  await answer(run, "yes", "Go on?");
  assert.deepEqual([await run.result(), effects], ["late", ["late"]]);
});

inBoth("a function that passes over a step stops, runs no undo, and goes on if a person says so", async (cluster) => {
  const run = await afterAWait(cluster, (job) => {
    const word = world.isLater ? "refund" : "ship";
    return job.call(act, word, { name: word, undo: "absent" });
  });
  assert.match((await run.question()).name, /start the step refund, but has passed over recorded steps: ship/);
  await answer(run, "check-again");
  assert.deepEqual([(await run.question()).state, effects], ["queued", ["ship"]]);
  await answer(run, "continue");
  assert.deepEqual([await run.result(), effects], ["refund", ["ship", "refund"]]);
});

inBoth("a task that is slow to reach its record is waited for", async (cluster) => {
  const run = await start(cluster, async (job) => {
    const slow = async () => {
      await sleep(world.isLater ? 500 : 0);
      await job.step("slow", () => effects.push("slow"));
    };
    const [slowly] = [slow(), world.isLater || (await sleep(200))];
    await job.ask("Go on?").then(() => step(job, "new"));
    return slowly;
  });
  await answer(run, "yes");
  await run.result();
  assert.deepEqual(effects, ["slow", "new"]);
});

inBoth("a changed step stops the job, and a person chooses its result", async (cluster) => {
  for (const [choice, all] of Object.entries({ "use-recorded": ["false"], continue: ["false", "true"] })) {
    const run = await afterAWait(cluster, (job) => job.call(act, `${world.isLater}`));
    assert.match((await run.question()).name, /The step act differs from the recorded one/);
    await answer(run, choice);
    assert.deepEqual([await run.result(), effects], [all.at(-1), all]);
  }
});

inBoth("a retry keeps events and spending, and refuses an input that comes too late", async (cluster) => {
  const key = randomUUID();
  const program = async (job: Job) => {
    await job.publish("ping", 1, { key });
    await job.step("pay", () => job.spend("0.4"));
    await job.step("more", () => job.spend("0.4"));
    return [await job.receive("ping", { key }), await job.receive("ping", { key, within: 1, otherwise: null })];
  };
  const run = await start(cluster, program, { budget: "0.5" });
  await assert.rejects(run.retry({ value: 8 }), /the step publish ping has run with the old input/);
  const again = await run.retry();
  await assert.rejects(again.result(), /budget/);
  assert.deepEqual(await (await again.retry({ budget: 1 })).result(), [1, null]);
});

test("a job that can't have steps still publishes", async () => {
  const run = await start(real, (job) => job.publish("ping").then(() => job.publish("ping")), { restart: "never" });
  assert.equal((await run.wait()).state, "succeeded");
});
