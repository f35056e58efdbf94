// An attempt of a command. Without a fake, it runs on this machine, in a temporary directory with its files.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { givenFiles, readInput } from "../files/large.js";
import { FileMethods } from "../files/methods.js";
import type { Store } from "../files/store.js";
import type { End } from "../steps/failures.js";
import { concat, toBytes, toPayload } from "../wire.js";
import { Exit, type Fake } from "./fakes.js";
import { CODES, type JobRecord } from "./record.js";
import { Saving } from "./saving.js";

const SIGNALLED = 128;

export class Command {
  #process?: ChildProcess;
  #isStopped = false;

  constructor(
    private job: JobRecord,
    private store: Store,
    private written: Uint8Array[],
    private fake?: Fake,
  ) {}

  /** Its end, as a worker would report it. */
  async run(): Promise<End> {
    if (!this.fake) {
      const fresh = await mkdtemp(join(tmpdir(), "quorla-"));
      return this.#runIn(fresh).finally(() => rm(fresh, { recursive: true, force: true }));
    }
    const ended = (await this.fake.next(this.job.request.command)) ?? "";
    if (ended instanceof Exit) return this.#end(ended);
    if (typeof ended === "string" || ended instanceof Uint8Array) return this.#end(new Exit(0, ended));
    throw new TypeError(`the fake of the command ${this.job.name} must give text or an Exit, not ${inspect(ended)}`);
  }

  /** Kills its processes. */
  stop(): void {
    this.#isStopped = true;
    try {
      if (this.#process?.pid) process.kill(-this.#process.pid, "SIGKILL");
    } catch {
      // They have ended already.
    }
  }

  async #runIn(fresh: string): Promise<End> {
    const {
      command: [program = "", ...words] = [],
      files,
      large_input,
      working_directory,
      env,
      stdin,
      save = [],
    } = this.job.request;
    const cwd = working_directory ?? fresh;
    await (await givenFiles(this.store, files)).download(fresh);
    const input = large_input ? await readInput(this.store, large_input) : toBytes(stdin ?? "");
    const child = spawn(program, words, {
      cwd,
      env: { ...process.env, ...env },
      stdio: ["pipe", "pipe", "inherit"],
      detached: true,
    });
    const output: Uint8Array[] = [];
    this.#process = child;
    if (this.#isStopped) this.stop();
    child.stdout.on("data", (chunk) => output.push(chunk));
    // A command need not read its input.
    child.stdin.on("error", () => {}).end(input);
    const failure = await once(child, "close").then(() => undefined, String);
    this.#process = undefined;
    if (failure) return this.#end(new Exit(CODES.failed), `it could not be started: ${failure}`);
    const code = child.signalCode ? SIGNALLED + constants.signals[child.signalCode] : (child.exitCode ?? 0);
    const stage = await mkdtemp(join(tmpdir(), "quorla-"));
    try {
      const saving = new Saving(cwd, save, stage);
      const saved: Exit["files"] = saving.isEmpty ? {} : { ".": pathToFileURL(stage) };
      const why = code === 0 ? saving.fault() : undefined;
      return await this.#end(new Exit(why ? CODES.failed : code, concat(output), saved), why, saving.warnings());
    } finally {
      await rm(stage, { recursive: true, force: true });
    }
  }

  async #end({ code, output, files }: Exit, message = `exit code ${code}`, warnings: string[] = []): Promise<End> {
    this.written.push(toBytes(output));
    const set = Object.keys(files).length
      ? await new FileMethods(this.store).putFiles(files, { ignore: false })
      : undefined;
    const saved = set && { files: set.digest, warnings };
    if (code === 0) return { outcome: { done: toPayload(output) }, saved };
    return { outcome: { failed: { code, message } }, failure: { type: "failed", code, message }, saved };
  }
}
