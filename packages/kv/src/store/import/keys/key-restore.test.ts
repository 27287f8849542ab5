import assert from "node:assert/strict";
import { test } from "node:test";
import { type ApiVersion, versionKey } from "../../../core/index.ts";
import { BackupRequest, BackupResponse, EncryptionMethod, type File } from "../../../proto/brpb.ts";
import type { Draft } from "../../../proto/codec.ts";
import { DownloadRequest, MultiIngestRequest } from "../../../proto/import-sstpb.ts";
import { APIVersion } from "../../../proto/kvrpcpb.ts";
import { createMemoryBackups, parseRows } from "../../backup/testing/memory-backups.ts";
import { crc64 } from "../../raw/crc64.ts";
import { RawClient } from "../../testing/raw-client.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "../../testing/store-world.ts";
import { entryRowBytes } from "../table-ingest.ts";

interface Backup {
  readonly files: readonly File[];
  readonly apiVersion: number;
}

const { signal } = new AbortController();
const bytes = (text: string) => Buffer.from(text, "latin1");
const hex = (text: string) => bytes(text).toString("hex");
const long = "x".repeat(300);
const sourceTs = BigInt(Date.UTC(2026, 0)) << 18n;
const firstContext = (world: StoreWorld) =>
  contextOf(world.regions()[0] ?? assert.fail(), world.apiVersion);
const scanRaw = (world: StoreWorld, cf = "") =>
  new RawClient(world).scan({ start: "", end: "" }, { limit: 100, cf });

/** Returns a way to start stores that share one backup storage. */
function setUp() {
  const backups = createMemoryBackups();
  async function inStore<Value>(
    apiVersion: ApiVersion,
    body: (world: StoreWorld, timestamp: () => bigint) => Promise<Value>,
    startTs = sourceTs,
  ): Promise<Value> {
    let now = startTs;
    const timestamp = () => ++now;
    const results: Value[] = [];
    await withStore(
      { apiVersion, backups, timestamp },
      async (world) => void results.push(await body(world, timestamp)),
    );
    return results[0] as Value;
  }
  const backUpTransactions = (apiVersion: ApiVersion, more: Draft<BackupRequest> = {}) =>
    inStore(apiVersion, async (world, timestamp) => {
      await write(world, timestamp(), { x1: "short", x2: long });
      return await backUp(world, { endVersion: timestamp(), ...more });
    });
  return { saved: backups.files, inStore, backUpTransactions };
}

async function backUp({ store }: StoreWorld, request: Draft<BackupRequest>): Promise<Backup> {
  async function* requests() {
    yield copied<BackupRequest>(BackupRequest, request);
  }
  let backup: Backup = { files: [], apiVersion: 0 };
  for await (const draft of store.backup.backup?.(requests(), { signal }) ?? []) {
    const { apiVersion, error, files } = copied<BackupResponse>(BackupResponse, draft);
    if (error !== null) throw new Error(error.msg);
    backup = { apiVersion, files: [...backup.files, ...files] };
  }
  return backup;
}

/** Ingests each file alone into each region, with BR's requests. */
async function restore(
  world: StoreWorld,
  { apiVersion, files }: Backup,
  more: Draft<DownloadRequest> = {},
): Promise<void> {
  const { Download, MultiIngest } = world.store.importSst;
  for (const { cipherIv, name, size: length } of files) {
    for (const region of world.regions()) {
      const context = contextOf(region, "v1");
      const range = { start: region.startKey, end: region.endKey ?? Buffer.alloc(10, 0xff) };
      const { regionEpoch, regionId } = context;
      const uuid = world.world.env.random.bytes(16);
      const sst = { uuid, range, length, regionEpoch, regionId, cipherIv, ...more.sst };
      await Download?.(
        copied<DownloadRequest>(DownloadRequest, { ...more, sst, name, isRawKv: true }),
        { signal },
      );
      const request = copied<MultiIngestRequest>(MultiIngestRequest, {
        context,
        ssts: [{ ...sst, apiVersion }],
      });
      const error = (await MultiIngest?.(request, { signal }))?.error;
      if (error != null) throw new Error(`retry: ${error.message}`);
    }
  }
}

async function write(
  world: StoreWorld,
  startVersion: bigint,
  pairs: Record<string, string>,
  commits = true,
) {
  const mutations = Object.entries(pairs).map(([key, value]) => ({
    key: bytes(key),
    value: bytes(value),
  }));
  const keys = mutations.map(({ key }) => key);
  const request = { context: firstContext(world), startVersion };
  const { errors } = await call(world.store, "KvPrewrite", {
    ...request,
    mutations,
    primaryLock: keys[0],
  });
  assert.deepEqual(errors, []);
  if (commits)
    await call(world.store, "KvCommit", { ...request, keys, commitVersion: startVersion + 1n });
}

async function scan(world: StoreWorld, version: bigint): Promise<string[]> {
  const request = { context: firstContext(world), startKey: bytes("x"), version, limit: 100 };
  const { pairs } = await call(world.store, "KvScan", request);
  return pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);
}

test("a raw backup restores a range or all of a column family, across other region boundaries", async () => {
  for (const cf of ["default", "write"]) {
    const { inStore, saved } = setUp();
    const last = Buffer.alloc(11, 0xff);
    const backup = await inStore("v1", async (world) => {
      const client = new RawClient(world);
      await client.put({ a: "1", b: "2", c: "3", d: "4" }, { cf });
      await client.send("RawPut", last, { key: last, value: bytes("5"), cf });
      await client.split(["b"]);
      return await backUp(world, { isRawKv: true, cf });
    });
    const { name, crc64xor, totalBytes } = backup.files[0] ?? assert.fail();
    assert.deepEqual(parseRows(saved.get(name) ?? assert.fail()), [[hex("za"), hex("1")]]);
    assert.deepEqual([crc64xor, totalBytes], [crc64([bytes("a1")]), 2n]);
    await inStore("v1", async (world) => {
      const client = new RawClient(world);
      await client.put({ b: "old", e: "own" }, { cf });
      await client.split(["c"]);
      const range = { start: bytes("b"), end: bytes("d") };
      await restore(world, backup, { sst: { range, endKeyExclusive: true } });
      assert.deepEqual(await scanRaw(world, cf), ["b=2", "c=3", "e=own"]);
      await restore(world, backup);
      const values = (await scanRaw(world, cf)).map((pair) => pair.split("=")[1]);
      assert.deepEqual(values, ["1", "2", "3", "4", "own", "5"]);
    });
  }
});

test("large files of raw keys go in as several tables, which replace existing values", async (context) => {
  const keys = ["r1", "r2", "r2\0", "r3"];
  const large = "v".repeat(entryRowBytes / 2);
  for (const version of ["v1", "v2"] as const) {
    const apiVersion = APIVersion[version];
    await setUp().inStore(version, async (world) => {
      const client = new RawClient(world);
      for (const key of keys) await client.put({ [key]: large });
      const backup = await backUp(world, { isRawKv: true, dstApiVersion: apiVersion });
      await client.removeRange("r", "s");
      await client.put({ r1: "old", r11: "own" });
      const reads = context.mock.method(world.engine.tables, "read");
      await restore(world, backup, { sst: { apiVersion } });
      const found = (await scanRaw(world)).map((pair) => pair.replace(large, "large"));
      assert.deepEqual(found, ["r1=large", "r11=own", "r2=large", "r2\0=large", "r3=large"]);
      assert.deepEqual([reads.mock.callCount(), world.engine.tables.count], [2, 0]);
    });
  }
});

test("raw keys keep their expiry, in TiKV's encodings, and need their own API version", async () => {
  for (const version of ["v1ttl", "v2"] as const) {
    const { inStore, saved } = setUp();
    const named = version === "v2" ? APIVersion.v2 : APIVersion.v1;
    const backup = await inStore(version, async (world) => {
      const client = new RawClient(world);
      const { clock } = world.world.env;
      await client.put({ r1: "a", r2: "b", r3: "expired" }, { ttls: [0n, 100n, 1n] });
      await clock.sleep(10_000);
      const made = await backUp(world, { isRawKv: true, dstApiVersion: named });
      const rows = parseRows(saved.get(made.files[0]?.name ?? "") ?? assert.fail());
      assert.match(
        rows.map(([, value]) => value).join(),
        version === "v2" ? /^6100,62.{16}01$/ : /^610{16},62.{16}$/,
      );
      const encoded = versionKey(bytes("r1"), sourceTs).toString("hex").slice(0, -2);
      assert.match(
        rows[0]?.[0] ?? "",
        new RegExp(version === "v2" ? `^${encoded}..$` : `^${hex("zr1")}$`),
      );
      assert.equal(made.files[0]?.crc64xor, crc64([bytes("r1a")]) ^ crc64([bytes("r2b")]));

      await client.removeRange("r", "s");
      await clock.sleep(80_000);
      await restore(world, made, { sst: { apiVersion: named } });
      assert.deepEqual(await scanRaw(world), ["r1=a", "r2=b"]);
      await clock.sleep(12_000);
      assert.deepEqual(await scanRaw(world), ["r1=a"]);
      if (version === "v2") {
        await assert.rejects(backUp(world, { isRawKv: true }), /does not support the raw keys/);
        await assert.rejects(restore(world, made), /does not support the raw keys/);
      }
      return made;
    });
    await inStore("v1", (world) =>
      assert.rejects(restore(world, backup), new RegExp(`--api-version ${version},`)),
    );
  }
});

test("restored transactions are visible at once and replace other versions, whatever PD's time", async () => {
  for (const version of ["v1", "v2"] as const) {
    const { backUpTransactions, inStore } = setUp();
    const backup = await backUpTransactions(version);
    const check = async (world: StoreWorld, timestamp: () => bigint) => {
      await write(world, timestamp(), { x1: "other", x3: "own" });
      const before = timestamp();
      await call(world.store, "KvGC", { context: firstContext(world), safePoint: before });
      await restore(world, { ...backup, files: backup.files.toReversed() });
      assert.deepEqual(await scan(world, timestamp()), ["x1=short", `x2=${long}`, "x3=own"]);
      assert.deepEqual(await scan(world, before), ["x1=other", "x3=own"]);
    };
    for (const startTs of [1_000n, sourceTs + 1_000n]) await inStore(version, check, startTs);
  }
});

test("encrypted write records wait for the request that has the IV of their values", async () => {
  const { backUpTransactions, inStore } = setUp();
  const cipherInfo = { cipherType: EncryptionMethod.aes128Ctr, cipherKey: Buffer.alloc(16, 1) };
  const backup = await backUpTransactions("v1", { cipherInfo });
  await inStore("v1", async (world, timestamp) => {
    const early = restore(world, { ...backup, files: backup.files.slice(1) }, { cipherInfo });
    await assert.rejects(early, /retry: BR has not sent/);
    await restore(world, backup, { cipherInfo });
    assert.deepEqual(await scan(world, timestamp()), ["x1=short", `x2=${long}`]);
  });
});

test("a restore that lacks either file of a pair fails, and works once the file is back", async () => {
  const { backUpTransactions, inStore, saved } = setUp();
  const backup = await backUpTransactions("v1");
  for (const [name, content] of [...saved]) {
    await inStore("v1", async (world, timestamp) => {
      saved.delete(name);
      await assert.rejects(restore(world, backup), /does not exist/);
      saved.set(name, content);
      await restore(world, backup);
      assert.equal((await scan(world, timestamp())).length, 2);
    });
  }
});

test("a cluster refuses the other kind of keys, and a restore over a lock", async () => {
  const { backUpTransactions, inStore } = setUp();
  const transactions = await backUpTransactions("v1");
  const raw = await inStore("v1", async (world) => {
    await new RawClient(world).put({ a: "1" });
    await assert.rejects(restore(world, transactions), /keeps raw data/);
    assert.deepEqual(await scanRaw(world), ["a=1"]);
    return await backUp(world, { isRawKv: true, startKey: bytes("a") });
  });
  await inStore("v1", async (world, timestamp) => {
    await write(world, timestamp(), { x1: "pending" }, false);
    await assert.rejects(restore(world, raw), /keeps transactional data/);
    await assert.rejects(backUp(world, { isRawKv: true }), /keeps transactional data/);
    await assert.rejects(restore(world, transactions), /the key 7831 is locked/);
  });
});
