// The events that a function publishes. Readers get each once, also after a retry of the job (R152).

import { type EventKey, keyText } from "../administration.js";
import { Refused } from "../errors.js";
import type { EventPublished } from "../types.js";
import { encode } from "../values.js";
import { parseValue, stringify } from "../wire.js";
import { questionName } from "./names.js";
import { digest } from "./replay.js";
import { whole } from "./results.js";
import type { Runner } from "./runner.js";
import { scope } from "./scope.js";
import { localInput, PUBLISH } from "./step.js";

export interface PublishOptions {
  key?: EventKey;
  /** As for `client.publish`. */
  partial?: boolean;
}

/** Those of one attempt. Each is a step, unless it is part of one, or its job can't have one. */
export class Publications {
  #counts = new Map<string, number>();
  #hasSteps = true;

  constructor(private runner: Runner) {}

  publish(event: string, value: unknown, { key, partial }: PublishOptions): Promise<EventPublished> {
    const { runner } = this;
    const { call, replay } = runner;
    const text = encode(value, "value");
    const mark = digest([event, text, ...(key === undefined ? [] : [keyText(key)])]);
    const send = (idempotencyKey: string) =>
      runner.client.publish(event, value, { key, partial, fromJob: call.job, idempotencyKey });
    const name = questionName(PUBLISH + event);
    const { enclosing, voided } = scope.getStore() ?? {};
    if (enclosing || replay.isOld || !this.#hasSteps || runner.exported?.every((step) => step.name !== name)) {
      const series = replay.isOld
        ? `${call.job}-${mark}`
        : `${runner.firstJob}-${digest([mark, enclosing ?? "", voided])}`;
      const count = this.#counts.get(series) ?? 0;
      this.#counts.set(series, count + 1);
      return runner.effect(() => send(`${series}-${count}`));
    }
    const input = localInput(stringify({ key: keyText(key), value: parseValue(text) }));
    return runner.step(name, { name, input }, async (step) => {
      let published: EventPublished | undefined;
      const work = async () => {
        const again = scope.getStore()?.voided;
        published = await send(`${runner.firstJob}-${mark}-${step.count}${again ? `-${again}` : ""}`);
        return published;
      };
      try {
        return parseValue(whole(await runner.local(step, work)));
      } catch (error) {
        if (!(error instanceof Refused && published)) throw error;
        this.#hasSteps = false;
        return published;
      }
    });
  }
}
