// A thread that renews a worker's leases while a function blocks the event loop (R96).
//
// The worker sends its registrations several times a second. When they stop coming, this thread takes over.
//
// In a program without a supervisor, it also does what that would. It kills the process if that is blocked while a call
// has outlived its grace period. And it reports hung calls while the process exits, when their code can't run any more.

import { type MessagePort, Worker as Thread } from "node:worker_threads";
import type { Access } from "../platform.js";
import { stringify } from "../wire.js";
import { givingUp, type Held, HUNG_LIMITS } from "./hung.js";

const LIMITS = {
  ...HUNG_LIMITS,
  silenceMs: 750,
  /** After this time, a blocked worker counts as hung, so that its calls run elsewhere. */
  blockedMsMax: 3_600_000,
};
const LAST_REPORTS_MS = 5000;

export interface Beat {
  registrations?: { id: string; node: string }[];
  /** Only if the thread may kill the process. */
  calls?: Held[];
}
export interface Renewed {
  id: string;
  asked: number;
  leaseMs: number;
}

/** It is text, and needs only Node's own modules, because a bundle has no file for it. Its clock is that of clock.ts. */
const PROGRAM = `
const { port, access, limits } = require("node:worker_threads").workerData;
const now = () => require("node:os").uptime() * 1000;
const told = { registrations: [], calls: [] };
const stops = new Map();
let heard = now();

function ask({ node, method = "POST", path, body, within = limits.answerWithinMs }) {
  const headers = { ...access.headers, "content-type": "application/json" };
  const options = { ...access, headers, method, signal: AbortSignal.timeout(within) };
  const exact = (name, value, { source } = {}) => (name === "fence" ? (source ?? String(value)) : value);
  return new Promise((resolve, reject) => {
    const protocol = require(node.startsWith("https:") ? "node:https" : "node:http");
    protocol.request(node + path, options, resolve).on("error", reject).end(body);
  })
    .then(require("node:stream/consumers").text)
    .then((text) => JSON.parse(text, exact))
    .catch(() => {});
}

async function renew({ id, node }) {
  const asked = now();
  const lease = await ask({ node, path: "/v1/workers/" + id + "/renew" });
  if (lease?.lease_ms) port.postMessage({ id, asked, leaseMs: lease.lease_ms });
}

async function killIfHung() {
  const since = heard;
  for (const [path, [{ node }]] of Map.groupBy(told.calls, (call) => call.path)) {
    // This acknowledges nothing, so the worker still gets all orders if it runs again.
    const page = await ask({ node, path: path + "/work", body: '{"after":0,"timeout_ms":0}' });
    for (const { stop } of page?.orders ?? [])
      if (stop && !stops.has(stop.fence)) stops.set(stop.fence, now() + (stop.grace_ms || limits.graceMs));
  }
  const overdue = told.calls.map((call) => call.overdue ?? stops.get(call.fence) ?? Infinity);
  const due = Math.min(Math.max(...overdue), Math.max(Math.min(...overdue), since) + limits.othersWaitMs);
  if (heard !== since || !overdue.length || now() < due) return;
  const jobs = told.calls.map((call) => call.job).join(", ");
  try {
    require("node:fs").writeSync(2, "process " + process.pid + " of the worker is blocked, and is killed with: " + jobs + "\\n");
  } finally {
    process.kill(process.pid, "SIGKILL");
  }
}

const timer = setInterval(() => {
  if (now() - heard < limits.blockedMsMax) told.registrations.forEach(renew);
  if (now() - heard >= limits.blockedMsMin) void killIfHung();
}, limits.silenceMs);

port.on("message", async ({ last, done, ...beat }) => {
  Object.assign(told, beat);
  stops.clear();
  heard = now();
  timer.refresh();
  if (!last) return;
  for (const request of last) await ask(request);
  Atomics.store(done, 0, 1);
  Atomics.notify(done, 0);
});
`;

/** Starts the thread. It gets each `Beat` through the port, and answers with `Renewed`. */
export function startKeeper(port: MessagePort, access: Access): Thread {
  const workerData = { port, access, limits: LIMITS };
  return new Thread(PROGRAM, { eval: true, workerData, transferList: [port], execArgv: [] });
}

/** Lets the thread give these calls up, and blocks meanwhile. If that fails, the lease ends them. */
export function giveUpAtExit(port: MessagePort, calls: Held[]): void {
  const last = givingUp(calls).map(({ body, ...request }) => ({ ...request, body: body && stringify(body) }));
  const done = new Int32Array(new SharedArrayBuffer(4));
  port.postMessage({ last, done });
  Atomics.wait(done, 0, 0, LAST_REPORTS_MS);
}
