// Opens the Raft logs, the full backup and the continuous backup of a KV cluster of release 0.5.0. Its last
// store was killed before the last commit, and the other stores and the three PD members after it.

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

interface Expected {
  /** The result of `scanAll` after the last commit. */
  readonly keys: unknown;
  /** The same at the time of the full backup. */
  readonly backedUp: unknown;
  /** The same at two times of the continuous backup, each with its value for `--to`. */
  readonly points: readonly { readonly to: string; readonly keys: unknown }[];
  /** The versions of the key "a", newest first. */
  readonly versions: readonly RecordedVersion[];
  readonly regions: unknown;
}

function keysOf({ withClient }: Cluster): Promise<unknown> {
  return withClient(null, (client) => scanAll(client, "transactional"));
}

test("a killed KV cluster of release 0.5.0 replicates its Raft logs to a store that is behind", async (t) => {
  const fixture = await openFixture(t, "kv-0.5.0");
  const { keys, regions, versions } = await fixture.read<Expected>("expected.json");
  // Without the second store, nothing commits until the last one has caught up.
  const cluster = await startCluster(fixture, 27_760, {}, [1, 3]);
  assert.deepEqual(await keysOf(cluster), keys);
  assertContains(await cluster.page("regions"), { regions }, "regions");
  await cluster.withClient(null, (client) =>
    assertWriteFollows(client, Buffer.from("a"), versions),
  );
});

test("a full KV backup of release 0.5.0 is restored with all its keys", async (t) => {
  const fixture = await openFixture(t, "kv-0.5.0");
  const { backedUp } = await fixture.read<Expected>("expected.json");
  assert.deepEqual(await keysOf(await restoreCluster(fixture, {})), backedUp);
});

for (const [index, time] of ["a time between two commits", "its end"].entries()) {
  test(`a continuous KV backup of release 0.5.0 is restored to ${time}`, async (t) => {
    const fixture = await openFixture(t, "kv-0.5.0");
    const { points } = await fixture.read<Expected>("expected.json");
    const { to, keys } = points[index] ?? assert.fail("the archive lacks this time");
    const cluster = await restoreCluster(fixture, {}, "continuous", ["--to", to]);
    assert.deepEqual(await keysOf(cluster), keys);
  });
}
