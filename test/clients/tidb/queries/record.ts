// Writes the recordings that a test replays without TiDB or TiKV. A random query is recorded only if TiDB
// computes the same rows without pushdown, and a corner case only if TiKV gives the same rows.

import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Check } from "../../client.ts";
import type { Site } from "../servers.ts";
import { compare } from "./compare.ts";
import { checkCornerCases, cornerCases, openCorners } from "./corner-cases.ts";
import { openTables } from "./queries.ts";
import { pushedSql, randomQuery } from "./query.ts";
import { type Recorder, startRecorder } from "./recorder.ts";
import { tables } from "./tables.ts";

const queriesFile = "packages/kv/src/store/testdata/tidb-requests.json.gz";
const cornersFile = "packages/kv/src/store/testdata/tikv-corner-cases.json.gz";
const queryCount = 200;
const recordedTables = tables.filter(({ name }) => /^(int|text|decimal)_handle$/.test(name));
/** A duration becomes a date by way of the current day, so these may not replay. */
const dependsOnToday = /sysdate|\bt[06]\b|as time|maketime/;

/** `tikv` is the port of a TiDB on a real TiKV, if there is one. */
export async function recordChecks(
  seed: number,
  tikv: number | null,
  site: Site,
): Promise<Check[]> {
  const recorder = await startRecorder(site);
  const checks = [
    { name: `writes ${queriesFile}`, run: () => recordQueries(recorder, seed, site) },
  ];
  if (tikv === null) return checks;
  return [
    ...checks,
    { name: `writes ${cornersFile}`, run: () => recordCorners(recorder, tikv, site) },
  ];
}

async function recordQueries(recorder: Recorder, seed: number, site: Site): Promise<void> {
  const session = await openTables(recorder.port, { seed, tables: recordedTables }, site);
  for (let number = 0, recorded = 0; recorded < queryCount; number += 1) {
    const query = randomQuery(createSimulatedRandom(seed, `query ${number}`));
    const sql = pushedSql(query);
    if (!recordedTables.includes(query.table) || dependsOnToday.test(sql)) continue;
    if ((await compare(query, { tested: session, unistore: session })) !== "same") continue;
    await recorder.record(session, query.settings, sql);
    recorded += 1;
  }
  await recorder.write(queriesFile);
}

async function recordCorners(recorder: Recorder, tikv: number, site: Site): Promise<void> {
  const session = await openCorners(recorder.port, site);
  await checkCornerCases(session, await openCorners(tikv, site));
  for (const { settings, sql } of cornerCases) {
    await session.rows(settings);
    await recorder.record(session, settings, sql);
  }
  await recorder.write(cornersFile);
}
