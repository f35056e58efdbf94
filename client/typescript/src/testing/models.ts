// The language models of the cluster in memory. They are served on loopback, so any client works.

import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { OpenAiSettings } from "../link.js";
import { sha256 } from "../node/project.js";
import { modelIdentity } from "../steps/turns.js";
import { randomHex } from "../wire.js";
import type { Fake } from "./fakes.js";
import { COUNTS_OF_TOKENS, FORMATS, type Format, type ModelRequest, stream } from "./formats.js";
import type { Node } from "./node.js";
import { JobRecord } from "./record.js";
import { isKept } from "./stops.js";

export { type ModelRequest, ToolCall } from "./formats.js";

const PATH = /^\/v1(?:\/jobs\/([^/]+)\/attempts\/(\d+)(?:\/v1)?)?\/([^?]*)/;

/** An error in place of an answer. The client throws its own error for the status. */
export class ModelError extends Error {
  /** Ends a stream with it, in place of a status. A real cluster does that once a stream has begun. */
  isInStream = false;
  constructor(
    readonly status = 502,
    message = "no provider answered",
    readonly code = "providers_failed",
  ) {
    super(message);
  }
}

/** What the library says of a request in its header `Quorla-Step`. */
interface ModelStep {
  scope?: string;
  fingerprint?: string;
  is_turn?: boolean;
}

/** All clusters of the process share it. */
let server: Server | undefined;
const byKey = new Map<string | undefined, WeakRef<Models>>();

/** The scripted models of one cluster. As in a real one, a job that begins again gets its recorded answers. */
export class Models {
  /** Set once there is a model. Functions start only after it, because `job.openai` can't wait for a port. */
  listening?: Promise<unknown>;
  /** The cluster sets it. */
  node?: Node;
  #fakes = new Map<string, Fake>();
  #key = randomHex(16);
  #counts = new Map<string, number>();

  add(name: string, fake: Fake): void {
    this.#fakes.set(name, fake);
    this.listen();
  }

  listen(): void {
    byKey.set(`Bearer ${this.#key}`, new WeakRef(this));
    server ??= createServer(Models.#serve).listen(0, "127.0.0.1").unref();
    this.listening ??= server.listening ? Promise.resolve() : once(server, "listening");
  }

  settings(path: string): OpenAiSettings {
    const address = this.listening && (server?.address() as AddressInfo | null);
    if (!address)
      throw new Error('this cluster has no models yet: use cluster.model("NAME", ...) before it runs a job');
    return { baseURL: `http://127.0.0.1:${address.port}${path}`, apiKey: this.#key };
  }

  static async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const send = (status: number, type: string, body: string) =>
      response.writeHead(status, { "content-type": type, "x-should-retry": "false", connection: "close" }).end(body);
    try {
      const body: ModelRequest = JSON.parse((await text(request)) || "{}");
      const key = request.headers["x-api-key"];
      const models = byKey.get(key ? `Bearer ${key}` : request.headers.authorization)?.deref();
      if (!models) throw new ModelError(401, "the key is not that of a cluster", "unauthorized");
      const [, job, fence, route = ""] = PATH.exec(request.url ?? "") ?? [];
      const format = FORMATS.get(route);
      if (route === "models") return void send(200, "application/json", JSON.stringify(models.#list()));
      if (!format) throw new ModelError(404, "Quorla does not offer this route", "not_found");
      const state = format.state?.find((name) => body[name]);
      if (state)
        throw new ModelError(400, `\`${state}\` needs state at the provider, which is refused`, "state_at_provider");
      const said: ModelStep = JSON.parse(String(request.headers["quorla-step"] ?? "{}"));
      const requester = models.node?.jobs.get(job ?? "");
      if (requester && requester.fence !== Number(fence))
        throw new ModelError(409, "the attempt is over", "attempt_is_over");
      const step = requester && models.#step(requester, { route, format, body }, said);
      if (step) response.setHeader("x-request-id", step.id);
      const answer = await (step?.answer ?? models.#ask(route, format, body));
      if (body.stream && format.events) send(200, "text/event-stream", stream(format, body, answer));
      else send(200, "application/json", JSON.stringify(answer));
    } catch (thrown) {
      const { status, message, code, isInStream } =
        thrown instanceof ModelError ? thrown : new ModelError(500, String(thrown), "script_failed");
      const error = { message, type: "api_error", param: null, code };
      const event = JSON.stringify({ ...error, type: "error", sequence_number: 0, error });
      if (isInStream) send(200, "text/event-stream", `event: error\ndata: ${event}\n\n`);
      else send(status, "application/json", JSON.stringify({ type: "error", error }));
    }
  }

  #list(): object {
    const data = Array.from(this.#fakes.keys(), (id) => ({ id, object: "model", created: 0, owned_by: "quorla" }));
    return { object: "list", data };
  }

  /** Finds or starts the step of a job's request (R150). */
  #step(job: JobRecord, asked: { route: string; format: Format; body: ModelRequest }, said: ModelStep): JobRecord {
    const { route, format, body } = asked;
    const { slots, fence, failedAttempts, recording } = job;
    const compared = (it: object) => modelIdentity(route, it, said.is_turn);
    const name = `model/${body.model}/${sha256(JSON.stringify([route, compared(body), said.scope ?? ""])).slice(0, 16)}`;
    const count = this.#counts.get(`${fence} ${name}`) ?? 0;
    this.#counts.set(`${fence} ${name}`, count + 1);
    const identity = { body: JSON.stringify(modelIdentity(route, body)) };
    const known = slots.find((slot) => slot.count === count && slot.job.name === name);
    const isEarlier = known?.job.parent !== job || known.failedAttempts !== failedAttempts;
    if (known && !known.isVoid && !(isEarlier && known.job.outcome === "failed" && !isKept(known, job))) {
      known.fence = fence;
      if (known.identity.body !== identity.body) job.shown.has_reused_turns = true;
      return known.job;
    }
    const step = new JobRecord({ name }, this.node?.now ?? 0, job);
    const answer = async () => recording?.model(body, compared) ?? this.#ask(route, format, body);
    step.stepsAtFailure = known?.job.stepsAtFailure;
    step.answer = answer();
    step.answer.then(
      () => this.node?.endRequest(step, true),
      () => this.node?.endRequest(step, false),
    );
    const { fingerprint } = said;
    const orderLength = job.order.length;
    const slot = { job: step, count, identity, fingerprint, fence, failedAttempts, orderLength, isKept: known?.isKept };
    slots[known ? slots.indexOf(known) : slots.length] = slot;
    return step;
  }

  async #ask(route: string, format: Format, body: ModelRequest): Promise<object> {
    const fake = this.#fakes.get(body.model);
    const name = JSON.stringify(body.model);
    if (!fake)
      throw new ModelError(404, `there is no model ${name}: use cluster.model(${name}, ...)`, "model_not_found");
    return format.answer(body, COUNTS_OF_TOKENS.includes(route) ? null : await fake.next(body));
  }
}
