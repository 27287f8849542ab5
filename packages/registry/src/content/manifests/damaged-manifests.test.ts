// A repository is deleted completely, whichever of its records are unreadable.

import assert from "node:assert/strict";
import test from "node:test";
import type { Key } from "@sampan/kv/txn";
import {
  app,
  by,
  collect,
  createTeam,
  imageOf,
  team,
  usedBytes,
} from "../../base/meta/testing/deletion-world.ts";
import {
  digestOf,
  pushImage,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { listDueCounts, storeCount } from "../quotas/usage-count.store.ts";
import { blobLinks } from "../references.ts";
import { condemnRepository } from "../repositories/repository-deletion.store.ts";
import { finishDeletion } from "../repositories/repository-removal.ts";
import { manifestContents, manifestOutlines } from "./content-records.ts";
import { manifestLinks, tagRecords } from "./manifest-records.ts";

const images = [1, 2, 3].map((n) => testImage(`image ${n}`, { layers: ["shared"] }));
const [image = assert.fail()] = images;
const index = testIndex(images.slice(0, 2));
const { digest, bytes } = image;
const subject = {
  mediaType: "application/vnd.oci.image.manifest.v1+json",
  digest,
  size: bytes.length,
};
const signature = imageOf("signature", [], { subject });

const records: Readonly<Record<string, Key>> = {
  "the link of a child": manifestLinks.key({ repository: app, digest }),
  "the outline of a child": manifestOutlines.key(digest),
  "the link of an index": manifestLinks.key({ repository: app, digest: index.digest }),
  "the outline of an index": manifestOutlines.key(index.digest),
  "the outline of a signature": manifestOutlines.key(signature.digest),
  "a tag": tagRecords.key({ repository: app, tag: tag("v0") }),
  "a blob link": blobLinks.key({ repository: app, digest: digestOf("shared") }),
};

for (const [name, key] of Object.entries(records)) {
  test(`a repository is deleted and its space is freed although ${name} is damaged`, async () => {
    for (const damage of [Buffer.of(1), Buffer.from("garbage")]) {
      await withMeta({}, async (meta) => {
        const { calm, read } = meta;
        await createTeam(meta);
        for (const [n, each] of images.entries()) await pushImage(calm, app, each, [`v${n}`]);
        await pushImage(calm, app, index, ["index"]);
        await pushImage(calm, app, signature);
        value(await condemnRepository(calm, { repository: app, ...by }));
        await calm.transact(async (transaction) => transaction.put(key, damage));

        value(await finishDeletion(calm, app));
        await collect(meta);
        for (const due of await read((reader) =>
          listDueCounts(reader, { after: null, limit: 9 }),
        )) {
          value(await storeCount(calm, due));
        }
        assert.equal(await usedBytes(meta), 0);
        assert.equal(await read((reader) => reader.get(blobRecords.key(digestOf("shared")))), null);
        value(await deleteProject(meta.env, calm, { name: team, ...by }));
      });
    }
  });
}

test("unreadable content is kept, and does not stop garbage collection", () =>
  withMeta({}, async (meta) => {
    const { calm, read } = meta;
    await createTeam(meta);
    await pushImage(calm, app, image);
    await calm.transact(async (transaction) =>
      transaction.put(manifestContents.key(digest), Buffer.of(0)),
    );
    value(await condemnRepository(calm, { repository: app, ...by }));
    value(await finishDeletion(calm, app));
    await collect(meta);
    assert.equal(await read((reader) => reader.get(blobRecords.key(digestOf("shared")))), null);
    assert.notEqual(await read((reader) => reader.get(manifestContents.key(digest))), null);
  }));
