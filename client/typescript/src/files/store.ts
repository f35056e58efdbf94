// Sends and receives the pieces of file sets. Each is verified, and only a few are in memory at a time.

import { NotNow, Refused } from "../errors.js";
import type { Link } from "../link.js";
import { sleep } from "../time.js";
import type { FilesUpload, PieceHashes } from "../types.js";
import { concat } from "../wire.js";
import {
  bare,
  type Entry,
  hashOf,
  hashOrHole,
  Listing,
  littleEndian,
  PIECE_BYTES_MAX,
  type Piece,
  parsePath,
  piecesOf,
  SET_LIST_BYTES_MAX,
} from "./listing.js";
import { decodeTimes, encodeTimes, type Times } from "./times.js";

const PIECES_ASKED_MAX = 8192;
const PIECES_BYTES_MAX = 2 << 20;
/** Of a request about files. nginx refuses a larger one by default. */
const BODY_BYTES_MAX = 1 << 20;
/** Before each piece in a request with several. */
const LENGTH_BYTES = 4;
const REQUESTS_IN_FLIGHT = 4;
const LISTS_REMEMBERED_MAX = 4;
/** How often one piece is sent. It is sent again if another node answers the commit. */
const ROUNDS_MAX = 8;
const COMMIT_PAUSE_MS = 50;
const ANSWER_WITHIN_MS = 60_000;

/** An entry of a new set, and where its content is. */
export interface EntrySource {
  entry: Entry;
  read(piece: Piece): Promise<Uint8Array>;
  /** When the file was modified, if that is known. */
  timeUs?: number;
}
type Placed = Piece & { origin: EntrySource };
/** Tells a function's job that a transfer is under way, so that it does not begin to wait. */
export type During = <T>(work: () => Promise<T>) => Promise<T>;

const lists = new WeakMap<Link, Map<string, Promise<Listing>>>();

export class Store {
  constructor(
    readonly link: Link,
    readonly during: During = (work) => work(),
    readonly signal?: AbortSignal,
  ) {}

  until(signal?: AbortSignal): Store {
    return signal ? new Store(this.link, this.during, signal) : this;
  }

  ask<T>(method: string, path: string, body?: unknown, key?: string): Promise<T> {
    return this.during(() =>
      this.link.ask<T>(method, path, body, { key, within: ANSWER_WITHIN_MS, signal: this.signal }),
    );
  }

  listing(digest: string): Promise<Listing> {
    const recent = lists.get(this.link) ?? new Map<string, Promise<Listing>>();
    const listing = recent.get(digest) ?? this.#list(digest);
    lists.set(this.link, recent.set(digest, listing));
    listing.catch(() => recent.delete(digest));
    for (const old of [...recent.keys()].slice(0, -LISTS_REMEMBERED_MAX)) recent.delete(old);
    return listing;
  }

  async entry(digest: string, path: string): Promise<Entry> {
    const entry = (await this.listing(digest)).file(parsePath(path));
    if (entry) return entry;
    throw new Refused(`read the file "${path}": the set has no such file`, "not_found", {
      hint: `See its files: quorla file list ${digest}`,
    });
  }

  /** An answer may have only the first of the requested pieces. */
  async *pieces(digest: string, wanted: Piece[]): AsyncGenerator<Uint8Array> {
    for (const batch of batches(wanted)) {
      let rest: Uint8Array = new Uint8Array();
      for (const [at, piece] of batch.entries()) {
        if (!rest.length) {
          const pieces = batch.slice(at).map(({ hash }) => hash);
          rest = await this.link.bytes("POST", `/v1/files/${digest}/pieces`, { pieces }, { signal: this.signal });
        }
        const content = rest.subarray(0, piece.size);
        rest = rest.subarray(piece.size);
        if ((await hashOf(content)) !== piece.hash) throw damaged(digest);
        yield content;
      }
    }
  }

  /** Sends what the cluster lacks, and returns the digest when the set is durable. */
  async upload(origins: EntrySource[]): Promise<string> {
    const listing = new Listing(origins.map(({ entry }) => entry)).checkLinks();
    const digest = await this.#store(listing.encode(), origins);
    const known = origins.flatMap(({ entry, timeUs }) => (timeUs === undefined ? [] : [[entry.path, timeUs] as const]));
    const times = encodeTimes(listing, new Map(known));
    if (times) await this.link.bytes("PUT", `/v1/files/${digest}/times`, times, { signal: this.signal });
    return digest;
  }

  /** The times of a set's files, as far as it has any. */
  async times(digest: string): Promise<Times> {
    const encoded = await this.link.bytes("GET", `/v1/files/${digest}/times`, undefined, { signal: this.signal });
    return decodeTimes(await this.listing(digest), encoded);
  }

  async #store(encoded: Uint8Array, origins: EntrySource[]): Promise<string> {
    const digest = await hashOf(encoded);
    const placed = (origin: EntrySource) =>
      piecesOf(origin.entry).map((piece) => [piece.hash, { ...piece, origin }] as const);
    const places = new Map<string, Placed>(origins.flatMap(placed));
    const bytes = [...places.values()].reduce((sum, piece) => sum + piece.size, 0);
    if ((await this.ask<FilesUpload>("POST", "/v1/file-pieces/offer", { digest, bytes })).set) return digest;
    const list = await inMemory("", encoded, hashOf);
    for (const [hash, piece] of placed(list)) places.set(hash, piece);
    const send = (hashes: string[]) => this.#send(hashes.flatMap((hash) => places.get(hash) ?? []));
    for (const unasked = [...places.keys()]; unasked.length;) {
      const pieces = unasked.splice(0, PIECES_ASKED_MAX);
      await send((await this.ask<PieceHashes>("POST", "/v1/file-pieces/missing", { pieces })).pieces);
    }
    const rounds: Record<string, number> = {};
    while (true) {
      const { set, missing } = await this.ask<FilesUpload>("POST", "/v1/file-pieces/commit", {
        pieces: list.entry.hashes,
      });
      if (set) return digest;
      for (const hash of missing) {
        rounds[hash] = (rounds[hash] ?? 0) + 1;
        if (rounds[hash] === ROUNDS_MAX)
          throw new NotNow(`upload files: pieces were still missing after ${ROUNDS_MAX} rounds`, "unavailable");
      }
      await send(missing);
      await sleep(COMMIT_PAUSE_MS);
    }
  }

  async #send(pieces: Placed[]): Promise<void> {
    const shared = batches(pieces, BODY_BYTES_MAX - LENGTH_BYTES * PIECES_ASKED_MAX);
    const sender = async () => {
      for (const batch of shared) {
        const parts = [];
        for (const piece of batch) parts.push(littleEndian(piece.size, LENGTH_BYTES), await piece.origin.read(piece));
        await this.#put(concat(parts));
      }
    };
    await Promise.all(Array.from({ length: REQUESTS_IN_FLIGHT }, sender));
  }

  async #put(pieces: Uint8Array): Promise<void> {
    const send = (method: string, body: Uint8Array) =>
      this.link.bytes(method, "/v1/file-pieces", body, { signal: this.signal });
    await (pieces.length <= BODY_BYTES_MAX ? send("POST", pieces) : send("PUT", pieces.subarray(LENGTH_BYTES)));
  }

  async #list(digest: string): Promise<Listing> {
    let encoded: Uint8Array = new Uint8Array();
    do {
      const part = await this.link.bytes("GET", `/v1/files/${digest}/list?offset=${encoded.length}`);
      encoded = concat([encoded, part]);
      if (!part.length || encoded.length > SET_LIST_BYTES_MAX) throw damaged(digest);
    } while ((await hashOf(encoded)) !== digest);
    return Listing.decode(encoded);
  }
}

export async function inMemory(path: string, content: Uint8Array | Blob, hash = hashOrHole): Promise<EntrySource> {
  const entry = { ...bare("f", path), size: content instanceof Blob ? content.size : content.length };
  const read = async ({ offset }: { offset: number }) => {
    const part = content.slice(offset, offset + PIECE_BYTES_MAX);
    return part instanceof Blob ? new Uint8Array(await part.arrayBuffer()) : part;
  };
  for (let offset = 0; offset < entry.size; offset += PIECE_BYTES_MAX)
    entry.hashes.push(await hash(await read({ offset })));
  return { entry, read };
}

function* batches<P extends Piece>(pieces: P[], bytesMax = PIECES_BYTES_MAX): Generator<P[]> {
  const batch: P[] = [];
  let size = 0;
  for (const piece of pieces) {
    if (batch.length && (size + piece.size > bytesMax || batch.length === PIECES_ASKED_MAX)) {
      yield batch.splice(0);
      size = 0;
    }
    batch.push(piece);
    size += piece.size;
  }
  if (batch.length) yield batch;
}

function damaged(digest: string): NotNow {
  return new NotNow(`download the file set ${digest}: what arrived does not match its hash`, "unavailable");
}
