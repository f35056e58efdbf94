// The models of the AI SDK, with their requests sent to the cluster in the format that they had.

import { APICallError, type LanguageModel } from "ai";
import { Failure } from "../errors.js";
import { isBudgetRefusal } from "../steps/failures.js";
import type { Job } from "../steps/job.js";
import { TURN_HEADER } from "../steps/models.js";

type Model = Extract<LanguageModel, { specificationVersion: "v4" }>;

/** Begins the provider of a model that uses the cluster. Middleware keeps it. */
const OURS = "quorla.";

/** By the end of the names of OpenAI's and Anthropic's providers. Each package is loaded only if it is used. */
const FORMATS: Record<string, (name: string, job: Job<unknown>) => Promise<Model>> = {
  responses: async (name, job) => (await openai(job)).responses(name),
  chat: async (name, job) => (await openai(job)).chat(name),
  messages: async (name, job) => {
    const { baseURL, apiKey, defaultHeaders: headers, fetch } = job.anthropic;
    const { createAnthropic } = await import("@ai-sdk/anthropic");
    return createAnthropic({ baseURL: `${baseURL}/v1`, apiKey, headers, fetch })(name);
  },
};

/** The cluster's model with the same name and format. `durable` calls this; you need it only beneath middleware. */
export function clusterModel(model: LanguageModel, job: Job<unknown>): Model {
  if (typeof model !== "string" && model.provider.startsWith(OURS)) return model as Model;
  const [format, modelId] = formatAndName(model);
  const load = Object.hasOwn(FORMATS, format) && FORMATS[format];
  if (!load) throw unsupported(`use a model of ${format}`, "Use one of @ai-sdk/openai or @ai-sdk/anthropic.");
  // Otherwise the SDK sends references to earlier answers, which a node remembers only for a while.
  const stateless = ({ providerOptions, ...options }: Parameters<Model["doStream"]>[0]) => {
    const own = format === "responses" && { openai: { ...providerOptions?.openai, store: false } };
    const headers = { ...options.headers, [TURN_HEADER]: "true" };
    return { ...options, headers, providerOptions: { ...providerOptions, ...own } };
  };
  return {
    specificationVersion: "v4",
    provider: OURS + format,
    modelId,
    get supportedUrls() {
      return load(modelId, job).then(({ supportedUrls }) => supportedUrls);
    },
    doGenerate: async (options) => final((await load(modelId, job)).doGenerate(stateless(options))),
    doStream: async (options) => final((await load(modelId, job)).doStream(stateless(options))),
  };
}

/** The SDK would repeat a request that a budget has refused, because its status is 429. */
async function final<T>(request: PromiseLike<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw APICallError.isInstance(error) && isBudgetRefusal(error)
      ? Object.assign(error, { isRetryable: false })
      : error;
  }
}

function formatAndName(model: LanguageModel): [format: string, name: string] {
  if (typeof model === "string" || model.provider === "gateway") {
    // The names of Vercel's gateway, such as "anthropic/claude-sonnet".
    const name = typeof model === "string" ? model : model.modelId;
    return [name.startsWith("anthropic/") ? "messages" : "responses", name.slice(name.indexOf("/") + 1)];
  }
  if (Object.getPrototypeOf(model) === Object.prototype)
    throw unsupported("look into a model with middleware", "Put clusterModel(model, job) into wrapLanguageModel.");
  return [model.provider.replace(/^(openai|azure|anthropic)\./, ""), model.modelId];
}

async function openai(job: Job<unknown>) {
  const { defaultHeaders: headers, ...settings } = job.openai;
  return (await import("@ai-sdk/openai")).createOpenAI({ ...settings, headers });
}

/** The error for a part of an agent that would not be durable. */
export function unsupported(what: string, cure: string): Failure {
  return new Failure(`a durable agent can't ${what}. ${cure}`, { type: "NotDurable", retry: false });
}
