// The lines of ignore files. `ignore` matches them as git does; this adds the choices of `.quorlaignore`, and finds mistakes.
//
// Texts have a character for each byte, as git matches bytes.

import ignore from "ignore";

/** Whether the lines of a file skip a path in its directory; undefined if none of them fits it. */
export type Matcher = (path: string, isDirectory: boolean) => boolean | undefined;

/** Maximum number of patterns that the braces of one line stand for. */
const CHOICES_MAX = 1000;
const OPTIONS = { ignorecase: false, allowRelativePaths: true };

const MISTAKES: [RegExp, string][] = [
  [/\0/, "it has a zero byte, as UTF-16 has; save the file as UTF-8"],
  [/\r[^\r\]]/, "a carriage return alone ends no line"],
  [/\t$/, "it ends with a tab"],
  [/(^!?|\/)\.\.?(\/|$)/, "paths have no part . or ..; /NAME is NAME in this directory"],
  [/\\[A-Za-z0-9]/, "write / between directories, not \\"],
  [/ #/, "a comment needs a line of its own; in a name, write \\#"],
];

/** Compiles lines of git. Only the path itself is compared, because another file may have kept a directory above it. */
export function matcher(lines: string[]): Matcher {
  // The package removes one carriage return from the end of each line.
  const written = ignore(OPTIONS).add(lines.map((line) => `${line.split("\0")[0]}\r\n`).join(""));
  const byDepth: ignore.Ignore[] = [];
  return (path, isDirectory) => {
    const depth = path.split("/").length - 1;
    const keepParents = () => Array.from({ length: depth }, (_, above) => `!/${"*/".repeat(above + 1)}`);
    byDepth[depth] ??= ignore(OPTIONS).add([written, ...keepParents()]);
    const { ignored, unignored } = byDepth[depth].test(isDirectory ? `${path}/` : path);
    return ignored || unignored ? ignored : undefined;
  };
}

/** The lines of git for one of `.quorlaignore`, where `{a,b}` is a choice, and a lone `[` a character. Or why it is malformed. */
export function ownLines(line: string): string[] | string {
  const all = choices(withoutSpaces(line).replace(/^!/, ""));
  if (typeof all === "string") return all;
  const start = (line.startsWith("!") ? "!" : "") + (all.some((choice) => /\/./s.test(choice)) ? "/" : "**/");
  const paths = all.map((choice) => choice.replace(/^\//, "")).filter((path) => path !== "");
  return paths.map((path) => start + path);
}

/** Why a line of git is malformed, and so matches nothing. */
export function malformed(line: string): string | undefined {
  const found = tokens(line);
  if (typeof found === "string") return found;
  return found.includes("[") ? "a [ has no ]" : undefined;
}

/** Why a well-formed line hardly means what its author thinks. */
export function mistake(line: string): string | undefined {
  return MISTAKES.find(([sign]) => sign.test(withoutSpaces(line)))?.[1];
}

/** Removes the spaces at the end, except one after a backslash. */
function withoutSpaces(line: string): string {
  const bare = line.replace(/ +$/, "");
  return line.slice(0, bare.length + ((bare.length - bare.replace(/\\+$/, "").length) % 2));
}

function choices(pattern: string): string[] | string {
  const found = tokens(pattern);
  if (typeof found === "string") return found;
  const open: { before: string[]; inside: string[] }[] = [];
  let all = [""];
  for (const token of found) {
    const braces = open.at(-1);
    if (token === "{") {
      open.push({ before: all, inside: [] });
      all = [""];
    } else if (token === "," && braces) {
      braces.inside.push(...all);
      all = [""];
    } else if (token === "}") {
      if (!braces) return "a } has no {";
      open.pop();
      const ends = [...braces.inside, ...all];
      if (braces.before.length * ends.length > CHOICES_MAX)
        return "its braces have too many choices; write several lines";
      all = braces.before.flatMap((start) => ends.map((end) => start + end));
    } else if (token.startsWith("[") && runsBackwards(token)) {
      return "a range runs backwards";
    } else {
      all = all.map((choice) => choice + (token === "[" ? "\\[" : token));
    }
  }
  return open.length ? "a { has no }" : all;
}

/** Splits a pattern into brackets, escaped characters, and single ones. Or says why it is malformed. */
function tokens(pattern: string): string[] | string {
  // The lookahead makes a `]` at the start of a bracket one of its members.
  const found: string[] =
    pattern.match(/\[(?=([!^]?\]?))\1(?:\[:[^\]]*:\]|\\.|(?!\[:[^\]]*:\])[^\]\\])*\]|\\?./gs) ?? [];
  if (found.includes("\\")) return "it ends with a \\";
  // The package matches nothing with an unknown class, not even the `x` beside it.
  const classes = found.flatMap((token) => token.slice(1).match(/\[:[^\]]*:\]/g) ?? []);
  return classes.every((name) => has(`[x${name}]`, "x")) ? found : "it names an unknown [:class:]";
}

/** A range such as `z-a` lacks its own end. */
function runsBackwards(bracket: string): boolean {
  return (bracket.match(/(?<=-)[A-Za-z0-9]/g) ?? []).some((end) => has(bracket, end) === /^\[[!^]/.test(bracket));
}

function has(bracket: string, letter: string): boolean {
  return ignore(OPTIONS).add(bracket).ignores(letter);
}
