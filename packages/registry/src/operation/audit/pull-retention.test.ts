import { deepEqual, equal } from "node:assert/strict";
import type { RepositoryName } from "@sampan/oci/model";
import { computeDigest } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { auditEntries, drainOutbox } from "../../access/api/testing/audit-entries.ts";
import { createCursor } from "../../base/events/cursors.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { eventGaps } from "../../base/events/tables.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import { startDefaultPeriods } from "../migrations/defaults.store.ts";
import { migrateAgain } from "../migrations/testing/again.ts";
import { sweepPulls } from "./pull-retention.job.ts";

const dayMs = 86_400_000;

async function pull(api: Api, count: number): Promise<void> {
  const image = {
    repository: "team/app" as RepositoryName,
    digest: computeDigest(Buffer.alloc(0)),
  };
  await api.store.transact(async (transaction) => {
    const outbox = createOutbox(transaction, { actor: "ann", occurredMs: api.env.clock.now() });
    for (let n = 0; n < count; n += 1) outbox.add({ type: "artifact.pulled", ...image, tags: [] });
  });
  await drainOutbox(api);
}

async function pullsAfter(api: Api, days: number): Promise<number> {
  api.pass(days * dayMs);
  await sweepPulls(api.env, api.store, new AbortController().signal);
  const entries = await auditEntries(api, "");
  const { broken, checked } = (await api.call("GET /api/v2.0/audit/verify")).json;
  equal(broken, null);
  equal(checked, entries.length);
  return (await auditEntries(api, "operation=pull")).length;
}

const configure = async (api: Api, body: object) =>
  (await api.call("PUT /api/v2.0/configurations", { body })).status;

check(
  "a new installation purges only pulls, after 90 days, and a run of them leaves one record",
  async (api) => {
    const others = await auditEntries(api, "");
    await pull(api, 600);
    equal(await pullsAfter(api, 89), 600);
    await pull(api, 1);
    equal(await pullsAfter(api, 2), 1);
    deepEqual((await auditEntries(api, "")).slice(0, -1), others);
    equal(await pullsAfter(api, 89), 0);
    equal((await withSnapshot(api.store, (at) => entriesOf(at, eventGaps.prefix))).length, 1);
  },
);

check(
  "after an upgrade, the default period of earlier pulls starts at the upgrade",
  async (api) => {
    await pull(api, 1);
    api.pass(200 * dayMs);
    await migrateAgain(api.env, api.store, startDefaultPeriods);
    equal(await pullsAfter(api, 89), 1);
    equal(await pullsAfter(api, 2), 0);
  },
);

check("a chosen period applies at once, also after an upgrade", async (api) => {
  await pull(api, 1);
  for (const text of ["0", "off", "90", "1h", "-1d", ""]) {
    equal(await configure(api, { audit_pull_retention: text }), 400, text);
  }
  equal(await configure(api, { audit_pull_retention: "forever" }), 200);
  equal(await pullsAfter(api, 100), 1);
  await migrateAgain(api.env, api.store, startDefaultPeriods);
  equal(await configure(api, { audit_pull_retention: "90d" }), 200);
  equal(await pullsAfter(api, 0), 0);
});

check("a purge schedule for pulls replaces the default", async (api) => {
  const parameters = { audit_retention_hour: 8_760, include_event_types: "pull_artifact" };
  const body = { schedule: { type: "Daily", cron: "0 0 0 * * *" }, parameters };
  equal((await api.call("POST /api/v2.0/system/purgeaudit/schedule", { body })).status, 201);
  await pull(api, 1);
  equal(await pullsAfter(api, 200), 1);
});

check("pulls wait 30 more days for a consumer, and for the end of read-only mode", async (api) => {
  await api.store.transact((transaction) => createCursor(transaction, "slow"));
  await pull(api, 1);
  equal(await pullsAfter(api, 119), 1);
  await configure(api, { read_only: true });
  equal(await pullsAfter(api, 2), 1);
  await configure(api, { read_only: false });
  equal(await pullsAfter(api, 0), 0);
});
