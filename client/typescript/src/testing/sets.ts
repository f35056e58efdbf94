// File sets in memory, behind the routes of a node. Nothing expires.

import { Refused } from "../errors.js";
import { hashOf } from "../files/listing.js";
import type { JobFiles } from "../types.js";
import { concat } from "../wire.js";
import { unsupported } from "./record.js";

interface FilesRequestBody {
  digest: string;
  pieces: string[];
  path: string;
  set: string;
  version?: number;
}

export class Sets {
  #pieces = new Map<string, Uint8Array>();
  #lists = new Map<string, Uint8Array>();
  #times = new Map<string, Uint8Array>();
  #names = new Map<string, string[]>();

  /** Answers a request of a `Store`. */
  async ask(method: string, [noun, name = "", verb]: string[], body: unknown): Promise<unknown> {
    if (verb === "times") {
      if (body instanceof Uint8Array) this.#times.set(this.#digest(name), body);
      return this.#times.get(this.#digest(name)) ?? new Uint8Array();
    }
    if (body instanceof Uint8Array) return this.#receive(body, method === "PUT");
    if (noun === "file-pieces") return this.#upload(name, body as FilesRequestBody);
    return noun === "files"
      ? this.#read(this.#digest(name), verb, body as FilesRequestBody)
      : this.#name(method, name, body as FilesRequestBody);
  }

  /** A set of a job, with the digest that its name has now. */
  pinned(layer: JobFiles): JobFiles {
    return { ...layer, set: this.#digest(layer.set) };
  }

  async #receive(body: Uint8Array, isOnePiece: boolean): Promise<Uint8Array> {
    if (isOnePiece) this.#pieces.set(await hashOf(body), body);
    for (let rest = Buffer.from(body); !isOnePiece && rest.length;) {
      const end = 4 + rest.readUInt32LE();
      const piece = rest.subarray(4, end);
      this.#pieces.set(await hashOf(piece), piece);
      rest = rest.subarray(end);
    }
    return new Uint8Array();
  }

  async #upload(verb: string, asked: FilesRequestBody): Promise<object> {
    if (verb === "offer") return { set: this.#lists.has(asked.digest) ? asked : null };
    if (verb === "missing") return { pieces: asked.pieces.filter((piece) => !this.#pieces.has(piece)) };
    const encoded = this.#joined(asked.pieces);
    const digest = await hashOf(encoded);
    this.#lists.set(digest, encoded);
    return { set: { digest } };
  }

  #read(digest: string, verb: string | undefined, asked: FilesRequestBody): unknown {
    if (verb === "list") return this.#lists.get(digest);
    if (verb === "pieces") return this.#joined(asked.pieces);
    return verb === "url" ? { url: `https://quorla.invalid/${digest}/${asked.path}` } : { digest };
  }

  #name(method: string, name: string, asked?: FilesRequestBody): object {
    if (!name) return { names: [...this.#names.keys()].sort().map((one) => this.#name("GET", one)) };
    const digests = this.#names.get(name) ?? [];
    if (method === "PUT" && asked && digests.at(-1) !== asked.set) this.#names.set(name, [...digests, asked.set]);
    this.#digest(name);
    if (method === "POST") digests.push(this.#digest(`${name}@${asked?.version ?? digests.length - 1}`));
    const versions = this.#names
      .get(name)
      ?.map((digest, at) => ({ version: at + 1, digest, changed_ms: 0, by: "test" }));
    if (method === "DELETE") this.#names.delete(name);
    return { name, versions: versions?.reverse() };
  }

  #joined(hashes: string[]): Uint8Array {
    return concat(hashes.flatMap((hash) => this.#pieces.get(hash) ?? []));
  }

  #digest(reference: string): string {
    if (reference.startsWith("job:")) throw unsupported("look up files by their job");
    const [name = "", version] = reference.split("@");
    const digests = this.#names.get(name) ?? [];
    const digest = digests[Number(version ?? digests.length) - 1] ?? reference;
    if (!this.#lists.has(digest)) throw new Refused(`there is no file set ${reference}`, "not_found");
    return digest;
  }
}
