// The job that purges the audit log, by age and by event type.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { putCursor } from "../../base/events/cursors.ts";
import { readEvents } from "../../base/events/log.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { type JobWorld, withJobs } from "../../base/jobs/testing/job-world.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { pushImage, repository, testImage, value } from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { createPurgeAuditLog } from "./purge-audit-log.job.ts";

const hourS = 3_600;

/** Two projects and an image; all but the second project are three hours old. */
async function withLog(body: (world: JobWorld) => Promise<void>): Promise<void> {
  await withJobs({}, async (world) => {
    const { env, calm } = world;
    const startMs = env.clock.now();
    await world.pass(3 * hourS);
    const add = async (name: string, nowMs: number) =>
      value(
        await createProject(calm, {
          name: name as ProjectName,
          public: false,
          actor: "ann",
          nowMs,
        }),
      );
    await add("one", startMs);
    await pushImage(calm, repository("one/app"), testImage("app"), ["v1"]);
    await add("two", env.clock.now());
    const stop = new AbortController();
    const sequencing = runLoops(
      env,
      [createSequencer(env, { store: calm }, { owner: "t" })],
      stop.signal,
    );
    await world.pass(1);
    stop.abort();
    await sequencing;
    world.start("a", { kind: createPurgeAuditLog({ store: world.store }) });
    await body(world);
  });
}

async function purge(world: JobWorld, parameters: object): Promise<unknown> {
  const kind = "PURGE_AUDIT_LOG";
  const tasks = [{ kind, parameters: { ...parameters } }];
  const id = await world.ask({}, { vendor: { type: kind, id: 0 }, tasks });
  while ((await world.find(id)).status === "Running") await world.pass(1);
  assert.equal((await world.find(id)).status, "Success");
  return (await world.find(id)).attributes["purged_events"];
}

async function left({ read }: JobWorld): Promise<string> {
  const { events } = await read((reader) => readEvents(reader, { after: 0, limit: 100 }));
  return events.map(({ type }) => type).join(" ");
}

test("old events of the kinds that are named go, the others stay", () =>
  withLog(async (world) => {
    const all = "project.created project.created artifact.pushed project.created";
    assert.equal(await left(world), all);
    const hours = { audit_retention_hour: 2 };
    assert.equal(await purge(world, { ...hours, include_event_types: "" }), undefined);
    const pushes = { ...hours, include_event_types: "delete_artifact,Create_Artifact" };
    assert.equal(await purge(world, { ...pushes, dry_run: true }), 1);
    assert.equal(await left(world), all);
    assert.equal(await purge(world, pushes), 1);
    assert.equal(await left(world), "project.created project.created project.created");
    assert.equal(await purge(world, { ...hours, include_event_types: "other" }), 2);
    assert.equal(await left(world), "project.created");
    assert.equal(
      await purge(world, { audit_retention_hour: 0, include_event_types: "other" }),
      undefined,
    );
    assert.equal(await left(world), "project.created");
  }));

test("events that are not yet forwarded are not purged", () =>
  withLog(async (world) => {
    await world.calm.transact(async (transaction) => putCursor(transaction, "audit-forwarding", 1));
    assert.equal(await purge(world, { audit_retention_hour: 2, include_event_types: "other" }), 1);
  }));
