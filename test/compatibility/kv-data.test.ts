// Opens a data directory that `sampan kv up` of release 0.1.0 wrote, and checks its content against
// what that release returned (expected.json in the archive).

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { assertContains } from "./contains.ts";
import { openFixture } from "./fixture.ts";
import { kvRole } from "./sandbox.ts";
import { sampanKv } from "./terminal.ts";

interface Version {
  readonly commitTs: string;
  readonly value: string;
}

interface Expected {
  /** Scans of the raw and of the transactional keys. */
  readonly views: readonly { readonly args: readonly string[]; readonly json: unknown }[];
  readonly regions: unknown;
  readonly status: { readonly clusterId: string };
  /** The versions of the key "a", newest first. */
  readonly history: { readonly versions: readonly [Version, ...Version[]] };
}

test("a KV node of release 0.1.0 opens with all its data", async (context) => {
  const { sandbox, path, createEnv, read } = await openFixture(context, "kv-fixture");
  const expected = await read<Expected>("expected.json");
  const { pd } = await sandbox.start(kvRole(join(path, "data"), { apiVersion: "v2" }, createEnv()));

  const kv = (...args: string[]) => sampanKv(pd, [...args, "--keyspace", "DEFAULT"]);

  await context.test("raw and transactional keys have their values", async () => {
    assert.equal(expected.views.length, 2);
    for (const { args, json } of expected.views) {
      assertContains(JSON.parse(await kv(...args, "--json")), json, args.join(" "));
    }
  });

  await context.test("the cluster has its identity, store and regions", async () => {
    const { clusterId } = expected.status;
    const status = { clusterId, apiVersion: "v2", stores: [{ id: "1", state: "up" }] };
    assertContains(JSON.parse(await kv("status", "--json")), status, "status");
    const regions = await (await fetch(`http://${pd}/pd/api/v1/regions`)).json();
    assertContains(regions, { regions: expected.regions }, "regions");
  });

  await context.test("new writes are ordered after the stored versions", async () => {
    await kv("put", "a", "third", "--txn");
    const [newest, previous] = JSON.parse(await kv("mvcc", "a", "--json")).versions;
    const [stored] = expected.history.versions;
    assertContains(previous, stored, "the stored version");
    assert.equal(newest.value, "third");
    assert.ok(BigInt(newest.commitTs) > BigInt(stored.commitTs));

    await kv("put", "new", "raw", "--raw");
    assert.equal((await kv("get", "new", "--raw")).trim(), "raw");
  });
});
