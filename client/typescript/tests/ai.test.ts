// The adapter for Vercel's AI SDK, against a real cluster, and the agent of the manual as it stands.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { anthropic } from "@ai-sdk/anthropic";
import { openai } from "@ai-sdk/openai";
import {
  experimental_toolCaller,
  generateText,
  isStepCount,
  streamText,
  ToolLoopAgent,
  type ToolSet,
  tool,
  wrapLanguageModel,
} from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { Failure, type Job, Worker } from "quorla";
import { clusterModel, durable } from "quorla/ai";
import { Cluster, ModelError, type Run, ToolCall } from "quorla/testing";
import { z } from "zod";
import { blocks, directoryWith, eventually, PACKAGE, Process, PYTHON, ROOT, startCluster } from "./harness.js";

const provider = spawn(PYTHON, [join(ROOT, "client/python/tests/provider.py")], { stdio: ["pipe", "pipe", "inherit"] });
after(() => provider.stdin.end());
const url = String(await once(provider.stdout, "data")).trim();
// A request that passes the cluster by arrives here too, but with the name `smart`, which has no script.
Object.assign(process.env, {
  OPENAI_BASE_URL: url,
  ANTHROPIC_BASE_URL: url,
  OPENAI_API_KEY: "-",
  ANTHROPIC_API_KEY: "-",
});
// The SDK warns that it does not know the limits of `smart`.
globalThis.AI_SDK_LOG_WARNINGS = false;
const cluster = await startCluster();
after(() => cluster.stop());

const prompt = "Hello";
const stopWhen = isStepCount(10);
const calls = (...tools: [string, object][]) => ({ tools, call_id: `call_${randomUUID().slice(0, 8)}_{}` });
const mailTo = (to: string): [string, object] => ["send_mail", { to }];
const names = ({ steps }: Run) =>
  steps.flatMap(({ name }) => (name.startsWith("model/") ? [] : name.split("/", 2).join("/")));

async function script(t: TestContext, replies: object[]): Promise<void> {
  const table = `[[models.smart]]\nurl = "${url}"\nmodel = "real"\nprice = { input = 1, output = 1 }\n`;
  const directory = directoryWith(t, { "models.toml": `name = "models"\n${table}${table}format = "anthropic"` });
  await cluster.quorla("apply", join(directory, "models.toml"));
  await fetch(`${url}/script`, { method: "POST", body: JSON.stringify({ model: "real", replies }) });
}

/** The bodies of the requests since the last script. */
async function paid(): Promise<string[]> {
  return ((await (await fetch(`${url}/requests`)).json()) as object[]).map((body) => JSON.stringify(body));
}

/** Answers after the job has given up its slot, so that the function begins again. */
async function answer(run: Run, text: string): Promise<void> {
  await run.question();
  await eventually("the job waits", async () => (await cluster.client.info(run.id)).phase === "waiting");
  await run.answer(text);
}

/** Fails the first attempt that gets to the agent's end. The next one must get there without paying again. */
async function check(t: TestContext, agent: (job: Job) => Promise<unknown>, replies: object[], answers: string[] = []) {
  const worker = new Worker();
  const results: unknown[] = [];
  const offered = worker.function(`agent-${randomUUID()}`, { attempts: 2, backoff: "1ms" }, async (_: null, job) => {
    if (results.push(await agent(job)) === 1) throw new Failure("again");
    return results[1];
  });
  await script(t, replies);
  const stop = await cluster.serve(worker);
  t.after(stop);
  const run = await cluster.start(offered, null);
  for (const text of answers) await answer(run, text);
  await run.wait();
  assert.equal((await paid()).length, replies.length, run.failure?.message);
  assert.deepEqual(results[1], results[0]);
  return run;
}

/** Starts the agent on a cluster in memory, where it begins again after each step. */
async function inMemory(agent: (job: Job) => Promise<unknown>, ...answers: Parameters<Cluster["model"]>[1][]) {
  const worker = new Worker();
  const offered = worker.function("agent", { attempts: 3 }, (_: null, job) => agent(job));
  const memory = new Cluster(worker);
  const model = memory.model("smart", ...answers);
  return { run: await memory.start(offered, null), model };
}

function mail(sent: string[], needsApproval?: (input: { to: string }) => boolean) {
  const execute = ({ to }: { to: string }) => `sent ${sent.push(to)}`;
  return tool({ inputSchema: z.object({ to: z.string() }), execute, needsApproval });
}

test("the guide's agent runs as before, in memory, and across a killed worker", async (t) => {
  const [agent, durably, inMemory] = blocks("docs/reference/frameworks.md");
  const dying = `console.log = (line) => {
    process.stdout.write(line + "\\n");
    if (line === process.argv[2]) process.kill(process.pid, "SIGKILL");
  };`;
  const tsconfig = {
    extends: "../../tests/tsconfig.json",
    compilerOptions: { rootDir: ".", outDir: "." },
    exclude: [],
  };
  const here = directoryWith(t, { "tsconfig.json": JSON.stringify(tsconfig) }, join(PACKAGE, "build"));
  writeFileSync(join(here, "before.ts"), `${agent}console.log(await before("Hello", () => true));`);
  writeFileSync(join(here, "memory.ts"), `${agent}${durably}${inMemory}`);
  writeFileSync(join(here, "worker.ts"), `${agent}${durably}${dying}await worker.run();`);
  await new Process(t, [join(PACKAGE, "node_modules/.bin/tsc"), "-p", here]).output();
  const node = (name: string, diesAt = "", more = {}) =>
    new Process(t, [process.execPath, join(here, name), diesAt], { env: { ...cluster.env, ...more } });
  assert.equal(await node("memory.js").output(), "mailing ann\n");

  const find = (number: number): [string, object] => ["find_order", { number }];
  const send = calls(["send_mail", { to: "ann", text: "Both have shipped." }]);
  const replies = [calls(find(7), find(8)), send, calls(find(9)), { text: "Done" }];
  const lines = ["looking for order 7", "looking for order 8", "mailing ann", "looking for order 9"];
  await script(t, replies);
  const { baseURL, apiKey } = cluster.client.openai;
  const before = node("before.js", "", { OPENAI_BASE_URL: baseURL, OPENAI_API_KEY: apiKey });
  assert.deepEqual((await before.output()).split("\n"), [...lines, "Done", ""]);

  await script(t, replies);
  const mailer = node("worker.js", "mailing ann");
  const run = await cluster.start("support", prompt, { attempts: 3 });
  await answer(run, "yes");
  assert.equal(await mailer.ended, null);
  const first = node("worker.js", "looking for order 9");
  await answer(run, "done");
  assert.equal(await first.ended, null);
  const second = node("worker.js");
  assert.equal(await run.result(), "Done");
  await second.stop();
  const printed = (mailer.stdout + first.stdout + second.stdout).trim().split("\n");
  const bodies = await paid();
  t.diagnostic(`${bodies.length} requests paid, tools run: ${printed.join(", ")}`);
  assert.deepEqual([...printed].sort(), [...lines, "looking for order 9"].sort());
  assert.deepEqual([bodies.length, bodies.every((body) => "input" in JSON.parse(body))], [4, true]);
  assert.deepEqual(names(run), [
    "tool/find_order",
    "tool/find_order",
    "Run send_mail?",
    "tool/send_mail",
    "Has send_mail done its work?",
    "tool/find_order",
  ]);
  assert(bodies[2]?.includes("A person has confirmed"));
});

test("only the approved calls of a streamed run are made, in each format", async (t) => {
  const formats = [
    [openai("smart"), "function_call_output"],
    [openai.chat("smart"), "tool_call_id"],
    [anthropic("smart"), "tool_result"],
    ["anthropic/smart", "tool_result"],
  ] as const;
  for (const [model, word] of formats) {
    const sent: string[] = [];
    const settings = { model, prompt, stopWhen, tools: { send_mail: mail(sent, ({ to }) => to !== "us") } };
    const replies = [calls(mailTo("us"), mailTo("ann"), mailTo("bob")), { text: "All done" }];
    const run = await check(t, async (job) => streamText(durable(settings, job)).text, replies, ["no", "yes"]);
    assert.deepEqual([await run.result(), sent.sort()], ["All done", ["bob", "us"]]);
    for (const told of [word, "has denied"]) assert((await paid())[1]?.includes(told), told);
  }
});

test("the model gets the same errors and odd results in a replay, also if ids repeat", async (t) => {
  const runs: string[] = [];
  const odd = tool({
    inputSchema: z.object({ kind: z.string() }),
    async *execute({ kind }) {
      runs.push(kind);
      if (kind === "error") throw new RangeError("no such kind");
      yield undefined;
      yield { day: new Date(0), bytes: new Uint8Array([255]), id: "12345678901234567890" };
    },
    toModelOutput: ({ output }) => ({ type: "text", value: `${output?.day.getUTCFullYear()} ${output?.bytes[0]}` }),
  });
  const agent = new ToolLoopAgent({ model: openai.chat("smart"), tools: { odd } });
  const kinds = ["error", "rich", "rich"];
  const replies = [...kinds.map((kind) => ({ tools: [["odd", { kind }]], call_id: "call_0" })), { text: "Done" }];
  const run = await check(t, async (job) => (await durable(agent, job).generate({ prompt })).text, replies);
  assert.deepEqual([await run.result(), runs], ["Done", kinds]);
  for (const told of ["RangeError: no such kind", "1970 255"]) assert((await paid())[3]?.includes(told), told);
});

test("an agent in a tool is one step, or has its own steps if the tool is unrecorded", async (t) => {
  for (const unrecorded of [[], ["write"]]) {
    const sent: string[] = [];
    const writer = new ToolLoopAgent({ model: openai("smart"), tools: { send_mail: mail(sent) } });
    const agent = async (job: Job) => {
      const execute = async () => (await durable(writer, job).generate({ prompt: "Write" })).text;
      const model = wrapLanguageModel({ model: clusterModel(openai("smart"), job), middleware: {} });
      const tools = { write: tool({ inputSchema: z.object({}), execute }) };
      const prepareStep = ({ stepNumber }: { stepNumber: number }) => (stepNumber ? { model: openai("smart") } : {});
      return (await generateText(durable({ model, prompt, stopWhen, tools, prepareStep }, job, { unrecorded }))).text;
    };
    const replies = [calls(["write", {}]), calls(mailTo("ann")), { text: "Written" }, { text: "Done" }];
    const run = await check(t, agent, replies);
    assert.deepEqual([await run.result(), sent], ["Done", ["ann"]]);
    assert.deepEqual(names(run), [unrecorded.length ? "tool/send_mail" : "tool/write"]);
  }
});

test("a question without an answer in time is denied", async (t) => {
  const sent: string[] = [];
  const tools = { send_mail: mail(sent) };
  const agent = new ToolLoopAgent({ model: openai("smart"), tools, toolApproval: () => "user-approval" });
  const talk = async (job: Job) => (await durable(agent, job, { within: "1s" }).generate({ prompt })).text;
  const run = await check(t, talk, [calls(mailTo("ann")), { text: "Done" }]);
  assert.deepEqual([await run.result(), sent, names(run)], ["Done", [], ["Run send_mail?"]]);
});

test("a call with another input stops the job, and the model is not told", async () => {
  let starts = 0;
  const agent = (job: Job) => {
    const start = ++starts;
    const inputSchema = z.object({}).transform(() => ({ start }));
    const tools = { count: tool({ inputSchema, execute: () => "counted" }) };
    return generateText(durable({ model: openai("smart"), prompt, tools, stopWhen }, job));
  };
  const { run, model } = await inMemory(agent, new ToolCall("count"), "Done");
  assert.match((await run.question()).name, /The step tool\/count.* differs/);
  assert.equal(model.calls.length, 1);
});

test("models that would not be durable are refused", async (t) => {
  const refused = [
    [new MockLanguageModelV4(), /can't use a model of mock-provider/],
    [wrapLanguageModel({ model: openai("smart"), middleware: {} }), /Put clusterModel/],
  ] as const;
  for (const [model, message] of refused) {
    const run = await check(t, (job) => generateText(durable({ model, prompt }, job)), []);
    assert.match(run.failure?.message ?? "", message);
  }
});

test("a tool that waits within its step ends the job, and the model is not told", async (t) => {
  const agent = (job: Job) => {
    const wait = tool({ inputSchema: z.object({}), execute: () => job.sleep("1s") });
    return generateText(durable({ model: openai("smart"), tools: { wait }, prompt, stopWhen }, job));
  };
  const run = await check(t, agent, [calls(["wait", {}])]);
  assert.match(run.failure?.message ?? "", /Name its tool in unrecorded/);
});

test("a replay stops where the time was up, and a second try of the program goes on", async (t) => {
  for (const how of ["generate", "stream"] as const) {
    const sent: string[] = [];
    let looks = 0;
    const agent = async (job: Job) => {
      // It stands for the signal of `timeout`, and fires at a known point.
      const timer = new AbortController();
      const execute = () => {
        if (++looks === 1) timer.abort(new DOMException("too slow", "TimeoutError"));
        return "found";
      };
      const tools = { look: tool({ inputSchema: z.object({}), execute }), send_mail: mail(sent) };
      const own = durable(new ToolLoopAgent({ model: openai("smart"), tools, onError: () => {} }), job);
      const talk = async (abortSignal?: AbortSignal) =>
        (await own[how]({ prompt, abortSignal, timeout: 600_000 })).text;
      const first = await talk(timer.signal).catch((error) => error.name);
      return [first, await job.ask("Again?"), await talk()];
    };
    const run = await check(t, agent, [calls(["look", {}]), calls(mailTo("ann")), { text: "Done" }], ["yes"]);
    assert.deepEqual([await run.result(), sent], [["TimeoutError", "yes", "Done"], ["ann"]]);
  }
});

test("the option timeout is repeated in a replay", async (t) => {
  const sent: string[] = [];
  const agent = async (job: Job) => {
    const execute = (_: object, { abortSignal }: { abortSignal?: AbortSignal }) =>
      abortSignal?.aborted ? [] : once(abortSignal as AbortSignal, "abort").then(() => []);
    const tools = { look: tool({ inputSchema: z.object({}), execute }), send_mail: mail(sent) };
    const talk = generateText(durable({ model: openai("smart"), prompt, stopWhen, tools, timeout: 500 }, job));
    return talk.then(
      ({ text }) => text,
      (error) => job.ask(error.name),
    );
  };
  const worker = new Worker();
  const offered = worker.function("impatient", (_: null, job) => agent(job));
  await script(t, [calls(["look", {}]), calls(mailTo("ann")), { text: "Done" }]);
  t.after(await cluster.serve(worker));
  const run = await cluster.start(offered, null);
  await answer(run, "escalated");
  assert.deepEqual([await run.result(), sent], ["escalated", []]);
});

test("a hosted tool that needs approvals is refused", async () => {
  const tools = { shop: openai.tools.mcp({ serverLabel: "shop", serverUrl: url, requireApproval: "always" }) };
  const agent = async (job: Job) => (await generateText(durable({ model: openai("smart"), prompt, tools }, job))).text;
  const { run, model } = await inMemory(agent, "Done");
  await assert.rejects(run.result(), /can't ask for the approvals of the hosted tool shop/);
  assert.equal(model.calls.length, 0);
});

test("a stream fails if its second request is refused", async () => {
  const settings = { model: openai("smart"), stopWhen, tools: { send_mail: mail([]) }, onError: () => {} };
  const agents = [
    async (job: Job) => streamText(durable({ ...settings, prompt }, job)).text,
    async (job: Job) => (await durable(new ToolLoopAgent(settings), job).stream({ prompt })).responseMessages,
    (job: Job) => Array.fromAsync(streamText(durable({ ...settings, prompt }, job)).textStream),
  ];
  for (const agent of agents) {
    const refusal = new ModelError(402, "the budget is used up", "budget_exceeded");
    const { run } = await inMemory(agent, new ToolCall("send_mail", { to: "ann" }), refusal);
    await assert.rejects(run.result(), /the budget is used up/);
  }
});

test("the refusal of a budget is final for the SDK and for the job", async () => {
  for (const model of [openai("smart"), openai.chat("smart"), anthropic("smart")])
    for (const ask of [generateText, streamText]) {
      const worker = new Worker();
      const offered = worker.function("poor", { attempts: 3, backoff: "1ms" }, async (_: null, job) => {
        return (await ask(durable({ model, prompt, onError: () => {} }, job))).text;
      });
      const memory = new Cluster(worker);
      const fake = memory.model("smart", new ModelError(429, "the budget is used up", "budget_exceeded"));
      await assert.rejects((await memory.run(offered, null)).result(), /the budget is used up/);
      assert.equal(fake.calls.length, 1);
    }
});

test("a stream that breaks is no result, and the next attempt gets a whole one", async (t) => {
  const worker = new Worker();
  const offered = worker.function("broken", { attempts: 2, backoff: "1ms" }, async (_: null, job) => {
    return streamText(durable({ model: openai.chat("smart"), prompt, onError: () => {} }, job)).text;
  });
  await script(t, [{ text: "Half of it", breaks: true, words: 2 }, { text: "All of it" }]);
  t.after(await cluster.serve(worker));
  assert.equal(await (await cluster.start(offered, null)).result(), "All of it");
});

test("only an unrecorded tool changes its context", async () => {
  const contextSchema = z.custom<{ cart: string[]; job: Job }>();
  const add = tool({ inputSchema: z.object({}), contextSchema, execute: (_, { context }) => context.cart.push("tea") });
  const agent = (unrecorded: string[]) => async (job: Job) => {
    const toolsContext = { add: { cart: [], job } };
    await generateText(
      durable({ model: openai("smart"), prompt, stopWhen, tools: { add }, toolsContext }, job, { unrecorded }),
    );
    return toolsContext.add.cart;
  };
  const start = async (unrecorded: string[]) =>
    (await inMemory(agent(unrecorded), new ToolCall("add", {}), "Done")).run;
  await assert.rejects((await start([])).result(), /cart has changed while the tool add ran/);
  assert.deepEqual(await (await start(["add"])).result(), ["tea"]);
});

test("a tool that calls other tools, as code mode does, gets them and is one step", async () => {
  const sent: string[] = [];
  const bind = (tools: ToolSet) =>
    tool({
      inputSchema: z.object({}),
      execute: (_, call) => tools.send_mail?.execute?.({ to: "ann" } as never, call as never),
    });
  const tools = { code: experimental_toolCaller(bind({}), { type: "local", bind }), send_mail: mail(sent) };
  const agent = async (job: Job) => {
    const experimental_toolCallers = { send_mail: ["code" as const] };
    return (
      await generateText(durable({ model: openai("smart"), prompt, stopWhen, tools, experimental_toolCallers }, job))
    ).text;
  };
  const { run } = await inMemory(agent, new ToolCall("code", {}), "Done");
  assert.deepEqual([await run.result(), sent, names(run)], ["Done", ["ann"], ["tool/code"]]);
});
