// What a supervisor and the keeper thread have in common: both end calls that do not stop by themselves (R175).

export const HUNG_LIMITS = {
  /** The grace period if the worker itself asks a call to stop, or if the order names no time. */
  graceMs: 10_000,
  /** The silence of a process after which its orders to stop a call are read for it. */
  blockedMsMin: 2000,
  /** For a blocked process with a hung call to run again, if it has other calls too. */
  othersWaitMs: 30_000,
  answerWithinMs: 2000,
};
const LEAVE_WITHIN_MS = 750;

/** A call that runs. */
export interface Held {
  node: string;
  /** That of its registration. */
  path: string;
  job: string;
  fence: string;
  /** The end of its grace period, once it was told to stop. */
  overdue?: number;
  printed?: { text: string; bytes_omitted: number };
}
export interface LastRequest {
  node: string;
  method: string;
  path: string;
  body?: object;
  within?: number;
}

/** The requests that give these calls up, once their code can't run any more. */
export function givingUp(calls: Held[]): LastRequest[] {
  return [...Map.groupBy(calls, (call) => call.path)].flatMap(([path, own]) => {
    const node = own[0]?.node ?? "";
    const post = (what: string, body: object) => ({ node, method: "POST", path: `${path}/${what}`, body });
    const reports = own.flatMap(({ job, fence, printed }) => {
      const named = { job, fence: BigInt(fence) };
      const end = post("reports", { ends: [{ ...named, outcome: "given_up" }] });
      return printed ? [post("output", { output: [{ ...named, ...printed }] }), end] : [end];
    });
    // It may not have left, and would get the next attempts. The answer comes only after the ends of its calls.
    return [{ node, method: "DELETE", path, within: LEAVE_WITHIN_MS }, ...reports];
  });
}
