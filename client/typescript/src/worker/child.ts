// The side of a process that a supervisor has started. If the channel between them closes, the supervisor was killed,
// and this process ends at once. SIGTERM is the order to stop.

import { type Problem, Refused } from "../errors.js";
import type { Held } from "./hung.js";
import type { Replacement, Session } from "./session.js";

export const CHILD_VARIABLE = "QUORLA_SUPERVISED";
/** For the last message, and what the process has printed. */
const END_WITHIN_MS = 5000;

/** What a child tells its supervisor. */
export interface Said {
  /** Sent several times a second, and before each call starts. */
  calls?: Held[];
  /** It takes no more calls. */
  retires?: boolean;
  /** It ends now, and `calls` are hung. */
  leavesCalls?: boolean;
  /** The program has called `worker.stop()`. */
  stops?: boolean;
  /** The cluster has refused it, and would refuse another process too. */
  fails?: { message: string; code: string; problem: Problem };
}

/** True for the first caller in a process that a supervisor has started. */
export function takeChildRole(): boolean {
  const isChild = Boolean(process.env[CHILD_VARIABLE] && process.send);
  delete process.env[CHILD_VARIABLE];
  return isChild;
}

export function say(said: Said): Promise<unknown> {
  return new Promise((resolve) => (process.connected ? process.send?.({ quorla: said }, resolve) : resolve(undefined)));
}

export function replacementOf(memoryMax?: number): Replacement {
  return { memoryMax, note: (calls) => void say({ calls }), begin: () => void say({ retires: true }) };
}

/** Returns only after an orderly stop. Otherwise it ends the process, which a hung call would keep alive. */
export async function runAsChild(session: Session, drainMs: number): Promise<void> {
  const orphaned = () => process.exit(1);
  const hear = (message: unknown) => Object(message).quorla === "retire" && session.retire();
  if (!process.connected) orphaned();
  process.on("disconnect", orphaned).on("message", hear);
  try {
    await session.run(drainMs);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    await end(1, { fails: { message: error.message, code: error.code, problem: error.problem } });
  } finally {
    process.off("disconnect", orphaned).off("message", hear);
  }
  if (session.isRetiring) await end(0, { calls: session.held(), leavesCalls: true });
}

/** Ends the process, after its last message and what it has printed. */
export async function end(code: number, said?: Said): Promise<never> {
  setTimeout(() => process.exit(code), END_WITHIN_MS);
  if (said) await say(said);
  for (const stream of [process.stdout, process.stderr]) await new Promise((resolve) => stream.write("", resolve));
  process.exit(code);
}
