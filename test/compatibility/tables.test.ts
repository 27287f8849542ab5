// Compares the records that each release has written with today's tables.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { openRocksEngine } from "@sampan/kv/engine/rocksdb";
import { entriesOf, findUndeclared } from "@sampan/registry/meta/invariants";
import { openFixture } from "./fixture.ts";
import { registryReleases } from "./registry-releases.ts";

const directories = [
  ...registryReleases.map(({ version }) => [`registry-${version}`, "data"] as const),
  ["registry-0.7.0", "replica"],
  ["agent-0.7.0", "server"],
  ["upgraded-0.7.0", "data"],
] as const;

for (const [archive, data] of directories) {
  test(`every record in ${archive}/${data} has a table that reads it`, async (context) => {
    const { path, createEnv } = await openFixture(context, archive);
    const env = createEnv();
    const engine = await openRocksEngine(env, { directory: join(path, data, "kv") });
    const store = await openEmbeddedStore(env, { engine }, {});
    const snapshot = await store.snapshot();
    const entries = await entriesOf(snapshot, "S");
    snapshot.release();
    await store.close();
    await engine.close();
    assert.ok(entries.length > 100);
    assert.deepEqual(findUndeclared(entries, { decodes: true }), []);
  });
}
