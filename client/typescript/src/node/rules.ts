// What an upload skips. `.quorlaignore` decides first, then `.git`, `.env*`, credentials, and what git ignores.
//
// A line that can't do what it seems to is refused in `.quorlaignore`, and has a warning in git's files.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { invalid, log } from "../errors.js";
import { type Matcher, malformed, matcher, mistake, ownLines } from "./rule.js";
import { decode } from "./text.js";

const RULES_BYTES_MAX = 1 << 20;
/** The files and directories in which tools keep credentials, as seen from `HOME`. */
const CREDENTIALS = [
  ".aws/credentials",
  ".aws/sso/cache",
  ".azure/msal_token_cache.json",
  ".cache/huggingface/token",
  ".cargo/credentials",
  ".cargo/credentials.toml",
  ".claude/.credentials.json",
  ".codex/auth.json",
  ".config/containers/auth.json",
  ".config/gcloud/application_default_credentials.json",
  ".config/gcloud/credentials.db",
  ".config/gh/hosts.yml",
  ".config/git/credentials",
  ".config/rclone/rclone.conf",
  ".docker/config.json",
  ".gem/credentials",
  ".git-credentials",
  ".gnupg",
  ".kube/config",
  ".my.cnf",
  ".netrc",
  ".pgpass",
  ".pypirc",
  ".ssh",
  ".terraform.d/credentials.tfrc.json",
  ".vault-token",
].map((path) => join(sep, path));
/** Many projects have an `.npmrc` with only settings, or with a variable for the token. */
const NPM_LOGIN = /^[^=\n]*(_auth|_authToken|_password)[ \t]*=(?!.*\$\{).*\S/m;

interface RuleFile {
  directory: string;
  skips: Matcher;
}

/** The rules of a directory and of those above it, the deepest first. */
export interface Rules {
  root: string;
  /** Git's global rules. */
  ofUser: RuleFile[];
  own: RuleFile[];
  ofGit: RuleFile[];
}

/** Git's global rules, and those of the directories above `root` if it is inside of a git repository. */
export function rulesAbove(root: string): Rules {
  const top = topOfRepository(root) ?? root;
  const path = globalRules(top);
  const ofUser = statSync(path, { throwIfNoEntry: false })?.isFile() ? read(top, path, gitRules) : [];
  const above = (directory: string): Rules => {
    if (directory === top) return { root, ofUser, own: [], ofGit: ofUser };
    const rules = rulesIn(dirname(directory), above(dirname(directory)));
    // A user who names a directory that git ignores, such as `dist`, wants all of it.
    return verdict(rules.ofGit, directory, true) ? { ...rules, ofGit: [] } : rules;
  };
  return above(root);
}

/** Adds the rules of a directory. Git's rules begin again at another repository. */
export function rulesIn(directory: string, above: Rules): Rules {
  const git = repository(directory);
  const ofUser = above.ofUser.map(({ skips }) => ({ directory, skips }));
  const outer = git ? [...read(directory, join(git, "info/exclude"), gitRules), ...ofUser] : above.ofGit;
  return {
    ...above,
    own: [...read(directory, join(directory, ".quorlaignore"), ownRules), ...above.own],
    ofGit: [...read(directory, join(directory, ".gitignore"), gitRules), ...outer],
  };
}

export function isSkipped({ root, own, ofGit }: Rules, path: string, isDirectory: boolean): boolean {
  const isPrivate = /^\.(git|DS_Store)$|^\.env/.test(basename(path)) || hasCredentials(root, path);
  return verdict(own, path, isDirectory) ?? (isPrivate || verdict(ofGit, path, isDirectory) === true);
}

/** Only the part below the root counts, so a user who names `.aws` gets its files. */
function hasCredentials(root: string, path: string): boolean {
  if (basename(path) === ".npmrc") return NPM_LOGIN.test(textOf(path));
  return CREDENTIALS.some((known) => path.endsWith(known) && (sep + relative(root, path)).endsWith(known));
}

function topOfRepository(directory: string): string | undefined {
  if (existsSync(join(directory, ".git"))) return directory;
  return dirname(directory) === directory ? undefined : topOfRepository(dirname(directory));
}

/** The file with the user's global rules. Git itself is asked, because its configuration has several files. */
function globalRules(cwd: string): string {
  const answer = spawnSync("git", ["config", "--path", "core.excludesFile"], { cwd, encoding: "utf8" });
  if (answer.status === 0) return resolve(cwd, answer.stdout.trimEnd());
  return join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "git/ignore");
}

/** Empty unless it is a small file. */
function textOf(file: string): string {
  const status = statSync(file, { throwIfNoEntry: false });
  return status?.isFile() && status.size <= RULES_BYTES_MAX ? readFileSync(file, "utf8") : "";
}

function verdict(files: RuleFile[], path: string, isDirectory: boolean): boolean | undefined {
  for (const { directory, skips } of files) {
    const found = skips(asBytes(relative(directory, path).replaceAll(sep, "/")), isDirectory);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Where git keeps `info/` for the repository that begins here. In a submodule, `.git` is a file that says where. */
function repository(directory: string): string | undefined {
  const namedIn = (file: string, label: string) => {
    const text = textOf(file);
    if (text === "" || !text.startsWith(label)) return undefined;
    return resolve(realpathSync(dirname(file)), text.slice(label.length).trimEnd());
  };
  const git = namedIn(join(directory, ".git"), "gitdir: ") ?? join(directory, ".git");
  return existsSync(join(git, "HEAD")) ? (namedIn(join(git, "commondir"), "") ?? git) : undefined;
}

function read(directory: string, path: string, parse: (path: string, saved: Buffer) => string[]): RuleFile[] {
  const status = statSync(path, { throwIfNoEntry: false });
  if (!status || (status.isDirectory() && parse === gitRules)) return [];
  if (!status.isFile() || status.size > RULES_BYTES_MAX)
    throw invalid(`could not use the rules in "${path}": it is not a file of at most ${RULES_BYTES_MAX} bytes`);
  return [{ directory, skips: matcher(parse(path, readFileSync(path))) }];
}

/** Git matches bytes, and knows only the byte-order mark of UTF-8. */
function gitRules(path: string, saved: Buffer): string[] {
  const text = saved.toString("latin1").replace(/^\xef\xbb\xbf/, "");
  const lines = text.split(/\r?\n|\r$/);
  for (const [index, line] of lines.entries()) {
    const why = !line.startsWith("#") && (mistake(line) ?? malformed(line));
    if (!why) continue;
    log.warn(`line ${index + 1} of "${path}" may not skip what it should, also in git: ${why}`);
    break;
  }
  return lines;
}

/** Reads a `.quorlaignore` as editors save it, and as people type it. */
function ownRules(path: string, saved: Buffer): string[] {
  const lines = decode(saved).split(/\r\n?|\n/);
  return lines.flatMap((written, index) => {
    const letters = [...written];
    const end = letters.findLastIndex(isSeen) + 1;
    const bare = letters.slice(letters.findIndex(isSeen), end).join("");
    if (!bare || (bare.startsWith("#") && !bare.includes("\0"))) return [];
    // A space counts if it follows a backslash.
    const line = bare.replace(/^(!?)\.\//, "$1/") + (letters[end] === " " ? " " : "");
    const why = line.includes("\ufffd") ? "it is not UTF-8; save the file as UTF-8" : mistake(line);
    const rules = why ?? ownLines(asBytes(line));
    if (typeof rules === "string") throw invalid(`could not use the rules in "${path}": line ${index + 1}: ${rules}`);
    return rules;
  });
}

function isSeen(letter: string): boolean {
  return /\S/.test(letter) && !"\x1a\x85\u200b\u200c\u200d\u2060".includes(letter);
}

function asBytes(text: string): string {
  return Buffer.from(text).toString("latin1");
}
