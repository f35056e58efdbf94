// The agent, and the function that runs each turn of a conversation.

import { openai } from "@ai-sdk/openai";
import { ToolLoopAgent, tool } from "ai";
import type { Job } from "quorla";
import { ChatBackend, durable } from "quorla/ai";
import { z } from "zod";

const tools = (user: string, job: Job) => ({
  refund: tool({
    description: "Refunds an order.",
    inputSchema: z.object({ order: z.number() }),
    execute: ({ order }) => {
      console.log(`refunding order ${order} of ${user}`);
      return "refunded";
    },
  }),
  chart: tool({
    description: "Shows a bar chart of percentages to the user.",
    inputSchema: z.object({ percentages: z.array(z.number()) }),
    // The page gets a link to each file that a tool returns.
    execute: ({ percentages }) => {
      const bars = percentages.map((width, at) => `<rect y="${at * 20}" width="${width}%" height="16" fill="teal"/>`);
      const size = `width="300" height="${bars.length * 20}"`;
      return job.putFile("chart.svg", `<svg xmlns="http://www.w3.org/2000/svg" ${size}>${bars.join("")}</svg>`);
    },
  }),
});

export const chat = new ChatBackend("chat", { attempts: 3 }, ({ messages, user }, job) => {
  const agent = new ToolLoopAgent({
    model: openai.chat("smart"),
    instructions: "You help the customers of a shop.",
    tools: tools(user, job),
    toolApproval: { refund: "user-approval" },
  });
  return durable(agent, job).stream({ messages });
});
