// Tests which manifests are listed as artifacts as their tags and indexes change, also
// concurrently.

import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  repository,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createTag } from "../tags/tag-creation.ts";
import { hiddenChildrenMax } from "./artifact-visibility.ts";
import { putManifest } from "./manifest-push.ts";
import { deleteManifest, deleteTag } from "./manifest-removal.ts";
import { listByPushTime } from "./push-times.ts";

const app = repository("library/app");
const by = { repository: app, actor: "x", nowMs };
const amd = testImage("amd64");
const arm = testImage("arm64");
const index = testIndex([amd, arm]);
const other = testIndex([amd]);
const twice = testIndex([amd, amd]);
const names = new Map([
  [amd.digest, "amd"],
  [arm.digest, "arm"],
  [index.digest, "index"],
  [other.digest, "other"],
]);

async function listed({ read }: MetaWorld): Promise<string> {
  const page = { skip: 0, limit: 100 };
  const { artifacts } = await read((reader) => listByPushTime(reader, { repository: app }, page));
  assert.deepEqual(await read(brokenInvariants), []);
  return artifacts
    .map(({ digest }) => names.get(digest) ?? digest)
    .sort()
    .join(" ");
}

const remove = (store: Store, { digest }: TestManifest) => deleteManifest(store, { ...by, digest });

test("an index is listed for its children, but for those with a tag", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    await pushImage(store, app, amd);
    await pushImage(store, app, arm, ["arm"]);
    assert.equal(await listed(meta), "amd arm");
    value(await pushManifest(store, app, index, ["latest"]));
    assert.equal(await listed(meta), "arm index");
    value(await createTag(store, { ...by, digest: amd.digest, tag: tag("amd") }));
    assert.equal(await listed(meta), "amd arm index");
    value(await deleteTag(store, { ...by, tag: tag("arm") }));
    assert.equal(await listed(meta), "amd index");
    // The tag moves away from the child.
    value(await pushManifest(store, app, index, ["amd"]));
    assert.equal(await listed(meta), "index");
    value(await pushManifest(store, app, arm, ["arm"]));
    assert.equal(await listed(meta), "arm index");
  }));

test("children are listed again when no index is left that names them", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    for (const image of [amd, arm]) await pushImage(store, app, image);
    for (const each of [index, other]) value(await pushManifest(store, app, each));
    assert.equal(await listed(meta), "index other");
    value(await remove(store, index));
    assert.equal(await listed(meta), "arm other");
    value(await remove(store, other));
    assert.equal(await listed(meta), "amd arm");
  }));

test("an index with too many children to change them together hides none", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    const absent = Array.from({ length: hiddenChildrenMax }, (_, n) => testImage(`absent ${n}`));
    const large = testIndex([amd, arm, ...absent]);
    names.set(large.digest, "large");
    await pushImage(store, app, amd, ["amd"]);
    const { digest, manifest, bytes } = large;
    const content = { type: "inline", bytes } as const;
    const push = { ...by, tags: [], digest, manifest, bytes: bytes.length, content, sparse: true };
    value(await putManifest(store, push));
    await pushImage(store, app, arm);
    assert.equal(await listed(meta), "amd arm large");
    value(await deleteTag(store, { ...by, tag: tag("amd") }));
    assert.equal(await listed(meta), "amd arm large");
    value(await pushManifest(store, app, other));
    assert.equal(await listed(meta), "arm large other");
    value(await remove(store, other));
    assert.equal(await listed(meta), "amd arm large");
    value(await remove(store, large));
    assert.equal(await listed(meta), "amd arm");
  }));

test("what is about another manifest is not listed, whatever tag it has", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    await pushImage(store, app, amd);
    const sbom = testImage("sbom", { subject: amd });
    await pushImage(store, app, sbom, ["sbom"]);
    value(await createTag(store, { ...by, digest: sbom.digest, tag: tag("more") }));
    value(await pushManifest(store, app, testIndex([sbom]), []));
    assert.match(await listed(meta), /^amd sha256:\w+$/);
  }));

const changes: Readonly<Record<string, (store: Store) => Promise<unknown>>> = {
  "an index is pushed": (store) => pushManifest(store, app, index),
  "another index is pushed": (store) => pushManifest(store, app, other),
  "an index is deleted": (store) => remove(store, twice),
  "another index is deleted": (store) => remove(store, other),
  "a child is deleted": (store) => remove(store, amd),
  "the child's first tag is deleted": (store) => deleteTag(store, { ...by, tag: tag("one") }),
  "the child's second tag moves": (store) => pushManifest(store, app, arm, ["two"]),
  "the child gets a tag": (store) =>
    createTag(store, { ...by, digest: amd.digest, tag: tag("three") }),
};

/** The child's initial tags and the indexes that reference it. */
const starts = [
  { tags: ["one"], indexes: [] },
  { tags: ["one", "two"], indexes: [twice] },
  { tags: [], indexes: [twice, other] },
];

for (const { tags, indexes } of starts) {
  for (const [first, change] of Object.entries(changes)) {
    test(`${first} beside other changes, of ${tags.length} tags, ${indexes.length} indexes`, async () => {
      for (const between of Object.values(changes)) {
        await withMeta({}, async (meta) => {
          const { store, calm } = meta;
          await pushImage(store, app, amd, tags);
          await pushImage(store, app, arm);
          for (const each of indexes) value(await pushManifest(store, app, each));
          await change(overlapped(store, async () => void (await between(calm))));
          await listed(meta);
        });
      }
    });
  }
}
