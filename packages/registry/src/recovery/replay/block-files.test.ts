import { deepEqual } from "node:assert/strict";
import type { Digest } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import { addBlock, blockRecords, liftBlock, listBlocks } from "../../content/index.ts";
import { saveBlocks } from "./block-files.ts";
import { by, good, leaked, type Scene, scenario } from "./testing/scene.ts";

async function block(scene: Scene, digest: Digest): Promise<void> {
  const target = {
    digest,
    image: "",
    reason: "bad",
    manifests: [],
    blobs: [],
    holders: [],
    warnings: [],
  };
  await scene.store.transact((it) => addBlock(scene.env, it, target, by));
  await saveBlocks(scene.env, scene);
}

const lift = (scene: Scene, digest: Digest) =>
  scene.store.transact((it) => liftBlock(scene.env, it, { source: "", digest }, by));

const blocked = async ({ store }: Scene): Promise<Digest[]> =>
  (await withSnapshot(store, listBlocks)).map(({ digest }) => digest);

scenario("a lost block is repeated, and one that was undone is not", async (scene) => {
  await scene.push(good, "good");
  await scene.lose(async () => {
    for (const { digest } of [good, leaked]) await block(scene, digest);
    await lift(scene, good.digest);
    await saveBlocks(scene.env, scene);
  });
  // A store that lacks a block must not delete its file.
  await saveBlocks(scene.env, scene);
  deepEqual(await blocked(scene), []);
  await scene.compare();
  deepEqual(await blocked(scene), [leaked.digest]);
});

scenario("a file that an undo has left does not bring its block back", async (scene) => {
  await block(scene, leaked.digest);
  await lift(scene, leaked.digest);
  await scene.lose(() => scene.push(good, "good"));
  await scene.compare();
  deepEqual(await blocked(scene), []);
});

scenario("a damaged record is restored from its file, and does not replace that", async (scene) => {
  await block(scene, leaked.digest);
  const before = await withSnapshot(scene.store, listBlocks);
  const key = blockRecords.key({ source: "", digest: leaked.digest });
  await scene.store.transact(async (it) => it.put(key, Buffer.from('{"v":1,"i')));
  deepEqual(await blocked(scene), [leaked.digest]);
  await saveBlocks(scene.env, scene);
  deepEqual(await withSnapshot(scene.store, listBlocks), before);
});
