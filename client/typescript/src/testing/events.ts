// The published events of the cluster in memory, which steps wait for (R102).

import { invalid, Refused } from "../errors.js";
import type * as api from "../types.js";
import { exceeds } from "../wire.js";
import type { JobRecord } from "./record.js";

const KEPT_MS = 7 * 24 * 3_600_000;
const EVENT_BYTES_MAX = 64 * 1024;
const KEY_BYTES_MAX = 256;
const NAME = /^(?!quorla\.)[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/** The number of an event is its place in the list, from 1. */
export class KeptEvents {
  #events: { topic: api.EventTopic; value: string; at: number }[] = [];

  publish(topic: api.EventTopic, value: string, now: number, live: Iterable<JobRecord>): api.EventPublished {
    checkTopic(topic);
    if (exceeds(value, EVENT_BYTES_MAX))
      throw new Refused(`publish an event: it may have at most ${EVENT_BYTES_MAX} bytes`, "limit_exceeded");
    const number = this.#events.push({ topic, value, at: now });
    const waiting = [...live].filter((step) => awaits(step, topic)).length;
    return { runs: [], paused: [], left_out: [], over_quota: [], number, waiting, leaves_steps_out: false };
  }

  /** The value of the oldest event for this step that its job has not got yet. */
  take(step: JobRecord, now: number): string | undefined {
    const job = step.parent;
    if (!step.question?.event || !job || job.outcome) return undefined;
    const place = this.#events.findIndex(
      ({ topic, at }, place) => awaits(step, topic) && !job.received.has(place + 1) && now <= at + KEPT_MS,
    );
    if (place < 0) return undefined;
    step.eventNumber = place + 1;
    step.receipt = { at_ms: this.#events[place]?.at ?? now, number: step.eventNumber };
    job.received.add(step.eventNumber);
    return this.#events[place]?.value;
  }
}

/** Lets a later step get the event of one whose result is not used. */
export function giveBack(step: JobRecord): void {
  if (step.eventNumber) step.parent?.received.delete(step.eventNumber);
  step.eventNumber = undefined;
}

export function checkTopic({ name, key }: api.EventTopic): void {
  if (!NAME.test(name)) throw invalid(`"${name}" can't be the name of an event`);
  if (key != null && (key === "" || exceeds(key, KEY_BYTES_MAX) || /\p{Cc}/u.test(key)))
    throw invalid(`the key of the event ${name} is invalid`);
}

function awaits({ question, outcome }: JobRecord, topic: api.EventTopic): boolean {
  return !outcome && question?.event?.name === topic.name && (question.event.key ?? null) === (topic.key ?? null);
}
