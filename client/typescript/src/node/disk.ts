// Reads local files for uploads, and writes downloads.

import type { Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { invalid, log, Refused } from "../errors.js";
import {
  bare,
  checkSize,
  type Entry,
  hashOrHole,
  PIECE_BYTES_MAX,
  parents,
  pathText,
  piecesOf,
} from "../files/listing.js";
import type { EntrySource, Store } from "../files/store.js";
import { randomHex } from "../wire.js";
import { isSkipped, type Rules, rulesAbove, rulesIn } from "./rules.js";

const SKIPPED_NAMED_MAX = 5;

export async function scan(named: string | URL, ignore: boolean): Promise<EntrySource[] | EntrySource> {
  // The user has named this path, so a link to it is followed.
  const root = await fs.realpath(named);
  const top = await fs.stat(root);
  if (!top.isDirectory()) return originOf(root, basename(named instanceof URL ? fileURLToPath(named) : named), top);
  const found = new Map<string, Stats>();
  const skipped: string[] = [];
  let bytes = 0;
  const walk = async (prefix: string, above: Rules | undefined): Promise<void> => {
    const rules = above && rulesIn(join(root, prefix), above);
    for (const name of await fs.readdir(join(root, prefix), "buffer")) {
      const path = prefix + pathText(name);
      const status = await fs.lstat(join(root, path));
      if (rules && isSkipped(rules, join(root, path), status.isDirectory())) {
        skipped.push(path);
        continue;
      }
      const before = found.size;
      if (status.isDirectory()) await walk(`${path}/`, rules);
      else bytes += status.size;
      if (found.size === before) found.set(path, status);
      checkSize(found.size, bytes);
    }
  };
  await walk("", ignore ? rulesAbove(root) : undefined);
  const more = skipped.splice(SKIPPED_NAMED_MAX).length;
  if (skipped.length)
    log.warn(`the upload of ${root} skips ${JSON.stringify(skipped)}${more ? ` and ${more} more` : ""}`);
  const origins = [];
  for (const [path, status] of found) origins.push(await originOf(join(root, path), path, status));
  return origins;
}

async function originOf(local: string, path: string, status: Stats): Promise<EntrySource> {
  const read = ({ offset }: { offset: number }) => readPiece(local, status, offset);
  if (status.isDirectory()) return { entry: bare("d", path), read };
  if (status.isSymbolicLink())
    return { entry: { ...bare("l", path), target: pathText(await fs.readlink(local, "buffer")) }, read };
  if (!status.isFile()) throw invalid(`"${local}" is no file, directory or link; leave it out`);
  checkSize(1, status.size);
  const entry = { ...bare(status.mode & 0o100 ? "x" : "f", path), size: status.size };
  for (let offset = 0; offset < entry.size; offset += PIECE_BYTES_MAX)
    entry.hashes.push(await hashOrHole(await read({ offset })));
  return { entry, read, timeUs: Math.round(status.mtimeMs * 1000) };
}

async function readPiece(local: string, before: Stats, position: number): Promise<Uint8Array> {
  const file = await fs.open(local, fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
  try {
    const buffer = new Uint8Array(Math.min(PIECE_BYTES_MAX, before.size - position));
    const { bytesRead } = await file.read({ buffer, position });
    const after = await file.stat();
    if (bytesRead === buffer.length && after.size === before.size && after.ctimeMs === before.ctimeMs) return buffer;
    throw new Refused(`"${local}" changed while it was being read`, "file_changed", {
      hint: "Try again when nothing writes to it, or leave it out.",
    });
  } finally {
    await file.close();
  }
}

export async function write(store: Store, digest: string, entries: Entry[] | Entry, root: string): Promise<void> {
  if (!Array.isArray(entries)) {
    const isDirectory = root.endsWith("/") || (await fs.stat(root).catch(() => undefined))?.isDirectory();
    const target = isDirectory ? join(root, basename(entries.path)) : root;
    return write(store, digest, [{ ...entries, path: basename(target) }], dirname(target));
  }
  const unfit = process.platform === "win32" && entries.find(({ path }) => /[\\:]/.test(path));
  if (unfit) throw invalid(`Windows can't have the path "${unfit.path}"`);
  await fs.mkdir(root, { recursive: true });
  await checkNames(entries, root);
  // All directories come first. So no link of the set can replace one, even where names ignore case.
  for (const directory of new Set(entries.flatMap(({ path, kind }) => parents(kind === "d" ? `${path}/` : path)))) {
    const local = join(root, directory);
    await fs.mkdir(local).catch(async (error) => {
      if (error.code !== "EEXIST") throw error;
      if (!(await fs.lstat(local)).isDirectory())
        throw invalid(`"${local}" is a link or a file where a directory is needed; links are not followed`);
    });
  }
  const arriving = store.pieces(digest, entries.flatMap(piecesOf));
  for (const entry of entries) if (entry.kind !== "d") await replace(join(root, entry.path), entry, arriving);
}

/** Refuses paths of which one would replace another, as `README` and `readme` do on the usual disks of macOS. */
async function checkNames(entries: Entry[], root: string): Promise<void> {
  const seen = new Map<string, string>();
  for (const path of new Set(entries.flatMap((entry) => parents(`${entry.path}/`)))) {
    const folded = join(dirname(path), basename(path).normalize("NFD").toLowerCase().toUpperCase());
    const first = seen.get(folded);
    if (first === undefined) {
      seen.set(folded, path);
      continue;
    }
    const empty = await fs.mkdtemp(join(root, ".quorla-"));
    try {
      await fs.mkdir(join(empty, basename(first)));
      if (await fs.lstat(join(empty, basename(path))).catch(() => undefined))
        throw invalid(
          `"${first}" and "${path}" differ only in case or in Unicode form, and are the same name on this disk; ` +
            "get them one by one, under other names",
        );
    } finally {
      await fs.rm(empty, { recursive: true });
    }
  }
}

/** Replaces a file atomically, so that the path never has an incomplete file. */
async function replace(local: string, entry: Entry, arriving: AsyncGenerator<Uint8Array>): Promise<void> {
  const temporary = join(dirname(local), `.quorla-${randomHex(8)}.part`);
  try {
    if (entry.target) await fs.symlink(entry.target, temporary);
    else {
      const file = await fs.open(temporary, "wx", entry.attributes?.mode ?? (entry.kind === "x" ? 0o755 : 0o644));
      try {
        for (const { offset, size } of piecesOf(entry)) {
          const content: Uint8Array = (await arriving.next()).value;
          for (let done = 0; done < size;)
            done += (await file.write(content, done, size - done, offset + done)).bytesWritten;
        }
        await file.truncate(entry.size);
        const modified = entry.attributes && Math.max(0, entry.attributes.modifiedSeconds);
        if (modified !== undefined) await file.utimes(modified, modified);
      } finally {
        await file.close();
      }
    }
    await fs.rename(temporary, local);
  } catch (error) {
    await fs.rm(temporary, { force: true });
    throw error;
  }
}
