import assert from "node:assert/strict";
import test from "node:test";
import { bindChecks, runChecks } from "@sampan/env/health";
import {
  type MetaWorld,
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import type { ApiBackupSchedule } from "../../base/schema/index.ts";
import { backupChecks } from "./backup.health.ts";
import { changeBackupSchedule } from "./schedule.store.ts";
import { recordManualBackup } from "./status.store.ts";

const dayMs = 86_400_000;

async function shown({ env: { clock }, store }: MetaWorld, schedule?: ApiBackupSchedule) {
  const host = {
    readSchedule: async () => schedule,
    readFiles: async () => [],
    blobLocation: null,
  };
  const findings = await runChecks(clock, bindChecks({ store, clock, host }, backupChecks));
  return findings.map(({ severity, message }) => `${severity}: ${message}`).join("\n");
}

test("missing, failed, incomplete and old manual backups are findings until one succeeds", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    async function backUp(result = {}, aheadMs = 0) {
      await clock.sleep(1_000);
      const time = new Date(clock.now() + aheadMs).toISOString();
      value(await recordManualBackup(meta.store, { time, destination: "/b", ...result }));
      return await shown(meta);
    }
    assert.equal(await shown(meta), "");
    await pushImage(meta.store, repository("library/app"), testImage("a"));
    assert.equal(await shown(meta), "");
    await clock.sleep(9 * dayMs);
    assert.match(await shown(meta), /content for 9 days/);
    assert.match(await backUp({}, 365 * dayMs), /no record of a backup/);
    assert.equal(await backUp(), "");
    assert.match(await backUp({ error: "no space" }), /failed: no space/);
    assert.match(await backUp({ warning: "lacks a blob" }), /lacks a blob/);
    assert.equal(await backUp(), "");
    await clock.sleep(9 * dayMs);
    assert.match(await shown(meta), /9 days old/);
  }));

test("another registry's monthly backup counts until the next is late", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    const times = { createdMs: 0, succeededMs: clock.now(), nextMs: clock.now() + 30 * dayMs };
    const state = { ...times, failures: 0, failedMs: null, lease: null };
    value(await changeBackupSchedule(meta.store, "/b", () => state));
    await clock.sleep(29 * dayMs);
    assert.equal(await shown(meta), "");
    await clock.sleep(3 * dayMs);
    assert.match(await shown(meta), /32 days old/);
  }));

test("a schedule's third failure in a row is an error", () =>
  withMeta({}, async (meta) => {
    const schedule = { destination: "/b", cron: "daily", encrypted: true, running: false };
    assert.match(await shown(meta, { ...schedule, failures: 2 }), /^warning/);
    assert.match(await shown(meta, { ...schedule, failures: 3 }), /^error/);
    assert.equal(await shown(meta, { ...schedule, failures: 0 }), "");
  }));

test("a scheduled backup that lacks a blob is a finding until a later backup is whole", () =>
  withMeta({}, async (meta) => {
    const outcome = () => ({
      time: new Date(meta.env.clock.now()).toISOString(),
      destination: "/b",
    });
    const settings = { destination: "/b", cron: "daily", encrypted: true, running: false };
    const schedule = { ...settings, failures: 0, last_success: { ...outcome(), warning: "lacks" } };
    assert.match(await shown(meta, schedule), /scheduled backup had a warning: lacks/);
    await meta.env.clock.sleep(1_000);
    value(await recordManualBackup(meta.store, outcome()));
    assert.equal(await shown(meta, schedule), "");
  }));
