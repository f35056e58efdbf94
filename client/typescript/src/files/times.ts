// When the files of a set were modified (R161). These times travel beside it, so that equal content has one digest.
//
// PROTOCOL.md describes their encoding. They exceed 32 bits, so no operator for bits is used.

import type { Entry, Listing } from "./listing.js";

const TIMES_BYTES_MAX = 1 << 20;
const TIME_US_MAX = 2 ** 52 - 1;
/** The bit of a byte that says that its number continues. */
const MORE = 0x80;

/** Microseconds since 1970, by path. */
export type Times = Map<string, number>;

/** A file without a time is the newest. Undefined if none has one, or if they are too many. */
export function encodeTimes(listing: Listing, times: Times): Uint8Array | undefined {
  if (!times.size) return undefined;
  const newest = [...times.values()].reduce((one, other) => Math.max(one, other)) + 1;
  const encoded: number[] = [];
  let before = 0;
  for (const { path } of filesOf(listing)) {
    const time = Math.min(Math.max(times.get(path) ?? newest, 0), TIME_US_MAX);
    let rest = time >= before ? 2 * (time - before) : 2 * (before - time) - 1;
    for (; rest >= MORE; rest = Math.floor(rest / MORE)) encoded.push((rest % MORE) + MORE);
    encoded.push(rest);
    before = time;
  }
  return encoded.length <= TIMES_BYTES_MAX ? new Uint8Array(encoded) : undefined;
}

export function decodeTimes(listing: Listing, encoded: Uint8Array): Times {
  const files = filesOf(listing);
  const times: Times = new Map();
  let time = 0;
  let number = 0;
  let weight = 1;
  for (const byte of encoded) {
    number += (byte % MORE) * weight;
    weight *= MORE;
    if (byte >= MORE) continue;
    time += number % 2 ? -(number + 1) / 2 : number / 2;
    const file = files[times.size];
    if (file) times.set(file.path, time);
    number = 0;
    weight = 1;
  }
  return times;
}

function filesOf(listing: Listing): Entry[] {
  return [...listing.entries.values()].filter(({ kind }) => kind === "f" || kind === "x");
}
