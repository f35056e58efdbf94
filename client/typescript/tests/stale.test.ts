// What keeps results from being stale: the hash of a project's code (R160), and the times of files (R161).

import assert from "node:assert/strict";
import { utimesSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Cluster } from "quorla/testing";
import { directoryWith, PACKAGE, Process } from "./harness.js";

const PROJECT = {
  "app/dist/main.mjs": `import { utimesSync } from "node:fs";
    import "./helper.mjs";
    import "../../shared/neighbour.cjs";
    import { offerOf, withSource } from "${pathToFileURL(join(PACKAGE, "dist/worker/offer.js"))}";
    if (process.argv[2]) utimesSync("dist/helper.mjs", 0, (Date.now() - 1) / 1000);
    console.log(withSource(offerOf("answer", {}, () => 1)).source);`,
  "app/dist/helper.mjs": "",
  "app/package-lock.json": "{}",
  "app/.gitignore": "*.log\ndist\n",
  "app/prompt.txt": "",
  "shared/neighbour.cjs": "",
};

async function source(t: TestContext, changes: Record<string, string>, ...words: string[]): Promise<string> {
  const cwd = join(directoryWith(t, { ...PROJECT, ...changes }), "app");
  return (await new Process(t, [process.execPath, "dist/main.mjs", ...words], { cwd }).output()).trim();
}

test("the hash of a function covers its project, wherever that is", async (t) => {
  const first = await source(t, {});
  assert.notEqual(first, "undefined");
  assert.equal(await source(t, { "app/run.log": "x", "app/.cache/a": "x", "app/node_modules/a/b.js": "x" }), first);
  for (const path of ["app/dist/helper.mjs", "app/prompt.txt", "shared/neighbour.cjs"])
    assert.ok(![first, "undefined"].includes(await source(t, { [path]: "// changed" })), path);
  assert.equal(await source(t, {}, "edited after its import"), "undefined");
});

test("times travel beside a set, and into sets that are made of it", async (t) => {
  const { client } = new Cluster([]);
  const stored = async ({ digest }: { digest: string }) => [
    ...(await client.ask<Uint8Array>("GET", `/v1/files/${digest}/times`)),
  ];
  const directory = directoryWith(t, { a: "a", b: "b" });
  utimesSync(join(directory, "a"), 0, 1);
  utimesSync(join(directory, "b"), 0, 1);
  const first = await client.putFiles(directory);
  // 1,000,000 microseconds, and then 0 more.
  assert.deepEqual(await stored(first), [0x80, 0x89, 0x7a, 0]);
  utimesSync(join(directory, "b"), 0, 0);
  assert.equal((await client.putFiles(directory)).digest, first.digest);
  const joined = await client.putFiles({ in: first, made: "just now" });
  assert.deepEqual(await stored(joined), [0x80, 0x89, 0x7a, 0xff, 0x88, 0x7a, 0x82, 0x89, 0x7a]);
});

test("in memory, code on a node is not cached either", async () => {
  const submitting = new Cluster([]).client.submit(["./s.sh"], { workingDirectory: "/srv", cache: "1h" });
  await assert.rejects(submitting, /can't notice changes/);
});
