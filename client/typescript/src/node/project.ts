// A hash of all code of the program's project, for the keys of cached results (R160).

import { createHash } from "node:crypto";
import { type Dirent, existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { isSkipped, type Rules, rulesAbove, rulesIn } from "./rules.js";

/** Files and directories of a project. A script in a larger directory must not delay the start of its worker. */
const ENTRIES_MAX = 10_000;
const BYTES_MAX = 256 << 20;
/** A larger file is data, and counts by its size. */
const FILE_BYTES_MAX = 4 << 20;
/** At the top of a project, with all packages of its workspace. */
const TOP_MARKS = ["package-lock.json", "pnpm-lock.yaml", "yarn.lock", "bun.lock", "deno.lock", ".git"];
const INSTALLED = `${sep}node_modules${sep}`;

let known: { hash?: string } | undefined;

/** Undefined if the code that runs here is not known, as with `node -e`. */
export function projectHash(): string | undefined {
  try {
    known ??= { hash: process.argv[1] ? hashOf(realpathSync(process.argv[1])) : undefined };
  } catch {
    known = {};
  }
  return known.hash;
}

/** Covers the files that an upload would send, and all other imported code that is not installed. */
function hashOf(program: string): string | undefined {
  const root = rootOf(dirname(program));
  const files = filesIn(root);
  // A runtime that can't list its modules still has them all among the files, unless git ignores what was compiled.
  const modules = ownModules() ?? (files.includes(program) ? new Set([program]) : undefined);
  if (!modules) return undefined;
  const parts: string[] = [];
  let bytes = 0;
  for (const path of new Set([...files, ...modules])) {
    const status = statSync(path, { throwIfNoEntry: false });
    if (!status?.isFile()) continue;
    // The file on the disk may no longer be the one that was imported.
    if (modules.has(path) && status.mtimeMs > performance.timeOrigin && status.mtimeMs <= Date.now()) return undefined;
    const isRead = modules.has(path) || status.size <= FILE_BYTES_MAX;
    if (isRead) bytes += status.size;
    if (bytes > BYTES_MAX) return undefined;
    // The project is at another path on each node.
    const name = path.startsWith(join(root, sep)) ? relative(root, path) : basename(path);
    parts.push(JSON.stringify([name, status.size, isRead && sha256(readFileSync(path))]));
  }
  return sha256(parts.sort().join());
}

export function sha256(content: string | Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

function filesIn(root: string): string[] {
  const files: string[] = [];
  let entries = 0;
  const walk = (directory: string, above: Rules): void => {
    const rules = rulesIn(directory, above);
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const path = join(directory, entry.name);
      if (isSkipped(rules, path, entry.isDirectory()) || isMadeByTool(entry, path)) continue;
      if (++entries > ENTRIES_MAX) throw new RangeError("the project is too large");
      if (entry.isDirectory()) walk(path, rules);
      else files.push(path);
    }
  };
  walk(root, rulesAbove(root));
  return files;
}

/** The files of the imported modules outside of `node_modules`. Only a debugger is told of ES modules that are loaded. */
function ownModules(): Set<string> | undefined {
  const urls: string[] = [];
  try {
    const session = new (process.getBuiltinModule("node:inspector").Session)();
    session.connect();
    session.on("Debugger.scriptParsed", ({ params }) => urls.push(params.url));
    session.post("Debugger.enable", () => {});
    session.disconnect();
  } catch {
    return undefined;
  }
  const paths = urls.map((url) => (url.startsWith("file:") ? fileURLToPath(url) : url)).filter(isAbsolute);
  return paths.length ? new Set(paths.filter((path) => !path.includes(INSTALLED))) : undefined;
}

/** A program in `node_modules`, such as a runner, belongs to the project around that. */
function rootOf(directory: string): string {
  const [first = directory] = directory.split(INSTALLED);
  const chain = [first];
  // A job's directory is its home, and what lies above it belongs to the node.
  const home = existsSync(homedir()) && realpathSync(homedir());
  for (let at = first; at !== home && at !== dirname(at); at = dirname(at)) chain.push(dirname(at));
  const nearest = (marks: string[]) => chain.find((one) => marks.some((mark) => existsSync(join(one, mark))));
  return nearest(TOP_MARKS) ?? nearest(["package.json"]) ?? first;
}

function isMadeByTool(entry: Dirent, path: string): boolean {
  if (entry.name === "node_modules") return true;
  return entry.isDirectory() && (entry.name.startsWith(".") || existsSync(join(path, "pyvenv.cfg")));
}
