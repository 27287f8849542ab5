// A project's usage is exact: each blob and manifest counts once, however often it is referenced.

import assert from "node:assert/strict";
import test from "node:test";
import type { Random } from "@sampan/env";
import { type StrictRates, strictStorm } from "@sampan/kv/txn/strict";
import type { RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../base/core/project-name.ts";
import { purgeEventsBefore } from "../../base/events/purge.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants, entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  countDue,
  failure,
  isStored,
  location,
  type MetaWorld,
  nowMs,
  overlapped,
  persist,
  pushImage,
  pushManifest,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { commitBlob, mountBlob } from "../blobs/blob-links.ts";
import { deleteManifest, deleteTag } from "../manifests/manifest-removal.ts";
import { deleteRepository } from "../repositories/repository-deletion.store.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { readQuota, readQuotas, setQuota } from "./quotas.store.ts";
import { quotaRecords, usageCounts } from "./tables.store.ts";
import { noteChangedUsages } from "./usage-changes.store.ts";
import { countUsage, type DueCount, listDueCounts, storeCount } from "./usage-count.store.ts";

const team = "team" as ProjectName;
const [one, two, three] = ["one", "two", "three"].map((name) =>
  testImage(name, { layers: ["base", `${name} layer`] }),
) as [TestManifest, TestManifest, TestManifest];
const a = repository("team/a");
const b = repository("team/b");
const blobBytes = 7;

/** The size of the distinct blobs and manifests, computed from the images alone. */
function bytesOf(images: readonly TestManifest[]): number {
  const blobs = new Set(images.flatMap((image) => image.blobs));
  const manifests = new Map(images.map((image) => [image.digest, image.bytes.length]));
  return [...manifests.values()].reduce((sum, bytes) => sum + bytes, blobs.size * blobBytes);
}

function quotaTest(
  sentence: string,
  storageLimitBytes: number,
  body: (meta: MetaWorld) => Promise<void>,
): void {
  test(sentence, () =>
    withMeta({}, async (meta) => {
      const project = { name: team, public: false, storageLimitBytes, actor: "t", nowMs };
      value(await createProject(meta.store, project));
      await body(meta);
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }),
  );
}

const plenty = 1_000_000;
const by = { actor: "t", nowMs };

async function used(meta: MetaWorld): Promise<number | null> {
  return (await meta.read((reader) => quotaRecords.get(reader, team)))?.usedBytes ?? null;
}

quotaTest("what two repositories of a project share counts once", plenty, async (meta) => {
  assert.equal(await used(meta), 0);
  await pushImage(meta.store, a, one, ["latest"]);
  assert.equal(await used(meta), bytesOf([one]));
  await pushImage(meta.store, b, one, ["latest"]);
  assert.equal(await used(meta), bytesOf([one]));
  await pushImage(meta.store, b, two, ["latest"]);
  assert.equal(await used(meta), bytesOf([one, two]));
});

quotaTest("pushing again, or another tag, costs nothing", plenty, async (meta) => {
  await pushImage(meta.store, a, one, ["latest"]);
  await pushImage(meta.store, a, one, ["latest"]);
  await pushImage(meta.store, a, one, ["other"]);
  assert.equal(await used(meta), bytesOf([one]));
});

quotaTest("the last that names a blob gives it back", plenty, async (meta) => {
  await pushImage(meta.store, a, one, ["latest"]);
  await pushImage(meta.store, b, one);
  await pushImage(meta.store, b, two);
  value(await deleteManifest(meta.store, { repository: a, digest: one.digest, ...by }));
  assert.equal(await used(meta), bytesOf([one, two]));
  value(await deleteManifest(meta.store, { repository: b, digest: one.digest, ...by }));
  assert.equal(await used(meta), bytesOf([two]));
  value(await deleteRepository(meta.store, { repository: b, ...by }));
  assert.equal(await used(meta), 0);
});

quotaTest("an index costs itself, its children are charged already", plenty, async (meta) => {
  const index = testIndex([one, two]);
  for (const image of [one, two, index]) await pushImage(meta.store, a, image);
  assert.equal(await used(meta), bytesOf([one, two, index]));
});

quotaTest("the same content in another project counts there", plenty, async (meta) => {
  await pushImage(meta.store, repository("library/app"), one);
  await pushImage(meta.store, a, one);
  assert.equal(await used(meta), bytesOf([one]));
});

const oneFits = bytesOf([one]);

quotaTest("a push fits to the byte, and not one beyond", oneFits, async (meta) => {
  await pushImage(meta.store, a, one, ["latest"]);
  await uploadBlobs(meta.store, a, []);
  const nothing = { repository: a, digest: two.blobs[0] ?? two.digest, ...by };
  const commit = { ...nothing, location: location("x"), bytes: 1, uploadId: null, isStored };
  assert.equal(failure(await commitBlob(meta.store, commit)), "quota-exceeded");
  assert.equal(await used(meta), oneFits);
  // Content that is already charged can be pushed again for free anywhere in the project.
  await pushImage(meta.store, b, one, ["latest"]);
});

quotaTest("a refused manifest leaves nothing behind", oneFits - 1, async (meta) => {
  await uploadBlobs(meta.store, a, one.blobs);
  const refused = await pushManifest(meta.store, a, one, ["latest"]);
  assert.deepEqual(refused, {
    ok: false,
    error: {
      code: "quota-exceeded",
      addedBytes: one.bytes.length,
      usedBytes: one.blobs.length * blobBytes,
      hardBytes: oneFits - 1,
    },
  });
  assert.deepEqual(await meta.read((reader) => entriesOf(reader, "Sm")), []);
  assert.deepEqual(await meta.read((reader) => entriesOf(reader, "Sr")), []);
});

/** Returns the quota events in order. */
async function told(meta: MetaWorld): Promise<string[]> {
  const rows = await meta.read((reader) => entriesOf(reader, "So"));
  return rows
    .map((row) => outboxRows.decode(row.value).type)
    .filter((type) => type.startsWith("quota"));
}

quotaTest("a nearly full project is told of once, a refusal too", oneFits + 20, async (meta) => {
  await pushImage(meta.store, a, one);
  await pushImage(meta.store, b, one);
  assert.deepEqual(await told(meta), ["quota.nearly-full"]);
  await uploadBlobs(meta.store, a, two.blobs);
  for (let time = 0; time < 3; time += 1) {
    assert.equal(failure(await pushManifest(meta.store, a, two)), "quota-exceeded");
  }
  assert.deepEqual(await told(meta), ["quota.nearly-full", "quota.exceeded"]);
});

quotaTest(
  "a limit may change and go; the count stays as long as there is one",
  plenty,
  async (meta) => {
    const set = (hardBytes: number) =>
      setQuota(meta.store, { project: team, hardBytes, estimateBytes: 0, ...by });
    await pushImage(meta.store, a, one);
    value(await set(10));
    assert.equal(await used(meta), oneFits);
    await uploadBlobs(meta.store, b, one.blobs);
    value(await pushManifest(meta.store, b, one));
    value(await set(unlimitedBytes));
    assert.equal(await used(meta), null);
    await pushImage(meta.store, a, two);
  },
);

quotaTest("a project goes with its quota", plenty, async (meta) => {
  value(await deleteProject(meta.env, meta.store, { name: team, actor: "t" }));
  assert.deepEqual(await meta.read((reader) => entriesOf(reader, "Sq")), []);
  const set = { project: team, hardBytes: 5, estimateBytes: 0, ...by };
  assert.equal(failure(await setQuota(meta.store, set)), "project-unknown");
});

quotaTest(
  "a limit on content that is there is exact once counted",
  unlimitedBytes,
  async (meta) => {
    await pushImage(meta.store, a, one);
    await uploadBlobs(meta.store, a, two.blobs);
    // This push reads before the limit is set and commits after it.
    const late = overlapped(meta.calm, async () => {
      const first = { project: team, hardBytes: plenty, estimateBytes: 3, ...by };
      value(await setQuota(meta.calm, first));
    });
    value(await pushManifest(late, a, two));
    await pushImage(meta.store, b, three);
    assert.deepEqual(await countDue(meta.store), [team]);
    assert.equal(await used(meta), bytesOf([one, two, three]));
    assert.deepEqual(await countDue(meta.store), []);
    value(await deleteManifest(meta.store, { repository: a, digest: two.digest, ...by }));
    assert.equal(await used(meta), bytesOf([one, three]));
  },
);

// The first push saw no limit. The second saw it, but read the references before the first
// committed, and so charges their shared blobs again. It tries to commit during the count.
quotaTest("a charge by an old view does not get into a count", unlimitedBytes, async (meta) => {
  // After these pushes, the quota record is the only key on which the two can conflict.
  for (const to of [a, b]) await pushImage(meta.calm, to, three);
  await pushImage(meta.calm, repository("library/app"), one);
  for (const to of [a, b]) await uploadBlobs(meta.calm, to, one.blobs);
  const secondHasRead = gate();
  const counting = gate();
  let second: Promise<unknown> = Promise.resolve();
  const first = overlapped(meta.calm, async () => {
    const limit = { project: team, hardBytes: plenty, estimateBytes: 0, ...by };
    value(await setQuota(meta.calm, limit));
    const held = overlapped(meta.calm, async () => {
      secondHasRead.open();
      await counting.opened;
    });
    second = pushManifest(held, b, one).then(value);
    await secondHasRead.opened;
  });
  value(await pushManifest(first, a, one));
  const [due] = await meta.read((reader) => listDueCounts(reader, { after: null, limit: 1 }));
  assert.ok(due !== undefined);
  const counted = storeCount(
    {
      transact: (fn) => meta.calm.transact(fn),
      outlive: () => meta.calm.outlive(),
      close: () => meta.calm.close(),
      snapshot: async () => {
        const snapshot = await meta.calm.snapshot();
        counting.open();
        await second;
        return snapshot;
      },
    },
    due,
  );
  value(await counted);
  assert.equal(await used(meta), bytesOf([one, three]));
});

function gate(): { readonly opened: Promise<void>; open(): void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open: () => open() };
}

quotaTest(
  "a count of a project that is gone is not its successor's",
  unlimitedBytes,
  async (meta) => {
    const { calm } = meta;
    const noted: DueCount = { project: team, note: "1", isLimited: false };
    const note = async () => {
      await calm.transact(async (transaction) => {
        usageCounts.put(transaction, team, noted.note);
      });
    };
    value(await deleteProject(meta.env, calm, { name: team, actor: "t" }));
    await note();
    const counted = await storeCount(
      {
        transact: (fn) => calm.transact(fn),
        outlive: () => calm.outlive(),
        close: () => calm.close(),
        snapshot: async () => {
          const snapshot = await calm.snapshot();
          const again = { name: team, public: false, storageLimitBytes: plenty, ...by };
          value(await createProject(calm, again));
          return snapshot;
        },
      },
      noted,
    );
    value(counted);
    assert.deepEqual(await meta.read((reader) => entriesOf(reader, "Sn")), []);
    assert.equal(await used(meta), 0);
  },
);

test("a count goes as far as it may", () =>
  withMeta({}, async (meta) => {
    const library = "library" as ProjectName;
    for (const image of [one, two, three])
      await pushImage(meta.store, repository("library/x"), image);
    const all = { bytes: bytesOf([one, two, three]), more: false };
    assert.deepEqual(await meta.read((reader) => countUsage(reader, library, 300)), all);
    assert.equal((await meta.read((reader) => countUsage(reader, library, 2))).more, true);
  }));

quotaTest(
  "without a limit the usage is counted when it is asked for",
  unlimitedBytes,
  async (meta) => {
    await pushImage(meta.store, a, one);
    const quota = await meta.read((reader) => readQuota(reader, team));
    assert.deepEqual([quota.hardBytes, quota.usedBytes], [unlimitedBytes, bytesOf([one])]);
  },
);

quotaTest("a list shows what was counted last", unlimitedBytes, async (meta) => {
  const library = "library" as ProjectName;
  const list = async () => {
    const shown = await meta.read((reader) => readQuotas(reader, [team, library]));
    return shown.map((quota) => quota.usedBytes);
  };
  await pushImage(meta.store, a, one);
  await sequence(meta);
  assert.equal(value(await noteChangedUsages(meta.store)), false);
  assert.deepEqual(await list(), [0, 0]);
  assert.deepEqual(await countDue(meta.store), [team]);
  assert.deepEqual(await list(), [oneFits, 0]);
  assert.equal(value(await noteChangedUsages(meta.store)), false);
  assert.deepEqual(await countDue(meta.store), []);
});

quotaTest("what was purged unread may have changed all usages", unlimitedBytes, async (meta) => {
  await pushImage(meta.store, a, one);
  await sequence(meta);
  const all = { beforeMs: Number.POSITIVE_INFINITY, isMeant: () => true, dryRun: false };
  await purgeEventsBefore(meta.env, meta.store, all, new AbortController().signal);
  assert.equal(value(await noteChangedUsages(meta.store)), false);
  assert.deepEqual(await countDue(meta.store), ["library", team]);
  assert.equal(value(await noteChangedUsages(meta.store)), false);
  assert.deepEqual(await countDue(meta.store), []);
});

/** Moves the events from the outbox into the log. */
async function sequence({ env, store }: MetaWorld): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "one" })], stop.signal);
  await env.clock.sleep(1_000);
  stop.abort();
  await running;
}

// One client at a time, on a store that loses, hides and delays commits. After each step the usage
// must equal that of a model computed from the images alone.

const images = Array.from({ length: 6 }, (_, number) =>
  testImage(`image ${number}`, { layers: ["base", `shared ${number % 2}`, `own ${number}`] }),
);
const repositories = [a, b, repository("team/deep/c")];
const pick = <T>(random: Random, items: readonly T[]): T => items[random.int(items.length)] as T;

type Model = Map<RepositoryName, Set<TestManifest>>;

async function step(meta: MetaWorld, random: Random, model: Model): Promise<void> {
  const { store } = meta;
  const to = pick(random, repositories);
  const has = model.get(to) ?? new Set();
  model.set(to, has);
  const image = pick(random, images);
  const choice = random.int(10);
  if (choice < 5) {
    const from = pick(random, repositories);
    for (const digest of image.blobs) {
      const mounted = await persist(() =>
        mountBlob(store, { from, repository: to, digest, nowMs }),
      );
      if (!mounted.ok) await uploadBlobs(store, to, [digest]);
    }
    value(await persist(() => pushManifest(store, to, image, random.int(2) === 0 ? [] : ["t"])));
    has.add(image);
  } else if (choice < 8) {
    const what = { repository: to, digest: image.digest, ...by };
    const deleted = await persist(() => deleteManifest(store, what));
    assert.equal(deleted.ok || deleted.error.code, has.delete(image) || "manifest-unknown");
  } else if (choice === 8) {
    await persist(() => deleteTag(store, { repository: to, tag: tag("t"), ...by }));
  } else {
    await persist(() => deleteRepository(store, { repository: to, ...by }));
    has.clear();
  }
}

/** A stronger guarantee than a cluster's: a commit never takes effect after it has returned. */
const settled: StrictRates = { ...strictStorm, lateCommitMsMax: 0 };

for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
  test(`the usage is a naive model's after every step (seed ${seed})`, () =>
    withMeta({ seed, rates: settled }, async (meta) => {
      const project = { name: team, public: false, storageLimitBytes: plenty, actor: "t", nowMs };
      value(await persist(() => createProject(meta.store, project)));
      const { random } = meta.world.process("client").env;
      const model: Model = new Map();
      for (let steps = 0; steps < 60; steps += 1) {
        await step(meta, random, model);
        const all = [...model.values()].flatMap((some) => [...some]);
        assert.equal(await used(meta), bytesOf(all), `after step ${steps}`);
      }
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }));
}
