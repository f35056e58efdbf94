// What Sentry's own SDK gets from a worker. It is a file of its own, because the SDK changes the whole process.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as Sentry from "@sentry/node";
import { call, Failure, Worker, withContext } from "quorla";
import { Cluster } from "quorla/testing";

const events: Sentry.Event[] = [];
Sentry.init({
  dsn: "http://key@127.0.0.1/1",
  transport: () => ({
    async send([, items]) {
      for (const [{ type }, event] of items) if (type === "event") events.push(event as Sentry.Event);
      return {};
    },
    flush: async () => true,
  }),
});

test("Sentry gets each error with its stack, its job, and the context and trace of its caller", async () => {
  const worker = new Worker();
  const pay = worker.function("pay", { attempts: 2 }, function pay(card: string, job) {
    Sentry.setTag(card, "seen");
    throw job.attempt === 1 ? new Failure("later", { retryAfter: 1 }) : new RangeError(card);
  });
  const { client } = new Cluster(worker);
  const failed = async (card: string) => (await client.wait(await client.submit(call(pay, card)))).id;
  const trace = "0af7651916cd43dd8448eb211c80319c";
  const jobs = [
    await Sentry.continueTrace({ sentryTrace: `${trace}-b7ad6b7169203331`, baggage: undefined }, () =>
      withContext({ request_id: "7f3a" }, () =>
        Sentry.startSpan({ name: "request" }, () => client.submit(call(pay, "visa"))),
      ),
    ),
  ];
  await client.wait(jobs[0] ?? "");
  await Sentry.flush();
  jobs.push(await failed("amex"));
  await Sentry.flush();
  const told = events.map(({ exception, contexts, tags }) => ({
    frame: exception?.values?.at(-1)?.stacktrace?.frames?.at(-1)?.function?.split(".").at(-1),
    job: contexts?.quorla?.job,
    isTraced: contexts?.trace?.trace_id === trace,
    tags,
  }));
  assert.deepEqual(told, [
    {
      frame: "pay",
      job: jobs[0],
      isTraced: true,
      tags: { "quorla.function": "pay", visa: "seen", request_id: "7f3a" },
    },
    { frame: "pay", job: jobs[1], isTraced: false, tags: { "quorla.function": "pay", amex: "seen" } },
  ]);
});
