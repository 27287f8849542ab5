// The rounds of `npm run crash -- registry`, with the blobs in Azure.

import { deepEqual, ok } from "node:assert/strict";
import { randomInt } from "node:crypto";
import { test } from "node:test";
import { type RoundReport, runSeries } from "../../crash/registry/series.ts";
import { createPlace, given } from "../world.ts";

const rounds = given.isShort ? 1 : 6;
/** The first seed of the short run kills late enough for many acknowledged writes. */
const seed = Number(
  process.env["AZURITE_CRASH_SEED"] ?? (given.isShort ? 1 : randomInt(1_000_000)),
);

test("a registry that is killed during pushes keeps every acknowledged write", async (t) => {
  const place = await createPlace();
  const reports: RoundReport[] = [];
  const options = { seed, rounds, powerLoss: false, ignored: [], collect: false };
  const { left } = await runSeries({ ...options, environment: place.settings }, (report) => {
    const { killMs, pushed, checked } = report;
    reports.push(report);
    t.diagnostic(
      `seed ${report.seed}: killed at ${killMs} ms, ${pushed.acknowledged} effects acknowledged, ` +
        `${checked?.blobs} blobs checked, ${checked?.uploadsResumed} uploads resumed`,
    );
  });
  if (left !== null) {
    t.diagnostic(
      `data and logs: ${left}; replay: AZURITE_CRASH_SEED=${seed} npm run azure -- crash`,
    );
  }
  deepEqual(
    reports.flatMap(({ failures }) => failures),
    [],
  );
  ok((await place.list("blobs/")).length > 0, "no blob reached the container");
});
