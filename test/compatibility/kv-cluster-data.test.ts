// Opens the data directories and the backup of a KV cluster of release 0.2.0, and checks their
// content against what that release returned (expected.json in the archive). The cluster has three
// PD members and three stores, of which the last was killed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertContains } from "./contains.ts";
import { openFixture } from "./fixture.ts";
import {
  assertWriteFollows,
  type Cluster,
  type RecordedVersion,
  restoreCluster,
  scanAll,
  startCluster,
} from "./kv-cluster.ts";
import { sampanKv } from "./terminal.ts";

interface Expected {
  /** Scans of the raw and of the transactional keys of both keyspaces. */
  readonly views: readonly { readonly args: readonly string[]; readonly json: unknown }[];
  readonly keyspaces: unknown;
  readonly rules: unknown;
  readonly regions: unknown;
  readonly features: readonly { readonly name: string }[];
  /** The versions of the key "a", newest first. */
  readonly history: { readonly versions: readonly RecordedVersion[] };
}

const flags = { apiVersion: "v2" };

async function assertKeys({ withClient }: Cluster, { views }: Expected): Promise<void> {
  assert.equal(views.length, 4);
  for (const { args, json } of views) {
    const mode = args.includes("--raw") ? "raw" : "transactional";
    const keyspace = args.at(-1) ?? null;
    assertContains(
      await withClient(keyspace, (client) => scanAll(client, mode)),
      json,
      args.join(" "),
    );
  }
  const ttlSeconds = await withClient("orders", ({ raw }) => raw.getTtl("lease"));
  assert.ok(Number(ttlSeconds) > 0, "the key that expires after a century has lost its TTL");
}

test("a KV cluster of release 0.2.0 opens with all its data", async (context) => {
  const fixture = await openFixture(context, "kv-0.2.0");
  const expected = await fixture.read<Expected>("expected.json");
  const cluster = await startCluster(fixture, 27_720, flags);
  const kv = async (...args: string[]) =>
    JSON.parse(await sampanKv(cluster.endpoints.join(), [...args, "--json"]));

  await context.test("raw and transactional keys have their values", () =>
    assertKeys(cluster, expected),
  );

  await context.test("keyspaces, rules, regions and features are as before", async () => {
    assertContains(await kv("keyspace", "list"), expected.keyspaces, "keyspaces");
    assertContains(await kv("rule", "list"), expected.rules, "rules");
    assertContains(await cluster.page("regions"), { regions: expected.regions }, "regions");
    const { features }: Pick<Expected, "features"> = await kv("cluster", "status");
    for (const feature of expected.features) {
      assertContains(
        features.find(({ name }) => name === feature.name),
        feature,
        feature.name,
      );
    }
  });

  await context.test("new writes are ordered after the stored versions", async () => {
    await cluster.withClient("DEFAULT", (client) =>
      assertWriteFollows(client, Buffer.from("a"), expected.history.versions),
    );
  });
});

test("a KV backup of release 0.2.0 is restored with all its keys", async (context) => {
  const fixture = await openFixture(context, "kv-0.2.0");
  await assertKeys(await restoreCluster(fixture, flags), await fixture.read("expected.json"));
});
