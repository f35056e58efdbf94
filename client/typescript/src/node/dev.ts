// Finds the program `quorla`, a running `quorla dev`, and the logins of the command line.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { Refused } from "../errors.js";
import { readText } from "./text.js";

export const PROGRAM_PACKAGE = `quorla-${process.platform}-${process.arch}`;

export function packagedProgram(): string | undefined {
  try {
    return createRequire(import.meta.url).resolve(`${PROGRAM_PACKAGE}/bin/quorla`);
  } catch {
    return undefined;
  }
}

export function findDev(state = process.env.XDG_STATE_HOME): [url: string, token: string] | undefined {
  try {
    const stem = stemOf("dev", state);
    const profile = readFileSync(`${stem}.toml`, "utf8");
    const url = /^http = "(.+)"/m.exec(profile)?.[1];
    // The profile may have outlived its process. Then this throws, or finds a zombie. macOS has no /proc to tell the latter.
    const pid = Number(/^pid = (\d+)/m.exec(profile)?.[1]);
    if (process.platform !== "linux") process.kill(pid, 0);
    else if (/^State:\s+[ZX]/m.test(readFileSync(`/proc/${pid}/status`, "utf8"))) return undefined;
    const token = readFileSync(`${stem}.token`, "utf8").trim();
    return url && token ? [url, token] : undefined;
  } catch {
    return undefined;
  }
}

/** What `quorla login` has saved in a profile. Undefined if the name stands for `quorla dev`. */
export function readLogin(name: string): [url: string, token: string, caCert?: string] | undefined {
  const hint = `Run \`quorla login URL --profile ${name}\`, or set QUORLA_URL and QUORLA_TOKEN.`;
  let profile: string;
  try {
    profile = readText(`${stemOf(name, process.env.XDG_STATE_HOME)}.toml`);
  } catch (error) {
    if (name === "dev") return undefined;
    throw new Refused(`read the profile ${name}: ${(error as Error).message}`, "no_profile", { hint });
  }
  // A login can have the name `dev` too, but it has no process id.
  if (name === "dev" && /^pid = /m.test(profile)) return undefined;
  const value = (key: string) => new RegExp(`^${key} = \\[?(["'])(.*?)\\1`, "m").exec(profile)?.[2];
  const [url, token] = [value("addresses"), value("token")];
  if (url?.includes("://") && token) return [url, token, value("ca")];
  throw new Refused(`find a cluster: the profile ${name} has no URL with a token`, "no_profile", { hint });
}

function stemOf(profile: string, state: string | undefined): string {
  return join(state || join(homedir(), ".local/state"), "quorla/profiles", profile);
}
