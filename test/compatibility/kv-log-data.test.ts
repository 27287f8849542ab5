// Opens the Raft logs, the full backup and the continuous backup of killed KV clusters. In each, the last
// store was killed first, so it lacks entries.
//
// In 0.6.0, those entries include table files, splits and range deletions. The first store has the last two
// commits in the logs of three regions, but not in its data.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, waitFor } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { type Fixture, openFixture } from "./fixture.ts";
import { assertHistory, type Chart, type RecordedHistory } from "./history.ts";
import {
  assertWriteFollows,
  type Cluster,
  passphrase,
  type RecordedVersion,
  restoreCluster,
  scanAll,
  startCluster,
} from "./kv-cluster.ts";
import { sampanKv } from "./terminal.ts";

/** A value for `--to`, with the result of `scanAll` at that time. */
interface Point {
  readonly to: string;
  readonly keys: unknown;
}

interface Expected {
  /** The result of `scanAll` after the last commit. */
  readonly keys: unknown;
  /** The same at the time of the full backup. */
  readonly backedUp: unknown;
  /** Times of the continuous backup. */
  readonly points: readonly Point[];
  /** The versions of the key "a", newest first. */
  readonly versions: readonly RecordedVersion[];
  readonly regions: unknown;
}

interface Expected060 extends Expected {
  /** A time whose commits were deleted with their range before the backup had read them. */
  readonly gap: string;
  /** A time after the backup stopped. Its commits are only in PD's record of a later range deletion. */
  readonly unlogged: Point;
  readonly history: RecordedHistory;
  /** The sum of each column of the heat map, by its time. */
  readonly writtenBytes: Readonly<Record<string, number>>;
  /** The summary that the continuous backup has left in PD. */
  readonly backups: unknown;
}

interface HeatMap {
  readonly start_time: string;
  readonly step_seconds: number;
  readonly columns: readonly (readonly number[])[];
}

interface RestoreTimes {
  readonly backups: readonly { readonly ranges: readonly { readonly to: string }[] }[];
}

const releases = {
  "0.5.0": { firstPort: 27_760, times: ["a time between two commits", "its end"] },
  "0.6.0": {
    firstPort: 27_780,
    times: ["a time before a range deletion", "a time after it", "a time after a gap"],
  },
} as const;

function keysOf({ withClient }: Cluster): Promise<unknown> {
  return withClient(null, (client) => scanAll(client, "transactional"));
}

async function assertRestores(fixture: Fixture, { to, keys }: Point): Promise<void> {
  const cluster = await restoreCluster(fixture, {}, "continuous", ["--to", to]);
  assert.deepEqual(await keysOf(cluster), keys);
}

for (const [version, { firstPort, times }] of Object.entries(releases)) {
  const archive = `kv-${version}`;

  test(`a killed KV cluster of release ${version} sends its Raft logs to a lagging store`, async (t) => {
    const fixture = await openFixture(t, archive);
    const { keys, regions, versions } = await fixture.read<Expected>("expected.json");
    // Without the second store, nothing commits until the last one has caught up.
    const cluster = await startCluster(fixture, firstPort, {}, [1, 3]);
    assert.deepEqual(await keysOf(cluster), keys);
    // PD learns of a region only from its leader's next heartbeat.
    await eventually("PD to list the regions", async () =>
      assertContains(await cluster.page("regions"), { regions }, "regions"),
    );
    await cluster.withClient(null, (client) =>
      assertWriteFollows(client, Buffer.from("a"), versions),
    );
  });

  test(`a full KV backup of release ${version} is restored with all its keys`, async (t) => {
    const fixture = await openFixture(t, archive);
    const { backedUp } = await fixture.read<Expected>("expected.json");
    assert.deepEqual(await keysOf(await restoreCluster(fixture, {})), backedUp);
  });

  for (const [index, time] of times.entries()) {
    test(`a continuous KV backup of release ${version} is restored to ${time}`, async (t) => {
      const fixture = await openFixture(t, archive);
      const { points } = await fixture.read<Expected>("expected.json");
      await assertRestores(fixture, points[index] ?? assert.fail("the archive lacks this time"));
    });
  }
}

test("a continuous KV backup of release 0.6.0 refuses a time in its gap", async (t) => {
  const fixture = await openFixture(t, "kv-0.6.0");
  const { gap } = await fixture.read<Expected060>("expected.json");
  await assert.rejects(
    restoreCluster(fixture, {}, "continuous", ["--to", gap]),
    /the log has a gap at that time/,
  );
});

test("a KV cluster of release 0.6.0 keeps what PD has recorded", async (t) => {
  const fixture = await openFixture(t, "kv-0.6.0");
  const expected = await fixture.read<Expected060>("expected.json");
  // The last store applies the table files only now, which must not end the backup's log.
  const cluster = await startCluster(fixture, releases["0.6.0"].firstPort, {});

  await t.test("the history, the heat map and the restore times", async () => {
    const { history, writtenBytes, backups } = expected;
    // A new leader serves these pages while it is still loading the records.
    await eventually("PD to load its history", async () => {
      assertHistory((await cluster.page("activity/history?span=hour")) as Chart, history);
      const heat = await cluster.page("activity/heat-map?figure=written_bytes&span=hour");
      assertColumns(heat as HeatMap, writtenBytes);
      assertContains(await cluster.page("activity/restore-times"), { backups }, "restore times");
    });
  });

  await t.test("the commits of a deleted range, which the resumed backup logs", async () => {
    await resumeContinuousBackup(fixture, cluster);
    await assertRestores(fixture, expected.unlogged);
  });
});

/** A column is divided among the ranges of all columns, and each share is rounded. */
function assertColumns(heat: HeatMap, sums: Expected060["writtenBytes"]): void {
  assert.ok(Object.values(sums).some((sum) => sum > 100));
  for (const [time, recorded] of Object.entries(sums)) {
    const at = (Date.parse(time) - Date.parse(heat.start_time)) / (heat.step_seconds * 1000);
    const column = heat.columns[at] ?? [];
    const sum = column.reduce((total, value) => total + value, 0);
    assert.ok(Math.abs(sum - recorded) <= recorded / 100 + column.length, `${time}: ${sum}`);
  }
}

/** Runs the backup until its log has passed the present. */
async function resumeContinuousBackup(fixture: Fixture, cluster: Cluster): Promise<void> {
  const nowMs = fixture.createEnv().clock.now();
  const stop = new AbortController();
  const args = ["backup", join(fixture.path, "continuous"), "--continuous"];
  await keysOf(cluster);
  const running = fixture.withClock(() =>
    sampanKv(cluster.endpoints.join(), args, passphrase, stop.signal),
  );
  const hasCaughtUp = async (): Promise<boolean> => {
    const { backups } = (await cluster.page("activity/restore-times")) as RestoreTimes;
    return backups.flatMap(({ ranges }) => ranges).some(({ to }) => Date.parse(to) > nowMs);
  };
  // A backup that fails ends the wait, and its error is the one that is reported.
  running.catch(() => stop.abort());
  try {
    await waitFor("the log to catch up", hasCaughtUp, { signal: stop.signal });
  } finally {
    stop.abort();
    await running;
  }
  assert.doesNotMatch(await running, /started the log/);
}
