// Opens a KV cluster of release 0.7.0, whose PD collects old versions by itself. Its clock was ten days late
// while it stored a raw key with a TTL of two days. In the end, the range `old/` was deleted.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { openFixture } from "./fixture.ts";
import {
  assertWriteFollows,
  type RecordedVersion,
  restoreCluster,
  scanAll,
  startCluster,
} from "./kv-cluster.ts";
import { sampanKv } from "./terminal.ts";

interface Expected {
  /** The result of `scanAll` in the default keyspace. */
  readonly keys: unknown;
  /** The versions of the key "a", newest first. */
  readonly versions: readonly RecordedVersion[];
  /** A time before the range deletion and the last commit. The service `reporting` holds it for an hour. */
  readonly position: string;
  /** What was left of the TTL of the raw key "lease". */
  readonly ttlSeconds: number;
  readonly gc: { readonly safePointMs: number; readonly lifeTimeMs: number };
  readonly features: unknown;
}

interface SafePoints {
  readonly service_gc_safe_points: readonly {
    readonly service_id: string;
    readonly expired_at: number;
  }[];
}

const flags = { apiVersion: "v2" };
/** Longer than every TTL, and than the time off that counts towards those of raw keys. */
const downtimeMs = 10 * 86_400_000;
/** The difference between clocks that PD ignores. */
const skewSeconds = 60;

test("a KV cluster of release 0.7.0 opens with all its data", async (t) => {
  const fixture = await openFixture(t, "kv-0.7.0", downtimeMs);
  const expected = await fixture.read<Expected>("expected.json");
  // The stores' settings name only this member, so they need the addresses that they have saved.
  await rm(join(fixture.path, "pd-1"), { recursive: true });
  const settings = { ...flags, gcLifeTime: "10m", pd: "127.0.0.1:27801" };
  const { endpoints, page, withClient } = await startCluster(fixture, 27_800, settings);

  await t.test("the keys and the cluster version are as before", async () => {
    const keys = await withClient("DEFAULT", (client) => scanAll(client, "transactional"));
    assert.deepEqual(keys, expected.keys);
    const status = await sampanKv(endpoints.join(), ["cluster", "status", "--json"]);
    assertContains(JSON.parse(status).features, expected.features, "features");
  });

  await t.test("PD goes on collecting, with the life time that a registry asked for", async () => {
    const { lifeTimeMs, safePointMs } = expected.gc;
    // A new leader doubts the downtime until the stores have confirmed its clock.
    await eventually("PD to collect", async () => {
      const status = (await page("gc/status")) as Expected["gc"];
      assertContains(status, { pause: null, lifeTimeMs }, "GC");
      assert.ok(status.safePointMs >= safePointMs);
    });
  });

  await t.test("neither the late clock nor the downtime has ended a key's TTL", async () => {
    const ttlSeconds = Number(await withClient("DEFAULT", ({ raw }) => raw.getTtl("lease")));
    assert.ok(ttlSeconds > 0 && ttlSeconds <= expected.ttlSeconds + skewSeconds, `${ttlSeconds}`);
  });

  await t.test("a service safe point has the rest of its hour", async () => {
    await eventually("PD to list the service", async () => {
      const { service_gc_safe_points: services } = (await page("gc/safepoint")) as SafePoints;
      const { expired_at = 0 } =
        services.find(({ service_id }) => service_id === "reporting") ?? {};
      const leftSeconds = expired_at - fixture.createEnv().clock.now() / 1000;
      assert.ok(leftSeconds > 0 && leftSeconds <= 3600 + skewSeconds, `${leftSeconds}`);
    });
  });

  await t.test("a watch resumes from before the deletion, unless it has those keys", () =>
    withClient("DEFAULT", async (client) => {
      const from = BigInt(expected.position);
      await assert.rejects(client.watch({ prefix: "old/", from }).next(), { code: "bypassed" });
      await using watch = client.watch({ prefix: "a", from });
      const { value } = await watch.next();
      assert.equal(`${value?.commitTs}`, expected.versions[0]?.commitTs);
    }),
  );

  await t.test("new writes are ordered after the stored versions", () =>
    withClient("DEFAULT", (client) =>
      assertWriteFollows(client, Buffer.from("a"), expected.versions),
    ),
  );
});

test("a KV backup of release 0.7.0 is restored without its disabled keyspace", async (t) => {
  const fixture = await openFixture(t, "kv-0.7.0");
  const { keys } = await fixture.read<Expected>("expected.json");
  const { endpoints, withClient } = await restoreCluster(fixture, flags);
  assert.deepEqual(await withClient("DEFAULT", (client) => scanAll(client, "transactional")), keys);
  const keyspaces = await sampanKv(endpoints.join(), ["keyspace", "list", "--json"]);
  assertContains(JSON.parse(keyspaces), [{ name: "DEFAULT" }, { name: "reserved-1" }], "keyspaces");
});

test("a KV backup of release 0.7.0 has the keys of its disabled keyspace", async (t) => {
  const fixture = await openFixture(t, "kv-0.7.0");
  const cluster = await restoreCluster(fixture, flags, "backup", ["--enable-keyspace", "retired"]);
  const value = await cluster.withClient("retired", (client) =>
    client.transact((txn) => txn.get("k")),
  );
  assert.equal(`${value}`, "retired");
});
