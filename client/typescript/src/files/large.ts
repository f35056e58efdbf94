// The file sets of jobs: those that they start in, those in inputs, and values too large for the ledger.

import { log, Refused } from "../errors.js";
import { platform } from "../platform.js";
import type { Call, CallEnd, FilesFrom, JobFiles, JobRequest, JobView, Payload } from "../types.js";
import { InvalidValue } from "../values.js";
import { exceeds, RESULT_BYTES_MAX, toBytes, toText } from "../wire.js";
import { decodeEntries, type Entry, parents } from "./listing.js";
import { FileMethods, originsOf } from "./methods.js";
import { File, Files, fileOf, setsIn } from "./references.js";
import { type EntrySource, inMemory, type Store } from "./store.js";

const STDIN_BYTES_MAX = 1 << 20;
/** Of a result and a state as JSON strings. With the rest of their request, they pass nginx's default limit of 1 MiB. */
const ESCAPED_BYTES_MAX = 896 << 10;
const SETS_REFERRED_MAX = 256;
/** A `File` that has come from `Files.file`. */
const FILE_BY_PATH = /\{"\$files":"[0-9a-f]{64}","path":"(?:[^"\\]|\\.)*"}/g;

type OneSet = string | URL | File | Files;
type Layer = OneSet | Record<string, OneSet> | PartialFiles;
/** The files of a job, `job:ID`, also if it does not succeed. */
type PartialFiles = JobFiles & { partial: true };
/** A local path, the name of a set or stored files; an object of these by subdirectory; or a list of both. */
export type GivenFiles = Layer | Layer[];
/** A job whose files are not uploaded yet. */
export type NewJob = Omit<JobRequest, "files"> & { files?: GivenFiles };

/** Uploads what a job needs, and returns it as the cluster reads it. */
export async function attached(store: Store, { files, ...rest }: NewJob): Promise<JobRequest> {
  const job: JobRequest = rest;
  for (const layer of [files ?? []].flat()) {
    job.files ??= [];
    if (typeof layer === "string" || layer instanceof URL || layer instanceof File || layer instanceof Files)
      job.files.push({ set: await reference(store, layer) });
    else if (isPartial(layer)) job.files.push(layer);
    else for (const [under, one] of Object.entries(layer)) job.files.push({ set: await reference(store, one), under });
  }
  const sets = job.function && typeof job.stdin === "string" ? setsIn(job.stdin) : [];
  if (sets.length) {
    job.input_sets = sets;
    job.stdin = await withContents(store, job.stdin as string);
  }
  const large = await storeInput(store, job.stdin ?? "");
  return large ? { ...job, large_input: large, stdin: undefined } : job;
}

function isPartial(layer: Record<string, OneSet> | PartialFiles): layer is PartialFiles {
  return layer.partial === true;
}

/** R72: a `File` counts for the cache by its content. A missing one is reported when it is read. */
async function withContents(store: Store, input: string): Promise<string> {
  const complete = new Map<string, string>();
  for (const reference of new Set(input.match(FILE_BY_PATH))) {
    const { $files, path } = JSON.parse(reference);
    const entry = (await store.during(() => store.listing($files))).file(path);
    if (entry) complete.set(reference, JSON.stringify(await fileOf(store, $files, entry)));
  }
  return input.replace(FILE_BY_PATH, (reference) => complete.get(reference) ?? reference);
}

/** As for `--files`, a word that is both a local path and a name means the path. */
async function reference(store: Store, source: OneSet): Promise<string> {
  if (source instanceof Files) return source.digest;
  if (typeof source === "string" && (source.startsWith("set:") || !(source.includes("/") || platform.exists(source))))
    return source.replace(/^set:/, "");
  return (await new FileMethods(store).putFiles(source)).digest;
}

/** Uploads an input if it is large. */
export async function storeInput(store: Store, input: Payload): Promise<string | undefined> {
  return exceeds(input, STDIN_BYTES_MAX) ? store.upload([await inMemory("input", toBytes(input))]) : undefined;
}

/** The bytes that the ledger takes of a call: for result and state together, and for its result. */
export function valueLimits({ value_limits }: Call) {
  return value_limits ?? { total_bytes_max: RESULT_BYTES_MAX, result_bytes_max: RESULT_BYTES_MAX };
}

function isLarge(result: string, room: number, stateBytes: number): boolean {
  if (exceeds(result, room)) return true;
  const escapedMax = ESCAPED_BYTES_MAX - 2 * stateBytes;
  // Escaping at most doubles JSON, so most results need not be escaped here.
  return exceeds(result, Math.max(RESULT_BYTES_MAX, escapedMax / 2)) && exceeds(JSON.stringify(result), escapedMax);
}

/** Uploads a result if it has more than `room` bytes or would not pass a proxy, and names the sets that the cluster must keep with it. */
export async function storeResult(
  store: Store,
  done: string,
  room: number,
  stateBytes = 0,
): Promise<Pick<CallEnd, "outcome" | "saved">> {
  const sets = setsIn(done);
  if (sets.length > SETS_REFERRED_MAX)
    throw new InvalidValue(
      `result: it refers to more than ${SETS_REFERRED_MAX} file sets (SETS_REFERRED_MAX); join them with job.putFiles`,
    );
  // `quorla file get JOB` finds the files of a result that has only one set.
  const saved = sets.length === 1 ? { files: sets[0] } : { result_sets: sets };
  if (!isLarge(done, room, stateBytes)) return { outcome: { done }, saved: sets.length ? saved : undefined };
  return {
    outcome: { done: "" },
    saved: { ...saved, large_result: await store.upload([await inMemory("result", toBytes(done))]) },
  };
}

/** In a pipeline, a large input may be the large result of an earlier step. */
export async function readInput(store: Store, digest: string): Promise<Uint8Array> {
  return new File(store, digest, (await store.listing(digest)).entries.has("input") ? "input" : "result").read();
}

/** The result of an ended job. */
export async function resultText(store: Store, job: JobView, inline?: Payload | null): Promise<string> {
  warnOfChanges(job);
  return job.saved?.large_result ? new File(store, job.saved.large_result, "result").text() : toText(inline ?? "");
}

/** Warns if the cluster has not cached the result of a job, and of faults in its files. */
export function warnOfChanges(job: JobView): void {
  const named = `${job.name} (job ${job.id})`;
  for (const warning of job.saved?.warnings ?? []) log.warn(`${named}: ${warning}`);
  if (job.not_cached) log.warn(`the result of ${named} was not cached: ${job.not_cached}`);
}

/** The `files` of a job as one set. Later sets replace what is in their way, but steps must not disagree (R165). */
export async function givenFiles(store: Store, layers: JobFiles[] = [], filesFrom: FilesFrom[] = []): Promise<Files> {
  const steps = await Promise.all(filesFrom.map((from) => withRemoved(store, from)));
  const savedBy = new Map<EntrySource, EarlierStep>();
  let origins: EntrySource[] = [];
  for (const [layer, { set, under, partial }] of layers.entries()) {
    const files = await new FileMethods(store).getFiles(set, { partial });
    if (layers.length === 1 && !under && !steps[0]?.entries.size) return files;
    const own = steps.find((step) => step.layer === layer);
    const given = [await originsOf(store, { [under ?? ""]: files })].flat();
    const later = given.filter(({ entry }) => !steps.some((step) => hasRemoved(step, entry, own)));
    const taken = new Set(later.flatMap(({ entry }) => parents(`${entry.path}/`)));
    const leaves = new Set(later.flatMap(({ entry }) => (entry.kind === "d" ? [] : entry.path)));
    const stays = ({ entry }: EntrySource) =>
      !taken.has(entry.path) && !parents(entry.path).some((path) => leaves.has(path));
    if (own) {
      const entries = new Map(later.map(({ entry }) => [entry.path, entry]));
      for (const origin of origins) {
        const { entry } = origin;
        const earlier = savedBy.get(origin);
        if (!earlier || own.builds_on.includes(earlier.layer) || entry.kind === "d") continue;
        if (stays(origin) || isSame(entry, entries.get(entry.path))) continue;
        const both = `the steps ${earlier.step} and ${own.step}`;
        throw disagreement(`${both} have saved different files, such as "${entry.path}"`);
      }
      for (const origin of later) savedBy.set(origin, own);
    }
    origins = origins.filter(stays).concat(later);
  }
  return new Files(store, await store.upload(origins));
}

/** A step that has saved one of the sets of a job, with the entries that it has removed. */
interface EarlierStep extends FilesFrom {
  entries: Map<string, Entry>;
}

async function withRemoved(store: Store, from: FilesFrom): Promise<EarlierStep> {
  const entries = new Map<string, Entry>();
  for (const digest of from.removed)
    for (const entry of decodeEntries(await new File(store, digest, "removed").read())) entries.set(entry.path, entry);
  return { ...from, entries };
}

/** R104: a file stays if its step has made it again afterwards. Throws if it has changed it meanwhile. */
function hasRemoved(step: EarlierStep, entry: Entry, own?: EarlierStep): boolean {
  const removed = step.entries.get(entry.path);
  if (!removed || own?.builds_on.includes(step.layer)) return false;
  if (!own || step.builds_on.includes(own.layer) || isSame(entry, removed)) return true;
  throw disagreement(`the step ${own.step} has changed "${entry.path}", which ${step.step} has removed`);
}

function disagreement(what: string): Refused {
  const hint = "Save them under other names, or give the later step `files_from` the earlier one.";
  return new Refused(`join the files of earlier steps: ${what}`, "invalid_request", { hint });
}

function isSame(one: Entry, other?: Entry): boolean {
  const content = ({ kind, size, hashes, target }: Entry) => [kind, size, hashes, target].join();
  return other !== undefined && content(one) === content(other);
}
