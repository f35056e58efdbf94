// A real cluster for tests: `quorla dev`, with its own directory and profile.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Duration, toMs } from "../amounts.js";
import { Client } from "../index.js";
import { findDev, packagedProgram } from "../node/dev.js";
import { sleep } from "../time.js";
import type { WorkerView } from "../types.js";
import { randomHex } from "../wire.js";
import type { Worker } from "../worker/worker.js";
import { AnyCluster, type Pace, Stuck } from "./run.js";

const POLL_MS = 20;

/** Stops the cluster when its standard input ends, and so also if the tests are killed. */
const LEASH = `
const dev = require("node:child_process").spawn(process.argv[1], process.argv.slice(2), { stdio: ["ignore", 1, 2] });
dev.on("error", (error) => { console.error(error.message + ": install it, or set QUORLA_PROGRAM to its path"); process.exit(1); });
dev.on("exit", () => process.exit());
process.stdin.on("end", () => dev.kill()).resume();`;

export interface DevOptions {
  nodes?: number;
  /** Keys of the nodes' configuration, such as `{ "lease.ttl": "5s" }`. */
  settings?: Record<string, string | number | boolean | readonly string[]>;
  /** Default: QUORLA_PROGRAM, or else that of the package for this platform, or else `quorla` on the PATH. */
  program?: string;
  /** Each wait fails after this time. Default: a minute. */
  timeout?: Duration;
}

/** The process `quorla dev`. */
class Dev implements Pace {
  readonly directory = mkdtempSync(join(tmpdir(), "quorla-"));
  readonly env: NodeJS.ProcessEnv;
  readonly program: string;
  readonly timeoutMs: number;
  /** The errors of the workers that the test runs. */
  readonly errors: unknown[] = [];
  #process: ChildProcess;
  #ended: Promise<unknown>;

  constructor({ nodes = 1, settings = {}, program, timeout = "60s" }: DevOptions) {
    const others = Object.entries(process.env).filter(([name]) => !name.startsWith("QUORLA_"));
    this.env = {
      ...Object.fromEntries(others),
      XDG_STATE_HOME: this.directory,
      XDG_CONFIG_HOME: join(this.directory, "config"),
    };
    this.program = program || process.env.QUORLA_PROGRAM || packagedProgram() || "quorla";
    this.timeoutMs = toMs(timeout);
    const flags = [`--nodes=${nodes}`, ...Object.entries(settings).map(([key, value]) => `--set=${key}=${value}`)];
    const log = openSync(join(this.directory, "log"), "w");
    this.#process = spawn(process.execPath, ["-e", LEASH, "--", this.program, "dev", ...flags], {
      env: this.env,
      stdio: ["pipe", log, log],
      detached: true,
    });
    this.#ended = once(this.#process, "exit");
    closeSync(log);
  }

  get log(): string {
    return readFileSync(join(this.directory, "log"), "utf8");
  }

  async settle(): Promise<void> {}

  async until(holds: () => Promise<unknown>, whyNot: () => string): Promise<void> {
    for (const deadline = performance.now() + this.timeoutMs; !(await holds()); await sleep(POLL_MS)) {
      if (this.errors.length) throw this.errors.shift();
      if (this.#process.exitCode !== null) throw new Stuck(`quorla dev has ended:\n${this.log}`);
      if (performance.now() > deadline) throw new Stuck(`after ${this.timeoutMs} ms, the test still waits:${whyNot()}`);
    }
  }

  async stop(): Promise<void> {
    this.#process.stdin?.destroy();
    await this.#ended;
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Runs from `DevCluster.start` until `stop`. */
export class DevCluster extends AnyCluster {
  #dev: Dev;
  #served = new Set<() => Promise<void>>();

  /** `urls` has one address for each node. */
  private constructor(
    dev: Dev,
    readonly urls: string[],
    readonly token: string,
  ) {
    super(new Client({ url: urls, token }), dev);
    this.#dev = dev;
  }

  static async start(options: DevOptions = {}): Promise<DevCluster> {
    const dev = new Dev(options);
    try {
      await dev.until(
        async () => dev.log.includes("Quorla runs at"),
        () => ` quorla dev has not started:\n${dev.log}`,
      );
      const urls = new Set(Array.from(dev.log.matchAll(/, quic \S+ (http\S+)/g), (found) => found[1] as string));
      return new DevCluster(dev, [...urls], findDev(dev.directory)?.[1] ?? "");
    } catch (error) {
      await dev.stop();
      throw error;
    }
  }

  /** The environment with which `quorla` commands and other programs find this cluster. */
  get env(): NodeJS.ProcessEnv {
    return this.#dev.env;
  }

  /** What `quorla dev` has printed. */
  get log(): string {
    return this.#dev.log;
  }

  /** Runs a command of the command line, and returns its output. Throws if it fails. */
  async quorla(...words: string[]): Promise<string> {
    const running = promisify(execFile)(this.#dev.program, words, {
      env: this.env,
      timeout: this.#dev.timeoutMs,
      maxBuffer: Infinity,
    });
    running.child.stdin?.end();
    return (await running).stdout;
  }

  /** Runs a worker for this cluster, whichever client it was given. Returns a function that stops it earlier than the cluster. */
  async serve(worker: Worker): Promise<() => Promise<void>> {
    const name = `test-${randomHex(4)}`;
    const over = new AbortController();
    const serving = worker
      .serve({ client: this.client, name, drain: 0, processes: 0, memoryMax: undefined, signal: over.signal })
      .catch((error) => void this.#dev.errors.push(error));
    const stop = () => {
      this.#served.delete(stop);
      over.abort();
      return serving;
    };
    this.#served.add(stop);
    // Calls get the defaults of a function only after its worker has described it.
    const isRegistered = async () =>
      (await this.client.ask<WorkerView[]>("GET", "/v1/workers")).some((one) => one.name.startsWith(name));
    await this.#dev.until(isRegistered, () => " no worker has registered");
    return stop;
  }

  /** Stops its workers and nodes, and removes its directory. */
  async stop(): Promise<void> {
    await Promise.all(Array.from(this.#served, (stop) => stop()));
    this.client.close();
    await this.#dev.stop();
  }
}
