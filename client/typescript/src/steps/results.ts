// What a function gets of a step that has ended.

import type { Client } from "../client.js";
import { JobNotSucceeded, Refused } from "../errors.js";
import type { JobView } from "../types.js";

/** `job` is missing if the step has succeeded, and its output says everything. */
export interface EndedStep {
  output: string;
  job?: JobView | null;
  isCut?: boolean;
}

/** The standard output of a command's last attempt, and whether some of it is no longer kept. */
export async function printedBy(client: Client, { id, attempts_total }: JobView): Promise<EndedStep> {
  const printed = { output: "", isCut: false };
  for await (const piece of client.follow(id, { stream: "stdout" })) {
    if (piece.attempt !== attempts_total) continue;
    if (piece.kind === "output") printed.output += piece.text;
    printed.isCut ||= piece.kind === "gap";
  }
  return printed;
}

/** R166: refuses the output of a step if masking has changed it. */
export function checkUnmasked(job?: JobView | null): void {
  if (!job?.masked?.includes("result")) return;
  const message = `read the output of step ${job.name}: the value of a secret in it was replaced with ***`;
  const hint = "To take it like that, pass `masked: true`. If it is not confidential: quorla secret set NAME --no-mask";
  throw new Refused(message, "invalid_request", { hint });
}

/** All of the output of a step that has succeeded; with `masked`, also if masking has changed it. */
export function whole({ output, job, isCut }: EndedStep, masked = false): string {
  if (job && job.state !== "succeeded") throw new JobNotSucceeded(job);
  if (!masked) checkUnmasked(job);
  if (!isCut) return output;
  const hint = "Let the step write a file, and keep it with `save`.";
  throw new Refused(
    `read the output of step ${job?.name}: it is too long, and only its end was kept`,
    "limit_exceeded",
    { hint },
  );
}
