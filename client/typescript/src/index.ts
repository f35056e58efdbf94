// The library in Node: the client, with the channel and local files, and the worker.

import { existsSync } from "node:fs";
import { SocketChannel } from "./node/channel.js";
import { currentContext } from "./node/context.js";
import { findDev, readLogin } from "./node/dev.js";
import { scan, write } from "./node/disk.js";
import { send } from "./node/http.js";
import { readText } from "./node/text.js";
import { type Platform, platform } from "./platform.js";
import { scope } from "./steps/scope.js";

export * from "./browser.js";
export { currentContext, withContext } from "./node/context.js";
export type { AskOptions, Job, ReceiveOptions, RunOptions, RunResult, StepOptions, TimerOptions } from "./steps/job.js";
export type { Racer } from "./steps/races.js";
export type { CallMiddleware, FunctionOptions, OfferOptions } from "./worker/offer.js";
export { Worker, type WorkerOptions } from "./worker/worker.js";

Object.assign(platform, {
  env: process.env,
  send,
  // Bun has a `ws` of its own, whose sockets would keep an idle program alive.
  channel: process.versions.bun ? undefined : (node, access) => new SocketChannel(node, access),
  traceparentOfCall: () => scope.getStore()?.traceparent,
  currentContext,
  findDev,
  readLogin,
  readText,
  exists: existsSync,
  scan,
  write,
} satisfies Platform);
