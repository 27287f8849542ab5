// The queue goes on after the repair of any of its records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readPullRetention } from "../../operation/audit/pull-retention.ts";
import { listIds } from "../meta/table-scans.ts";
import { damageAndRepair } from "../meta/testing/repair.ts";
import { purgeAuditLog } from "../settings/values/pull-retention.core.ts";
import {
  jobExecutions,
  jobLeases,
  jobNumbers,
  jobSchedules,
  jobTasks,
  queueRange,
  scheduleMoments,
} from "./records.store.ts";
import { setSchedule } from "./schedules.ts";
import { withJobs } from "./testing/job-world.ts";

test("a job with a repaired record does not run, and does not hold up the next", () =>
  withJobs({}, async (world) => {
    const repair = (key: Uint8Array) => damageAndRepair(world.calm, key, world.by().nowMs);
    const dropped = await world.ask({ name: "dropped" });
    const failed = await world.find(await world.ask({ name: "failed" }));
    await repair(jobExecutions.key(dropped));
    await repair(jobTasks.key(failed.firstTask));
    await repair(jobNumbers.key(null));
    const next = await world.ask({ name: "next" });
    assert(next > failed.id);
    world.start("a");
    await world.pass(10);
    assert.deepEqual(
      world.spans.map(({ task }) => task),
      ["next"],
    );
    assert.equal((await world.find(failed.id)).status, "Error");
    assert.deepEqual(await world.read((reader) => reader.scan(queueRange(), { limit: 1 })), []);
  }));

test("a job with a repaired lease is stopped", () =>
  withJobs({}, async (world) => {
    const { id, firstTask } = await world.find(await world.ask({ name: "long", ms: 3_600_000 }));
    world.start("a");
    await world.pass(10);
    await damageAndRepair(world.calm, jobLeases.key(firstTask), world.by().nowMs);
    await world.pass(120);
    assert.equal((await world.find(id)).status, "Stopped");
  }));

test("the repair of the audit log's schedule does not shorten the retention of pulls", () =>
  withJobs({}, async (world) => {
    const vendor = { type: purgeAuditLog, id: 0 };
    const parameters = { audit_retention_hour: 100_000, include_event_types: "pull_artifact" };
    const schedule = { vendor, type: "Daily", cron: "0 0 0 * * *", kind: vendor.type, parameters };
    assert((await setSchedule(world.calm, { ...schedule, ...world.by() })).ok);
    await damageAndRepair(world.calm, jobSchedules.key(vendor), world.by().nowMs);
    assert.equal(await world.read((reader) => readPullRetention(world.env, reader)), Infinity);
    assert.deepEqual(await world.read((reader) => listIds(reader, scheduleMoments)), []);
  }));
