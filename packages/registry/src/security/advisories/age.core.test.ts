import { equal } from "node:assert/strict";
import test from "node:test";
import { dataTimesOf } from "./age.core.ts";

const dayMs = 86_400_000;

/** The times are days. Today is day 1000. */
function loaded({
  newest = 100,
  exported = 0,
  read = 1000,
  advisories = 5,
  source = "a",
  isLegacy = false,
}) {
  const times = { fullLoadMs: read * dayMs, newestMs: newest * dayMs };
  const lastRead = isLegacy ? undefined : { atMs: read * dayMs, exportedMs: exported * dayMs };
  return { position: { source, format: 1, version: null, ...times }, advisories, lastRead };
}

for (const [situation, own, other, day] of [
  ["an old copy that was just read", { exported: 101 }, {}, 101],
  ["a quiet ecosystem with a new export", { exported: 999 }, {}, 999],
  ["a quiet ecosystem beside a busy one", {}, { newest: 998 }, 998],
  ["an ecosystem that is no longer read", { read: 500 }, { newest: 998 }, 500],
  ["an ecosystem of an earlier feed", { source: "b" }, { newest: 998 }, 100],
  ["a large ecosystem that is no longer copied", { advisories: 9000 }, { newest: 998 }, 100],
  ["a new copy of a large old archive", { advisories: 9000, exported: 999 }, {}, 100],
  [
    "a large ecosystem in a quiet season",
    { advisories: 9000, newest: 900, exported: 999 },
    {},
    999,
  ],
  ["what release 0.4.0 loaded", { isLegacy: true }, {}, 100],
] as const) {
  test(`the data of ${situation} is from day ${day}`, () => {
    const all = new Map(Object.entries({ own: loaded(own), other: loaded(other) }));
    equal(dataTimesOf(all).get("own"), day * dayMs);
  });
}
