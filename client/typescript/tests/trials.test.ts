// Trials (R235, R236): the steps of a run get their recorded results, and none of them runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Worker } from "quorla";
import { startCluster } from "./harness.js";

test("a trial of changed code finds the run that differs, and runs no step", async (t) => {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const paid: number[] = [];
  let most = 100;
  const worker = new Worker();
  const refund = worker.function("refund", { trials: true }, async (amount: number, job) => {
    const input = Math.min(amount, most);
    const receipt = await job.step(`tool/pay/${job.id}`, () => paid.push(input), { input });
    await job.publish("refunded", receipt);
    return receipt;
  });
  await cluster.serve(worker);
  for (const amount of [10, 80]) await cluster.client.call(refund, amount);

  assert.match(await cluster.quorla("job", "trial", "--function", "refund", "-o", "json"), /"same"/);
  most = 50;
  const ran: unknown = await cluster.quorla("job", "trial", "--function", "refund", "-o", "json").catch((it) => it);
  const { code, stdout } = ran as { code: number; stdout: string };
  assert.equal(code, 10);
  const { pairs } = JSON.parse(stdout) as { pairs: { detail: string | null }[] };
  assert.deepEqual(
    pairs.map(({ detail }) => detail),
    ["call 1, tool/pay, has other arguments, or is repeated", null],
  );
  assert.deepEqual(paid, [10, 80]);
});
