// Concurrent pushes into one project share their transactions, and the limit still holds to the byte.

import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { Drafts } from "@sampan/kv/txn/drafts";
import { strictStorm } from "@sampan/kv/txn/strict";
import { overriding } from "../../base/blobs/overriding.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { brokenInvariants, entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  blobBytes,
  digestOf,
  isStored,
  location,
  type MetaWorld,
  nowMs,
  persist,
  pushImage,
  pushManifest,
  repository,
  testImage,
  uploadBlobs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { brokenReservations } from "../../base/meta/testing/reservations.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { commitBlob } from "../blobs/blob-links.ts";
import { listWork } from "../gc/work-queue.ts";
import { unlimitedBytes } from "./quota.core.ts";
import { findExcess } from "./quota-reservations.store.ts";
import { readQuota } from "./quotas.store.ts";
import { grantUploadBytes } from "./upload-allowance.store.ts";

const project = "team" as ProjectName;
const app = repository("team/app");
const plenty = 10_000_000;
const crowd = Array.from({ length: 40 }, (_, number) => number);
const imageOf = (number: number) => testImage(`image ${number}`);

async function addProject({ calm }: MetaWorld, storageLimitBytes: number): Promise<void> {
  value(
    await createProject(calm, {
      name: project,
      public: false,
      storageLimitBytes,
      actor: "t",
      nowMs,
    }),
  );
}

/** The store as one process has it. Reads that overlap count as one round trip. */
function processOn({ env }: MetaWorld, inner: Store) {
  const counts = { runs: 0, roundTrips: 0, keys: 0, hotLocks: 0 };
  const store = overriding(inner, {
    transact: (fn) =>
      inner.transact((transaction) => {
        counts.runs += 1;
        let trip: Promise<void> | null = null;
        async function send<T>(keys: number, read: () => Promise<T>): Promise<T> {
          counts.keys += keys;
          trip ??= env.clock.sleep(20).then(() => {
            counts.roundTrips += 1;
            trip = null;
          });
          return (await Promise.all([read(), trip]))[0];
        }
        return fn(
          overriding(transaction, {
            getMany: (keys) => send(keys.length, () => transaction.getMany(keys)),
            scan: (range, options) => send(1, () => transaction.scan(range, options)),
            lock(keys, options) {
              if (options?.hot === true) counts.hotLocks += 1;
              return transaction.lock(keys, options);
            },
          }),
        );
      }),
  });
  async function count(work: () => Promise<unknown>) {
    Object.assign(counts, { runs: 0, roundTrips: 0, keys: 0, hotLocks: 0 });
    await work();
    return { ...counts };
  }
  return { store, count };
}

async function assertSound(meta: MetaWorld, usedBytes: number): Promise<void> {
  assert.equal((await meta.read((reader) => readQuota(reader, project))).usedBytes, usedBytes);
  assert.deepEqual(await meta.read(brokenInvariants), []);
  assert.deepEqual(await meta.read(brokenReservations), []);
}

function upload(store: Store, name: string, place = name, check = isStored) {
  const blob = { digest: digestOf(name), location: location(place), bytes: blobBytes };
  return commitBlob(store, { ...blob, repository: app, uploadId: null, isStored: check, nowMs });
}

test("a lone push takes no lock and two round trips for each of its writes", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, plenty);
    const { store, count } = processOn(meta, meta.store);
    const { runs, roundTrips, hotLocks } = await count(() =>
      pushImage(store, app, imageOf(0), ["v1"]),
    );
    assert.deepEqual({ runs, roundTrips, hotLocks }, { runs: 3, roundTrips: 6, hotLocks: 0 });
  }));

test("a crowd needs few transactions, and each push keeps its event and its entry for collection", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, plenty);
    const { store, count } = processOn(meta, meta.store);
    await pushImage(store, app, imageOf(0), ["v0"]);
    const counts = await count(() =>
      Promise.all(
        crowd.slice(1).map((number) => pushImage(store, app, imageOf(number), [`v${number}`])),
      ),
    );
    assert.ok(counts.runs <= 6 && counts.roundTrips <= 12, JSON.stringify(counts));
    const images = crowd.map(imageOf);
    await assertSound(
      meta,
      images.reduce((sum, { bytes }) => sum + bytes.length + 2 * blobBytes, 0),
    );
    const outbox = await meta.read((reader) => entriesOf(reader, outboxRows.prefix));
    const events = outbox.map(({ value }) => outboxRows.decode(value));
    assert.equal(events.filter(({ type }) => type === "artifact.pushed").length, crowd.length);
    const rows = await meta.read((reader) =>
      listWork(reader, "linked", { after: null, limit: 100 }),
    );
    assert.deepEqual(
      rows.flatMap(({ items }) => items.map(({ digest }) => digest)).sort(),
      images.flatMap(({ blobs }) => blobs).sort(),
    );
  }));

test("without a limit, first pushes into new repositories share a transaction after their conflict", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, unlimitedBytes);
    const { store, count } = processOn(meta, meta.store);
    const image = imageOf(0);
    const names = crowd.map((number) => repository(`team/app${number}`));
    await Promise.all(names.map((name) => uploadBlobs(meta.calm, name, image.blobs)));
    const { hotLocks } = await count(() =>
      Promise.all(names.map(async (name) => value(await pushManifest(store, name, image, ["v1"])))),
    );
    assert.ok(hotLocks <= 8, `${hotLocks} turns`);
  }));

for (const seed of [1, 2]) {
  test(`two processes fill the limit exactly through conflicts and lost answers, seed ${seed}`, () =>
    withMeta({ seed, rates: { ...strictStorm, undetermined: 0.3 } }, async (meta) => {
      const fitting = 25;
      await addProject(meta, fitting * blobBytes);
      const stores = [processOn(meta, meta.store).store, processOn(meta, meta.store).store];
      const results = await Promise.all(
        crowd.map(async (number) => {
          await meta.env.clock.sleep(number * 10);
          return persist(() => upload(stores[number % 2] as Store, `blob ${number}`));
        }),
      );
      await meta.calm.outlive();
      assert.equal(results.filter(({ ok }) => ok).length, fitting);
      await assertSound(meta, fitting * blobBytes);
    }));
}

test("a slow check of an existing copy delays no other push", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, plenty);
    value(await upload(meta.store, "known"));
    let answer = (_: boolean): void => {};
    const checked = new Promise<boolean>((resolve) => (answer = resolve));
    const slow = upload(meta.store, "known", "again", () => checked);
    value(await upload(meta.store, "other"));
    answer(true);
    assert.deepEqual(value(await slow), { location: "known", surplus: "again" });
  }));

test("a crowd's grants share a transaction, and read each upload's record at most once", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, plenty);
    const { store, count } = processOn(meta, meta.store);
    const grant = async (id: string) =>
      value(await grantUploadBytes(store, { project, id, neededBytes: 10, isOpenEnded: false }));
    await grant("first");
    assert.equal((await count(() => grant("second"))).roundTrips, 1);
    const counts = await count(() => Promise.all(crowd.map((number) => grant(`upload ${number}`))));
    assert.ok(counts.runs <= 2 && counts.keys <= crowd.length + 4, JSON.stringify(counts));
  }));

test("the refused writes of a group look for outdated reservations only once", () =>
  withMeta({}, async (meta) => {
    await addProject(meta, plenty);
    await uploadBlobs(meta.calm, app, imageOf(0).blobs);
    const usage = { hardBytes: 1, usedBytes: 0, warned: false, refused: false };
    const addition = { project, usage, addedBytes: 2, blobs: [] };
    const scanners = new Set<number>();
    await meta.calm.transact(async (transaction) => {
      const drafts = new Drafts(transaction);
      const refuse = (number: number) =>
        drafts.run(async (draft) => {
          const scan = draft.scan.bind(draft);
          draft.scan = (range, options) => {
            scanners.add(number);
            return scan(range, options);
          };
          assert.notEqual(await findExcess(draft, addition), null);
        });
      await Promise.all(crowd.map(refuse));
    });
    assert.equal(scanners.size, 1);
  }));
