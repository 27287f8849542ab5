// Backups of a whole registry on the strict store, in virtual time, with its background work running.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupSession, BlobItem, Item } from "@sampan/backup/source";
import { IoError } from "@sampan/env";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { type Store, snapshotAgeMsMax } from "@sampan/kv/txn";
import { type StrictRates, strictCalm, strictStorm } from "@sampan/kv/txn/strict";
import { computeDigest, type Digest } from "@sampan/oci/model";
import { createMemoryBlobs, type MemoryBlobs } from "../../base/blobs/memory.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { lastNumbers } from "../../base/meta/settings.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  persist,
  repository,
  tag,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import { manifestOf, ociManifest } from "../../content/distribution/testing/registry-world.ts";
import type { UploadSessions } from "../../content/distribution/uploads/sessions.ts";
import { createSweep, unnamedGraceMs } from "../../content/distribution/uploads/sweep.ts";
import { backupHolds, holdLifeMs, holdsMax, listHolds } from "../../content/gc/backup-holds.ts";
import { locateBlobs } from "../../content/manifests/batch-lookups.ts";
import { manifestContents } from "../../content/manifests/content-records.ts";
import { tagRecords } from "../../content/manifests/manifest-records.ts";
import { manifestInlineBytesMax } from "../../content/manifests/manifests.ts";
import { createUpload, uploadRecords } from "../../content/uploads/uploads.ts";
import { createRegistry, type Registry } from "../../registry.ts";
import { catchUpEveryMs, deferringBlobs } from "./deferred-deletions.job.ts";
import { createHold, deleteHold, holdRenewMs, renewHold } from "./holds.store.ts";
import { openSession } from "./source.ts";

const app = repository("library/app");
const { signal } = new AbortController();
/** Enough for both phases of garbage collection, with retries. */
const collectMs = 100_000;

interface World extends MetaWorld {
  readonly registry: Registry;
  readonly blobs: MemoryBlobs;
}

function withRegistry(rates: StrictRates, body: (world: World) => Promise<void>): Promise<void> {
  return withMeta({ rates }, async (meta) => {
    const { env, store } = meta;
    const blobs = createMemoryBlobs(env);
    const registry = createRegistry(
      env,
      { store, blobs },
      {
        version: "1.2.3",
        externalUrl: null,
        auth: "none",
        uploadExpiryMs: 60_000,
        graceMs: 10_000,
        instance: "test",
        hashWorkers: 0,
      },
    );
    const stop = new AbortController();
    const running = registry.run(stop.signal);
    try {
      await body({ ...meta, registry, blobs });
    } finally {
      stop.abort();
      await running;
      await registry.close();
    }
  });
}

/** `backupSource` loads this function on demand, and virtual time cannot wait for an import. */
function open(world: Pick<World, "env" | "store"> & Partial<World>): Promise<BackupSession> {
  const { env, store, blobs = createMemoryBlobs(env) } = world;
  return openSession(env, { store, blobs, version: "1.2.3" }, signal);
}

/** Retries as a client does, because the strict store makes any request fail at times. */
async function succeed(request: () => Promise<{ readonly ok: boolean }>): Promise<void> {
  for (let tries = 1; tries <= 10; tries += 1) {
    try {
      if ((await request()).ok) return;
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
    }
  }
  assert.fail("the request kept failing");
}

async function pushBlob({ registry }: World, content: Buffer): Promise<void> {
  async function* read(start: number, end: number): AsyncGenerator<Uint8Array> {
    yield content.subarray(start, end);
  }
  const to = registry.localRepository(app, "tester");
  await succeed(() => to.putBlob(computeDigest(content), { bytes: content.length, read }));
}

/** Returns the digests of a manifest that is too large to be inline, its config and its layer. */
async function pushImage(world: World, name: string): Promise<[Digest, ...Digest[]]> {
  const config = Buffer.from(JSON.stringify({ name }));
  const layer = Buffer.from(`layer of ${name}`);
  await pushBlob(world, config);
  await pushBlob(world, layer);
  const annotations = { padding: "x".repeat(manifestInlineBytesMax) };
  const bytes = manifestOf(config, [layer], { annotations });
  const to = world.registry.localRepository(app, "tester");
  await succeed(() =>
    to.putManifest({ type: "tag", tag: tag(name) }, { mediaType: ociManifest, bytes }),
  );
  return [computeDigest(bytes), computeDigest(config), computeDigest(layer)];
}

async function deleteImage({ registry }: World, [digest]: [Digest, ...Digest[]]): Promise<void> {
  const from = registry.localRepository(app, "tester");
  await succeed(async () => {
    await from.deleteManifest({ type: "digest", digest });
    return { ok: !(await from.headManifest({ type: "digest", digest })).ok };
  });
}

async function itemsOf(session: BackupSession): Promise<Item[]> {
  const items: Item[] = [];
  for await (const batch of session.items()) items.push(...batch);
  return items;
}

const blobsIn = (items: readonly Item[]): BlobItem[] =>
  items.filter((item) => item.type === "blob");

function countKeys(items: readonly Item[], prefix: string): number {
  const records = items.filter((item) => item.type === "record");
  return records.filter(({ key }) => Buffer.from(key).toString("latin1").startsWith(prefix)).length;
}

async function digestOf(session: BackupSession, blob: BlobItem): Promise<Digest> {
  const chunks = await Array.fromAsync(await session.readBlob(blob));
  return computeDigest(Buffer.concat(chunks));
}

async function copyOf({ env }: MetaWorld, items: readonly Item[]): Promise<Store> {
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  await store.transact(async (transaction) => {
    for (const item of items) if (item.type === "record") transaction.put(item.key, item.value);
  });
  return store;
}

const countStored = async ({ blobs }: World): Promise<number> =>
  (await blobs.list(null, 100)).length;

for (const [name, rates] of Object.entries({ calm: strictCalm, faulty: strictStorm })) {
  test(`a slow backup of a ${name} store keeps what garbage collection deletes meanwhile`, () =>
    withRegistry(rates, async (world) => {
      const { env, read } = world;
      const old = await pushImage(world, "old");
      const session = await open(world).catch(() => open(world));
      await deleteImage(world, old);
      await pushImage(world, "new");
      await env.clock.sleep(snapshotAgeMsMax + collectMs);
      assert.deepEqual(await read((reader) => locateBlobs(reader, old)), [null, null, null]);

      const items = await itemsOf(session);
      const digests: Digest[] = [];
      for (const blob of blobsIn(items)) digests.push(await digestOf(session, blob));
      assert.deepEqual(digests.sort(), [...old].sort());
      assert.equal(countKeys(items, tagRecords.prefix), 1);
      const copy = await copyOf(world, items);
      assert.deepEqual(await withSnapshot(copy, brokenInvariants), []);
      await copy.close();

      await session.close();
      await env.clock.sleep(3 * catchUpEveryMs);
      // Faults may leave bytes to the sweep.
      if (rates === strictCalm) assert.equal(await countStored(world), 3);
    }));
}

test("backups that overlap keep only what was deleted after they began", () =>
  withRegistry(strictCalm, async (world) => {
    const { env } = world;
    const [one, two] = [await pushImage(world, "one"), await pushImage(world, "two")];
    const first = await open(world);
    await deleteImage(world, one);
    await env.clock.sleep(collectMs);
    const second = await open(world);
    await deleteImage(world, two);
    await env.clock.sleep(collectMs);
    assert.equal(await countStored(world), 6);
    await first.close();
    await env.clock.sleep(2 * catchUpEveryMs);
    assert.equal(await countStored(world), 3);
    const blobs = blobsIn(await itemsOf(second));
    assert.equal(blobs.length, 3);
    for (const blob of blobs) assert.equal(await digestOf(second, blob), blob.digest);
    await second.close();
  }));

test("a hold that is not renewed lapses for good, and frees its blobs", () =>
  withRegistry(strictCalm, async (world) => {
    const { env, store } = world;
    const image = await pushImage(world, "one");
    value(await createHold(env, store, { id: "killed", actor: "tester" }));
    await deleteImage(world, image);
    await env.clock.sleep(collectMs);
    assert.equal(await countStored(world), 3);
    await env.clock.sleep(holdLifeMs - collectMs + 2 * catchUpEveryMs);
    assert.equal(await countStored(world), 0);
    assert.deepEqual(await renewHold(store, "killed"), { ok: false, error: { code: "lapsed" } });
  }));

test("a lost blob is reported, and is read from its new copy once it is pushed again", () =>
  withRegistry(strictCalm, async (world) => {
    const content = Buffer.from("a layer");
    await pushBlob(world, content);
    const session = await open(world);
    const [blob] = blobsIn(await itemsOf(session));
    assert.ok(blob !== undefined);
    await world.blobs.deleteAll(await world.blobs.list(null, 1));
    await assert.rejects(session.readBlob(blob), { code: "not-found", message: /store check/ });
    await pushBlob(world, content);
    assert.equal(await digestOf(session, blob), computeDigest(content));
    await session.close();
  }));

test("the sweep does not delete bytes that lost their record during a backup", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    const blobs = deferringBlobs(env, { store, blobs: createMemoryBlobs(env) });
    const sessions = { dropIdle() {} } as UploadSessions;
    const sweep = createSweep(env, { store, blobs, sessions }, { uploadExpiryMs: 1 });
    const file = await blobs.create();
    await file.commit();
    const session = await open(meta);
    const sweepTwice = async (): Promise<void> => {
      await sweep.pass(signal);
      await env.clock.sleep(unnamedGraceMs);
      await sweep.pass(signal);
    };
    await sweepTwice();
    assert.deepEqual(await blobs.list(null, 10), [file.location]);
    await session.close();
    await env.clock.sleep(unnamedGraceMs);
    await sweepTwice();
    assert.deepEqual(await blobs.list(null, 10), []);
  }));

test("a session whose hold is gone fails clearly and releases its snapshot", () =>
  withMeta({}, async (meta) => {
    const { env, store, read } = meta;
    const session = await open(meta);
    for (const { id } of await read(listHolds)) {
      await store.transact(async (transaction) => backupHolds.delete(transaction, id));
    }
    await env.clock.sleep(2 * holdRenewMs);
    const lapsed = { code: "lapsed", message: /run the backup again/ };
    await assert.rejects(itemsOf(session), lapsed);
    const blob = { type: "blob", digest: "", bytes: 0, location: "" } as const;
    await assert.rejects(session.readBlob(blob), lapsed);
    await session.close();
  }));

test("concurrent backups cannot exceed the limit of holds", () =>
  withMeta({ rates: strictStorm }, async ({ env, store, read }) => {
    const take = (id: string) => persist(() => createHold(env, store, { id, actor: "tester" }));
    const ids = Array.from({ length: holdsMax + 4 }, (_, index) => `hold-${index}`);
    const taken = await Promise.all(ids.map(take));
    assert.equal(taken.filter(({ ok }) => ok).length, holdsMax);
    assert.equal((await read(listHolds)).length, holdsMax);
    value(await persist(() => deleteHold(store, ids[taken.findIndex(({ ok }) => ok)] ?? "")));
    value(await take("another"));
  }));

test("a restored copy keeps pending events and the installation id, but no uploads or holds", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    const blobs = deferringBlobs(env, { store, blobs: createMemoryBlobs(env) });
    const { location } = await blobs.create();
    const upload = { id: env.random.uuid(), repository: app, location, startedMs: 0, actor: "" };
    value(await createUpload(store, upload));
    const pending = await meta.read((reader) => reader.scan(outboxRows.range(), { limit: 100 }));
    const session = await open(meta);
    const items = await itemsOf(session);
    await session.close();
    // One more event records the backup itself.
    assert.equal(countKeys(items, outboxRows.prefix), pending.length + 1);
    assert.equal(
      countKeys(items, uploadRecords.prefix) + countKeys(items, locationOwners.prefix),
      0,
    );

    const copy = await copyOf(meta, items);
    assert.deepEqual(await withSnapshot(copy, listHolds), []);
    const again = await open(meta);
    const restored = await open({ env, store: copy });
    assert.equal(again.origin.incarnation, session.origin.incarnation);
    assert.equal(restored.origin.installation, session.origin.installation);
    assert.notEqual(restored.origin.incarnation, session.origin.incarnation);
    await Promise.all([again.close(), restored.close()]);
    await copy.close();
  }));

test("a backup in read-only mode includes a write that was already under way", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    const late = store.transact(async (transaction) => {
      await env.clock.sleep(8_000);
      lastNumbers.put(transaction, "late", { last: 1 });
    });
    value(await changeConfiguration(store, { change: { read_only: true }, actor: "", nowMs: 0 }));
    const session = await open(meta);
    assert.equal(countKeys(await itemsOf(session), `${lastNumbers.prefix}late`), 1);
    assert.equal((await late).type, "committed");
    await session.close();
  }));

test("content whose record is unreadable is listed as lost, so that its last copy stays", () =>
  withRegistry(strictCalm, async (world) => {
    const [manifest, config = manifest] = await pushImage(world, "a");
    await world.store.transact(async (transaction) => {
      for (const key of [manifestContents.key(manifest), blobRecords.key(config)])
        transaction.put(key, Uint8Array.of(1));
    });
    const session = await open(world);
    const lost: string[] = [];
    for await (const items of session.items()) {
      for (const blob of items.filter((item) => item.type === "blob")) {
        await session.readBlob(blob).catch(() => lost.push(blob.digest));
      }
    }
    await session.close();
    assert.deepEqual(lost, [config, manifest]);
  }));
