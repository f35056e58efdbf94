// The backend that chat.test.ts talks to. client/python/tests/frameworks/chat_backend.py is the same in Python.

import { openai } from "@ai-sdk/openai";
import { ToolLoopAgent, tool } from "ai";
import type { Client } from "quorla";
import { ChatBackend, durable } from "quorla/ai";
import { z } from "zod";

/** A refund is a request to `shop`. */
export function backend(client: Client, shop: string): ChatBackend {
  const options = { client, attempts: 2, backoff: "1ms", budget: 100, killGrace: "2m" } as const;
  return new ChatBackend("chat", options, ({ messages }, job) => {
    const tools = {
      refund: tool({
        inputSchema: z.object({ order: z.number() }),
        execute: ({ order }) => fetch(`${shop}/refund/${order}`).then(() => `refunded ${order}`),
      }),
      chart: tool({
        inputSchema: z.object({}),
        execute: async () => {
          const made = await job.run(["sh", "-c", "printf '<svg/>' > 'my chart.svg'"], {
            files: await job.putFiles({ a: "" }),
            save: "my chart.svg",
          });
          return { chart: made.files.file("my chart.svg") };
        },
      }),
      spend: tool({
        inputSchema: z.object({}),
        execute: () => job.spend(100, { paid: true }).then(() => "spent it all"),
      }),
    };
    const agent = new ToolLoopAgent({
      model: openai.chat("smart"),
      maxRetries: 0,
      tools,
      toolApproval: { refund: "user-approval" },
    });
    return durable(agent, job, { unrecorded: ["chart"] }).stream({ messages });
  });
}
