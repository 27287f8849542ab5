// Which releases may share a store with this one, and when the store is closed to them.

import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { formatRecord } from "../../base/meta/format.ts";
import { bytes, featurePrefix } from "../../base/meta/keys.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { type MetaWorld, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { readConfiguration } from "../../base/settings/system/configuration.store.ts";
import { putItems } from "../../base/settings/system/items.store.ts";
import { addedItems, baseItems, extraItems } from "../../base/settings/system/tables.store.ts";
import { listCounters } from "../../content/pulls/counters.store.ts";
import {
  type CounterRecord,
  pullCounters,
  registryVersion,
} from "../../content/pulls/tables.store.ts";
import { journalState } from "../../recovery/journal/tables.store.ts";
import { addSamples } from "../history/points.store.ts";
import { deferredMigrations } from "../migrations/list.store.ts";
import { doneMigrations, runMigrations } from "../migrations/migration.store.ts";
import { excludeOldReleases } from "../migrations/releases.store.ts";
import { createMigrationLoop } from "./migrations.job.ts";
import { allHaveVersion, refuseOldRegistries } from "./versions.ts";

/** It answers every roll call, unless `request` is 0. */
function addRegistry({ calm }: MetaWorld, fields: Partial<CounterRecord>) {
  const record = { instance: "other", process: "1", writes: 0, request: 1_000, ...fields };
  return calm.transact(async (writer) => pullCounters.put(writer, "other", record));
}

function writeJournal({ calm }: MetaWorld, release: "0.5.0" | "0.6.0") {
  const counts = { revision: 3, lastRun: 0, fillAfter: 0, deletions: 0 };
  const state = { timeline: "b", epoch: "e", owner: null, runs: [], fill: null, ...counts };
  const stored = release === "0.5.0" ? state : { ...state, fullRevision: 3 };
  return calm.transact(async (writer) => journalState.put(writer, null, stored));
}

function unmigrate({ calm }: MetaWorld) {
  return calm.transact(async (writer) => {
    formatRecord.put(writer, null, Uint8Array.of(3));
    for (const { name } of [excludeOldReleases, ...deferredMigrations])
      doneMigrations.delete(writer, name);
  });
}

const formatOf = async ({ read }: MetaWorld) =>
  (await read((reader) => formatRecord.get(reader, null)))?.[0];

test("a start is refused only while another registry of 0.5.0 or earlier answers", () =>
  withMeta({}, async (meta) => {
    const start = async (instance = "new") => {
      const started = await refuseOldRegistries(meta.env, meta.calm, { instance });
      return started.ok ? "" : started.error;
    };
    await addRegistry(meta, {});
    match(await start(), /0\.5\.0 or earlier is running.*only from 0\.6\.0; stop all/);
    await addRegistry(meta, { format: 4 });
    await writeJournal(meta, "0.6.0");
    equal(await start(), "");
    await writeJournal(meta, "0.5.0");
    match(await start(), /0\.5\.0 or earlier/);
    equal(await start("other"), "");
    await addRegistry(meta, { format: 4, request: 0 });
    equal(await start(), "");
    equal((await meta.read(listCounters)).length, 1, "the evidence of the crash stays");
  }));

test("a registry of 0.6.0 that cannot write the journal is not taken for one of 0.5.0", () =>
  withMeta({}, async (meta) => {
    const { env, calm } = meta;
    const mayStart = async () => (await refuseOldRegistries(env, calm, { instance: "new" })).ok;
    await unmigrate(meta);
    await addRegistry(meta, { format: 4 });
    await writeJournal(meta, "0.5.0");
    const sample = { timeMs: env.clock.now(), cells: {} };
    await calm.transact((writer) => addSamples(writer, "registry", [sample], []));
    equal(await mayStart(), true);
    value(await runMigrations(env, calm, [excludeOldReleases]));
    equal(await formatOf(meta), 4);
    // After a rollback to 0.5.0, the history stops.
    await env.clock.sleep(20 * 60_000);
    equal(await mayStart(), false);
  }));

test("the gate counts only the running registries", () =>
  withMeta({}, async (meta) => {
    const allHave = (version: number) => allHaveVersion(meta.env, meta.calm, version);
    await addRegistry(meta, { version: 7 });
    deepEqual([await allHave(7), await allHave(8)], [true, false]);
    await addRegistry(meta, { request: 0 });
    equal(await allHave(7), true);
  }));

test("a store that 0.5.0 has used last is closed to it at the start", () =>
  withMeta({}, async (meta) => {
    await unmigrate(meta);
    await writeJournal(meta, "0.5.0");
    value(await runMigrations(meta.env, meta.calm, [excludeOldReleases]));
    equal(await formatOf(meta), 5);
  }));

test("a store is closed to 0.6.0 ten minutes after its last registry has gone", () =>
  withMeta({}, async (meta) => {
    const { env, calm, read } = meta;
    const unused = bytes(`${featurePrefix("lists", 7)}library/app`);
    await unmigrate(meta);
    await writeJournal(meta, "0.6.0");
    await calm.transact(async (writer) => writer.put(unused, Uint8Array.of(1)));
    await addRegistry(meta, { format: 4 });
    value(await runMigrations(env, calm, [excludeOldReleases]));
    const stop = new AbortController();
    const running = runLoops(env, [createMigrationLoop(env, calm)], stop.signal);
    const formatAfter = (minutes: number) =>
      env.clock.sleep(minutes * 60_000).then(() => formatOf(meta));
    const formats = [await formatAfter(30)];
    await addRegistry(meta, { version: registryVersion });
    formats.push(await formatAfter(9), await formatAfter(4));
    stop.abort();
    await running;
    deepEqual(formats, [4, 4, 5]);
    equal(await read((reader) => reader.get(unused)), null);
  }));

test("the settings have the three records of 0.6.0 until the store is closed to it", () =>
  withMeta({}, async (meta) => {
    const { env, calm, read } = meta;
    const records = () =>
      read((at) => Promise.all([baseItems, addedItems, extraItems].map((it) => it.get(at, null))));
    const parts = [
      { self_registration: true },
      { ldap_start_tls: true },
      { anonymous_access: false },
    ];
    const items = Object.assign({}, ...parts);
    await unmigrate(meta);
    await calm.transact((writer) => putItems(writer, items));
    deepEqual(await records(), parts);
    const before = await read(readConfiguration);
    value(await runMigrations(env, calm, deferredMigrations));
    deepEqual(await records(), [items, null, null]);
    deepEqual(await read(readConfiguration), before);
  }));
