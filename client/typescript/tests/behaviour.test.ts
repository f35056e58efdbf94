// Each case runs against the cluster in memory and against a real one, so that the two can't drift apart.

import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { type CallOptions, log } from "quorla";
import { type AnyCluster, Cluster, type Run } from "quorla/testing";
import * as functions from "./functions.js";
import { effects, type Line, note, script, worker } from "./functions.js";
import { startCluster } from "./harness.js";

const CLEANING: Line[] = [
  { value: "tidy", name: "tidy", when: "end" },
  { value: "book", name: "book", undo: "take_back" },
  { value: "alarm", name: "alarm", when: "failure" },
];

const warnings: string[] = [];
log.warn = (message) => warnings.push(message);
const real = await startCluster();
after(() => real.stop());
await real.serve(worker);
const clusters = { memory: new Cluster(worker, { runCommands: true }), real };

function inBoth(claim: string, check: (cluster: AnyCluster) => Promise<void>): void {
  for (const [kind, cluster] of Object.entries(clusters)) {
    test(`${claim} (${kind})`, { timeout: 180_000 }, () => {
      effects.length = warnings.length = 0;
      return check(cluster);
    });
  }
}

const names = (run: Run) => run.steps.map((step) => step.name);
const resultOf = async <R>(run: Promise<Run<R>>) => (await run).result();

inBoth("a schema converts the input, and a local step keeps its result", async (cluster) => {
  const run = await cluster.run(functions.ticket, { days: ["2027-03-01"] });
  assert.deepEqual(await run.result(), { reference: effects[0], first: "2027-03-01T00:00:00.000Z" });
  assert.deepEqual(new Set(effects), new Set([await run.steps[0]?.result()]));
  assert.deepEqual(names(run), ["reference", "sleep"]);
});

inBoth("a bad input or result names its path, and is not retried", async (cluster) => {
  const input = await cluster.run("ticket", { days: ["2027-03-01", 7] }, { attempts: 3, backoff: "1h" });
  assert.match(String(input.failure), /^InvalidValue: input\.days\[1\]: /);
  const result = await cluster.run(functions.lossy);
  assert.match(String(result.failure), /result\.list\[0\]: JSON has no Map/);
  assert.deepEqual([input.failure?.retry, result.failure?.retry], [false, false]);
});

inBoth("an id of 18 digits passes exactly through inputs, steps, events and results", async (cluster) => {
  const order = { id: 820982911946154508n };
  assert.deepEqual(await (await cluster.run(functions.relay, order)).result(), [order, order, order]);
});

inBoth("attempts follow the policy", async (cluster) => {
  const rows: [string, CallOptions, string, number][] = [
    ["a!!", {}, "succeeded", 3],
    ["a!!!", {}, "failed", 3],
    ["final!", {}, "failed", 1],
    ["a!", { retryOn: 42 }, "succeeded", 2],
    ["b!", { retryOn: 7 }, "failed", 1],
  ];
  for (const [word, options, state, runs] of rows) {
    const run = await cluster.run(note, word, { attempts: 3, backoff: 1, ...options });
    assert.deepEqual([run.state, effects.splice(0).length], [state, runs], word);
  }
});

inBoth("a failure keeps its shape through steps", async (cluster) => {
  const run = await cluster.run(script, [{ function: "script", value: [{ value: "pay!" }] }], {
    labels: { team: "a" },
  });
  const { type, message, code, details, job = "" } = run.failure ?? {};
  assert.deepEqual(
    [type, message, code, details, job],
    ["Declined", "pay!", 42, { word: "pay!" }, run.steps[0]?.steps[0]?.id],
  );
  assert.deepEqual((await cluster.client.info(job)).labels, { team: "a" });
  assert.equal((await cluster.client.info(run.id)).reason, "Declined: pay!");
});

inBoth("another attempt repeats only failed steps, and progress renews the attempts", async (cluster) => {
  const inner = { function: "script", value: [{ value: "b" }, { value: "c!" }] };
  assert.deepEqual(await resultOf(cluster.run(script, [{ value: "a" }, inner, { value: "d!" }], { attempts: 2 })), [
    "A",
    ["B", "C!"],
    "D!",
  ]);
  assert.deepEqual(effects, ["a", "b", "c!", "c!", "d!", "d!"]);
});

inBoth("a step that must not run twice stays failed", async (cluster) => {
  const run = await cluster.run(script, [{ value: "pay!", restart: "never" }], { attempts: 3 });
  assert.deepEqual([run.state, effects], ["failed", ["pay!"]]);
});

inBoth("a failed local step runs again in the next attempt", async (cluster) => {
  assert.deepEqual([await resultOf(cluster.run(functions.localFailure)), effects], [1, ["first", "work", "work"]]);
});

inBoth("an option of the call wins over the default, and a failure has its cause", async (cluster) => {
  const { failure } = await cluster.run(functions.localFailure, null, { attempts: 1 });
  assert.deepEqual([String(failure), String(failure?.cause)], ["RangeError: too early", "SyntaxError: inner"]);
});

inBoth("the steps after a fallback run again only if a person says so", async (cluster) => {
  const run = await cluster.run(functions.fallback, null, { attempts: 1 });
  const retry = await run.retry({ rerunFailures: true });
  assert.equal(await retry.result(), "LAST!");
  assert.deepEqual(effects, ["first!", "second", "SECOND", "last!", ["SECOND", "SECOND"], "first!", "FIRST", "last!"]);
  assert.match(warnings.join(), /has left out steps .*: second/);
});

inBoth("a step with another input stops its job", async (cluster) => {
  const run = await cluster.start(functions.careless);
  assert.match((await run.question()).name, new RegExp(`The step note differs.*${effects[0]}`));
  await run.cancel();
});

inBoth("clean-up runs last and backwards", async (cluster) => {
  const rows: [Line, string, string[]][] = [
    [{ value: "pay" }, "succeeded", ["tidy"]],
    [{ value: "pay!", undo: "take_back" }, "failed", ["alarm", "take_back", "tidy"]],
    [{ value: "late!", when: "end" }, "succeeded", ["late!", "tidy"]],
  ];
  for (const [last, state, cleanUp] of rows) {
    const run = await cluster.run(script, [...CLEANING, last]);
    const expected = cleanUp.map((name) => (name === "take_back" ? ["book", "BOOK"] : name));
    assert.deepEqual([run.state, effects.splice(0).slice(-cleanUp.length)], [state, expected]);
  }
});

inBoth("a cancel stops steps and undoes, but is no failure", async (cluster) => {
  const run = await cluster.start(script, [...CLEANING, { question: "Pay, or not?" }]);
  const question = await run.question("Pay, or not?");
  await run.cancel();
  assert.deepEqual([(await run.wait()).state, question.state, run.failure?.code], ["cancelled", "cancelled", 130]);
  assert.deepEqual(names(run), ["book", "Pay, or not?", "take_back", "tidy"]);
});

inBoth("a second cancel stops the clean-up", async (cluster) => {
  const run = await cluster.start(script, [
    ...CLEANING,
    { function: "script", value: [{ question: "Tidy?" }], when: "end" },
    { question: "Pay?" },
  ]);
  for (const question of ["Pay?", "Tidy?"]) {
    await run.question(question);
    await run.cancel();
  }
  assert.deepEqual([(await run.wait()).state, effects], ["cancelled", ["book"]]);
});

inBoth("a question ends with an allowed answer or with its time", async (cluster) => {
  const timed = { question: "Soon?", within: 1 };
  const run = await cluster.start(script, [
    { question: "Go?", answers: ["yes"] },
    { ...timed, otherwise: "no" },
    timed,
  ]);
  await assert.rejects(run.answer("maybe"), { code: "invalid_request" });
  await run.answer("yes");
  assert.deepEqual(await Promise.all((await run.wait()).steps.slice(0, 2).map((step) => step.result())), ["yes", "no"]);
  assert.deepEqual([run.state, run.failure?.type], ["failed", "deadline_exceeded"]);
});

inBoth("neither catch nor finally sees a wait", async (cluster) => {
  const run = await cluster.start(functions.guarded);
  await run.answer("yes");
  assert.deepEqual([await run.result(), effects], ["yes", ["finally"]]);
});

inBoth("a timeout ends a job", async (cluster) => {
  for (const [name, bound] of [
    ["hang", "timeout"],
    ["hang", "jobTimeout"],
    ["absent", "queueTimeout"],
  ] as const) {
    const run = await cluster.run(name, null, { [bound]: 50 });
    assert.deepEqual([run.state, run.failure?.code], ["deadline_exceeded", 124], bound);
  }
});

inBoth("steps at the same time run once, and get their own results", async (cluster) => {
  assert.deepEqual(await resultOf(cluster.run(functions.together, ["a", "b", "c"])), ["GOOD", 42, "AA", "BB", "CC"]);
  assert.deepEqual(effects.splice(0).sort(), ["a", "b", "bad!", "c", "good"]);
  assert.deepEqual([await resultOf(cluster.run(functions.busy)), effects, warnings], [["CALL", "step"], ["call"], []]);
});

inBoth("Promise.all takes more steps than a job can wait for at a time", async (cluster) => {
  assert.deepEqual(
    await cluster.client.call(functions.wide, 300),
    Array.from({ length: 300 }, (_, at) => `${at}${at}`),
  );
});

inBoth("calls with a key take turns, and only successes change its state", async (cluster) => {
  const start = (word: string, key = "ann") => cluster.start(functions.remember, word, { key });
  const [first, , last] = [await start("ask"), await start("lost!"), await start("last")];
  assert.deepEqual(await resultOf(start("own", "bob")), ["own"]);
  await first.answer("yes");
  assert.deepEqual(await last.result(), ["ask", "last"]);
});

inBoth("debounce runs the last call", async (cluster) => {
  const first = await cluster.start(note, "first", { key: "doc", debounce: "1h" });
  await cluster.run(note, "last", { key: "doc", debounce: 1 });
  assert.deepEqual([first.state, effects], ["cancelled", ["last"]]);
});

inBoth("replace interrupts the call that holds the key, and spares other queued calls", async (cluster) => {
  await cluster.run(functions.remember, "first", { key: "cy" });
  const asking = await cluster.start(functions.remember, "ask", { key: "cy" });
  const queued = await cluster.start(functions.remember, "later", { key: "cy" });
  const last = await cluster.run(functions.remember, "last", { key: "cy", replace: true });
  assert.deepEqual(await last.result(), ["first", "later", "last"]);
  assert.deepEqual([asking.state, queued.state], ["cancelled", "succeeded"]);
});

inBoth("a function continues as a new job", async (cluster) => {
  const run = await cluster.run(functions.countDown, 2);
  assert.deepEqual([await run.result(), names(run), effects], ["zero", ["note"], ["2", "1", "0"]]);
  assert.equal(await cluster.client.call(functions.countDown, 1), "zero");
});

inBoth("an invalid step is refused", async (cluster) => {
  const rows: [object, CallOptions?][] = [
    [{}, { restart: "never" }],
    [{ key: "same" }, { key: "same" }],
    [{ when: "end", undo: "take_back" }],
    [{ atempts: 2 }],
    [{ attempts: 0 }],
    [{ attempts: 2, restart: "never" }],
    [{ name: "why?" }],
    [{ debounce: "1s" }],
    [{ replace: true }],
    [{ cache: "1h", key: "k" }],
    [{ save: "out" }],
    [{ files: "unknown" }],
  ];
  for (const [step, options] of rows) {
    const { failure } = await cluster.run(script, [{ value: "a", ...step }], options);
    assert.deepEqual([failure?.type, effects], ["Refused", []], JSON.stringify(step));
  }
});

inBoth("output is written once", async (cluster) => {
  assert.equal(await (await cluster.run(functions.tell, 2)).output(), "<2<1<0>>>");
});

inBoth("an idempotency key counts once", async (cluster) => {
  const call = () => cluster.client.call(note, "a", { idempotencyKey: "once" });
  assert.deepEqual([await call(), await call(), effects], ["A", "A", ["a"]]);
});

inBoth("a command gets its input, and fails with its exit code", async (cluster) => {
  const first = { run: ["/bin/sh", "-c", 'cat; echo "$A"'], stdin: "in ", env: { A: "b" }, workingDirectory: "/" };
  const run = await cluster.run(script, [first, { ...first, run: ["/bin/sh", "-c", "exit 7"] }]);
  assert.deepEqual([names(run), await run.steps[0]?.result(), run.failure?.code], [["sh", "sh"], "in b\n", 7]);
});

inBoth("large inputs and results pass through steps", async (cluster) => {
  const text = "é".repeat(600_000);
  assert((await resultOf(cluster.run(script, [{ function: "double", value: text }])))[0] === text + text);
});

inBoth("a state grows to one mebibyte beside any result", async (cluster) => {
  const full = (1 << 20) - '{"text":""}'.length;
  const grow = (more: number) => cluster.run(functions.grow, more, { key: "a" });
  assert.equal((await resultOf(grow(300_000))).length, 300_000);
  assert.equal((await resultOf(grow(full - 300_000))).length, full);
  assert.match(String((await grow(1)).failure?.message), /it has 1048577 bytes, and at most 1048576 are kept/);
  assert.equal((await resultOf(grow(0))).length, full);
});

inBoth("files pass through functions and commands, and an unchanged one is cached", async (cluster) => {
  const project = { "a.py": "1\n", "lib/b.py": "1\n2\n", README: "" };
  const made = await resultOf(cluster.run(functions.review, await cluster.putFiles(project)));
  assert.deepEqual(await functions.textsOf(made), { log: "1\n", report: "checked\n3 a.py 1 2,b.py 2 4" });
  await resultOf(cluster.run(functions.review, await cluster.putFiles({ ...project, "a.py": "2\n" })));
  assert.deepEqual(effects.sort(), ["a.py", "a.py", "lib/b.py"]);
});

inBoth("steps keep long output and files, and a file counts by its content", async (cluster) => {
  for (const other of "12") {
    const project = await cluster.putFiles({ "c.py": "same", other });
    assert.deepEqual(await resultOf(cluster.run(functions.largeSteps, project)), [
      30_000,
      30_000,
      1_100_000,
      "content",
    ]);
  }
  assert.deepEqual(effects, ["text", "c.py", "text"]);
});

inBoth("a function reads its files, and the last set counts", async (cluster) => {
  const file = await cluster.putFile("deep/a", "new");
  const files = [await cluster.putFiles({ "a/b": "old", c: "old", d: "kept" }), file, { c: file }];
  assert.deepEqual(await resultOf(cluster.run(functions.givenTexts, null, { files })), {
    a: "new",
    "c/a": "new",
    d: "kept",
  });
});

inBoth("a result is not cached if a step reads a named set or a state", async (cluster) => {
  const fixed = await cluster.putFiles({ level: "info" }, { name: "settings" });
  const steps = { a: { files: "settings" }, b: { key: "ann" }, c: { files: `set:${fixed.digest}` } };
  for (const [value, step] of Object.entries(steps))
    for (const _ of "12") await resultOf(cluster.run(script, [{ value, ...step }], { cache: "1h" }));
  assert.deepEqual(effects, ["a", "a", "b", "b", "c"]);
  await cluster.removeFilesName("settings");
});

inBoth("a name has versions", async (cluster) => {
  const put = (level: string) => cluster.putFiles({ level }, { name: "config" });
  const [first, second] = [await put("info"), await put("debug"), await put("debug")];
  assert.deepEqual([await cluster.getFiles("config"), await cluster.getFiles("config@1")], [second, first]);
  assert.equal((await cluster.rollBackFiles("config")).version, 3);
  assert.deepEqual(
    (await cluster.filesVersions("config")).map(({ files }) => files),
    [first, second, first],
  );
  assert.deepEqual(await cluster.filesNames(), new Map([["config", first]]));
  await cluster.removeFilesName("config");
  await assert.rejects(cluster.getFiles("config"), { code: "not_found" });
});

inBoth("costs are summed up the steps, and the budget of a job covers them", async (cluster) => {
  const run = await cluster.run(functions.buy, ["0.1", "0.2", "0.8", "0.7"], { budget: 1 });
  assert.deepEqual([await run.result(), run.cost, run.steps[1]?.cost], [["0.8"], "1", "0.9"]);
});

test("a client sets, lists and removes budgets, and reads costs", async () => {
  const [{ client }, scope] = [real, { label: "customer=a=b" }];
  await client.setBudget("2/month", scope);
  await real.run(functions.buy, ["1.5", "1"], { labels: { customer: "a=b" } });
  assert.deepEqual(
    (await Array.fromAsync(client.budgets())).map(({ budget, spent }) => [budget, spent]),
    [["2/month", "1.5"]],
  );
  const { rows } = await client.costs({ by: "label:customer", since: new Date(Date.now() - 86_400_000) });
  assert.equal(rows.find((row) => row.value === "a=b")?.cost.amount, "1.5");
  await client.removeBudget(scope);
  await assert.rejects(client.removeBudget(scope), { code: "not_found" });
});

inBoth("a save keeps the content of links, and names what it leaves out", async (cluster) => {
  assert.deepEqual(await resultOf(cluster.run(functions.saveLinks, null)), ["best 9\n", "out/run/e9 9\n"]);
  assert.match(warnings.join(), /not saved: out\/far \(a link to \/usr.*out\/p \(/);
  await assert.rejects(resultOf(cluster.run(functions.saveModel, null)), /out\/model/);
});

test("the output of a step that masking has changed must be asked for", async () => {
  await real.client.setSecret("database", "postgresql");
  await assert.rejects(resultOf(real.run(functions.printsSecret, false)), /was replaced with \*\*\*/);
  assert.equal(await resultOf(real.run(functions.printsSecret, true)), "***\n");
});

test("the files of a job that has failed must be asked for", async () => {
  const { client } = real;
  const job = (
    await real.quorla("job", "submit", "-o", "id", "--save", "f", "--", "sh", "-c", "touch f; false")
  ).trim();
  await client.wait(job);
  await assert.rejects(client.getFiles(`job:${job}`), { code: "invalid_request" });
  assert.equal((await (await client.getFiles(`job:${job}`, { partial: true })).glob("*")).length, 1);
});

test("a function gets no removed file, and not one of two contents", { timeout: 180_000 }, async (t) => {
  const project = await mkdtemp(join(tmpdir(), "quorla-test-"));
  t.after(() => rm(project, { recursive: true }));
  const definition = `name = "tidy"
files = "."
steps = [
  { name = "a", command = ["sh", "-c", "rm data/bad; echo a > data/x"], save = ["data"] },
  { name = "b", command = ["sh", "-c", "echo b > data/x"], save = ["data"], after = [] },
  { name = "c", function = "given_paths", files_from = "a", after = ["a"] },
  { name = "d", function = "given_paths", files_from = ["a", "b"], after = ["a", "b"] },
]
`;
  await mkdir(join(project, "data"));
  for (const [path, text] of Object.entries({ "tidy.toml": definition, "data/bad": "1", "data/good": "2" }))
    await writeFile(join(project, path), text);
  await real.quorla("apply", join(project, "tidy.toml"));
  const run = (await real.quorla("definition", "run", "tidy", "-o", "id")).trim();
  assert.equal((await real.client.wait(run)).state, "failed");
  const { result } = JSON.parse(await real.quorla("job", "info", `${run}/c`, "-o", "json"));
  assert.deepEqual(JSON.parse(result), ["data/good", "data/x"]);
  assert.match(await real.quorla("job", "info", `${run}/d`), /the steps a and b have saved different files/);
});

inBoth("an unchecked failure is the result in later attempts too", async (cluster) => {
  assert.equal((await cluster.run(functions.unchecked)).state, "succeeded");
  assert.deepEqual(effects, ["refund", "once!", "once!"]);
});

inBoth("an unchecked failure runs again if no step has followed it", async (cluster) => {
  assert.equal((await cluster.run(functions.insisting)).state, "failed");
  assert.equal(new Set(effects).size, 2);
});

inBoth("a function that skips a recorded step stops before its new one", async (cluster) => {
  const run = await cluster.start(functions.wandering);
  assert.match((await run.question()).name, /passed over recorded steps: ask 1/);
  assert.deepEqual(effects, ["ask"]);
  await run.cancel();
});
