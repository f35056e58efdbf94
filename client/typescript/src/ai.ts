// Makes the agents of Vercel's AI SDK durable (R121): it changes their settings, and the SDK runs them as always.

import { type LanguageModel, type PrepareStepFunction, ToolLoopAgent, type ToolSet } from "ai";
import { Marks } from "./ai/marks.js";
import { clusterModel } from "./ai/models.js";
import { failing, type Transform } from "./ai/streams.js";
import { Timeout } from "./ai/timeouts.js";
import { type Approvals, type DurableOptions, Tools } from "./ai/tools.js";
import type { Job } from "./steps/job.js";

export { ChatBackend, type ChatOptions, type Turn, type TurnHandler } from "./ai/backend.js";
export { clusterModel, type DurableOptions };

interface Settings {
  model: LanguageModel;
  tools?: ToolSet;
  toolApproval?: Approvals;
  prepareStep?: PrepareStepFunction<ToolSet>;
  experimental_transform?: Transform | Transform[];
}

/**
 * A copy of a `ToolLoopAgent`, or of the settings of `generateText` or `streamText`. It uses the cluster's models, its
 * tools are steps, and its approvals are questions.
 */
export function durable<A extends { model: LanguageModel } | { settings: { model: LanguageModel } }>(
  agent: A,
  job: Job<unknown>,
  options: DurableOptions = {},
): A {
  const { unrecorded, by, within, ...unknown } = options;
  for (const name in unknown) throw new TypeError(`durable has no option ${name}`);
  if ("model" in agent) return { ...agent, ...changes(agent, job, options) };
  if (!(agent instanceof ToolLoopAgent && "settings" in ToolLoopAgent.prototype))
    throw new TypeError("durable takes a ToolLoopAgent of version 7 of the AI SDK, or settings with a model");
  const { settings } = agent as ToolLoopAgent;
  const prepareCall: typeof settings.prepareCall = async (call) => {
    const prepared = (await settings.prepareCall?.(call)) ?? call;
    return { ...prepared, ...changes(prepared as Settings, job, options) } as typeof prepared;
  };
  const own: ToolLoopAgent = new ToolLoopAgent({ ...settings, prepareCall } as never);
  const stream = own.stream.bind(own);
  // An agent takes its transforms only from the call.
  own.stream = (call) =>
    stream({ ...call, experimental_transform: failing(call.experimental_transform as never) as never });
  return own as unknown as A;
}

function changes(settings: Settings, job: Job<unknown>, options: DurableOptions): Settings {
  const marks = new Marks(job);
  const tools = new Tools(job, marks, options, settings.tools ?? {});
  return {
    model: clusterModel(settings.model, job),
    ...(settings.tools && { tools: tools.steps(), toolApproval: tools.questions(settings.toolApproval) }),
    experimental_transform: failing(settings.experimental_transform),
    prepareStep: async (step) => {
      tools.check();
      if (!step.stepNumber || !tools.timeout)
        tools.timeout = new Timeout(marks, marks.unique("run", step.initialMessages));
      const { timeout } = tools;
      timeout.check();
      const prepared = await settings.prepareStep?.(step);
      return { ...prepared, model: timeout.watching(clusterModel(prepared?.model ?? step.model, job)) };
    },
  };
}
