// Clusters, processes and directories that end with their test.

import assert from "node:assert/strict";
import { type SpawnOptions, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { api } from "quorla";
import { Cluster, DevCluster, type DevOptions, type ModelRequest } from "quorla/testing";

export const PACKAGE = fileURLToPath(new URL("..", import.meta.url));
export const ROOT = join(PACKAGE, "../..");
export const PROGRAM = process.env.QUORLA_TESTS_PROGRAM ?? "";
export const PYTHON = process.env.QUORLA_TESTS_PYTHON ?? "python3";
/** The options of a test that only `make test-long` runs. */
export const SLOW = { skip: !process.env.QUORLA_TESTS_LONG && "make test-long runs it" };
/** Only what hangs takes as long. */
const PATIENCE_MS = 120_000;
/** The exit code of `scripts/needs.sh` for a test that may be left out. */
const LEFT_OUT = 77;
/** The clusters in memory that stand for providers. Their server does not keep them. */
const served: Cluster[] = [];

/** A file of the repository. */
export function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** The fenced blocks of a page that are in this language. */
export function blocks(page: string, language = "ts"): string[] {
  const fenced = new RegExp(`\`\`\`${language}(?: [^\n]*)?\n(.*?)\`\`\``, "gs");
  return Array.from(read(page).matchAll(fenced), (found) => found[1] ?? "");
}

/** Skips the test unless the machine meets this need. `scripts/needs.sh` decides if a skip is allowed. */
export function isLeftOut(t: TestContext, need: string): boolean {
  const run = spawnSync(join(ROOT, "scripts/needs.sh"), ["require", need, t.name], { encoding: "utf8" });
  if (run.status === LEFT_OUT) t.skip(run.stdout.trim());
  else assert.equal(run.status, 0, run.stderr);
  return run.status === LEFT_OUT;
}

export function startCluster(options: DevOptions = {}): Promise<DevCluster> {
  assert(PROGRAM, "QUORLA_TESTS_PROGRAM names no program: make test-typescript does");
  return DevCluster.start({ program: PROGRAM, timeout: PATIENCE_MS, ...options });
}

export async function eventually<T>(what: string, found: () => T | Promise<T>): Promise<NonNullable<T>> {
  for (const deadline = performance.now() + PATIENCE_MS; performance.now() < deadline; await sleep(25)) {
    const value = await found();
    if (value) return value;
  }
  assert.fail(`it never happened that ${what}`);
}

export function offered({ client }: DevCluster, name: string): Promise<api.WorkerView> {
  const offers = (worker: api.WorkerView) => !worker.closing && worker.functions.some((one) => one.name === name);
  return eventually(`a worker offers ${name}`, async () =>
    (await client.ask<api.WorkerView[]>("GET", "/v1/workers")).find(offers),
  );
}

export function directoryWith(
  t: TestContext,
  files: Record<string, string | Uint8Array> = {},
  parent = tmpdir(),
): string {
  const directory = mkdtempSync(join(parent, "quorla-typescript-"));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content);
  }
  return directory;
}

/** Returns the server's origin. */
export async function listen(t: TestContext, server: Server): Promise<string> {
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export class Process {
  stdout = "";
  stderr = "";
  /** Its exit code. */
  readonly ended: Promise<number | null>;
  #kill: (signal: NodeJS.Signals) => void;

  constructor(t: TestContext, [program = "", ...words]: string[], { env = process.env, cwd }: SpawnOptions = {}) {
    // With this variable, `node --test` would report to the runner of these tests.
    const child = spawn(program, words, {
      cwd,
      env: { ...env, NODE_TEST_CONTEXT: undefined },
      stdio: ["ignore", "pipe", "pipe"],
      timeout: 2 * PATIENCE_MS,
    });
    child.stdout.setEncoding("utf8").on("data", (text) => {
      this.stdout += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text) => {
      this.stderr += text;
    });
    this.#kill = (signal) => child.kill(signal);
    this.ended = once(child, "close").then(([code]) => code);
    t.after(() => this.stop());
  }

  stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    this.#kill(signal);
    return this.ended;
  }

  /** What it has printed, once it has succeeded. */
  async output(): Promise<string> {
    assert.equal(await this.ended, 0, this.stdout + this.stderr);
    return this.stdout;
  }
}

/** Lets the model `smart` of a real cluster give these answers to chat completions. */
export async function serveModel(cluster: DevCluster, answer: (body: ModelRequest) => unknown): Promise<void> {
  const models = new Cluster();
  models.model("smart", answer as () => string);
  const { baseURL, apiKey } = await eventually("the models listen", () => {
    try {
      return models.client.openai;
    } catch {
      return undefined;
    }
  });
  served.push(models);
  await cluster.client.setSecret("provider", apiKey);
  const directory = mkdtempSync(join(tmpdir(), "quorla-typescript-"));
  const provider = `url = "${baseURL}"\nmodel = "smart"\nsecret = "provider"\nprice = { input = 1, output = 1 }`;
  writeFileSync(join(directory, "models.toml"), `name = "models"\n[[models.smart]]\n${provider}\n`);
  await cluster.quorla("apply", join(directory, "models.toml")).finally(() => rmSync(directory, { recursive: true }));
}
