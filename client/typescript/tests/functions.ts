// The functions that behaviour.test.ts runs.

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AskOptions,
  BudgetExceeded,
  type CallOptions,
  type Done,
  Failure,
  type File,
  type Files,
  type Job,
  type RunOptions,
  type StepOptions,
  Worker,
} from "quorla";
import { z } from "zod";

export const worker = new Worker({ slots: 16 });
/** What has really run. */
export const effects: unknown[] = [];

const times = (effect: unknown) => effects.filter((one) => one === effect).length;
const twice = { attempts: 2, backoff: 1 };

/** Fails as often as the word has exclamation marks. */
export const note = worker.function("note", (word: string) => {
  effects.push(word);
  if (times(word) < word.split("!").length)
    throw new Failure(word, { code: 42, details: { word }, type: "Declined", retry: word !== "final!" });
  return word.toUpperCase();
});

const takeBack = worker.function(
  "take_back",
  ({ input, result }: Done<string, string>) => void effects.push([input, result]),
);

export const ticket = worker.function(
  "ticket",
  { input: z.object({ days: z.array(z.iso.date().transform((day) => new Date(day))) }) },
  async ({ days }, job) => {
    const reference = await job.step("reference", () => randomUUID());
    effects.push(reference);
    await job.sleep(1);
    return { reference, first: days[0] };
  },
);

export type Line =
  | ({ question: string } & AskOptions)
  | ({ run: string[] } & RunOptions)
  | ({ function?: string; value: unknown; when?: "end" | "failure" } & CallOptions & StepOptions);

/** Each line has the arguments of a `job.ask`, `job.run` or `job.call`, by default of `note`. */
export const script = worker.function("script", { backoff: 1 }, async (lines: Line[], job) => {
  const results: unknown[] = [];
  for (const line of lines) {
    if ("question" in line) {
      const { question, ...options } = line;
      results.push(await job.ask(question, options));
    } else if ("run" in line) {
      const { run, ...options } = line;
      results.push((await job.run(run, options)).output);
    } else {
      const { function: called = "note", value, ...options } = line;
      results.push(await job.call(called, value, options));
    }
  }
  return results;
});

export const fallback = worker.function("fallback", twice, async (_: null, job) => {
  const model = await job
    .call(note, "first!", { name: "first" })
    .catch(() => job.call(note, "second", { name: "second" }));
  await job.call(note, model.replace("!", ""), { name: "use", undo: takeBack });
  return job.call(note, "last!", { name: "last" });
});

export const careless = worker.function("careless", twice, async (_: null, job) => {
  await job.call(note, randomUUID());
  await job.call(note, "once!", { name: "again" });
});

export const localFailure = worker.function("local_failure", twice, async (_: null, job) => {
  await job.step("first", () => effects.push("first"));
  return job.step("work", () => {
    effects.push("work");
    if (times("work") === 1) throw new RangeError("too early", { cause: new SyntaxError("inner") });
    return 1;
  });
});

export const together = worker.function("together", async (words: string[], job) => {
  const settled = await job.mapSettled(note, ["good", "bad!"]);
  const chain = async (word: string, at: number) => {
    await job.sleep(10 * (words.length - at));
    const said = await job.call(note, word);
    return job.step("twice", () => said + said);
  };
  const results = await Promise.all(words.map(chain));
  await job.sleep(1);
  return [...settled.map((one) => (one.status === "fulfilled" ? one.value : one.reason.failure.code)), ...results];
});

export const guarded = worker.function("guarded", async (_: null, job) => {
  try {
    return await job.ask("Go?");
  } catch {
    return effects.push("catch");
  } finally {
    effects.push("finally");
  }
});

export const wide = worker.function("wide", async (count: number, job) => {
  const doubled = await Promise.all(Array.from({ length: count }, (_, at) => job.call(double, String(at))));
  await job.sleep(1);
  return doubled;
});

/** A timer keeps one branch busy while the other must wait. */
export const busy = worker.function("busy", (_: null, job) =>
  Promise.all([job.call(note, "call"), job.step("slow", () => sleep(600, "step"))]),
);

worker.function("hang", (_: null, job) => once(job.signal, "abort").then(() => job.signal.throwIfAborted()));

export const echo = worker.function("echo", (value: unknown) => value);

export const relay = worker.function("relay", async (order: { id: bigint }, job) => {
  const kept = await job.step("keep", (given) => given, { input: order });
  await job.publish("relayed", kept, { key: order.id });
  const event = await job.receive("relayed", { key: order.id });
  await job.sleep("1ms");
  return [kept, event, await job.call(echo, order)];
});

export const lossy = worker.function("lossy", { attempts: 3 }, () => ({ list: [new Map()] }));

export const remember = worker.function("remember", async (word: string, job: Job<{ words: string[] }>) => {
  job.state.words = [...(job.state.words ?? []), word];
  if (word === "ask") await job.ask("Go on?");
  await job.call(note, word);
  return job.state.words;
});

export const countDown = worker.function("count_down", async (left: number, job) => {
  await job.call(note, String(left));
  return left ? job.continueAs(left - 1) : "zero";
});

export const tell = worker.function("tell", async (depth: number, job) => {
  await job.write(`<${depth}`);
  if (depth) await job.call("tell", depth - 1, { echo: true });
  await job.step("nothing", () => 0);
  await job.write(">");
});

export const double = worker.function("double", (text: string) => text + text);

const reviewFile = worker.function("review_file", { cache: "7d" }, async (source: File) => {
  effects.push(source.path);
  return { source, lines: (await source.text()).split("\n").length - 1 };
});

export const review = worker.function("review", async (project: Files, job) => {
  const check = ["sh", "-c", "mkdir out; cat a.py > out/log; echo checked; exit 3"];
  const tests = await job.run(check, { files: project, save: "out", check: false });
  const reviews = await job.map(reviewFile, await project.glob("**/*.py"));
  const lines = await Promise.all(
    reviews.map(async ({ source, lines }) => `${source.name} ${lines} ${(await source.read()).length}`),
  );
  return job.putFiles({ report: `${tests.output}${tests.exitCode} ${lines}`, log: tests.files.file("out/log") });
});

export const saveLinks = worker.function("save_links", async (_: null, job) => {
  const links =
    "mkdir out run; echo 9 > run/e9; ln -s run/e9 best; ln -s ../run out/run; ln -s /usr out/far; mkfifo out/p";
  const { files } = await job.run(["sh", "-ec", links], { save: ["best", "out"] });
  return Promise.all((await files.glob("**")).map(async (file) => `${file.path} ${await file.text()}`));
});

export const saveModel = worker.function("save_model", async (_: null, job) => {
  await job.run(["sh", "-ec", "mkdir out; ln -s /var/cache/model out/model"], { save: "out" });
});

export const printsSecret = worker.function("prints_secret", async (masked: boolean, job) => {
  return (await job.run(["printenv", "S"], { secrets: { S: "database" }, masked })).output;
});

export const givenPaths = worker.function("given_paths", async (_: unknown, job) =>
  (await (await job.files()).glob("data/*")).map((file) => file.path),
);

export const grow = worker.function("grow", async (characters: number, job) => {
  const state = job.state as { text?: string };
  state.text = (state.text ?? "") + (await job.step("more", () => "x".repeat(characters)));
  await job.sleep("1ms");
  return state.text;
});

export const largeSteps = worker.function("large_steps", async (project: Files, job) => {
  const print = (code: number) => job.run(["sh", "-c", `seq 30000; exit ${code}`], { check: false });
  const printed = [await print(0), await print(1)];
  const text = await job.step("text", () => {
    effects.push("text");
    return "x".repeat(1_100_000);
  });
  const file = await job.step("file", () => job.putFile("kept", "content"));
  await job.sleep(1);
  await job.call(reviewFile, project.file("c.py"));
  return [...printed.map(({ output }) => output.trim().split("\n").length), text.length, await file.text()];
});

export const givenTexts = worker.function("given_texts", async (_: null, job) => textsOf(await job.files()));

export async function textsOf(files: Files): Promise<Record<string, string>> {
  return Object.fromEntries(
    await Promise.all((await files.glob()).map(async (file) => [file.path, await file.text()])),
  );
}

/** Spends the first amount in a local step, and lets a step spend the others. Returns those that were refused. */
export const buy = worker.function("buy", async ([amount = "", ...others]: string[], job): Promise<string[]> => {
  const refused = await job.step("pay", async () => {
    try {
      await job.spend(amount, { on: "shop" });
      return [];
    } catch (error) {
      if (error instanceof BudgetExceeded) return [amount];
      throw error;
    }
  });
  return others.length ? [...refused, ...((await job.call("buy", others)) as string[])] : refused;
});

/** Like an agent, it chooses its next step by what a command has printed. */
export const unchecked = worker.function("unchecked", { attempts: 2, backoff: "1ms" }, async (_: null, job) => {
  const { output } = await job.run(["sh", "-c", "echo $$; exit 1"], { check: false });
  await job.call(note, "refund", { name: `refund ${output.trim()}` });
  await job.call(note, "once!");
});

export const insisting = worker.function("insisting", { attempts: 2, backoff: "1ms" }, async (_: null, job) => {
  effects.push((await job.run(["sh", "-c", "echo $$; exit 1"], { check: false })).output);
  throw new Error("the tests have failed");
});

/** Each attempt has another step, like an agent with the time in its prompt. */
export const wandering = worker.function("wandering", { attempts: 3, backoff: "1ms" }, async (_: null, job) => {
  await job.step(`ask ${job.attempt}`, () => effects.push("ask"));
  if (effects.length < 9) throw new Error("no answer");
});
