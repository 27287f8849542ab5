import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { bindChecks, runChecks } from "@sampan/env/health";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { ServerChangedError, type Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { epochRecord, readEpoch } from "../../base/meta/epoch.ts";
import { lastNumbers, nextNumber } from "../../base/meta/settings.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import {
  digestOf,
  type MetaWorld,
  repository,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { predatesLoss } from "../../content/distribution/uploads/lost-records.ts";
import { countersMax } from "./commit-counters.ts";
import { settleLoss } from "./decision.ts";
import { lostCommits, unstableStore } from "./lost-commits.health.ts";
import { watchStores } from "./stores.ts";
import { commitCounters } from "./tables.store.ts";
import { epochLimit } from "./watch-state.core.ts";

const change = (store: Store) =>
  store.transact(async (it) =>
    it.put(outboxRows.key({ startTs: it.startTs, n: 0 }), Buffer.from("event")),
  );

const pull = (store: Store) =>
  store.transact(async (it) =>
    createOutbox(it, { actor: "ann", occurredMs: 1 }).add({
      type: "artifact.pulled",
      repository: repository("library/app"),
      digest: digestOf("image"),
      tags: [],
    }),
  );

async function addBlob(blobs: BlobStore) {
  const upload = await blobs.create();
  await upload.commit();
  return upload.location;
}

function createScene({ env, calm }: MetaWorld) {
  const disk = createMemoryBlobs(env);
  const server = { store: calm, id: "0", timeline: "1", isReadOnly: false };

  function start(blobs: BlobStore = disk) {
    const view = { timeline: (): string | null => server.timeline, failsLookUps: false };
    let pinned: string | null = null;
    function reach(): Store {
      if ((pinned ?? server.id) !== server.id) throw new ServerChangedError("unavailable", "moved");
      return server.store;
    }
    const store = overriding<Store>(calm, {
      history: {
        identify: async () => ({ server: server.id, timeline: view.timeline() }),
        pin(id) {
          pinned = id;
        },
      },
      async snapshot(at) {
        if (at !== undefined && view.failsLookUps) throw new IoError("unavailable", "cancelled");
        return reach().snapshot(at);
      },
      async transact(body) {
        if (server.isReadOnly) throw new IoError("unavailable", "read-only");
        return reach().transact(body);
      },
    });
    const process = watchStores(env, { store, blobs });
    const steps: string[] = [];
    process.watch.onBegin(async () => void steps.push("begin"));
    process.watch.onChange(() => void steps.push("change"));
    async function runFor(ms: number): Promise<void> {
      const stop = new AbortController();
      env.clock.timer(ms, () => stop.abort());
      await process.watch.run(stop.signal);
    }
    return { ...process, view, steps, runFor, read: () => withSnapshot(process.store, readEpoch) };
  }

  /** Copies the store, and returns the function that puts the copy in its place. */
  async function copy() {
    const all = { start: Buffer.from("S"), end: null };
    const entries = await withSnapshot(server.store, (it) => it.scan(all, { limit: 1000 }));
    const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
    await store.transact(async (it) => entries.map(({ key, value }) => it.put(key, value)));
    return (timeline = "1") => Object.assign(server, { store, timeline, id: `${server.id}+` });
  }

  const findings = async () =>
    (await runChecks(env.clock, bindChecks({ store: server.store }, [lostCommits]))).length;
  return { env, disk, server, start, copy, findings };
}

function check(name: string, body: (scene: ReturnType<typeof createScene>) => Promise<void>) {
  test(name, () => withMeta({}, (meta) => body(createScene(meta))));
}

check("a start on an earlier store keeps blobs until the loss is settled", async (scene) => {
  const { env, disk, start, copy, findings } = scene;
  const goBack = await copy();
  const first = start();
  const layer = await addBlob(first.blobs);
  await change(first.store);
  await first.runFor(0);
  goBack();

  const { blobs, store, steps } = start();
  await blobs.delete(layer);
  await blobs.deleteAll([layer]);
  await blobs.delete(await addBlob(blobs));
  assert.deepEqual(await disk.list(null, 9), [layer]);
  assert.deepEqual([steps, await findings(), await blobs.mayDelete?.()], [["begin"], 1, false]);

  await settleLoss(env, { store, blobs });
  const third = start();
  await third.blobs.delete(layer);
  assert.deepEqual([third.steps, await findings(), await disk.list(null, 9)], [[], 0, []]);
});

check("one lost commit is noticed although another registry has written since", async (scene) => {
  const [a, b] = [scene.start(), scene.start()];
  await b.read();
  const promote = await scene.copy();
  await change(a.store);
  const before = await a.store.snapshot();
  promote("2");
  await assert.rejects(change(b.store), /may have lost commits/);
  await change(b.store);
  assert.equal(await scene.findings(), 0);

  await assert.rejects(change(a.store), /may have lost commits/);
  await assert.rejects(readEpoch(before), /may have lost commits/);
  before.release();
  assert.deepEqual(
    [a.steps, b.steps, await scene.findings()],
    [["change"], ["begin", "change"], 1],
  );
  assert.equal(a.watch.current(), b.watch.current());
});

check(
  "a failover that lost only housekeeping keeps old orphans, and raises no finding",
  async (scene) => {
    const first = scene.start();
    await first.runFor(2_000);
    const orphan = await addBlob(scene.disk);
    const promote = await scene.copy();
    await first.store.transact(async (it) => it.put(lastNumbers.key("lease"), Buffer.from("1")));
    promote("2");
    const next = scene.start();
    assert.equal(await next.blobs.mayDelete?.(), true);
    await first.runFor(6_000);
    assert.deepEqual([next.steps, first.steps, await scene.findings()], [["begin"], ["change"], 0]);
    await scene.env.clock.sleep(3_600_000);
    assert.equal(await predatesLoss(scene.env.clock, next, orphan), true);
    assert.equal(await predatesLoss(scene.env.clock, next, await addBlob(scene.disk)), false);
  },
);

check("a restart of the database fails no request", async ({ start, server }) => {
  const { store, steps } = start();
  await change(store);
  server.id = "restarted";
  assert.deepEqual([(await change(store)).type, steps], ["committed", []]);
});

check("a store that refuses the new epoch serves reads", async ({ start, server }) => {
  await start().runFor(2_000);
  Object.assign(server, { id: "promoted", timeline: "2", isReadOnly: true });
  const { read, store, steps } = start();
  assert.equal((await read()).id, "first");
  server.isReadOnly = false;
  await assert.rejects(change(store), /may have lost commits/);
  assert.deepEqual([(await change(store)).type, steps], ["committed", ["begin", "change"]]);
});

check(
  "counter files that cannot be read stop deletions, but no commit",
  async ({ start, disk }) => {
    const sideFiles = { ...disk.sideFiles, list: () => new Promise<string[]>(() => undefined) };
    const { store, blobs } = start(overriding(disk, { sideFiles }));
    assert.equal((await change(store)).type, "committed");
    assert.equal(await blobs.mayDelete?.(), false);
    sideFiles.list = async () => [];
    assert.equal(await blobs.mayDelete?.(), true);
  },
);

check("a bucket gets a counter file every 10 s under load, and none when idle", async (scene) => {
  let writes = 0;
  let counters = 0;
  async function write(_folder: string, _name: string, content: Uint8Array): Promise<void> {
    writes += 1;
    counters = Number.parseInt(Buffer.from(content).toString(), 10);
  }
  const sideFiles = { ...scene.disk.sideFiles, write };
  const { store, runFor } = scene.start(overriding(scene.disk, { sideFiles, isRemote: true }));
  const running = runFor(120_000);
  for (let second = 0; second < 25; second += 1) {
    await Promise.all([change(store), scene.env.clock.sleep(1_000)]);
  }
  await running;
  assert.equal(writes, 4);
  assert.ok(counters <= 2 * writes, `${counters} counters`);
});

for (const [name, commits, findings] of [
  ["only pull events begins an epoch without a finding", [pull], 0],
  ["a change is reported although pull events follow it", [change, pull], 1],
] as const) {
  check(`the loss of ${name}`, async (scene) => {
    const first = scene.start();
    await change(first.store);
    await first.runFor(0);
    const goBack = await scene.copy();
    for (const commit of commits) {
      await commit(first.store);
      await first.runFor(0);
    }
    goBack();
    const { read, steps } = scene.start();
    await read();
    assert.deepEqual([steps, await scene.findings()], [["begin"], findings]);
  });
}

check("a loss names its last change, until another epoch begins", async (scene) => {
  const first = scene.start();
  await first.runFor(2_000);
  const goBack = await scene.copy();
  await change(first.store);
  const last = await change(first.store);
  await first.runFor(0);
  goBack();
  const { loss } = await scene.start().read();
  assert.equal(loss?.lastTs, String(last.type === "committed" && last.commitTs));
  scene.server.timeline = "2";
  const later = await scene.start().read();
  assert.deepEqual(later.loss, { noticedMs: loss?.noticedMs, evidence: loss?.evidence });
});

check("no key of a bucket is rewritten often, and a change outlasts its key", async (scene) => {
  const { sideFiles } = scene.disk;
  const writes = new Map<string, number>();
  const write: typeof sideFiles.write = (folder, name, content) => {
    writes.set(name, (writes.get(name) ?? 0) + 1);
    return sideFiles.write(folder, name, content);
  };
  const bucket = overriding(scene.disk, { sideFiles: { ...sideFiles, write }, isRemote: true });
  const { store, watch, read } = scene.start(bucket);
  await read();
  const goBack = await scene.copy();
  async function commit(times: number, each: typeof pull): Promise<number> {
    for (let count = 0; count < times; count += 1)
      await each(store).then(() => watch.saveCounter());
    return (await sideFiles.list("epochs")).length;
  }
  assert.deepEqual([await commit(300, change), await commit(600, pull)], [1, 2]);
  assert.deepEqual([...writes.values()], [256, 256, 256, 132]);
  goBack();
  await scene.start().read();
  assert.equal(await scene.findings(), 1);
});

check("the counter files of earlier processes do not pile up", async ({ start, disk }) => {
  for (let starts = 0; starts < 20; starts += 1) {
    const { store, runFor } = start();
    await change(store);
    await runFor(0);
  }
  assert.equal((await disk.sideFiles.list("epochs")).length, 3);
});

check("an unreadable epoch counts as a loss", async ({ start, server, findings }) => {
  await server.store.transact(async (it) => it.put(epochRecord.key(null), Buffer.from("?")));
  const { store, steps } = start();
  assert.deepEqual(
    [(await change(store)).type, steps, await findings()],
    ["committed", ["begin"], 1],
  );
});

check(
  "the loss of a counter alone raises no finding, even if a query fails",
  async ({ start, server, findings }) => {
    const first = start();
    await change(first.store);
    await first.runFor(0);
    await server.store.transact(async (it) => {
      for (const { key } of await it.scan(commitCounters.range(), { limit: 9 })) it.delete(key);
    });
    const { read, steps, view, runFor } = start();
    view.failsLookUps = true;
    await read();
    view.failsLookUps = false;
    await runFor(2_000);
    assert.deepEqual([steps, await findings()], [["begin", "change"], 0]);
  },
);

check("old counters are deleted without a false alarm, and hide no later loss", async (scene) => {
  async function work({ store, runFor }: ReturnType<typeof scene.start>): Promise<void> {
    await change(store);
    await runFor(0);
  }
  const lasting = scene.start();
  await work(lasting);
  const busy = scene.start();
  for (let counters = 0; counters < 5; counters += 1) await work(busy);
  for (let starts = 0; starts < countersMax; starts += 1) await work(scene.start());
  await lasting.runFor(6_000);
  const counters = await withSnapshot(lasting.store, (it) =>
    it.scan(commitCounters.range(), { limit: 99 }),
  );
  assert.deepEqual([counters.length, lasting.steps, await scene.findings()], [3, [], 0]);

  const goBack = await scene.copy();
  await work(lasting);
  goBack();
  await scene.start().read();
  assert.equal(await scene.findings(), 1);
});

check("a transaction that meets an outage runs again after the check", async ({ start }) => {
  const { store, watch } = start();
  let hasFailed = false;
  const outcome = await store.transact(async (transaction) => {
    transaction.put(lastNumbers.key("example"), Buffer.from("value"));
    if (hasFailed) return "again";
    hasFailed = true;
    watch.onFailure(new IoError("unavailable", "another request failed"));
    return "first";
  });
  assert.equal(outcome.type === "committed" && outcome.value, "again");
});

check("the loss of an ID is noticed although its registry crashed at once", async (scene) => {
  const { store } = scene.start(overriding(scene.disk, { isRemote: true }));
  const take = (name: "user-id" | "robot-id") => store.transact((it) => nextNumber(it, name));
  await Promise.all([take("user-id"), take("robot-id")]);
  const goBack = await scene.copy();
  await take("user-id");
  goBack();
  const { read, steps } = scene.start();
  await read();
  assert.deepEqual([steps, await scene.findings()], [["begin"], 1]);
});

check("a blob store that hangs does not prevent a new ID", async ({ start, disk }) => {
  const sideFiles = { ...disk.sideFiles, write: () => new Promise<void>(() => undefined) };
  const { store } = start(overriding(disk, { sideFiles }));
  assert.equal((await store.transact((it) => nextNumber(it, "user-id"))).type, "committed");
});

const countBegun = (steps: readonly string[]) => steps.filter((each) => each === "begin").length;

check("processes that see different timelines settle, and notice a failover", async (scene) => {
  const [a, b] = [scene.start(), scene.start()];
  b.view.timeline = () => `hidden ${scene.server.id}`;
  await a.runFor(2_000);
  for (const begun of [1, 3]) {
    await Promise.all([a.runFor(130_000), b.runFor(130_000)]);
    assert.equal(countBegun([...a.steps, ...b.steps]), begun);
    assert.equal(a.watch.current(), b.watch.current());
    Object.assign(scene.server, { id: "promoted", timeline: "2" });
  }
});

for (const [timeline, begun] of [
  ["1", 0],
  ["2", 1],
] as const) {
  check(`reads are served until timeline ${timeline} can be read`, async ({ start, server }) => {
    const { store, blobs, view, steps, read, runFor } = start();
    await runFor(2_000);
    server.id = "restarted";
    view.timeline = () => null;
    assert.equal((await read()).id, "first");
    await assert.rejects(change(store), /cannot read whether/);
    assert.deepEqual([steps, await blobs.mayDelete?.()], [[], false]);
    view.timeline = () => timeline;
    await runFor(2_000);
    assert.deepEqual([(await change(store)).type, countBegun(steps)], ["committed", begun]);
  });
}

async function reachLimit({ env, start, server }: ReturnType<typeof createScene>) {
  const process = start();
  await process.runFor(2_000);
  const isReported = async () =>
    (await runChecks(env.clock, bindChecks(process.watch, [unstableStore]))).length > 0;
  for (let count = 0; count < epochLimit.count; count += 1) {
    assert.equal(await isReported(), false);
    Object.assign(server, { id: `${server.id}+`, timeline: `${server.timeline}+` });
    await process.runFor(6_000);
  }
  assert.deepEqual(
    [countBegun(process.steps.splice(0)), await isReported()],
    [epochLimit.count, true],
  );
  return { ...process, isReported };
}

check("at the limit, a new epoch is postponed while the store is used", async (scene) => {
  const { store, blobs, steps, runFor, isReported } = await reachLimit(scene);
  for (const timeline of ["a", "b", scene.server.timeline]) {
    Object.assign(scene.server, { id: timeline, timeline });
    assert.equal((await change(store)).type, "committed");
    await runFor(5_000);
  }
  assert.deepEqual([steps, await blobs.mayDelete?.()], [[], false]);
  await runFor(epochLimit.withinMs);
  assert.deepEqual(
    [steps, await blobs.mayDelete?.(), await isReported()],
    [["begin", "change"], true, false],
  );
});

check("at the limit, a lost change is reported at once, and only writes wait", async (scene) => {
  const { store, steps, read, runFor } = await reachLimit(scene);
  const goBack = await scene.copy();
  await change(store);
  goBack(scene.server.timeline);
  await runFor(10_000);
  assert.notEqual((await read()).loss, null);
  await assert.rejects(change(store), /too often/);
  assert.deepEqual(steps, ["change"]);
  await runFor(epochLimit.pauseMs);
  assert.deepEqual([(await change(store)).type, countBegun(steps)], ["committed", 1]);
});
