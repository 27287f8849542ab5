// A store that can go back in time, with a registry that compares it with the journal.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { createSequencer } from "../../../base/events/sequencer.ts";
import { readEpoch } from "../../../base/meta/epoch.ts";
import type { Loop } from "../../../base/meta/loop.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { brokenInvariants, entriesOf } from "../../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  type TestManifest,
  testImage,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../../base/settings/system/configuration.store.ts";
import { deleteArtifact } from "../../../content/artifacts/deletion/artifact-removal.store.ts";
import { mayRepair } from "../../../content/damage/references.store.ts";
import { saveTrashSettings } from "../../../content/trash/period/period.store.ts";
import { JournalWriter } from "../../journal/writer.job.ts";
import { watchStores } from "../../lost-commits/stores.ts";
import { skipLostNumbers } from "../../numbers/skipping.ts";
import { createComparison } from "../comparison.job.ts";
import { createPurgeGate } from "../gate.ts";
import { listHolders } from "../purge.store.ts";

export const app = repository("library/app");
export const project = "library" as ProjectName;
export const by = { repository: app, actor: "ann", nowMs };
export const [good, leaked] = [testImage("good"), testImage("leaked")];
export const hourMs = 3_600_000;

function createScene({ env, calm }: MetaWorld) {
  const disk = createMemoryBlobs(env);
  let server = calm;

  function start() {
    const { store, blobs, watch } = watchStores(env, { store: server, blobs: disk });
    skipLostNumbers(env, { store, blobs });
    const loops = [createComparison(env, { store, blobs })];
    return { store, blobs, watch, loops, gate: createPurgeGate(env, store) };
  }

  function runFor(loops: readonly Loop[], ms: number): Promise<void> {
    const stop = new AbortController();
    env.clock.timer(ms, () => stop.abort());
    return runLoops(env, loops, stop.signal);
  }

  const scene = {
    env,
    disk,
    ...start(),
    push: (image: TestManifest, ...tags: string[]) => pushImage(scene.store, app, image, tags),
    async remove({ digest }: TestManifest, more = {}): Promise<void> {
      value(await deleteArtifact(scene.store, { ...by, digest, ...more }));
    },
    purge: (image: TestManifest, atMs = nowMs + 1): Promise<void> =>
      scene.remove(image, { isPermanent: true, nowMs: atMs }),
    async sequence(): Promise<void> {
      await runFor([createSequencer(env, { store: scene.store }, { owner: "one" })], 2_000);
    },
    async journal(): Promise<void> {
      await scene.sequence();
      await new JournalWriter(env, scene, { instance: "one" }).catchUp();
    },
    /** Copies the store, and returns the function that starts a registry on the copy. */
    async copy({ isNoticed = true } = {}) {
      const entries = await withSnapshot(server, (reader) => entriesOf(reader, "S"));
      const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
      for (let at = 0; at < entries.length; at += 1_000) {
        const page = entries.slice(at, at + 1_000);
        await store.transact(async (it) => page.map(({ key, value }) => it.put(key, value)));
      }
      return async (): Promise<void> => {
        await scene.watch.saveCounter();
        server = store;
        scene.restart();
        assert.equal(await scene.isHeld(), isNoticed);
      };
    },
    /** Loses the commits of `lost`, after the journal has recorded them. */
    async lose(lost: () => Promise<unknown>): Promise<void> {
      await scene.journal();
      const goBack = await scene.copy();
      await lost();
      await scene.journal();
      await goBack();
    },
    restart: (): void => void Object.assign(scene, start()),
    compare: (ms = 60_000): Promise<void> => runFor(scene.loops, ms),
    isHeld: async (): Promise<boolean> =>
      (await withSnapshot(scene.store, readEpoch)).loss !== null,
    /** Returns for each image whether its repository or the recycle bin has it. */
    has: (...images: TestManifest[]): Promise<boolean[]> =>
      withSnapshot(scene.store, (reader) =>
        Promise.all(
          images.map(async ({ digest }) =>
            (await listHolders(reader, { repository: app, digest })).some(
              ({ records }) => records.length > 0,
            ),
          ),
        ),
      ),
    async waitMs(name = app): Promise<number> {
      const startMs = env.clock.monotonic();
      await scene.gate.pass(name);
      return Math.round((env.clock.monotonic() - startMs) / 1_000) * 1_000;
    },
    hides: ({ digest }: TestManifest, pushedMs = 0) =>
      withSnapshot(scene.store, async (it) => scene.gate.hides(it, app, { digest, pushedMs })),
    async setReadOnly(read_only: boolean): Promise<void> {
      value(await changeConfiguration(scene.store, { ...by, change: { read_only } }));
    },
    mayRepair: ({ blobs: [, digest = assert.fail()] }: TestManifest): Promise<boolean> =>
      withSnapshot(scene.store, (reader) => mayRepair(reader, { kind: "blob", digest })),
  };
  return scene;
}

export type Scene = ReturnType<typeof createScene>;

export function scenario(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const scene = createScene(meta);
      value(await saveTrashSettings(scene.store, { retentionMs: hourMs }));
      await scene.push(good, "good");
      await scene.push(leaked, "leaked");
      await body(scene);
      assert.deepEqual(await withSnapshot(scene.store, brokenInvariants), []);
    }),
  );
}
