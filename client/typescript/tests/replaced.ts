// A worker whose processes hang, grow and die. Its argument is JSON with the options of `Worker`.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "quorla";

const FOREVER_MS = 600_000;
const worker = new Worker(JSON.parse(process.argv[2] ?? ""));
const kept: Buffer[] = [];

worker.function("pid", () => process.pid);

worker.function("waits", async (gate: string | null, job) => {
  writeFileSync(job.id, "");
  while (!existsSync(gate ?? "go")) await sleep(20);
  return process.pid;
});

/** Only its first attempt hangs. A later one says whether the process of the first one still runs. */
worker.function("hangs", async (blocks: boolean, job) => {
  if (existsSync(job.id)) return existsSync(`/proc/${readFileSync(job.id)}`);
  console.log("about to hang");
  writeFileSync(job.id, String(process.pid));
  if (blocks) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FOREVER_MS);
  return sleep(FOREVER_MS);
});

worker.function("grows", () => kept.push(Buffer.alloc(300 << 20, 1)) && process.pid);
worker.function("stops", () => worker.stop());

await worker.run();
