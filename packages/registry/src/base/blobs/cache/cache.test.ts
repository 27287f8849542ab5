import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { IoError, type Labels } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { type ByteRange, computeDigest } from "@sampan/oci/model";
import type { BlobBody, BlobLocation } from "../blobs.ts";
import { streamBlobBody } from "../body-stream.ts";
import { newBlobLocation } from "../location.ts";
import { readBlobBody } from "../whole-body.ts";
import { blockBytes, type StoredBlob } from "./blocks.ts";
import { type BlobCache, createBlobCache, seenForPullMs, seenForPushMs } from "./cache.ts";
import { type CacheDisk, createCacheDisk, diskDeadlineMs } from "./disk.ts";
import { pauseMs } from "./disk-tier.ts";
import { createCacheMetrics } from "./metrics.ts";

const MiB = 1024 * 1024;
const largeBytes = 2 * blockBytes + 1_234;

interface TestBlob extends StoredBlob {
  readonly content: Buffer;
}

interface Setup {
  readonly memoryBytes?: number;
  readonly diskBytes?: number;
  readonly worker?: number;
  readonly workers?: number;
}

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}

/** The tests must not depend on how full this machine's disk is. */
function withAmpleSpace(disk: CacheDisk): CacheDisk {
  const ample = { totalBytes: 2 ** 40, freeBytes: 2 ** 39 };
  return { ...disk, space: () => disk.space().then(() => ample) };
}

/** A bucket that counts its reads, and a real directory. Time passes only in `advance`. */
class World {
  readonly objects = new Map<BlobLocation, Buffer>();
  readonly directory: string;
  /** Replaces operations of the disk, also after the start. */
  diskFaults: Partial<CacheDisk> = {};
  /** The bucket waits for this before it sends the bytes at a position. */
  pace: (position: number) => Promise<void> | null = () => null;
  reads = 0;
  readonly #simulated = createSimulatedWorld(1);
  readonly #operations: Promise<unknown>[] = [];
  #cache: BlobCache | null = null;

  constructor(directory: string) {
    this.directory = directory;
    this.#simulated.expectError(/does not match its digest/);
  }

  get cache(): BlobCache {
    assert.ok(this.#cache !== null);
    return this.#cache;
  }

  async start({ memoryBytes = 4 * MiB, diskBytes, worker = 1, workers = 1 }: Setup): Promise<void> {
    this.#cache?.close();
    const { directory } = this;
    const disk =
      diskBytes === undefined ? null : { directory, bytesMax: diskBytes, worker, workers };
    const openDisk = (path: string): CacheDisk =>
      new Proxy(withAmpleSpace(createCacheDisk(path)), {
        get: (real, name: keyof CacheDisk) =>
          this.diskFaults[name] ??
          ((...given: unknown[]) => {
            const operation: Promise<unknown> = Reflect.apply(real[name], real, given);
            this.#operations.push(operation);
            return operation;
          }),
      });
    const blobs = {
      body: (location: BlobLocation, range: ByteRange) => this.#body(location, range),
    };
    const { env } = this.#simulated;
    const metrics = createCacheMetrics(env.metrics);
    this.#cache = createBlobCache(env, { blobs, metrics, openDisk }, { memoryBytes, disk });
    await this.#cache.load();
  }

  add(bytes: number): TestBlob {
    const content = randomBytes(bytes);
    const location = newBlobLocation(this.#simulated.env.random);
    this.objects.set(location, content);
    return { digest: computeDigest(content), location, bytes, content };
  }

  /** Checks the bytes, and returns how many reads of the bucket began meanwhile. */
  async pull(blob: TestBlob, start = 0, end = blob.bytes): Promise<number> {
    const before = this.reads;
    const bytes = await readBlobBody(this.cache.body(blob, { start, end }));
    assert.ok(bytes.equals(blob.content.subarray(start, end)), `bytes ${start} to ${end}`);
    return this.reads - before;
  }

  /** Returns a client that has read the first part. */
  async begin(blob: TestBlob): Promise<{ finish(): Promise<void>; leave(): Promise<unknown> }> {
    const parts = streamBlobBody(this.cache.body(blob, { start: 0, end: blob.bytes }));
    const received: Uint8Array[] = [(await parts.next()).value];
    return {
      async finish() {
        for await (const part of parts) received.push(part);
        assert.ok(Buffer.concat(received).equals(blob.content));
      },
      leave: () => parts.return(undefined),
    };
  }

  async files(): Promise<string[]> {
    return (await readdir(this.directory)).map((name) => join(this.directory, name));
  }

  metric(name: string, labels: Labels): number | null {
    return this.#simulated.main.metrics.value(`sampan_registry_blob_cache_${name}`, labels);
  }

  /** Waits for the real disk first, whose operations would otherwise miss their deadline. */
  async advance(ms: number): Promise<void> {
    do {
      await Promise.allSettled(this.#operations.splice(0));
      await setImmediate();
    } while (this.#operations.length > 0);
    await this.#simulated.runUntil(this.#simulated.nowMs() + ms);
  }

  #body(location: BlobLocation, { start, end }: ByteRange): BlobBody {
    const pace = (position: number) => this.pace(position);
    async function* parts(content: Buffer): AsyncGenerator<Uint8Array> {
      for (let at = start; at < end; at += 100_000) {
        await pace(at);
        yield content.subarray(at, Math.min(at + 100_000, end));
      }
    }
    const open = async (): Promise<AsyncIterable<Uint8Array>> => {
      this.reads++;
      const content = this.objects.get(location);
      if (content === undefined) throw new IoError("not-found", "no such object");
      return parts(content);
    };
    return { type: "stream", bytes: end - start, open };
  }
}

async function startWorld(context: TestContext, setup: Setup): Promise<World> {
  const root = await mkdtemp(join(tmpdir(), "sampan-blob-cache-"));
  context.after(() => rm(root, { recursive: true, force: true, maxRetries: 5 }));
  const world = new World(join(root, "cache"));
  await world.start(setup);
  return world;
}

const onDisk = { diskBytes: 16 * MiB };

for (const [tier, setup] of [
  ["in memory", {}],
  ["on disk", { ...onDisk, memoryBytes: 0 }],
] as const) {
  test(`${tier}, concurrent misses make one read, and later pulls and ranges make none`, async (context) => {
    const world = await startWorld(context, setup);
    for (const bytes of [1, blockBytes, blockBytes + 1, largeBytes]) {
      const blob = world.add(bytes);
      world.reads = 0;
      await Promise.all([world.pull(blob), world.pull(blob), world.pull(blob, bytes - 1)]);
      const edges = [0, 1, blockBytes - 1, blockBytes, blockBytes + 1, bytes].filter(
        (at) => at <= bytes,
      );
      for (const start of edges) {
        for (const end of edges) if (start < end) await world.pull(blob, start, end);
      }
      assert.equal(world.reads, 1);
    }
    assert.equal(world.metric("reads_total", { result: "miss" }), 4);
    assert.equal(world.metric("reads_total", { result: "shared" }), 8);
  });

  test(`${tier}, bytes with a wrong digest are neither completed nor kept`, async (context) => {
    const world = await startWorld(context, setup);
    const blob = world.add(largeBytes);
    const wrong = { ...blob, content: randomBytes(largeBytes) };
    world.objects.set(blob.location, wrong.content);
    await assert.rejects(world.pull(wrong), /do not match/);
    assert.equal(world.metric("errors_total", { cause: "digest" }), 1);
    await assert.rejects(world.pull(wrong), /do not match/);

    const repaired = { ...blob, location: world.add(1).location };
    world.objects.set(repaired.location, blob.content);
    assert.equal(await world.pull(repaired), 1);
    assert.equal(await world.pull(repaired), 0);
  });

  test(`${tier}, a failed read fails its clients before any byte, and is not remembered`, async (context) => {
    const world = await startWorld(context, setup);
    const blob = world.add(largeBytes);
    world.objects.delete(blob.location);
    const body = world.cache.body(blob, { start: 0, end: blob.bytes });
    assert.ok(body.type === "stream");
    await Promise.all(
      [body.open(), body.open()].map((it) => assert.rejects(it, { code: "not-found" })),
    );
    assert.equal(world.reads, 1);
    world.objects.set(blob.location, blob.content);
    assert.equal(await world.pull(blob), 1);
  });
}

for (const [tier, setup] of [
  ["memory", { memoryBytes: 4.5 * largeBytes }],
  ["disk", { diskBytes: 4.5 * largeBytes }],
] as const) {
  test(`the ${tier} cache evicts the least recently used blob, also under a slow client`, async (context) => {
    const world = await startWorld(context, setup);
    const [hot, cold] = [world.add(largeBytes), world.add(largeBytes)];
    await world.pull(hot);
    await world.pull(cold);
    const slow = await world.begin(cold);
    for (let round = 0; round < 4; round++) {
      assert.equal(await world.pull(hot), 0);
      await world.pull(world.add(largeBytes));
    }
    await slow.finish();
    assert.equal(world.reads, 7);
    assert.equal(world.metric("evictions_total", { tier }), 2);
    assert.equal(Math.floor((world.metric("bytes", { tier }) ?? 0) / largeBytes), 4);
    if (tier === "disk") assert.equal((await world.files()).length, 4);

    const huge = world.add(5 * largeBytes);
    assert.deepEqual(
      [await world.pull(huge), await world.pull(huge), await world.pull(hot)],
      [1, 1, 0],
    );
  });
}

test("misses beyond the memory for them bypass the cache", async (context) => {
  const world = await startWorld(context, { memoryBytes: 4_000 });
  await Promise.all([1, 2, 3].map(() => world.pull(world.add(1_000))));
  assert.equal(world.metric("reads_total", { result: "bypass" }), 1);
});

test("the first byte comes before the last, and a slow or vanished client delays none", async (context) => {
  const world = await startWorld(context, onDisk);
  const blob = world.add(largeBytes);
  const rest = gate();
  world.pace = (position) => (position > blockBytes ? rest.opened : null);
  await (await world.begin(blob)).leave();
  const slow = await world.begin(blob);
  const fast = world.pull(blob);
  rest.open();
  await fast;
  await slow.finish();
  assert.equal(world.reads, 1);
});

test("a few ranges do not fetch a large blob, and one far ahead does not wait for it", async (context) => {
  const world = await startWorld(context, onDisk);
  const blob = world.add(5 * MiB);
  assert.equal(await world.pull(blob, 0, MiB), 1);
  assert.equal(world.metric("bytes", { tier: "disk" }), 0);
  const start = gate();
  world.pace = (position) => (position === 0 ? start.opened : null);
  await world.pull(blob, 4.5 * MiB);
  assert.ok((world.metric("bytes", { tier: "disk" }) ?? 0) > blob.bytes);
  start.open();
  await world.pull(blob);
  assert.equal(world.reads, 3);
});

test("a few ranges do not fetch a blob into memory", async (context) => {
  const world = await startWorld(context, {});
  const blob = world.add(MiB);
  assert.equal(await world.pull(blob, 0, MiB / 8), 1);
  assert.equal(world.metric("bytes", { tier: "memory" }), 0);
  assert.equal(await world.pull(blob, MiB / 8, MiB / 4), 1);
  assert.equal(await world.pull(blob), 0);
});

test("a restart keeps complete files within the limit, and leaves foreign files alone", async (context) => {
  const world = await startWorld(context, { ...onDisk, worker: 2, workers: 2 });
  await world.pull(world.add(largeBytes));
  await world.start({ ...onDisk, workers: 2 });
  const [kept, unfinished] = [world.add(largeBytes), world.add(largeBytes)];
  await world.pull(kept);
  world.pace = (position) => (position > blockBytes ? gate().opened : null);
  await world.begin(unfinished);
  world.pace = () => null;
  await writeFile(join(world.directory, "notes"), "");
  assert.equal((await world.files()).length, 4);

  await world.start(onDisk);
  assert.equal((await world.files()).length, 2);
  assert.deepEqual([await world.pull(kept), await world.pull(unfinished)], [0, 1]);
  await world.start({ diskBytes: 1.5 * largeBytes });
  assert.equal((await world.files()).length, 2);
});

const damages: Readonly<Record<string, (path: string, bytes: Buffer) => Promise<void>>> = {
  "a flipped bit": (path, bytes) =>
    writeFile(
      path,
      bytes.fill(bytes.readUInt8(blockBytes + 9) ^ 1, blockBytes + 9, blockBytes + 10),
    ),
  "unwritten pages": (path, bytes) => writeFile(path, bytes.fill(0, blockBytes + 4)),
  "a misplaced block": (path, bytes) =>
    writeFile(path, bytes.copyWithin(blockBytes + 4, 0, blockBytes + 4)),
  "a truncated file": (path, bytes) => truncate(path, bytes.length - 1),
  "a deleted directory": (path) => rm(join(path, ".."), { recursive: true }),
};

for (const [name, damage] of Object.entries(damages)) {
  test(`after ${name}, a pull gets the right bytes and the blob is cached again`, async (context) => {
    const world = await startWorld(context, onDisk);
    for (const isRestarted of [false, true]) {
      const blob = world.add(largeBytes);
      await world.pull(blob);
      const path = (await world.files()).find((it) => it.includes(blob.digest.slice(7))) ?? "";
      await damage(path, await readFile(path));
      if (isRestarted) await world.start(onDisk);
      assert.equal(await world.pull(blob), 1);
      await world.pull(blob);
      assert.equal(await world.pull(blob), 0);
      await assert.rejects(stat(path), { code: "ENOENT" });
    }
    assert.ok((world.metric("errors_total", { cause: "damaged" }) ?? 0) > 0);
  });
}

test("when the disk fills up during a miss, its clients get the rest from S3", async (context) => {
  const world = await startWorld(context, onDisk);
  const blob = world.add(largeBytes);
  const rest = gate();
  world.pace = (position) => (position > blockBytes ? rest.opened : null);
  const client = await world.begin(blob);
  world.diskFaults = {
    write: () => Promise.reject(new IoError("ENOSPC", "no space left on device")),
  };
  rest.open();
  await client.finish();
  assert.equal(await world.pull(blob), 1);
  assert.equal(world.metric("errors_total", { cause: "full" }), 1);

  world.diskFaults = {};
  await world.advance(pauseMs);
  assert.deepEqual([await world.pull(blob), await world.pull(blob)], [1, 0]);
  assert.equal((await world.files()).length, 1);
});

test("the cache leaves a twentieth of the disk free", async (context) => {
  const world = await startWorld(context, onDisk);
  const [first, second] = [world.add(largeBytes), world.add(largeBytes)];
  await world.pull(first);
  world.diskFaults = { space: async () => ({ totalBytes: 100 * MiB, freeBytes: 5 * MiB }) };
  assert.deepEqual([await world.pull(second), await world.pull(second)], [1, 0]);
  assert.equal((await world.files()).length, 1);
  world.diskFaults = { space: async () => ({ totalBytes: 100 * MiB, freeBytes: MiB }) };
  assert.deepEqual([await world.pull(first), await world.pull(first)], [1, 1]);
});

test("a blob that does not fit the disk does not keep smaller ones out", async (context) => {
  const world = await startWorld(context, { ...onDisk, memoryBytes: 0 });
  const [large, small] = [world.add(3 * MiB), world.add(1_000)];
  world.diskFaults = { space: async () => ({ totalBytes: 100 * MiB, freeBytes: 6 * MiB }) };
  assert.deepEqual([await world.pull(large), await world.pull(large)], [1, 1]);
  assert.deepEqual([await world.pull(small), await world.pull(small)], [1, 0]);
});

for (const operation of ["read", "write", "space"] as const) {
  test(`while ${operation} hangs on the disk, pulls go to S3 and take few threads`, async (context) => {
    const world = await startWorld(context, onDisk);
    const blob = world.add(largeBytes);
    if (operation === "read") await world.pull(blob);
    const [reached, released] = [gate(), gate()];
    let hanging = 0;
    world.diskFaults[operation] = async (): Promise<never> => {
      hanging++;
      reached.open();
      await released.opened;
      throw new IoError("EIO", "i/o error");
    };
    const pulls = Array.from({ length: 8 }, () => world.pull(blob));
    await reached.opened;
    await world.advance(diskDeadlineMs);
    await Promise.all(pulls);
    await world.advance(pauseMs);
    assert.equal(await world.pull(blob), 1);
    assert.equal(hanging, operation === "read" ? 4 : 1);

    world.diskFaults = {};
    released.open();
    await world.advance(1);
    await world.pull(blob);
    assert.equal(await world.pull(blob), 0);
  });
}

test("a directory that fails at the start is used once it works", async (context) => {
  const world = await startWorld(context, onDisk);
  const blob = world.add(largeBytes);
  world.diskFaults = { list: () => Promise.reject(new IoError("EACCES", "permission denied")) };
  await world.start(onDisk);
  assert.equal(await world.pull(blob), 1);
  world.diskFaults = {};
  await world.advance(pauseMs);
  await world.pull(blob);
  await world.advance(1);
  assert.deepEqual([await world.pull(blob), await world.pull(blob)], [1, 0]);
});

test("a lost object is hidden briefly from a pushing client, and longer from others", async (context) => {
  const world = await startWorld(context, {});
  const isStored = ({ location }: TestBlob, mayPush: boolean) =>
    world.cache.isStored(location, {
      isStored: async () => world.objects.has(location),
      mayPush: async () => mayPush,
    });
  const [pushed, pulled] = [world.add(10), world.add(10)];
  await world.pull(pushed);
  assert.equal(await isStored(pulled, false), true);
  world.objects.clear();
  assert.equal(await isStored(pushed, true), true);
  await world.advance(seenForPushMs);
  // A hit says nothing about the bucket.
  await world.pull(pushed);
  assert.deepEqual([await isStored(pushed, true), await isStored(pushed, false)], [false, false]);
  assert.equal(await isStored(pulled, false), true);
  await world.advance(seenForPullMs);
  assert.equal(await isStored(pulled, false), false);
});
