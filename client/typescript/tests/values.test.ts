// The parts that need no cluster: JSON, amounts, lists of files, and the decision to try again.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { call, job, NotNow, OutcomeUnknown, Refused } from "quorla";
import { toMs, toSize } from "../dist/amounts.js";
import { bare, Listing } from "../dist/files/listing.js";
import type { Store } from "../dist/files/store.js";
import { Missed, Tries } from "../dist/tries.js";
import { decode, encode } from "../dist/values.js";
import { cut, parse, stringify, toBytes, toPayload } from "../dist/wire.js";
import { PACKAGE, ROOT } from "./harness.js";

fc.configureGlobal({ seed: 1, numRuns: 300 });
const read = (text: string) => decode(text, "input", {} as Store);
const text = fc.string({ unit: "binary" });

test("the package has the program's version", () => {
  const { version } = JSON.parse(readFileSync(join(PACKAGE, "package.json"), "utf8"));
  assert.equal(version, /^version = "(.*)"/m.exec(readFileSync(join(ROOT, "Cargo.toml"), "utf8"))?.[1]);
});

test("a fence keeps all 64 bits, and a user's text that looks like one stays text", () => {
  fc.assert(
    fc.property(fc.bigInt(0n, 2n ** 64n - 1n), text, (fence, any) => {
      const message = {
        orders: [{ run: { fence, input: `${any}{"fence":${fence}}`, labels: { fence: String(fence) } } }],
      };
      assert.deepEqual(parse(stringify(message)), message);
      assert(stringify(message).includes(`{"fence":${fence},`));
    }),
  );
});

test("a large fence is exact also where users choose the keys", () => {
  const text = '{"counted_resources":{"fence":1234567890123456789}}';
  assert.equal(stringify(parse(text)), text);
});

test("bytes survive as payloads, and a cut text fits", () => {
  fc.assert(fc.property(fc.uint8Array(), (bytes) => assert.deepEqual(toBytes(toPayload(bytes)), bytes)));
  fc.assert(
    fc.property(text, fc.integer({ min: 6, max: 30 }), (any, bytes) => toBytes(cut(any, bytes)).length <= bytes),
  );
});

test("a value arrives as it was, or is refused", () => {
  fc.assert(
    fc.property(fc.json(), (json) => assert.deepEqual(read(encode(JSON.parse(json), "input")), JSON.parse(json))),
  );
  class Row {
    id = 1;
  }
  class Card extends Row {
    #number = "4242";
    last = this.#number.slice(-2);
  }
  class Total extends Row {
    get cents() {
      return this.id;
    }
  }
  const builtIn = [Number.NaN, 1n, new Set(), new Uint8Array(1), Promise.resolve(), () => 1, new Error("x")];
  const instances = [new Date("soon"), new Card(), new (class extends Total {})(), Object.create({ a: 1 }), Object(1)];
  for (const lost of [...builtIn, ...instances])
    assert.throws(() => encode({ a: [lost] }, "input"), /^InvalidValue: input\.a\[0\]: /);
  const kept = [new Row(), Object.create(null), runInNewContext("({ a: {} })"), new Date(0), undefined];
  assert.equal(encode(kept, "input"), '[{"id":1},{},{"a":{}},"1970-01-01T00:00:00.000Z",null]');
  assert.deepEqual(read('[{"a":null,"$pydantic_unset":["a"]}]'), [{ a: null }]);
  assert.deepEqual(read('["9007199254740993",0.12345678901234567]'), ["9007199254740993", 0.123456789012345_66]);
});

test("a long integer arrives as a bigint, and a number of that size as a number", () => {
  fc.assert(
    fc.property(fc.bigInt(2n ** 53n, 10n ** 25n), (id) => {
      const value = { id, ids: [-id], near: Number(id), text: ` ${id}`, safe: Number.MAX_SAFE_INTEGER };
      assert.deepEqual(read(encode(value, "input")), value);
      assert.equal(encode(read(`${id}`), "input"), `${id}`);
    }),
  );
  assert.deepEqual(read('{ "id": 820982911946154500 }'), { id: 820982911946154500n });
});

test("durations and sizes are read as on the command line", () => {
  fc.assert(
    fc.property(
      fc.nat(999),
      fc.nat(999),
      fc.nat(999),
      (h, m, ms) => toMs(`${h}h${m}m ${ms}ms`) === h * 3_600_000 + m * 60_000 + ms,
    ),
  );
  assert.deepEqual([toMs("1.5s"), toMs(20), toSize("2GiB")], [1500, 20, 2 ** 31]);
  for (const bad of ["", "5", "-1s", "1m1h", "soon", -1, Number.NaN]) assert.throws(() => toMs(bad), /is no duration/);
  assert.throws(() => toMs("2"), /"2s".*not seconds/);
});

test("options become the fields of a job, and a mistake names its option", () => {
  assert.deepEqual(job(["true"], { cpu: "250m", constraint: "zone in (a, b)", workingDirectory: "/" }), {
    command: ["true"],
    resources: { cpu_milli: 250 },
    constraints: [{ label: "zone", rule: { in: ["a", "b"] } }],
    working_directory: "/",
  });
  assert.deepEqual(call("f", 1, { attempts: 1 }).explicit, ["attempts"]);
  assert.throws(() => job(["true"], { memory: "1GB" }), /the option memory: /);
  assert.throws(() => job(["true"], { timeout: 1, attemptTimeout: 2 }), /leave out one of them/);
});

test("a list of files is read as it was written, and a damaged one is refused", () => {
  const name = fc.string({ unit: fc.constantFrom("a", "é", "-", " ", "😀"), minLength: 1 });
  fc.assert(
    fc.property(fc.uniqueArray(name), fc.nat(), (names, at) => {
      const listing = new Listing(names.map((path, place) => bare(place % 2 ? "x" : "d", `${path}/b`)));
      const encoded = listing.encode();
      assert.deepEqual(Listing.decode(encoded), listing);
      assert.throws(() => Listing.decode(encoded.subarray(0, at % encoded.length)), Refused);
    }),
  );
  for (const entry of [bare("f", "../a"), bare("f", "/a"), { ...bare("l", "a"), target: "../b" }])
    assert.throws(() => new Listing([entry]).checkLinks(), Refused);
});

test("the last error says whether a request may have been carried out", () => {
  const rows = [
    [["not_found"], Refused],
    [["no_quorum", "overloaded"], NotNow],
    [["timed_out", "no_quorum"], OutcomeUnknown],
    [["timed_out", "job_has_ended"], OutcomeUnknown],
    [["timed_out", "denied"], Refused],
  ] as const;
  for (const [codes, error] of rows) {
    const tries = new Tries(1000, true);
    assert.throws(() => codes.map((code, at) => tries.pauseAfter(Missed.of(400, { code }), at * 2000)), error);
  }
});
