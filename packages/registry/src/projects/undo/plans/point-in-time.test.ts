// A restore to a time: the quota, failures halfway, and artifacts with a push time from elsewhere.

import assert from "node:assert/strict";
import type { Store } from "@sampan/kv/txn";
import { app } from "../../../access/api/testing/content.ts";
import { JobLog } from "../../../base/jobs/job-log.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import {
  overlapped,
  repository,
  type TestManifest,
  testImage,
  testIndex,
} from "../../../base/meta/testing/meta-world.ts";
import { createArtifactContent } from "../../../content/artifacts/artifact-content.ts";
import { manifestLinks } from "../../../content/manifests/manifest-records.ts";
import { movePushTime } from "../../../content/manifests/push-times.ts";
import { setQuota } from "../../../content/quotas/quotas.store.ts";
import { quotaRecords } from "../../../content/quotas/tables.store.ts";
import { tagChanges } from "../../../content/tag-history/changes.store.ts";
import { library, pushAt } from "../../../delivery/retention/testing/retention-world.ts";
import { artifacts } from "../../../security/scanning/testing/scan-world.ts";
import {
  type BinApi,
  checkApi,
  digestAt,
  immutableRule,
  presence,
  pushSigned,
} from "../testing/restore-world.ts";
import { runRestore } from "./restore.job.ts";

const limit = (store: Store, hardBytes: number) =>
  setQuota(store, { project: library, hardBytes, estimateBytes: 0, actor: "ann", nowMs: 1 });
const usage = async (store: Store) =>
  (await withSnapshot(store, (reader) => quotaRecords.get(reader, library)))?.usedBytes ?? 0;

function pusher({ env, store }: BinApi) {
  return (image: TestManifest, tags: string[], more = {}) =>
    pushAt(store, image, { repository: app, tags, nowMs: env.clock.now(), ...more });
}

/** Replaces two releases with two others of the same size, which fill the quota. All share layers. */
async function replaceReleases(api: BinApi) {
  const { env, store, must, mark } = api;
  const push = (name: string) => pushSigned(store, name, { layers: 3, nowMs: env.clock.now() });
  await limit(store, 1_000_000);
  const old = [...(await push("v1")).all, ...(await push("v2")).all];
  const hardBytes = await usage(store);
  const request = { project: library, at: await mark() };
  for (const tag of ["v1", "v2"]) await must(`DELETE ${artifacts}/${tag}`);
  const newer = [...(await push("v3")).all, ...(await push("v4")).all];
  await limit(store, hardBytes);
  await mark();
  const state = async () => [await presence(store, old), await presence(store, newer)];
  return { old, request, hardBytes, state };
}

/** Runs the job's body on a store of the test's choice. */
function runOn({ env, blobs }: BinApi, store: Store, at: string, signal?: AbortSignal) {
  const selection = { projectId: 1, atMs: Date.parse(at), overwrite: false };
  return runRestore({
    env,
    store,
    artifactContent: createArtifactContent(env, { store, blobs }),
    selection: { ...selection, askedMs: env.clock.now() },
    actor: "ann",
    execution: 99,
    log: new JobLog(env.clock, 0),
    report() {},
    signal: signal ?? new AbortController().signal,
  });
}

/** Calls `before` ahead of each transaction that follows the plan, with the number of earlier ones. */
function watched(store: Store, before: (count: number) => Promise<void>): Store {
  let count = 0;
  let isPlanned = false;
  return {
    ...overlapped(store, async () => {}),
    async snapshot(at) {
      const snapshot = await store.snapshot(at);
      const scan = snapshot.scan.bind(snapshot);
      snapshot.scan = (range, options) => {
        isPlanned ||= Buffer.from(range.start).toString("latin1").startsWith(tagChanges.prefix);
        return scan(range, options);
      };
      return snapshot;
    },
    async transact(body) {
      if (isPlanned) await before(count++);
      return store.transact(body);
    },
  };
}

checkApi("old and new images that fit the quota only in turn are exchanged", async (api) => {
  const { store, must, undo } = api;
  const { request, hardBytes, state } = await replaceReleases(api);
  const { quota, warnings } = await must("POST /restores/plan", request);
  // The three shared layers stay.
  const bytes = hardBytes - 3 * 7;
  assert.deepEqual(quota, {
    hard_bytes: hardBytes,
    used_bytes: hardBytes,
    added_bytes: bytes,
    freed_bytes: bytes,
    fits: true,
  });
  assert.match(warnings.join(), /until the newer artifacts are deleted/);
  await undo(request);
  assert.deepEqual([await state(), await usage(store)], [[[true], [false]], hardBytes]);
});

checkApi("a restore whose result exceeds the quota changes nothing", async (api) => {
  const { store, must, undo } = api;
  const { request, hardBytes, state } = await replaceReleases(api);
  // What another repository also uses is not freed.
  const copy = testImage("v3 arm");
  await pusher(api)(copy, ["copy"], { repository: repository("library/other") });
  const scoped = { ...request, repository: app };
  const { quota, warnings } = await must("POST /restores/plan", scoped);
  assert.equal(quota.added_bytes - quota.freed_bytes, copy.bytes.length + 2 * 7);
  assert.match(warnings.join(), /Raise the quota/);
  assert.deepEqual(await undo(scoped), { failed: 4 + 2 });
  assert.deepEqual([await state(), await usage(store)], [[[false], [true]], hardBytes]);
});

checkApi(
  "a restore that is killed or stopped at any point has deleted nothing early",
  async (api) => {
    const { request, state } = await replaceReleases(api);
    const { store } = api;
    const stop = new AbortController();
    await assert.rejects(
      runOn(
        api,
        watched(store, async () => stop.abort()),
        request.at,
        stop.signal,
      ),
    );
    assert.deepEqual((await state())[1], [true]);
    for (let allowed = 0, isDone = false; !isDone; allowed += 1) {
      const killed = watched(store, async (count) => assert.ok(count < allowed, "killed"));
      const failure = await runOn(api, killed, request.at).catch((error: Error) => error.message);
      assert.equal(failure ?? "killed", "killed");
      isDone = failure === undefined;
      assert.deepEqual((await state())[0], [true]);
    }
    assert.deepEqual(
      [await digestAt(store, "v3"), await digestAt(store, "v4")],
      [undefined, undefined],
    );
  },
);

for (const [reason, interfere] of Object.entries({
  "its bytes are lost": async ({ lose }) => lose(testImage("v2 arm").blobs),
  "its tag is pushed": (api) => pusher(api)(testImage("v2 arm"), ["v2"]),
  "the quota is lowered": async ({ store }) => void (await limit(store, 1)),
  "the bin is purged": ({ must }) => must("DELETE /projects/library/trash?all=true"),
} satisfies Record<string, (api: BinApi) => Promise<void>>)) {
  checkApi(`nothing is deleted if an image fails to come back because ${reason}`, async (api) => {
    const { request, state } = await replaceReleases(api);
    if (reason === "its tag is pushed") await limit(api.store, 1_000_000);
    if (reason === "its bytes are lost") await interfere(api);
    const store = watched(api.store, async (count) => (count === 0 ? interfere(api) : undefined));
    await assert.rejects(runOn(api, store, request.at), /steps failed/);
    assert.deepEqual((await state())[1], [true]);
    assert.ok(await digestAt(api.store, "v3"));
  });
}

checkApi("a job that leaves the project over its quota says so, and can be undone", async (api) => {
  const { store, must, ended, mark } = api;
  const { request, hardBytes, state } = await replaceReleases(api);
  const before = await mark();
  api.lose(testImage("v2 arm").blobs);
  const warningsOf = async (body: object) =>
    (await ended(await must("POST /restores", body))).warnings.join();
  assert.match(await warningsOf(request), /exceeds its storage quota/);
  assert.ok((await usage(store)) > hardBytes);
  await mark();
  assert.doesNotMatch(await warningsOf({ ...request, at: before }), /storage quota/);
  assert.deepEqual([await state(), await usage(store)], [[[false], [true]], hardBytes]);
});

checkApi("the newer images stay if the old one is deleted after the plan", async (api) => {
  const push = pusher(api);
  await push(testImage("old"), ["old"]);
  const at = await api.mark();
  await push(testImage("new"), ["new"]);
  await api.mark();
  const store = watched(api.store, async (count) => {
    if (count === 0) await api.must(`DELETE ${artifacts}/old`);
  });
  await assert.rejects(runOn(api, store, at), /steps failed/);
  assert.ok(await digestAt(api.store, "new"));
});

checkApi("an immutable tag that cannot move back keeps the other newer images", async (api) => {
  const push = pusher(api);
  await push(testImage("old"), ["v1"]);
  const at = await api.mark();
  await push(testImage("newer"), ["v1"]);
  await push(testImage("newest"), ["v2"]);
  await api.must("POST /projects/library/immutabletagrules", immutableRule);
  assert.deepEqual(await api.undo({ project: library, at }), { failed: 2 });
  assert.ok(await digestAt(api.store, "v2"));
});

checkApi("an artifact counts from its arrival, whatever push time it carries", async (api) => {
  const { env, store, must, undo, mark } = api;
  const push = pusher(api);
  const [early, replica, imported, platform] = ["a", "b", "c", "d"].map((name) => testImage(name));
  assert.ok(early && replica && imported && platform);
  const late = [replica, imported, platform, testIndex([platform, early])];
  await push(early, [], { pushedMs: env.clock.now() + 60_000 });
  const before = await mark();
  for (const image of late) await push(image, [], image === imported ? {} : { pushedMs: 1 });
  await store.transact(async (transaction) => {
    const link =
      (await transaction.get(manifestLinks.key({ repository: app, digest: imported.digest }))) ??
      assert.fail();
    const time = { repository: app, digest: imported.digest, pushedMs: 1 };
    await movePushTime(transaction, time, manifestLinks.decode(link));
  });
  const present = await mark();
  const goTo = async (at: string, has: boolean) => {
    await undo({ project: library, at });
    assert.deepEqual(
      [await presence(store, [early]), await presence(store, late)],
      [[true], [has]],
    );
  };
  await goTo(before, false);
  const absent = await mark();
  assert.equal((await must("POST /restores/plan", { project: library, at: before })).total, 0);
  // Each restore keeps the earlier arrivals and absences.
  for (const at of [present, absent, present, absent]) {
    await goTo(at, at === present);
    await mark();
  }
});

checkApi("a plan names the repositories that it empties", async (api) => {
  const at = await api.mark();
  await pusher(api)(testImage("new"), ["new"]);
  const { warnings } = await api.must("POST /restores/plan", { project: library, at });
  assert.deepEqual(warnings, ["library/app had no artifacts then; the restore empties it."]);
});

checkApi("a rollback does not move a tag to an image whose bytes are lost", async (api) => {
  const [old, newer] = [testImage("old"), testImage("newer")];
  for (const image of [old, newer]) await pusher(api)(image, ["prod"]);
  api.lose(old.blobs);
  const rollback = "POST /projects/library/repositories/app/tags/prod/rollback";
  assert.match((await api.ask(rollback, { digest: old.digest })).text, /missing or damaged/);
  assert.equal(await digestAt(api.store, "prod"), newer.digest);
});
