import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { createMemorySideFiles, type SideFiles } from "../../base/blobs/side-files.ts";
import { appendEvents, countLogged, readHead, verifyEvents } from "../../base/events/log.ts";
import { chainStart } from "../../base/events/tables.ts";
import { type Epochs, firstEpoch } from "../../base/meta/epoch.ts";
import { runRound } from "../../base/meta/loop-runner.ts";
import { reserveNumber } from "../../base/meta/settings.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { readNumbers } from "./counters.ts";
import { type Numbers, skip } from "./numbers.core.ts";
import { skipLostNumbers } from "./skipping.ts";

interface Scene {
  readonly store: Store;
  beginEpoch(refusals?: number): Promise<Numbers>;
  mark(): Promise<void>;
}

/** Each call has an empty store, as after a restore to the same point. */
function restored(sideFiles: SideFiles, body: (scene: Scene) => Promise<void>) {
  return withMeta({}, async ({ env, calm: store }) => {
    const steps: Parameters<Epochs["onBegin"]>[0][] = [];
    const epochs: Epochs = {
      uncheckedMs: () => null,
      current: () => "",
      onBegin: (step) => void steps.push(step),
    };
    const deps = { store: Object.assign(store, { epochs }), blobs: { sideFiles } };
    const marking = skipLostNumbers(env, deps);
    await body({
      store,
      mark: async () => void (await runRound(env, marking, AbortSignal.abort())),
      async beginEpoch(refusals = 0) {
        for (let attempt = 0; attempt < refusals; attempt++) {
          const refused = store.transact(async (transaction) => {
            await steps[0]?.(transaction, firstEpoch);
            throw new Error("read-only");
          });
          await assert.rejects(refused, /read-only/);
        }
        await store.transact(async (transaction) => await steps[0]?.(transaction, firstEpoch));
        return await withSnapshot(store, readNumbers);
      },
    });
  });
}

test("every counter passes its lost numbers, also after a second restore to the same point", async () => {
  const files = createMemorySideFiles();
  await restored(files, async ({ store, mark }) => {
    await store.transact((transaction) => reserveNumber(transaction, "user-id", 2_000_000));
    await mark();
  });
  await files.write("numbers", "torn.json", Buffer.from('{"user-'));
  let lost: Numbers = { "user-id": 2_000_000 };
  for (let restores = 0; restores < 2; restores++) {
    await restored(files, async ({ beginEpoch }) => {
      const numbers = await beginEpoch();
      for (const [name, last] of Object.entries(numbers)) {
        assert.ok(last >= (lost[name] ?? 0) + 50_000, name);
      }
      lost = numbers;
    });
  }
  assert.equal((await files.list("numbers")).length, 1);
});

test("skipped event numbers neither break the chain nor count as events", () =>
  restored(createMemorySideFiles(), async ({ store, beginEpoch }) => {
    for (let logged = 1; logged <= 2; logged++) {
      await store.transact(async (at) => appendEvents(at, await readHead(at), [Buffer.of(1)]));
      await beginEpoch();
      await beginEpoch();
      await withSnapshot(store, async (reader) => {
        assert.equal((await verifyEvents(reader, chainStart, 10)).type, "intact");
        assert.equal(await countLogged(reader, 0, (await readHead(reader)).seq), logged);
      });
    }
  }));

test("attempts that the store refuses use up no IDs", () =>
  restored(createMemorySideFiles(), async ({ beginEpoch }) => {
    assert.ok(Number((await beginEpoch(3))["user-id"]) <= 100_000);
  }));

test("IDs fit in 31 bits after a failover on every day of ten years", () => {
  let numbers: Numbers = { "group-id": 400_000_000, tasks: 0 };
  for (let day = 0; day < 3_650; day++) numbers = skip(numbers, 0.999);
  assert.ok(Number(numbers["group-id"]) + 1_000_000_000 < 2 ** 31);
  assert.ok(Number(numbers["tasks"]) < 2 ** 31);
});
