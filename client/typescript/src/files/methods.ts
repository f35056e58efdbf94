// The methods about files that clients and jobs have.

import type { Abortable } from "../link.js";
import { platform } from "../platform.js";
import type { FileSet, NamedFiles, NamedFilesPage } from "../types.js";
import { concat, query, randomHex, route, toBytes } from "../wire.js";
import { bare, type Entry, parsePath } from "./listing.js";
import { File, Files, fileOf } from "./references.js";
import { type EntrySource, inMemory, type Store } from "./store.js";

/** What a path of a new set gets: text, bytes, a local file or directory as a `file:` URL, or stored files. */
export type Content = string | Uint8Array | Blob | URL | File | Files;
/** A local directory or file, stored files, or content by paths. */
export type Source = string | URL | File | Files | Record<string, Content>;
export interface FilesVersion {
  version: number;
  files: Files;
  changedMs: number;
  by: string;
}
export interface PutOptions extends Abortable {
  /** The set becomes the newest version of this name. */
  name?: string;
  /** False also sends `.git`, `.env*`, credentials, and what git or `.quorlaignore` excludes. */
  ignore?: boolean;
}

export class FileMethods {
  constructor(protected readonly store: Store) {}

  /** Uploads a directory, or an object of paths and their content. Only what the cluster lacks is sent. */
  putFiles(source: Source, { name, ignore = true, signal }: PutOptions = {}): Promise<Files> {
    const store = this.store.until(signal);
    return store.during(async () => {
      const set = await store.upload([await originsOf(store, source, ignore)].flat());
      if (name !== undefined) await store.ask("PUT", route("file-names", name), { set }, randomHex(16));
      return new Files(this.store, set);
    });
  }

  /** Uploads a local file; or `content`, as a file with this path. */
  putFile(path: string, content?: string | Uint8Array | Blob, { signal }: Abortable = {}): Promise<File> {
    return this.store.during(async () => {
      const given = typeof content === "string" ? toBytes(content) : content;
      const origin = await (given ? inMemory(parsePath(path), given) : platform.scan(path, true));
      if (Array.isArray(origin)) throw new TypeError(`"${path}" is a directory: upload it with putFiles`);
      return fileOf(this.store, await this.store.until(signal).upload([origin]), origin.entry);
    });
  }

  /**
   * Looks up `NAME`, `NAME@VERSION`, a digest, or `job:ID` for what a job has saved. Nothing is downloaded. Throws if that
   * job, or a task of that array, has not succeeded, unless `partial` is set.
   */
  async getFiles(reference: string, { partial }: { partial?: boolean } = {}): Promise<Files> {
    const path = `${route("files", reference)}${partial ? query({ partial }) : ""}`;
    const { digest } = await this.store.ask<FileSet>("GET", path);
    return new Files(this.store, digest);
  }

  /** All named sets, in their newest versions. */
  async filesNames(): Promise<Map<string, Files>> {
    const names = new Map<string, Files>();
    let page: NamedFilesPage | undefined;
    do {
      page = await this.store.ask<NamedFilesPage>("GET", `/v1/file-names${query({ after: page?.next })}`);
      for (const named of page.names) names.set(named.name, (this.#versions(named)[0] as FilesVersion).files);
    } while (page.next);
    return names;
  }

  /** Newest first. */
  async filesVersions(name: string): Promise<FilesVersion[]> {
    return this.#versions(await this.store.ask("GET", route("file-names", name)));
  }

  /** Adds a version with the content of an earlier one, by default of the one before the newest. */
  async rollBackFiles(name: string, version?: number): Promise<FilesVersion> {
    const path = `${route("file-names", name)}/rollback`;
    return this.#versions(await this.store.ask("POST", path, { version }, randomHex(16)))[0] as FilesVersion;
  }

  /** Removes a name with all versions. Their sets expire when no job needs them. */
  async removeFilesName(name: string): Promise<void> {
    await this.store.ask("DELETE", route("file-names", name), undefined, randomHex(16));
  }

  #versions({ versions }: NamedFiles): FilesVersion[] {
    return versions.map(({ version, digest, changed_ms, by }) => ({
      version,
      files: new Files(this.store, digest),
      changedMs: changed_ms,
      by,
    }));
  }
}

/** The entries of a directory, or one file under its name. */
export async function originsOf(store: Store, source: Source, ignore = true): Promise<EntrySource[] | EntrySource> {
  const stored = (digest: string, entry: Entry): EntrySource => ({
    entry,
    read: async (piece) => concat(await Array.fromAsync(store.pieces(digest, [piece]))),
  });
  if (typeof source === "string" || source instanceof URL) return platform.scan(source, ignore);
  if (source instanceof File)
    return stored(source.digest, { ...(await store.entry(source.digest, source.path)), path: source.name });
  if (source instanceof Files) {
    const times = await store.times(source.digest);
    return Array.from((await store.listing(source.digest)).entries.values(), (entry) => ({
      ...stored(source.digest, entry),
      timeUs: entry.attributes ? Math.round(entry.attributes.modifiedSeconds * 1e6) : times.get(entry.path),
    }));
  }
  if (Object.prototype.toString.call(source) !== "[object Object]")
    throw new TypeError(`files are a path, a File, Files, or an object of paths and their content, not ${source}`);
  const all: (EntrySource | EntrySource[])[] = [];
  for (const [written, given] of Object.entries(source)) {
    const path = parsePath(written);
    const content = typeof given === "string" ? toBytes(given) : given;
    if (content instanceof Uint8Array || content instanceof Blob) all.push(await inMemory(path, content));
    else if ([URL, File, Files].some((kind) => content instanceof kind))
      all.push(moved(await originsOf(store, content, ignore), path));
    else throw new TypeError(`the content of "${path}" must be text, bytes, a Blob, a URL, a File or Files`);
  }
  return all.flat();
}

function moved(origin: EntrySource[] | EntrySource, path: string): EntrySource[] {
  if (!Array.isArray(origin)) return [{ ...origin, entry: { ...origin.entry, path } }];
  if (!path) return origin;
  if (!origin.length) return [{ entry: bare("d", path), read: async () => new Uint8Array() }];
  return origin.flatMap((one) => moved(one, `${path}/${one.entry.path}`));
}
