// Text as editors and shells save it: UTF-8, or UTF-16 with a byte-order mark. No other encoding is guessed.

import { readFileSync } from "node:fs";

/** The text of a file, without its byte-order mark. Invalid bytes become U+FFFD. */
export function decode(saved: Buffer): string {
  return new TextDecoder({ fffe: "utf-16le", feff: "utf-16be" }[saved.toString("hex", 0, 2)]).decode(saved);
}

export function readText(path: string | URL): string {
  return decode(readFileSync(path));
}
