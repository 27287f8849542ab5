// The list index gives the answers of a scan and reads only them.

import assert from "node:assert/strict";
import test from "node:test";
import type { Key, Snapshot, Store } from "@sampan/kv/txn";
import { listed } from "../../../access/api/listing.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { featurePrefix } from "../../../base/meta/keys.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import { brokenInvariants, entriesOf } from "../../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  nowMs,
  overlapped,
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
} from "../../../base/meta/testing/meta-world.ts";
import { listFewVersions, pagePaths } from "../../../delivery/charts/listing.store.ts";
import { deferredMigrations } from "../../../operation/migrations/list.store.ts";
import { doneMigrations, runMigrations } from "../../../operation/migrations/migration.store.ts";
import { createStoreCheck } from "../../../operation/storage/check.ts";
import { hiddenChildrenMax } from "../../manifests/artifact-visibility.ts";
import { pushTimeRows, sizeRows } from "../../manifests/list-rows.ts";
import { putManifest } from "../../manifests/manifest-push.ts";
import { tagRecords } from "../../manifests/manifest-records.ts";
import { deleteManifest, deleteTag } from "../../manifests/manifest-removal.ts";
import { addPulls } from "../../pulls/pulls.store.ts";
import { createTag } from "../../tags/tag-creation.ts";
import { scanTimedTags, type TimedTag } from "../../tags/tags.ts";
import { artifactsOf } from "../artifact-listing.api.ts";
import type { ArtifactScope } from "../artifact-scan.store.ts";
import { createListIndex } from "./list-index.job.ts";
import { pageTagsByIndex } from "./tag-pages.api.ts";

const library = "library" as ProjectName;
const app = repository("library/app");
const by = { repository: app, actor: "tester", nowMs };
const timeOf = (seconds: number): string => new Date(nowMs + seconds * 1_000).toISOString();

/** Writes as release 0.3.0 does, without the rows and without their mark. */
function olderRelease(store: Store): Store {
  const starts = (key: Key, prefix: string) =>
    Buffer.from(key).toString("latin1").startsWith(prefix);
  const isRow = (key: Key) => starts(key, featurePrefix("lists", 1).slice(0, -1));
  return overriding(store, {
    transact: (body) =>
      store.transact((inner) =>
        body(
          overriding(inner, {
            put(key, bytes) {
              if (!isRow(key))
                inner.put(key, starts(key, pushTimeRows.prefix) ? Buffer.of() : bytes);
            },
            delete: (key) => void (isRow(key) || inner.delete(key)),
          }),
        ),
      ),
  });
}

/** Has many ties in size and in push time. */
async function push(store: Store, number: number): Promise<TestManifest> {
  const image = testImage(`${number}`, { layers: [], annotations: { a: "x".repeat(number % 3) } });
  const { digest, manifest, bytes } = image;
  await uploadBlobs(store, app, image.blobs);
  const content = { type: "inline", bytes } as const;
  const given = {
    tags: [tag(`v${number}`)],
    nowMs: nowMs + (number % 5) * 1_000,
    bytes: bytes.length,
  };
  value(await putManifest(store, { ...by, ...given, digest, manifest, content }));
  return image;
}

async function pull(store: Store, { digest }: TestManifest, seconds: number): Promise<void> {
  const pulledMs = new Map([[digest, nowMs + seconds * 1_000]]);
  value(await addPulls(store, [{ repository: app, count: 1, pulledMs }]));
}

function counting(reader: Snapshot, counts: { rows: number }): Snapshot {
  const add = <Rows extends readonly unknown[]>(rows: Rows): Rows => {
    counts.rows += rows.length;
    return rows;
  };
  return overriding(reader, {
    getMany: (keys) => reader.getMany(keys).then(add),
    scan: (range, options) => reader.scan(range, options).then(add),
    count: (range, options) =>
      reader.count(range, options).then((it) => ({ ...it, keys: add(it.keys) })),
  });
}

const options = { artifactsMin: 0 };

function createScene(meta: MetaWorld) {
  const index = createListIndex(meta.env, { store: meta.calm }, options);
  /** Compares a page with that of a full scan, and returns the number of rows that it has read. */
  const rowsOf = (sort: string, q = "", page = 1, scope: ArtifactScope = { repository: app }) =>
    meta.read(async (reader) => {
      const counts = { rows: 0 };
      const query = { sort, q, page, page_size: 4 };
      const found = await listed(
        artifactsOf({ reader: counting(reader, counts), scope, index }, 1),
        query,
      );
      const plain = artifactsOf(
        { reader, scope, index: overriding(index, { hasTags: async () => false }) },
        1,
      );
      const scan: NonNullable<typeof plain.scan> = (request) =>
        plain.scan?.({
          ...request,
          conditions: request.conditions.filter(({ field }) => field === "tags"),
        }) ?? assert.fail();
      const scanned = await listed({ ...plain, indexed: async () => null, scan }, query);
      const [actual, expected] = [found, scanned].map((each) => {
        assert.ok(each.ok);
        return [each.value.total, each.value.items.map(({ digest }) => digest)];
      });
      assert.deepEqual(actual, expected, JSON.stringify(query));
      return counts.rows;
    });
  /** A scan reads each artifact twice at least. */
  const isIndexed = async (sort: string) => (await rowsOf(sort)) < 2 * imagesCount - 10;
  /** Like `rowsOf`, for the tags. Returns null if they have to be scanned. */
  const tagRowsOf = (descending = true, skip = 0) =>
    meta.read(async (reader) => {
      const counts = { rows: 0 };
      const compareNames = new Intl.Collator("en", { numeric: true }).compare;
      const request = { repository: app, descending, compareNames, skip, limit: 4 };
      const page = await pageTagsByIndex({ reader: counting(reader, counts), index }, request);
      if (page === null) return null;
      const scanned: TimedTag[] = [];
      for await (const batch of scanTimedTags(reader, app, 100)) scanned.push(...batch);
      const all = scanned
        .filter(({ tag }) => !tag.endsWith(".sig"))
        .sort(
          (a, b) => (descending ? -1 : 1) * (a.pushedMs - b.pushedMs) || compareNames(a.tag, b.tag),
        );
      assert.deepEqual(page, { items: all.slice(skip, skip + 4), total: all.length });
      return counts.rows;
    });
  const pass = (seconds: number) => meta.env.clock.sleep(seconds * 1_000);
  return { ...meta, index, rowsOf, tagRowsOf, isIndexed, pass };
}

const imagesCount = 24;
const chartType = "application/vnd.cncf.helm.config.v1+json";

function check(name: string, body: (scene: ReturnType<typeof createScene>) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const scene = createScene(meta);
      const stop = new AbortController();
      const running = runLoops(scene.env, scene.index.loops, stop.signal);
      await body(scene).finally(() => stop.abort());
      await running;
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }),
  );
}

async function fill(store: Store): Promise<(number: number) => TestManifest> {
  const images: TestManifest[] = [];
  for (let number = 0; number < imagesCount; number += 1) {
    images.push(await push(store, number));
    if (number % 2 === 0) await pull(store, images[number] as TestManifest, 10 + (number % 7));
  }
  return (number) => images[number] as TestManifest;
}

check("every page equals that of a scan, and a first page reads only itself", async (scene) => {
  const { store, rowsOf } = scene;
  const image = await fill(store);
  await pull(store, image(0), 30);
  await pull(store, image(1), 11);
  value(await deleteManifest(store, { ...by, digest: image(2).digest }));
  value(await pushManifest(store, app, testIndex([image(4), image(5)]), ["index"]));
  value(await deleteTag(store, { ...by, tag: tag("v4") }));
  await pull(store, image(4), 12);
  const size = image(1).bytes.length + 7;
  const filters = {
    size: ["", `size=${size}`, `size__gt=${size - 0.5}`, `size__lt=${size}`, "size=[9~1]"],
    pull_time: ["", `pull_time=[~${timeOf(13)}]`, `pull_time__gt=${timeOf(11)}`],
    push_time: [`push_time=[${timeOf(1)}~${timeOf(3)}]`],
  };
  for (const [field, all] of Object.entries(filters)) {
    for (const q of all) {
      for (const sort of [field, `-${field}`]) {
        assert.ok((await rowsOf(sort, q)) <= 20, `${sort} ${q}`);
        for (const page of [2, 3, 6, 7]) await rowsOf(sort, q, page);
      }
    }
  }
  // A range narrows the scan for any other order.
  assert.ok((await rowsOf("digest", `pull_time=[${timeOf(30)}~]`)) <= 4);
  assert.ok((await rowsOf("push_time", `push_time=${timeOf(1)}`, 1, { project: library })) <= 12);
  await rowsOf("size", "size=large");
});

async function pushSignature(store: Store, subject: TestManifest): Promise<void> {
  await pushImage(store, app, testImage("signature", { subject }), [
    `${subject.digest.replace(":", "-")}.sig`,
  ]);
}

for (const release of ["this", "an older"]) {
  check(
    `tags and untagged artifacts that ${release} release wrote are range reads`,
    async (scene) => {
      const { rowsOf, tagRowsOf, pass } = scene;
      const image = await fill(scene.store);
      await tagRowsOf();
      await pass(65);
      const store = release === "this" ? scene.store : olderRelease(scene.store);
      for (const number of [3, 4, 9, 10, 14, 20])
        value(await deleteTag(store, { ...by, tag: tag(`v${number}`) }));
      value(await createTag(store, { ...by, digest: image(10).digest, tag: tag("again") }));
      value(await pushManifest(store, app, image(1), ["v2", `sha256-${"a".repeat(64)}`]));
      value(await deleteManifest(store, { ...by, digest: image(7).digest }));
      await pushSignature(store, image(0));
      if (store !== scene.store) {
        assert.equal(await tagRowsOf(), null);
        await pass(5);
      }
      for (const descending of [true, false]) {
        assert.ok(((await tagRowsOf(descending)) ?? 99) <= 24);
        for (let skip = 1; skip < imagesCount; skip += 2)
          assert.notEqual(await tagRowsOf(descending, skip), null);
      }
      assert.ok((await rowsOf("push_time", "tags=nil")) <= 14);
      assert.ok((await rowsOf("size", "tags=nil")) < 45);
      for (const q of ["tags=nil", "tags=*", `tags=*,push_time=[~${timeOf(3)}]`]) {
        assert.ok((await rowsOf("", q)) <= 32, q);
        for (const page of [2, 3, 5, 6]) await rowsOf("", q, page);
      }
    },
  );
}

check("an unreadable tag record has a row, so that the repairs end", async (scene) => {
  const { store, read, tagRowsOf, pass } = scene;
  await fill(olderRelease(store));
  const key = tagRecords.key({ repository: app, tag: tag("v4") });
  const intact = (await read((reader) => reader.get(key))) ?? assert.fail();
  await store.transact(async (transaction) => transaction.put(key, Buffer.of(255)));
  value(await deleteTag(olderRelease(store), { ...by, tag: tag("v3") }));
  assert.equal(await tagRowsOf(), null);
  await pass(5);
  for (let skip = 0; skip < imagesCount; skip += 4)
    assert.notEqual(await tagRowsOf(true, skip), null);
  await store.transact(async (transaction) => transaction.put(key, intact));
});

check("overlapping changes of an artifact's tags leave the rows exact", async ({ calm, read }) => {
  const image = await push(calm, 0);
  const untag = (name: string) => (store: Store) => deleteTag(store, { ...by, tag: tag(name) });
  const retag = (store: Store) => pushManifest(store, app, image, ["a", "b"]);
  for (const [outer, inner] of [
    [untag("v0"), retag],
    [untag("a"), untag("b")],
    [retag, retag],
    [untag("b"), untag("a")],
  ] as const) {
    assert.ok((await outer(overlapped(calm, async () => assert.ok((await inner(calm)).ok)))).ok);
    assert.deepEqual(await read(brokenInvariants), []);
  }
});

check("the migration repairs the rows that no count shows to be wrong", async (scene) => {
  const { env, store, calm, index, read, isIndexed } = scene;
  const image = await fill(store);
  await pull(olderRelease(store), image(1), 50);
  const chart = testImage("chart", { artifactType: chartType, subject: image(0) });
  await pushImage(olderRelease(store), app, chart, ["1.0.0"]);
  await calm.transact(async (transaction) => doneMigrations.delete(transaction, "list-index"));
  value(await runMigrations(env, calm, deferredMigrations));
  assert.equal(await isIndexed("-pull_time"), true);
  assert.equal(await read((reader) => index.hasCharts(reader, library)), true);
  const folder = { projects: [library], indexed: new Set([library]), folder: "" };
  assert.deepEqual((await read((reader) => pagePaths(reader, folder, null))).items, ["app"]);
});

check("lists scan the artifacts that lack their rows, until the repair", async (scene) => {
  await fill(olderRelease(scene.store));
  assert.equal(await scene.isIndexed("size"), false);
  await scene.pass(5);
  assert.equal(await scene.isIndexed("size"), true);
});

check("a page never shows a row that is out of date", async (scene) => {
  const { store, isIndexed, pass } = scene;
  const image = await fill(store);
  await pull(store, image(3), 60);
  await pull(olderRelease(store), image(3), 70);
  assert.equal(await isIndexed("-pull_time"), false);
  await pass(5);
  assert.equal(await isIndexed("-pull_time"), true);
});

check("a pull that overlaps a change of the list leaves the rows exact", async ({ calm, read }) => {
  const child = await push(calm, 0);
  const index = testIndex([child]);
  value(await pushManifest(calm, app, index, ["index"]));
  const untag = (store: Store) => deleteTag(store, { ...by, tag: tag("v0") });
  const changes = [
    untag,
    (store: Store) => createTag(store, { ...by, digest: child.digest, tag: tag("v0") }),
    untag,
    (store: Store) => pushManifest(store, app, child, ["v0"]),
    untag,
    (store: Store) => deleteManifest(store, { ...by, digest: index.digest }),
    (store: Store) => pushManifest(store, app, index, ["index"]),
    (store: Store) => pushManifest(store, app, child, ["v0"]),
  ];
  let seconds = 0;
  for (const isPullFirst of [true, false]) {
    for (const change of changes) {
      seconds += 1;
      const changeIn = async (store: Store) => assert.ok((await change(store)).ok);
      const pullIn = (store: Store) => pull(store, child, seconds);
      const [outer, inner] = isPullFirst ? [pullIn, changeIn] : [changeIn, pullIn];
      await outer(overlapped(calm, () => inner(calm)));
      assert.deepEqual(await read(brokenInvariants), []);
    }
  }
});

test("the largest index that hides its children fits in a push and in a deletion", () =>
  withMeta({}, async ({ calm }) => {
    const children = Array.from({ length: hiddenChildrenMax }, (_, number) =>
      testImage("a", { layers: [], artifactType: chartType, annotations: { a: `${number}` } }),
    );
    await pushImage(calm, app, children[0] as TestManifest);
    for (const child of children) value(await pushManifest(calm, app, child));
    const index = testIndex(children);
    const tags = Array.from({ length: 64 }, (_, number) => `v${number}`);
    value(await pushManifest(calm, app, index, tags));
    value(await deleteManifest(calm, { ...by, digest: index.digest }));
  }));

check("a chart index reads the charts, and none of the images", async (scene) => {
  const { store, index, read, pass } = scene;
  await fill(store);
  await pushImage(store, repository("library/images"), testImage("other"), ["1.0.0"]);
  const chart = testImage("chart", { artifactType: chartType });
  await pushImage(olderRelease(store), app, chart, ["1.0.0", "latest"]);
  assert.equal(await read((reader) => index.hasCharts(reader, library)), false);
  await pass(5);
  const counts = { rows: 0 };
  await read(async (inner) => {
    const reader = counting(inner, counts);
    assert.equal(await index.hasCharts(reader, library), true);
    const folder = { projects: [library], indexed: new Set([library]), folder: "" };
    assert.deepEqual((await pagePaths(reader, folder, null)).items, ["app"]);
    const versions = await listFewVersions(reader, app);
    assert.deepEqual(
      versions?.map(({ version, digest }) => [version, digest]),
      [["1.0.0", chart.digest]],
    );
  });
  assert.ok(counts.rows < 15, `${counts.rows} rows`);
});

check("the store check reports a lost row, and a list restores it", async (scene) => {
  const { env, store, read, rowsOf, pass } = scene;
  await pushImage(store, app, testIndex([]), ["v1"]);
  const hash = () => assert.fail("there are no blobs");
  const findings = async () =>
    (await createStoreCheck(env, { store, blobs: createMemoryBlobs(env), hash }).page(null))
      .findings;
  const [row] = await read((reader) => entriesOf(reader, sizeRows.prefix));
  await store.transact(async (transaction) => transaction.delete(row?.key ?? assert.fail()));
  assert.match((await findings())[0]?.detail ?? "", /the list index lacks library\/app@/);
  await rowsOf("size");
  await pass(5);
  assert.deepEqual(await findings(), []);
});
