// What differs between browsers and Node. These are the values for browsers; index.ts replaces them.

import { Refused } from "./errors.js";
import type { Entry } from "./files/listing.js";
import type { EntrySource, Store } from "./files/store.js";

export interface Access {
  headers: Record<string, string>;
  ca?: string;
}
export interface Sending extends Access {
  method: string;
  body?: string | Uint8Array;
  signal: AbortSignal;
}
export interface Answer {
  status: number;
  body: AsyncIterable<Uint8Array>;
}
export interface Exchange {
  method: string;
  path: string;
  body?: string;
  key?: string;
  traceparent?: string;
  within: number;
  signal?: AbortSignal;
}
export interface Channel {
  /** False if plain requests must be sent instead. */
  readonly opened: Promise<boolean>;
  /** Whether the next request should open a new channel. */
  readonly isSpent: boolean;
  ask(request: Exchange): Promise<unknown>;
  close(): void;
}

export interface Platform {
  env: Record<string, string | undefined>;
  send(url: string, request: Sending): Promise<Answer>;
  channel?(node: string, access: Access): Channel;
  /** The span of the function that is running. Empty if that has none, and undefined outside of a function. */
  traceparentOfCall?(): string | undefined;
  currentContext?(): Readonly<Record<string, string>>;
  findDev?(): [url: string, token: string] | undefined;
  readLogin?(profile: string): [url: string, token: string, caCert?: string] | undefined;
  readText(path: string): string;
  exists(path: string): boolean;
  /** Lists a directory, or one file under its name. */
  scan(path: string | URL, ignore: boolean): Promise<EntrySource[] | EntrySource>;
  /** Writes entries into a directory, or one entry to a path. */
  write(store: Store, digest: string, entries: Entry[] | Entry, path: string): Promise<void>;
}

function noDisk(): never {
  throw new Refused("local paths need Node: pass the content instead", "unsupported");
}

async function* chunks(response: Response): AsyncGenerator<Uint8Array> {
  const reader = response.body?.getReader();
  for (let part = await reader?.read(); part?.value; part = await reader?.read()) yield part.value;
}

export const platform: Platform = {
  env: {},
  async send(url, { method, headers, body, signal }) {
    const response = await fetch(url, { method, headers, body: body as BodyInit, signal, redirect: "manual" }).catch(
      (error) => {
        // A browser does not tell a page why a request has failed.
        throw new Error(`${error.message}. If the node runs, check that http.origins lists the origin of this page`);
      },
    );
    return { status: response.status, body: chunks(response) };
  },
  readText: noDisk,
  exists: () => false,
  scan: noDisk,
  write: noDisk,
};
