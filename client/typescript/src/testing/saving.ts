// Collects the paths that a command saves, as a node does: a link leads to what it led to, or is named.

import * as fs from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from "node:path";

/** A link to one of these, or to a file below it, leads to nothing that a job has made. */
const SYSTEM = ["/bin", "/dev/null", "/dev/stderr", "/dev/stdout", "/etc", "/lib", "/lib64", "/nix", "/sbin", "/usr"];

/** Copies the named paths of `directory` into `stage`. */
export class Saving {
  readonly isEmpty: boolean;
  #root: string;
  #named: string[];
  #stage: string;
  #copies = new Map<string, string>();
  #missing: string[] = [];
  #lost: string[] = [];
  #leftOut: string[] = [];
  #dangling: string[] = [];

  constructor(directory: string, named: string[], stage: string) {
    this.#root = fs.realpathSync(directory);
    this.#named = named.map((path) => resolve(this.#root, path)).sort();
    this.#stage = stage;
    const added: string[] = [];
    for (const path of this.#named) {
      if (!this.#destination(path)) this.#missing.push(relative(this.#root, path));
      else if (!added.some((above) => isIn(path, above))) {
        added.push(path);
        fs.mkdirSync(dirname(this.#staged(path)), { recursive: true });
        this.#add(path, join(fs.realpathSync(dirname(path)), basename(path)));
      }
    }
    this.isEmpty = !added.length;
  }

  /** Why the saved files lack content, if they do. */
  fault(): string | undefined {
    if (this.#missing.length) return `there is no "${this.#missing[0]}" to save`;
    if (this.#lost.length) return `these must be readable copies, or be removed: ${this.#lost.sort().join(", ")}`;
    return undefined;
  }

  /** What the user should know about the saved files. */
  warnings(): string[] {
    const told = { "not saved": this.#leftOut, "saved, but links to something that does not exist": this.#dangling };
    return Object.entries(told).flatMap(([what, paths]) => (paths.length ? `${what}: ${paths.sort().join(", ")}` : []));
  }

  #add(at: string, real: string): void {
    const status = fs.lstatSync(real);
    if (status.isSymbolicLink()) this.#addLink(at, real);
    else if (!this.#named.includes(at) && !canRead(real, status))
      this.#lost.push(`${relative(this.#root, at)} (the job's user can't read it)`);
    else if (status.isDirectory()) {
      fs.mkdirSync(this.#staged(at), { recursive: true });
      for (const name of fs.readdirSync(real)) this.#add(join(at, name), join(real, name));
    } else if (status.isFile()) fs.copyFileSync(real, this.#staged(at));
    else this.#leftOut.push(`${relative(this.#root, at)} (no file, directory or link)`);
  }

  #addLink(at: string, real: string): void {
    const target = fs.readlinkSync(real);
    const written = resolve(dirname(real), target);
    const isPlain = at === real && !isAbsolute(target);
    const end = this.#destination(real);
    const link = (to: string) => fs.symlinkSync(to || ".", this.#staged(at));
    const copy = end && [...this.#copies].find(([copied]) => isIn(end, copied));
    if (!end && isPlain && isIn(written, this.#root) && isAbsent(written)) {
      this.#dangling.push(relative(this.#root, at));
      link(target);
    } else if (!end) {
      const list = this.#losesContent(real, written) ? this.#lost : this.#leftOut;
      list.push(`${relative(this.#root, at)} (a link to ${target})`);
    } else if (this.#isSaved(end) || end === this.#root || (at === real && isIn(at, end)))
      link(isPlain && (written === end || this.#isSaved(written)) ? target : relative(dirname(at), end));
    else if (copy) link(relative(dirname(at), join(copy[1], relative(copy[0], end))));
    else {
      if (fs.statSync(end).isDirectory()) this.#copies.set(end, at);
      this.#add(at, end);
    }
  }

  /** Whether a link that can't be saved may lead to something that the command has made. */
  #losesContent(link: string, written: string): boolean {
    const end = fs.existsSync(link) ? fs.realpathSync.native(link) : written;
    const isOfSystem = SYSTEM.some((system) => isIn(written, system) || isIn(end, system));
    const isInterpreter = basename(dirname(link)) === "bin" && fs.existsSync(join(link, "../../pyvenv.cfg"));
    return !(isIn(end, this.#root) || isOfSystem || isInterpreter);
  }

  /** The file or directory to which a path leads, if that is inside of the command's directory. */
  #destination(path: string): string | undefined {
    if (!fs.existsSync(path)) return undefined;
    const end = fs.realpathSync.native(path);
    const status = fs.statSync(end);
    return isIn(end, this.#root) && (status.isFile() || status.isDirectory()) ? end : undefined;
  }

  #isSaved(path: string): boolean {
    return this.#named.some((named) => isIn(path, named));
  }

  #staged(path: string): string {
    return join(this.#stage, relative(this.#root, path));
  }
}

function isIn(path: string, directory: string): boolean {
  return `${path}${sep}`.startsWith(`${directory}${sep}`);
}

function canRead(path: string, status: fs.Stats): boolean {
  try {
    fs.accessSync(path, fs.constants.R_OK | (status.isDirectory() ? fs.constants.X_OK : 0));
    return true;
  } catch {
    return false;
  }
}

function isAbsent(path: string): boolean {
  try {
    return !fs.lstatSync(path, { throwIfNoEntry: false });
  } catch {
    return false;
  }
}
