// Three simulated stores delete ranges. Whatever the feed calls complete must match what reads saw.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Backoffer } from "../../client/routing/backoffer.ts";
import {
  pdAddress,
  type ReplicatedCluster,
  withReplicatedCluster,
} from "../../client/testing/replicated-cluster.ts";
import type { Timestamp } from "../../core/index.ts";
import { call } from "../../store/testing/store-world.ts";
import { openClusterAccess } from "../cluster-access.ts";
import { put } from "../testing/backup-world.ts";
import { followCluster } from "./follow-cluster.ts";
import { deletionRecordsOf, followWithDeletions, type HistoryEvent } from "./follow-deletions.ts";
import { reportProgress } from "./progress.ts";

/** A store that was away needs a snapshot. */
const shortLogs = { logBytesMax: 1_000, entriesKept: 2 };
const range = { startKey: Buffer.from("a"), endKey: Buffer.from("b") };
const tooLarge = "x".repeat(600 * 1024);
const { signal } = new AbortController();

async function openHistory(cluster: ReplicatedCluster) {
  const { env } = cluster.world;
  const client = await cluster.connect();
  await put(client, { warm: "up" });
  await env.clock.sleep(12_000);
  const access = await openClusterAccess(
    env,
    { transport: cluster.transport() },
    { endpoints: [pdAddress] },
  );
  const backoffer = () => new Backoffer(env, { forMs: 60_000 });
  const events: HistoryEvent[] = [];
  const start = await client.timestamp();
  let checkpoint = start;
  const report = () => reportProgress(env, access, { destination: "test", checkpoint });
  await report();
  return {
    env,
    access,
    client,
    start,
    backoffer,
    deleteRange: () =>
      access.txn.commands.send(range.startKey, { type: "deleteRange", value: range }, backoffer()),
    async destroyRange() {
      for (const { running } of cluster.stores) {
        assert.equal(
          (await call(running?.store ?? assert.fail(), "UnsafeDestroyRange", range)).error,
          "",
        );
      }
    },
    async read() {
      const transaction = await client.begin();
      const pairs = new Map<string, string>();
      for await (const { key, value } of transaction.scan({})) pairs.set(`${key}`, `${value}`);
      pairs.delete("warm");
      return { at: transaction.startTs, pairs };
    },
    /** Follows the feed to a timestamp from after the work. Returns false if the feed ends. */
    async follow(work: Promise<unknown> = Promise.resolve()): Promise<boolean> {
      let goal: Timestamp | null = null;
      const worked = work.then(async () => {
        goal = await client.timestamp();
      });
      for await (const event of followWithDeletions(env, access, checkpoint, signal)) {
        events.push(event);
        if (event.type !== "resolved") continue;
        checkpoint = event.timestamp;
        const isOver = goal !== null && checkpoint >= goal;
        if (isOver || event.isAwaited) await report();
        if (isOver) return true;
      }
      await worked;
      return false;
    },
    /** Returns null if the time is not restorable. */
    replay(at: Timestamp): Map<string, string> | null {
      if (
        at > checkpoint ||
        events.some((each) => each.type === "gap" && each.from <= at && at <= each.to)
      )
        return null;
      const deletions = events
        .filter((each) => each.type === "deletion")
        .filter(({ timestamp }) => timestamp <= at);
      const changes = events
        .flatMap((each) => (each.type === "changes" ? each.changes : []))
        .filter(
          ({ key, commitTs }) =>
            commitTs <= at &&
            !(
              key[0] === range.startKey[0] &&
              deletions.some(({ timestamp }) => commitTs <= timestamp)
            ),
        )
        .sort((a, b) => Number(a.commitTs - b.commitTs));
      return new Map(
        changes.map(({ key, value }) => [`${Buffer.from(key)}`, `${Buffer.from(value ?? [])}`]),
      );
    },
  };
}

type History = Awaited<ReturnType<typeof openHistory>>;

function scenario(
  name: string,
  body: (history: History, cluster: ReplicatedCluster) => Promise<void>,
  seed = 1,
): void {
  const run = async (cluster: ReplicatedCluster) => {
    cluster.network.isCalm = true;
    const history = await openHistory(cluster);
    await body(history, cluster);
    await history.access.close();
    await history.client.close();
  };
  test(name, () => withReplicatedCluster(seed, run, shortLogs));
}

for (let seed = 1; seed <= Number(process.env["SAMPAN_FUZZ_ROUNDS"] ?? 3); seed++) {
  scenario(
    `deletions among writes and lost leaders leave no gap (seed ${seed})`,
    async (history, cluster) => {
      const { clock, random } = history.env;
      await history.client.regions("transactional").split(["m"]);
      const reads = [await history.read()];
      let count = 0;
      const write = async () => {
        for (let left = 4; left > 0; left--) {
          const value = `${++count}`.padEnd(random.int(500), "x");
          await put(history.client, { [`a${count}`]: value, [`z${count}`]: value });
        }
      };
      const round = async () => {
        await Promise.all([
          write(),
          cluster.losePower((await cluster.leader()) ?? assert.fail(), 8_000),
        ]);
        await clock.sleep(15_000);
        await write();
        reads.push(await history.read());
        if (random.int(3) === 0) await clock.sleep(2_000).then(history.destroyRange);
        else
          await Promise.all([
            write(),
            write(),
            clock.sleep(random.int(40)).then(history.deleteRange),
          ]);
        reads.push(await history.read());
      };
      for (let left = 4; left > 0; left--)
        await (random.int(2) === 0 ? round() : history.follow(round()));
      assert.ok(await history.follow());
      for (const { at, pairs } of reads) assert.deepEqual(history.replay(at), pairs);
    },
    seed,
  );
}

for (const method of ["deleteRange", "destroyRange"] as const) {
  scenario(
    `${method}: commits that are too large to save leave a gap only if no backup runs`,
    async (history) => {
      const work = async () => {
        await history.env.clock.sleep(2_000);
        await put(history.client, { z: `${history.env.clock.monotonic()}` });
        const before = await history.read();
        await put(history.client, { a: tooLarge });
        const between = await history.read();
        await history[method]();
        return [before, between, await history.read()];
      };
      const stopped = await work();
      const running = work();
      assert.ok(await history.follow(running));
      const reads = [...stopped, ...(await running)];
      assert.deepEqual(
        reads.map(({ at }) => history.replay(at)),
        reads.map(({ pairs }, index) => (index === 1 ? null : pairs)),
      );
    },
  );
}

scenario(
  "a deletion whose outcome never reaches PD ends the feed at its start",
  async (history, { pd }) => {
    const etcd = pd?.etcd ?? assert.fail();
    const txn = etcd.txn.bind(etcd);
    etcd.txn = (request) =>
      request.compare === undefined ? txn(request) : new Promise(() => undefined);
    await put(history.client, { a: "1", z: "1" });
    const before = await history.read();
    await history.destroyRange();
    const after = await history.read();
    assert.equal(await history.follow(), false);
    assert.deepEqual([history.replay(before.at), history.replay(after.at)], [before.pairs, null]);
  },
);

scenario("a recorded deletion ends the feeds that cannot read its record", async (history) => {
  const { access, client, env, start } = history;
  await history.deleteRange();
  assert.ok(await history.follow());
  await deletionRecordsOf(env, access).prune(await client.timestamp());
  const older = followCluster(env, access, { checkpoint: start }, signal);
  for (const feed of [older, followWithDeletions(env, access, start, signal)]) {
    for await (const { type } of feed) assert.equal(type, "collected");
  }
  assert.ok(await history.follow());
});

scenario(
  "a dead client's lock does not stall the feed while its region changes leaders",
  async (history, cluster) => {
    const { access, client, env } = history;
    const key = range.startKey;
    const value = {
      mutations: [{ key, value: key }],
      primaryLock: key,
      startVersion: await client.timestamp(),
      lockTtl: 3_000n,
    };
    await access.txn.commands.send(key, { type: "prewrite", value }, history.backoffer());
    let isResolved = false;
    void history.follow().then((result) => {
      isResolved = result;
    });
    const leaders = new Set<number>();
    for (let moves = 0; moves < 6; moves++) {
      const { id } = (await cluster.leader()) ?? assert.fail();
      leaders.add(id);
      cluster.mute = id;
      await env.clock.sleep(10_000);
      cluster.mute = 0;
      await env.clock.sleep(10_000);
    }
    assert.ok(leaders.size > 1 && isResolved);
  },
);
