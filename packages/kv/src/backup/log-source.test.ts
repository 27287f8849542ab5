// Continuous backups of in-memory clusters, restored into others.

import assert from "node:assert/strict";
import type { Destination } from "@sampan/backup";
import { listLogIds, listLogs, openPoint, runContinuousBackup } from "@sampan/backup/log";
import { createMemoryDestination } from "@sampan/backup/testing";
import { IoError } from "@sampan/env";
import { Backoffer } from "../client/routing/backoffer.ts";
import { summariesMax, summaryPrefix } from "../core/backup-summary.ts";
import { physicalMs } from "../core/index.ts";
import type { RestoreTimesReply } from "../health/activity-replies.ts";
import { Tikv } from "../proto/tikvpb.ts";
import { deletionRecordsOf } from "./feed/follow-deletions.ts";
import { LogMarks } from "./log-marks.ts";
import { endLog, openLogSource } from "./log-source.ts";
import { asFullBackup, type Point, pointToResume } from "./point-restore.ts";
import { type RestoreOptions, restoreCluster } from "./restore.ts";
import { followSummary, recordSummary } from "./summary.ts";
import {
  dump,
  numbered,
  put,
  scenario,
  signal,
  type TestCluster,
  type World,
} from "./testing/backup-world.ts";

const sourceOptions = { destination: "memory", version: "test" };

function destroy({ access }: TestCluster, start: string, end: string) {
  const store = access.transport.connect("store.test:1").client(Tikv);
  return store.UnsafeDestroyRange({ startKey: Buffer.from(start), endKey: Buffer.from(end) });
}

function continuous({ env, pass }: World, { access, run }: TestCluster) {
  const destination: Destination = createMemoryDestination();
  run();
  return {
    destination,
    /** Runs the backup until the present is restorable. Returns the causes of gaps. */
    async catchUp(): Promise<string> {
      const source = await openLogSource(env, access, sourceOptions, signal);
      const now = await source.now();
      const stop = new AbortController();
      let causes = "";
      let isOver = false;
      const running = runContinuousBackup(
        env,
        { source, destination },
        {
          passphrase: null,
          keep: null,
          fullEveryMs: 86_400_000,
          onNotice(notice) {
            if (notice.type === "broken") causes += notice.cause;
          },
        },
        stop.signal,
      ).finally(() => {
        isOver = true;
      });
      while (!isOver) {
        if (((await listLogs(destination))?.spans.at(-1)?.to ?? 0n) >= now) stop.abort();
        // Fast time would use up the limit of the stop.
        await (stop.signal.aborted ? running : pass(1_000));
      }
      return causes;
    },
    async restore(target: TestCluster, wanted: Point, options: RestoreOptions = {}) {
      const point = await pointToResume(env, target.access, wanted);
      const reader = asFullBackup(await openPoint(env, destination, point, signal));
      return await restoreCluster(env, { ...target, reader }, options, signal).finally(
        reader.close,
      );
    },
  };
}

scenario(
  "a restore to a time has later keyspaces, and resumes only with that time",
  async (world) => {
    const source = await world.start("v2");
    const client = await source.connect("DEFAULT");
    await put(client, { kept: "1", deleted: "1" });
    await client.raw.put("raw", "1");
    const { catchUp, restore } = continuous(world, source);
    await catchUp();
    await source.admin.createKeyspace({ name: "later" });
    await put(await source.connect("later"), numbered(600));
    const deletion = await client.begin();
    deletion.delete("deleted");
    const to = (await deletion.commit()) ?? assert.fail();
    await put(client, { kept: "too late" });
    assert.ok((await source.collect()) < to, "a stopped backup holds the safe point");
    assert.equal(await catchUp(), "");

    const target = await world.start("v2");
    await target.admin.createKeyspace({ name: "takes-the-id" });
    const crash: RestoreOptions = {
      onProgress: ({ phase }) => assert.notEqual(phase, "writing", "crash"),
    };
    await assert.rejects(restore(target, { to }, crash), /crash/);
    await assert.rejects(
      restore(target, { to: to - 1n }),
      new RegExp(`with --backup \\S+-to-${to}`),
    );
    assert.equal((await restore(target, { to: "latest" })).resumedKeys, 602);
    const restored = await target.connect("DEFAULT");
    assert.deepEqual(await dump(restored), { kept: "1" });
    assert.equal(`${await restored.raw.get("raw")}`, "1");
    assert.deepEqual(await dump(await target.connect("later")), numbered(600));

    const now = await source.access.txn.timestamps.next();
    assert.equal(await endLog(world.env, source.access, "memory"), true);
    assert.ok((await source.collect()) > now);
  },
);

scenario("a log has range deletions, and ends if the cluster went back in time", async (world) => {
  const source = await world.start();
  const client = await source.connect();
  await put(client, { a: "1", b: "1", c: "1" });
  const { catchUp, destination, restore } = continuous(world, source);
  const version = async () => (await listLogs(destination))?.spans.at(-1)?.log.head.version;
  await catchUp();
  assert.equal(await version(), 1);
  const states = new Map<bigint, object>();
  const note = async () => states.set(await client.timestamp(), await dump(client));
  for (const [start, end] of ["ab", "bc", "ad"]) {
    await put(client, { a1: `${start}`.repeat(300), z: `${end}` });
    await note();
    await destroy(source, `${start}`, `${end}`);
    await note();
  }
  await put(client, { big: "x".repeat(600 * 1024) });
  const lost = await client.timestamp();
  await destroy(source, "b", "c");
  await put(client, { b: "again" });
  await note();
  assert.equal(await catchUp(), "");
  assert.equal(await version(), 2, "Sampan 0.5.0 must refuse the log");
  await assert.rejects(restore(await world.start(), { to: lost }), /has a gap/);
  for (const [to, state] of states) {
    const target = await world.start();
    await restore(target, { to });
    assert.deepEqual(await dump(await target.connect()), state);
  }
  const { done } = await deletionRecordsOf(world.env, source.access).list(0n);
  assert.deepEqual(
    done.map(({ bytes }) => bytes),
    [0],
    "the records are pruned",
  );

  const id = (await listLogIds(destination)).at(-1) ?? assert.fail();
  await new LogMarks(world.env, source.access).put(id, {
    destination: "memory",
    run: id,
    checkpoint: id,
  });
  assert.match(await catchUp(), /put back to an earlier state/);
});

scenario("a cluster of raw keys cannot have a continuous backup", async ({ env, start }) => {
  const raw = await start();
  await (await raw.connect()).raw.put("a", "1");
  await assert.rejects(openLogSource(env, raw.access, sourceOptions, signal), /holds raw keys/);
});

scenario("a lock that outlasts a full backup fails it like an outage", async ({ env, start }) => {
  const { access } = await start();
  const key = Buffer.from("a");
  const value = {
    mutations: [{ key, value: key }],
    primaryLock: key,
    startVersion: await access.txn.timestamps.next(),
    lockTtl: 3_600_000n,
  };
  const backoffer = new Backoffer(env, { forMs: access.retryTimeoutMs });
  await access.txn.commands.send(key, { type: "prewrite", value }, backoffer);
  const impatient = { ...access };
  const source = await openLogSource(env, impatient, sourceOptions, signal);
  const session = await source.open(signal);
  impatient.retryTimeoutMs = 0;
  // Any other kind of error ends a continuous backup.
  await assert.rejects(
    session.items()[Symbol.asyncIterator]().next().finally(session.close),
    (error) => error instanceof IoError && /the key is locked/.test(error.message),
  );
});

scenario("PD lists what a destination can restore, up to its log's checkpoint", async (world) => {
  const source = await world.start("v1");
  const { access, admin } = source;
  const read = async () => {
    const { text } = await admin.call({ method: "GET", path: "activity/restore-times" });
    return (JSON.parse(text) as RestoreTimesReply).backups;
  };
  await put(await source.connect(), { key: "1" });
  const { catchUp, destination } = continuous(world, source);
  await catchUp();
  assert.deepEqual((await read())[0]?.ranges, []);
  await followSummary(world.env, { access, destination, name: "memory" }).end();
  await world.pass(5_000);
  await catchUp();
  const [span] = (await listLogs(destination))?.spans ?? [];
  const [from, to] = [span?.from, span?.to].map((at = 0n) =>
    new Date(physicalMs(at)).toISOString(),
  );
  const [backup] = await read();
  assert.deepEqual([backup?.ranges, backup?.full_backups], [[{ from, to }], [from]]);
  assert.equal(backup?.log?.state, "running");

  await endLog(world.env, access, "memory");
  await source.etcd.Put({ key: Buffer.from(`${summaryPrefix}0`), value: Buffer.from("{}") });
  assert.equal((await read()).length, 1);
  for (let at = 0; at <= summariesMax; at++)
    await recordSummary(world.env, { access, destination, name: `copy-${at}` });
  const names = (await read()).map(({ name }) => name);
  assert.ok(names.length === summariesMax && !names.includes("copy-0"), `${names}`);
});

scenario("a summary that fails is retried after a minute, not at each commit", async (world) => {
  const { access } = await world.start("v1");
  let listings = 0;
  const destination = new Proxy(createMemoryDestination(), {
    get() {
      listings += 1;
      throw new IoError("unavailable", "the bucket cannot be listed");
    },
  });
  const summary = followSummary(world.env, { access, destination, name: "memory" });
  for (const passedMs of [1_000, 1_000, 1_000, 60_000, 1_000]) {
    summary.onNotice({ type: "committed", checkpoint: 1n });
    await world.pass(passedMs);
  }
  assert.equal(listings, 2);
});
