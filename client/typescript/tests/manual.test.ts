// The examples of the READMEs, examples/ and the projects of `quorla init`, checked by tsc and run as they stand.
// Those of the manual are only checked here; client/python/tests/guide.py runs them.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import type { Files } from "quorla";
import { Cluster } from "quorla/testing";
import {
  blocks,
  directoryWith,
  eventually,
  offered,
  PACKAGE,
  PROGRAM,
  Process,
  PYTHON,
  ROOT,
  read,
  SLOW,
  startCluster,
} from "./harness.js";

const BIN = join(PACKAGE, "node_modules/.bin");
/** Inside of the package, so that `quorla` means this one. */
const BUILT = join(PACKAGE, "build/manual");
const README = "client/typescript/README.md";

const cluster = await startCluster();
const { client, env } = cluster;
after(() => cluster.stop());

const node = (t: TestContext, name: string, cwd?: string) =>
  new Process(t, [process.execPath, join(BUILT, `${name}.js`)], { env: { ...env, QUORLA_PROGRAM: PROGRAM }, cwd });

test("the examples have correct types", async (t) => {
  const sources = {
    refund: blocks("README.md")[0],
    trip: read("examples/trip/trip.ts"),
    review: read("examples/review/review.ts"),
    jobs: blocks(README)[0],
    functions: blocks(README)[1],
    page: blocks(README)[2],
  };
  rmSync(BUILT, { recursive: true, force: true });
  mkdirSync(BUILT);
  for (const [name, source] of Object.entries(sources))
    writeFileSync(join(BUILT, `${name}.ts`), source ?? assert.fail(name));
  // The files that guides tell their readers to write.
  for (const page of readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" })) {
    const text = page.endsWith(".md") ? read(`docs/${page}`) : "";
    for (const [, name = "", source = ""] of text.matchAll(/^```ts title="(.+?)"\n(.*?)^```/gms)) {
      mkdirSync(dirname(join(BUILT, page, name)), { recursive: true });
      writeFileSync(join(BUILT, page, name), source);
    }
  }
  const compilerOptions = { rootDir: ".", outDir: ".", rewriteRelativeImportExtensions: true };
  writeFileSync(
    join(BUILT, "tsconfig.json"),
    JSON.stringify({ extends: "../../tests/tsconfig.json", compilerOptions, include: ["**/*.ts"], exclude: [] }),
  );
  await new Process(t, [join(BIN, "tsc"), "-p", BUILT]).output();
});

test("a guide with Python shows TypeScript too", () => {
  // Django and most agent frameworks exist only in Python.
  const onlyPython = ["make-an-agent-durable.md", "run-django-tasks.md"];
  const guides = readdirSync(join(ROOT, "docs/guides")).filter((name) => !onlyPython.includes(name));
  const hasWorkerOrClient = (page: string) => blocks(page, "python").some((block) => block.includes("quorla"));
  const pages = guides.map((name) => `docs/guides/${name}`).filter(hasWorkerOrClient);
  assert.deepEqual(
    pages.filter((page) => !blocks(page).length),
    [],
  );
});

test("the workers return what their pages say", async (t) => {
  const worker = node(t, "functions");
  assert.match(String(await client.call("report", ["to be"], { timeout: "2m" })), /^2 words in report .{36}$/);
  assert.equal(await worker.stop(), 0);
  node(t, "refund");
  const refund = await cluster.start("refund", "A-17", { key: "ann" });
  await refund.answer("yes");
  assert.deepEqual(await refund.result(), { refunded: ["A-17"] });
});

test("the trip of examples/ is booked, or undone", async () => {
  const { worker } = await import(join(BUILT, "trip.js"));
  const memory = new Cluster(worker);
  assert.match(String(await (await memory.run("trip", { traveller: "ann", day: "2027-03-01" })).result()), /^ann-/);
  const unpaid = await memory.run("trip", { traveller: "bob", day: "2027-03-01" });
  assert.deepEqual([unpaid.failure?.code, unpaid.steps.at(-1)?.name], [42, "unbook"]);
});

test("the caller prints what its page says", async (t) => {
  assert.equal(await node(t, "jobs").output(), "hello\nsucceeded\n");
});

test("the reviewer reviews, asks and publishes", async (t) => {
  const provider = spawn(PYTHON, ["-B", join(ROOT, "client/python/tests/provider.py")]);
  t.after(() => provider.stdin.end());
  const url = String((await once(provider.stdout, "data"))[0]).trim();
  const models = `name = "models"\n[[models.smart]]\nurl = "${url}"\nmodel = "echo"\n`;
  await cluster.quorla("apply", join(directoryWith(t, { "models.toml": models }), "models.toml"));
  node(t, "review", join(ROOT, "examples/review"));
  await offered(cluster, "review");
  const run = await cluster.start("review", await client.putFiles({ "a.ts": "one", "lib/b.ts": "two", "c.md": "" }));
  await run.answer("yes");
  const report = "you said: one\nyou said: two";
  assert.equal(await ((await run.result()) as Files).file("report.md").text(), report);
  assert.equal(await run.steps.at(-1)?.output(), `published:\n${report}`);
  assert.equal(
    (await Array.fromAsync(client.list({ queue: "reviews" }))).filter(({ name }) => name === "review").length,
    1,
  );
});

test("quorla init writes a TypeScript project that runs, and replaces no file", async (t) => {
  const own = { zod: "4", "quorla-linux-x64": "file:b" };
  const cwd = directoryWith(t, { "package.json": JSON.stringify({ dependencies: { quorla: "file:a", ...own } }) });
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync("../vendor/quorla", join(cwd, "node_modules/quorla"));
  for (const tool of readdirSync(join(PACKAGE, "node_modules")))
    symlinkSync(join(PACKAGE, "node_modules", tool), join(cwd, "node_modules", tool));
  await cluster.quorla("init", "typescript", cwd);
  const manifest = JSON.parse(readFileSync(join(cwd, "package.json"), "utf8"));
  assert.deepEqual(manifest.dependencies, { quorla: "file:vendor/quorla", zod: "4" });
  assert.deepEqual(manifest.optionalDependencies, { "quorla-linux-x64": "file:b" });
  assert.match(await new Process(t, ["npm", "test", "--update-notifier=false"], { cwd }).output(), /pass 2\n/);
  new Process(t, [process.execPath, "start.mjs"], { cwd, env });
  assert.match(await cluster.quorla("call", "order", '["tea", "cake"]'), /costs 10/);
  writeFileSync(join(cwd, "other.mjs"), 'console.log("another module")');
  assert.match(await new Process(t, [process.execPath, "start.mjs", "other.mjs"], { cwd }).output(), /another module/);

  const taken = directoryWith(t, { "src/worker.ts": "mine" });
  await assert.rejects(cluster.quorla("init", "typescript", taken), /worker\.ts: it exists already/);
  assert.deepEqual(
    [readFileSync(join(taken, "src/worker.ts"), "utf8"), existsSync(join(taken, "package.json"))],
    ["mine", false],
  );
});

test("a TypeScript project sends what its nodes need, even if git ignores that", async (t) => {
  const cwd = directoryWith(t, { "dist/main.js": "", "node_modules/ws/index.js": "", ".gitignore": "vendor\n" });
  await cluster.quorla("init", "typescript", cwd);
  const sent = await client.getFiles((await cluster.quorla("file", "put", cwd, "-o", "id")).trim());
  const paths = (await sent.glob()).map(({ path }) => path);
  assert.ok(paths.includes("vendor/quorla/src/index.ts") && !paths.some((path) => /^(dist|node_modules)/.test(path)));
  assert.ok(paths.includes("src/worker.ts") && !paths.includes("src/worker.test.ts"));
  assert.equal((await client.putFiles(cwd)).digest, sent.digest);
});

test("quorla init writes a Python project that runs", SLOW, async (t) => {
  const cwd = join(directoryWith(t), "shop");
  await cluster.quorla("init", "python", cwd);
  assert.match(await new Process(t, [PYTHON, "-m", "pytest"], { cwd }).output(), /2 passed/);
  new Process(t, [PYTHON, "worker.py"], { cwd, env });
  assert.match(await cluster.quorla("call", "order", '["tea", "cake"]'), /costs 10/);
});

test("a worker runs as a service, and a restart lets its call finish", async () => {
  const source = `import { Worker } from "quorla";
    const worker = new Worker();
    worker.function("served", () => new Promise((done) => setTimeout(done, 2000, process.env.QUORLA_JOB_ID)));
    await worker.serve();`;
  const { update } = await client.applyDefinition({
    name: "served",
    job: { command: [process.execPath, "--input-type=module", "-e", source], working_directory: PACKAGE },
    instances: { min: 1, max: 1 },
    health: { worker: true },
    update: { watch_ms: 0 },
  });
  assert.equal((await client.wait(update ?? assert.fail())).state, "succeeded");
  const [first] = await client.endpoints("served");
  const call = client.call("served");
  await eventually("it has the call", async () => (await client.service("served")).instances[0]?.calls);
  await client.restartService("served");
  assert.equal(await call, first?.job);
  assert.equal((await client.scaleService("served", 0)).service.name, "served");
  assert.deepEqual(
    (await Array.fromAsync(client.services())).map(({ name }) => name),
    ["served"],
  );
});
