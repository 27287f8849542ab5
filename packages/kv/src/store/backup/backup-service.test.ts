import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import {
  containsKey,
  decodeRegionKey,
  encodeRegionKey,
  keyCoding,
  type Region,
  versionKey,
} from "../../core/index.ts";
import { BackupRequest, BackupResponse, EncryptionMethod, type File } from "../../proto/brpb.ts";
import type { Draft } from "../../proto/codec.ts";
import { DownloadRequest, MultiIngestRequest } from "../../proto/import-sstpb.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { FieldRefused } from "../../rpc/handlers.ts";
import { crc64 } from "../raw/crc64.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "../testing/store-world.ts";
import { writeBytesMaxDefault } from "../write-limits.ts";
import { createMemoryBackups, type MemoryBackups, parseRows } from "./testing/memory-backups.ts";

const { signal } = new AbortController();
const bytes = (text: string) => Buffer.from(text);
const long = "x".repeat(300);
const regionKey = (key: string) => encodeRegionKey(keyCoding("v1", "transactional"), bytes(key));

function regionOf(world: StoreWorld, key: string): Region {
  return world.regions().find((region) => containsKey(region, regionKey(key))) ?? assert.fail(key);
}
const contextAt = (world: StoreWorld, key: string) => contextOf(regionOf(world, key), "v1");

function withBackups(
  body: (world: StoreWorld, backups: MemoryBackups) => Promise<void>,
  backups = createMemoryBackups(),
) {
  let now = 1_000n;
  return withStore({ backups, timestamp: () => ++now }, (world) => body(world, backups));
}

async function lock(world: StoreWorld, startVersion: bigint, key: string, value: string | null) {
  const mutations = [
    { op: value === null ? Op.del : Op.put, key: bytes(key), value: bytes(value ?? "") },
  ];
  const request = {
    context: contextAt(world, key),
    mutations,
    primaryLock: bytes(key),
    startVersion,
  };
  assert.deepEqual((await call(world.store, "KvPrewrite", request)).errors, []);
}

/** Commits one timestamp after the start. */
async function put(world: StoreWorld, startVersion: bigint, rows: Record<string, string | null>) {
  for (const [key, value] of Object.entries(rows)) {
    await lock(world, startVersion, key, value);
    const times = { startVersion, commitVersion: startVersion + 1n };
    await call(world.store, "KvCommit", {
      context: contextAt(world, key),
      keys: [bytes(key)],
      ...times,
    });
  }
}

async function backUp(world: StoreWorld, request: Draft<BackupRequest>): Promise<BackupResponse[]> {
  async function* requests() {
    yield copied<BackupRequest>(BackupRequest, {
      subRanges: [{ startKey: bytes("a"), endKey: bytes("b") }],
      ...request,
    });
  }
  // The names of the files contain the time.
  await world.world.env.clock.sleep(1);
  const responses: BackupResponse[] = [];
  for await (const response of world.store.backup.backup?.(requests(), { signal }) ?? []) {
    responses.push(copied<BackupResponse>(BackupResponse, response));
  }
  return responses;
}

const filesOf = async (world: StoreWorld, request: Draft<BackupRequest>) =>
  (await backUp(world, request)).flatMap(({ files }) => files);

/** Restores the keys that start with `a` under `new`, into the region that has the key `at`. */
async function restore(
  world: StoreWorld,
  files: readonly File[],
  more: Draft<DownloadRequest> = {},
  at = "new",
) {
  const context = contextAt(world, at);
  const { regionEpoch, regionId } = context;
  const range = { start: bytes("new"), end: bytes("new~") };
  const rewriteRule = { oldKeyPrefix: bytes("a"), newKeyPrefix: bytes("new") };
  const ssts = [];
  for (const [index, { cipherIv, name, size }] of files.entries()) {
    const sst = {
      uuid: Buffer.alloc(16, index),
      range,
      length: size,
      regionEpoch,
      regionId,
      cipherIv,
    };
    const request = copied<DownloadRequest>(DownloadRequest, {
      sst,
      name,
      rewriteRule,
      requestType: 1,
      ...more,
    });
    // BR would retry a failed download for minutes.
    await assert.doesNotReject(async () => world.store.importSst.Download?.(request, { signal }));
    ssts.push(sst);
  }
  const request = copied<MultiIngestRequest>(MultiIngestRequest, { context, ssts });
  return (await world.store.importSst.MultiIngest?.(request, { signal }))?.error ?? null;
}

async function restored(world: StoreWorld, version = 10_000n): Promise<string[]> {
  const rows: string[] = [];
  for (const region of world.regions()) {
    const start = decodeRegionKey("memcomparable", region.startKey);
    const { pairs } = await call(world.store, "KvScan", {
      context: contextOf(region, "v1"),
      startKey: start.ok ? start.value : region.startKey,
      version,
      limit: 10_000,
    });
    rows.push(...pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`));
  }
  return rows.filter((row) => row.startsWith("new")).sort();
}

test("a backup has TiKV's files, with each key's version at its timestamp", () =>
  withBackups(async (world, { files: saved }) => {
    await put(world, 10n, { a1: "old", a2: long, a3: "gone", b: "outside" });
    await put(world, 20n, { a1: "one", a3: null });
    await put(world, 40n, { a1: "later", a4: "later" });
    const [response, ...others] = await backUp(world, { endVersion: 30n });
    assert.deepEqual([response?.startKey, response?.endKey, others], [bytes("a"), bytes("b"), []]);
    const files = response?.files ?? [];
    assert.deepEqual(
      files.map(({ cf, crc64xor, totalBytes, totalKvs }) => [cf, crc64xor, totalKvs, totalBytes]),
      [
        ["default", crc64([bytes(`a2${long}`)]), 1n, 302n],
        ["write", crc64([bytes("a1one")]), 1n, 5n],
      ],
    );
    for (const { cf, name, sha256, size } of files) {
      assert.match(name, RegExp(`^1/2_\\d+_[0-9a-f]{64}_\\d+_${cf}\\.sst$`));
      const file = saved.get(name) ?? assert.fail(name);
      assert.deepEqual(
        [sha256, size],
        [createHash("sha256").update(file).digest(), BigInt(file.length)],
      );
    }
    assert.deepEqual(parseRows(saved.get(files[1]?.name ?? "") ?? bytes("")), [
      ["7a6131000000000000f9ffffffffffffffea", "501476036f6e65"],
      ["7a6132000000000000f9fffffffffffffff4", "500a"],
    ]);
  }));

test("an incremental backup replaces and deletes rows of a full one, even below the safe point", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: "one", a2: long, a3: "three" });
    await put(world, 20n, { a1: `${long}!`, a3: null, a4: "four" });
    const full = await filesOf(world, { endVersion: 15n });
    const changes = await filesOf(world, { startVersion: 15n, endVersion: 30n });
    assert.equal(
      changes.reduce((sum, { totalKvs }) => sum + totalKvs, 0n),
      3n,
    );
    world.moveSafePoint(500n);
    const later = await world.restart((engine) => engine);
    assert.equal(await restore(later, full), null);
    assert.deepEqual(await restored(later), ["new1=one", `new2=${long}`, "new3=three"]);
    assert.equal(await restore(later, changes), null);
    assert.deepEqual(await restored(later), [`new1=${long}!`, `new2=${long}`, "new4=four"]);

    for (const times of [{ endVersion: 30n }, { startVersion: 15n, endVersion: 600n }]) {
      const responses = await backUp(later, times);
      assert.match(responses[0]?.error?.msg ?? "", /is before 500/);
      assert.ok(
        responses.length > 10 && responses.every(({ error }) => error !== null),
        "BR gives up",
      );
    }
  }));

test("an incremental backup has the rows that were restored since its start, at older timestamps", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: "one", a2: "two", new3: "unchanged" });
    await restore(world, await filesOf(world, { endVersion: 15n }));
    const subRanges = [{ startKey: bytes("new"), endKey: bytes("new~") }];
    const [file] = await filesOf(world, { subRanges, startVersion: 500n, endVersion: 1_001n });
    assert.equal(file?.totalKvs, 2n);
  }));

test("restored rows keep their timestamps, unless BR names one or the key has a newer version", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: "one", a2: "two" });
    await put(world, 20n, { a1: "changed" });
    await put(world, 50n, { new2: null });
    await restore(world, await filesOf(world, { endVersion: 15n }));
    const rewriteRule = {
      oldKeyPrefix: bytes("a"),
      newKeyPrefix: bytes("new"),
      newTimestamp: 700n,
    };
    await restore(world, await filesOf(world, { startVersion: 15n, endVersion: 30n }), {
      rewriteRule,
    });
    const history = [];
    for (const version of [10n, 11n, 699n, 700n, 10_000n])
      history.push(`${await restored(world, version)}`);
    assert.deepEqual(history, [
      "",
      "new1=one",
      "new1=one",
      "new1=changed",
      "new1=changed,new2=two",
    ]);
  }));

test("a backup finds a long value behind many newer ones", () =>
  withBackups(async (world) => {
    for (let at = 1n; at <= 12n; at++) await put(world, 10n * at, { a1: `${long}${at}` });
    await put(world, 10n, { a2: long });
    await restore(world, await filesOf(world, { endVersion: 25n }));
    assert.deepEqual(await restored(world), [`new1=${long}2`, `new2=${long}`]);
  }));

test("a backup reports the locks that may commit before its timestamp, and each region by itself", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: "one", a6: "six" });
    await world.store.split(regionOf(world, "a5"), [regionKey("a5")]);
    await lock(world, 20n, "a2", "two");
    await lock(world, 20n, "a3", null);
    await lock(world, 40n, "a7", "seven");
    const summary = (await backUp(world, { endVersion: 30n })).map(
      ({ endKey, error, files, startKey }) =>
        error === null
          ? `${Buffer.from(startKey)}-${Buffer.from(endKey)}: ${files.length}`
          : `locked ${Buffer.from(error.kvError?.locked?.key ?? [])}`,
    );
    assert.deepEqual(summary, ["locked a2", "locked a3", "a5-b: 1"]);
  }));

test("a transaction that commits in one phase after a backup commits above its timestamp", () => {
  let now = 100n;
  return withStore({ backups: createMemoryBackups(), timestamp: () => now }, async (world) => {
    await put(world, 10n, { a1: "one" });
    await backUp(world, { endVersion: now });
    now = 5_000n;
    await backUp(world, { endVersion: 5_000n });
    const { onePcCommitTs } = await call(world.store, "KvPrewrite", {
      context: contextAt(world, "a2"),
      mutations: [{ op: Op.put, key: bytes("a2"), value: bytes("two") }],
      primaryLock: bytes("a2"),
      startVersion: 20n,
      tryOnePc: true,
    });
    assert.ok(onePcCommitTs > 5_000n, `${onePcCommitTs}`);
  });
});

test("a restore writes only its region's rows, and repeating it adds no versions", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: long, a5: "five", a6: long });
    const files = await filesOf(world, { endVersion: 30n });
    await world.store.split(regionOf(world, "new5"), [regionKey("new5")]);
    await restore(world, files, {}, "new5");
    await restore(world, files, {}, "new5");
    assert.deepEqual(await restored(world), ["new5=five", `new6=${long}`]);
    for (const key of ["new5", "new6"]) {
      const { info } = await call(world.store, "MvccGetByKey", {
        context: contextAt(world, key),
        key: bytes(key),
      });
      assert.equal(info?.writes.length, 1);
    }
    await restore(world, files);
    assert.deepEqual(await restored(world), [`new1=${long}`, "new5=five", `new6=${long}`]);
  }));

test("a restore follows a split that happens during its ingest", () =>
  withBackups(async (world, { sstFiles }) => {
    await put(world, 10n, { a1: "one", a6: "six" });
    const files = await filesOf(world, { endVersion: 30n });
    const { open } = sstFiles;
    sstFiles.open = (content) =>
      world.store.split(regionOf(world, "new"), [regionKey("new5")]).then(() => open(content));
    assert.equal(await restore(world, files), null);
    assert.deepEqual(
      [world.regions().length, await restored(world)],
      [2, ["new1=one", "new6=six"]],
    );
  }));

test("an encrypted backup restores only with its key", () =>
  withBackups(async (world) => {
    await put(world, 10n, { a1: long });
    const cipherInfo = { cipherType: EncryptionMethod.aes192Ctr, cipherKey: Buffer.alloc(24, 7) };
    const files = await filesOf(world, { endVersion: 30n, cipherInfo });
    await assert.rejects(restore(world, files), /damaged/);
    await assert.rejects(
      restore(world, files, { cipherInfo: { ...cipherInfo, cipherKey: bytes("short") } }),
      /24 bytes/,
    );
    assert.equal(await restore(world, files, { cipherInfo }), null);
    assert.deepEqual(await restored(world), [`new1=${long}`]);
  }));

test("a damaged, truncated or missing file is refused with its name, and nothing is written", () =>
  withBackups(async (world, { files: saved }) => {
    await put(world, 10n, { a1: "one", a2: long });
    const files = await filesOf(world, { endVersion: 30n });
    for (const { name } of files) {
      const file = saved.get(name) ?? assert.fail(name);
      const refusal = (reason: string) => ({
        status: "failed-precondition",
        message: RegExp(`^cannot restore ${name}: .*${reason}`),
      });
      saved.set(name, Buffer.alloc(file.length));
      await assert.rejects(restore(world, files), refusal("damaged: block checksum"));
      saved.set(name, file.subarray(1));
      await assert.rejects(restore(world, files), refusal(`bytes instead of ${file.length}`));
      saved.delete(name);
      await assert.rejects(restore(world, files), refusal("does not exist"));
      saved.set(name, file);
      await assert.rejects(
        restore(
          world,
          files.filter((other) => other.name !== name),
        ),
        /lacks|without its file/,
      );
    }
    assert.deepEqual(await restored(world), []);
  }));

test("a backup that cannot succeed ends with an error that BR does not retry", () => {
  const openStorage = () => Promise.reject(new IoError("refused", "not there"));
  return withBackups(
    async (world) => {
      const errorOf = async (request: Draft<BackupRequest>) =>
        (await backUp(world, { endVersion: 30n, ...request }))[0]?.error;
      // BR logs the first of these, and gives up at the second.
      assert.deepEqual(
        (await backUp(world, { endVersion: 30n })).map(({ error }) => error?.msg),
        ["InternalError: cannot back up: not there", "PermissionDenied"],
      );
      assert.deepEqual((await errorOf({ clusterId: 9n }))?.clusterIdError, {
        current: 1n,
        request: 9n,
      });
      assert.match((await errorOf({ isRawKv: true, cf: "lock" }))?.msg ?? "", /sampan kv backup/);
      assert.match((await errorOf({ startVersion: 31n }))?.msg ?? "", /not a valid range/);
      assert.match((await errorOf({ endVersion: 2_000n }))?.msg ?? "", /in the future/);
    },
    { ...createMemoryBackups(), openStorage },
  );
});

test("the largest row that can be written is restored", () =>
  withBackups(async (world) => {
    const large = "x".repeat(writeBytesMaxDefault - versionKey(bytes("a2"), 10n).length);
    const mutations = [{ op: Op.put, key: bytes("a2"), value: bytes(`${large}x`) }];
    const larger = {
      context: contextAt(world, "a2"),
      mutations,
      primaryLock: bytes("a2"),
      startVersion: 5n,
    };
    assert.ok((await call(world.store, "KvPrewrite", larger)).regionError?.raftEntryTooLarge);
    await put(world, 10n, { a1: long.repeat(10), a2: large, a3: long.repeat(10) });
    assert.equal(await restore(world, await filesOf(world, { endVersion: 30n })), null);
    const request = { context: contextAt(world, "new2"), key: bytes("new2"), version: 10_000n };
    assert.equal((await call(world.store, "KvGet", request)).value.length, large.length);
  }));

/** Returns backups whose destination awaits `before` at each write. */
function backupsWith(before: () => Promise<void>): MemoryBackups {
  const backups = createMemoryBackups();
  return {
    ...backups,
    async openStorage(backend) {
      const storage = await backups.openStorage(backend);
      return { ...storage, write: (...args) => before().then(() => storage.write(...args)) };
    },
  };
}

test("a hung destination fails its backups, and delays no region that the store cannot serve", () => {
  let isHung = true;
  const backups = backupsWith(() => new Promise((resolve) => isHung || resolve()));
  return withBackups(async (world) => {
    const { clock } = world.world.env;
    await put(world, 10n, { a1: "one" });
    const range = { startKey: bytes("x"), endKey: bytes("y") };
    await world.store.split(regionOf(world, "x"), [regionKey("x"), regionKey("y")]);
    const prepare = { context: contextAt(world, "x"), ...range, version: 15n, startTs: 20n };
    await call(world.store, "KvPrepareFlashbackToVersion", prepare);
    const hung = Promise.all([1, 2].map(() => backUp(world, { endVersion: 30n })));
    await clock.sleep(1_000);
    const rejected = backUp(world, { endVersion: 30n, subRanges: [range] });
    const first = await Promise.race([rejected, clock.sleep(1_000)]);
    assert.ok(first?.[0]?.error?.regionError?.flashbackInProgress);
    for (const [response] of await hung) assert.match(response?.error?.msg ?? "", /not respond/);
    isHung = false;
    assert.equal((await filesOf(world, { endVersion: 30n })).length, 1);
  }, backups);
});

test("a backup outlasts a short outage of its destination, but not a long one", () => {
  let failures = 10;
  const backups = backupsWith(async () => {
    if (failures-- > 0) throw new IoError("unavailable", "cannot reach S3");
  });
  return withBackups(async (world) => {
    await put(world, 10n, { a1: "one" });
    assert.equal((await filesOf(world, { endVersion: 30n })).length, 1);
    failures = Infinity;
    const [response] = await backUp(world, { endVersion: 30n });
    assert.match(response?.error?.msg ?? "", /cannot reach S3/);
  }, backups);
});

test("BR gets the name of an unsupported field as an error that ends its backup", async () => {
  await withBackups(async (world) => {
    const next = () => Promise.reject(new FieldRefused("no replica_read"));
    const requests = { [Symbol.asyncIterator]: () => ({ next }) };
    const errors: (string | undefined)[] = [];
    for await (const { error } of world.store.backup.backup?.(requests, { signal }) ?? [])
      errors.push(error?.msg);
    assert.equal(errors[0], "InternalError: cannot back up: no replica_read");
    assert.equal(errors.at(-1), "the backup has failed");
  });
});
