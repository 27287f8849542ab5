// The conformance suite that every blob store must pass.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { errorCode } from "@sampan/env";
import { type BlobLocation, type BlobStore, type BlobUpload, uploadConflict } from "./blobs.ts";
import { readBlobBody } from "./whole-body.ts";

export interface BlobStoreWorld {
  readonly blobs: BlobStore;
  /** Opens the store as the next process would after a clean shutdown. */
  reopen(): BlobStore;
  dispose(): Promise<void>;
}

export function blobStoreConformance(name: string, create: () => Promise<BlobStoreWorld>): void {
  const check = (sentence: string, body: (world: BlobStoreWorld) => Promise<void>): void => {
    test(`${name}: ${sentence}`, async () => {
      const world = await create();
      try {
        await body(world);
      } finally {
        await world.dispose();
      }
    });
  };
  checkUploads(check);
  checkFailures(check);
  checkNames(check);
  checkLargeUploads(check);
  checkTwoWriters(check);
  checkGivenLocations(check);
  checkSideFiles(check);
}

type Check = (sentence: string, body: (world: BlobStoreWorld) => Promise<void>) => void;

function checkSideFiles(check: Check): void {
  check(
    "side files are replaced, listed by folder and deleted, and are no blobs",
    async (world) => {
      const files = world.blobs.sideFiles;
      assert.deepEqual(await files.list("journal"), []);
      assert.equal(await files.read("journal", "a"), null);
      for (const name of ["b", "a", "c"]) await files.write("journal", name, pattern(9, 1));
      await files.write("journal", "a", pattern(3, 2));
      await files.write("epochs", "d", pattern(1, 3));
      await files.delete("journal", "c");
      await files.delete("journal", "c");
      await assert.rejects(files.write("journal", "../a", pattern(1, 3)));

      const blobs = world.reopen();
      assert.deepEqual(await blobs.sideFiles.list("journal"), ["a", "b"]);
      assert.deepEqual(
        [...((await blobs.sideFiles.read("journal", "a")) ?? [])],
        [...pattern(3, 2)],
      );
      assert.deepEqual(await blobs.list(null, 10), []);
    },
  );
}

function checkUploads(check: Check): void {
  check("a committed blob reads back byte for byte", async ({ blobs }) => {
    const parts = [pattern(1, 0), pattern(70_000, 1), pattern(1 << 20, 2), pattern(3, 3)];
    const location = await store(blobs, parts);
    const whole = Buffer.concat(parts);
    assert.equal((await blobs.stat(location))?.bytes, whole.byteLength);
    assert.equal(hash(await read(blobs, location, 0, whole.byteLength)), hash(whole));
  });

  check("a range reads back, at both ends and across appends", async ({ blobs }) => {
    const whole = pattern(300_000, 4);
    const location = await store(blobs, [whole.subarray(0, 100_000), whole.subarray(100_000)]);
    for (const [start, end] of [
      [0, 1],
      [99_999, 100_001],
      [299_999, 300_000],
      [5, 5],
      [0, 300_000],
    ] as const) {
      assert.deepEqual(await read(blobs, location, start, end), whole.subarray(start, end));
    }
  });

  check("a blob without bytes is a blob", async ({ blobs }) => {
    const location = await store(blobs, []);
    assert.equal((await blobs.stat(location))?.bytes, 0);
    assert.equal((await read(blobs, location, 0, 0)).byteLength, 0);
  });

  check("an append of no bytes changes nothing", async ({ blobs }) => {
    const location = await store(blobs, [pattern(3, 1), new Uint8Array(0), pattern(2, 2)]);
    assert.equal((await blobs.stat(location))?.bytes, 5);
  });

  check("a closed upload goes on where it was, in the next process too", async (world) => {
    const first = await world.blobs.create();
    await first.append(pattern(10, 1));
    await first.close();
    const second = await openUpload(world.blobs, first.location);
    assert.equal(second.bytes, 10);
    await second.append(pattern(5, 2));
    await second.close();
    const blobs = world.reopen();
    const third = await openUpload(blobs, first.location);
    assert.equal(third.bytes, 15);
    await third.append(pattern(1, 3));
    await third.commit();
    const whole = Buffer.concat([pattern(10, 1), pattern(5, 2), pattern(1, 3)]);
    assert.deepEqual(await read(blobs, first.location, 0, 16), whole);
  });

  check("the buffer of an append belongs to the caller again", async ({ blobs }) => {
    const upload = await blobs.create();
    const buffer = Buffer.alloc(8, 1);
    await upload.append(buffer);
    buffer.fill(2);
    await upload.append(buffer);
    await upload.commit();
    const expected = Buffer.concat([Buffer.alloc(8, 1), Buffer.alloc(8, 2)]);
    assert.deepEqual(await read(blobs, upload.location, 0, 16), expected);
  });

  check("bytes counts what was appended", async ({ blobs }) => {
    const upload = await blobs.create();
    assert.equal(upload.bytes, 0);
    await upload.append(pattern(9, 1));
    assert.equal(upload.bytes, 9);
    await upload.close();
  });
}

function checkFailures(check: Check): void {
  check("what is not there is null, and deleting it is no error", async ({ blobs }) => {
    const location = await store(blobs, [pattern(4, 1)]);
    await blobs.delete(location);
    await blobs.delete(location);
    assert.equal(await blobs.stat(location), null);
    assert.equal(await blobs.open(location), null);
    await assert.rejects(read(blobs, location, 0, 4), codeIs("not-found", "ENOENT"));
  });

  for (const count of [0, 1, 7, 100]) {
    check(`of ${count} that are deleted together none is left`, async ({ blobs }) => {
      const kept = await store(blobs, [pattern(4, 1)]);
      const gone: BlobLocation[] = [];
      for (let index = 0; index < count; index += 1) gone.push(await store(blobs, [pattern(4, 1)]));
      const [absent] = gone;
      if (absent !== undefined) await blobs.delete(absent);
      await blobs.deleteAll(gone);
      assert.deepEqual(await blobs.list(null, 1_000), [kept]);
    });
  }

  check("a location that is none keeps no other from being deleted", async ({ blobs }) => {
    const gone = [await store(blobs, [pattern(4, 1)]), await store(blobs, [pattern(4, 2)])];
    const locations = [gone[0], "../none", gone[1]] as BlobLocation[];
    await assert.rejects(blobs.deleteAll(locations), codeIs("corrupt"));
    assert.deepEqual(await blobs.list(null, 10), []);
  });

  check("an upload can be deleted before its commit", async ({ blobs }) => {
    const upload = await blobs.create();
    await upload.append(pattern(4, 1));
    await upload.close();
    await blobs.delete(upload.location);
    assert.deepEqual(await blobs.list(null, 10), []);
  });

  check("a committed or closed upload takes no more", async ({ blobs }) => {
    const committed = await blobs.create();
    await committed.commit();
    await committed.close();
    await assert.rejects(committed.append(pattern(1, 1)), codeIs("closed"));
    await assert.rejects(committed.commit(), codeIs("closed"));
    const closed = await blobs.create();
    await closed.close();
    await closed.close();
    await assert.rejects(closed.append(pattern(1, 1)), codeIs("closed"));
  });

  check("a text that is no location never reaches the storage", async ({ blobs }) => {
    const uuid = "00000000-0000-4000-8000-000000000000";
    for (const text of [
      "",
      "..",
      "../../etc/passwd",
      `../${uuid}`,
      `00/../00/${uuid}`,
      `00/${uuid}/..`,
      `00/${uuid}\0`,
      `01/${uuid}`,
      `00/${uuid.toUpperCase()}x`,
      `/00/${uuid}`,
    ]) {
      const location = text as BlobLocation;
      await assert.rejects(async () => blobs.stat(location), codeIs("corrupt"), text);
      await assert.rejects(async () => blobs.open(location), codeIs("corrupt"), text);
      await assert.rejects(async () => blobs.delete(location), codeIs("corrupt"), text);
      assert.throws(() => blobs.body(location, { start: 0, end: 1 }), codeIs("corrupt"), text);
    }
  });
}

/** `createAt` is optional, so a store without it passes. */
function checkGivenLocations(check: Check): void {
  const location = "ab/ab000000-0000-4000-8000-000000000001" as BlobLocation;
  const write = async (blobs: BlobStore, at: BlobLocation, content: Buffer): Promise<void> => {
    const upload = await blobs.createAt?.(at);
    await upload?.append(content);
    await upload?.commit();
  };

  check("a blob written at a given location is found there and never replaced", async (world) => {
    if (world.blobs.createAt === undefined) return;
    await write(world.blobs, location, pattern(1_000, 1));
    const blobs = world.reopen();
    assert.deepEqual(await blobs.list(null, 10), [location]);
    await assert.rejects(write(blobs, location, pattern(1_000, 2)), codeIs("io", uploadConflict));
    assert.deepEqual(await read(blobs, location, 0, 1_000), pattern(1_000, 1));
    await assert.rejects(write(blobs, "../x" as BlobLocation, pattern(1, 1)), codeIs("corrupt"));
  });

  check("a given location can be written again after its upload was deleted", async (world) => {
    const interrupted = await world.blobs.createAt?.(location);
    if (interrupted === undefined) return;
    await interrupted.append(pattern(500, 3));
    await interrupted.close();
    const blobs = world.reopen();
    await blobs.delete(location);
    await write(blobs, location, pattern(1_000, 4));
    assert.deepEqual(await read(blobs, location, 0, 1_000), pattern(1_000, 4));
  });
}

function checkNames(check: Check): void {
  check("locations are listed in rising order, page by page, uploads included", async (world) => {
    const { blobs } = world;
    const expected: BlobLocation[] = [];
    for (let index = 0; index < 40; index += 1) {
      const upload = await blobs.create();
      await (index % 2 === 0 ? upload.commit() : upload.close());
      expected.push(upload.location);
    }
    expected.sort();
    assert.equal(new Set(expected).size, 40);
    const seen: BlobLocation[] = [];
    for (;;) {
      const page = await blobs.list(seen.at(-1) ?? null, 7);
      if (page.length === 0) break;
      assert.ok(page.length <= 7);
      seen.push(...page);
    }
    assert.deepEqual(seen, expected);
    assert.deepEqual(await world.reopen().list(null, 100), expected);
  });

  check("an empty store lists nothing", async ({ blobs }) => {
    assert.deepEqual(await blobs.list(null, 10), []);
  });

  check("the age of a blob is that of its last append", async ({ blobs }) => {
    const upload = await blobs.create();
    await upload.append(pattern(1, 1));
    const before = (await blobs.stat(upload.location))?.modifiedMs ?? 0;
    await upload.append(pattern(1, 1));
    await upload.commit();
    const after = (await blobs.stat(upload.location))?.modifiedMs ?? 0;
    assert.ok(before > 0 && after >= before);
  });
}

/** More than the smallest part of a multipart upload in S3. */
const largeBytes = 5 * 1024 * 1024 + 1_000;

function checkLargeUploads(check: Check): void {
  check("a large upload is resumed by another process and reads back", async (world) => {
    const whole = pattern(2 * largeBytes, 1);
    const location = await begin(world.blobs, whole.subarray(0, largeBytes));
    const upload = await openUpload(world.reopen(), location);
    await upload.append(whole.subarray(largeBytes));
    await upload.commit();
    await assertStored(world.blobs, location, whole);
  });

  check("a large upload can be deleted before its commit", async ({ blobs }) => {
    const location = await begin(blobs, pattern(largeBytes, 1));
    await blobs.delete(location);
    assert.equal(await blobs.open(location), null);
    assert.deepEqual(await blobs.list(null, 10), []);
  });
}

/** `reopen` stands for a second process that has the same upload open. */
function checkTwoWriters(check: Check): void {
  for (const [sizes, stored, winnerBytes, lateBytes] of [
    ["small, small", 0, 100, 100],
    ["small, large", 0, 100, largeBytes],
    ["large, small", 0, largeBytes, 100],
    ["large, large", 0, largeBytes, largeBytes],
    ["after shared parts", largeBytes, 100, 100],
    ["the first adds nothing", 100, 0, 100],
  ] as const) {
    for (const ending of ["commit", "close"] as const) {
      check(`a late ${ending} does not change a committed blob (${sizes})`, async (world) => {
        const start = pattern(stored, 1);
        const location = await begin(world.blobs, start);
        const other = world.reopen();
        const late = await openUpload(other, location);
        const winner = await openUpload(world.blobs, location);
        await winner.append(pattern(winnerBytes, 2));
        await winner.commit();
        const whole = Buffer.concat([start, pattern(winnerBytes, 2)]);
        await assertStored(other, location, whole);
        await assert.rejects(write(late, pattern(lateBytes, 3), ending), codeIs(uploadConflict));
        await assertStored(other, location, whole);
      });
    }
  }

  for (const [size, stored, added] of [
    ["small", 0, 100],
    ["large", 0, largeBytes],
    ["after shared parts", largeBytes, 100],
  ] as const) {
    check(
      `of two commits at once, only one with the stored bytes succeeds (${size})`,
      async (world) => {
        const start = pattern(stored, 1);
        const location = await begin(world.blobs, start);
        const writers = [
          await openUpload(world.blobs, location),
          await openUpload(world.reopen(), location),
        ];
        const outcomes = await Promise.allSettled(
          writers.map((writer, index) => write(writer, pattern(added, 2 + index), "commit")),
        );
        for (const [index, { status }] of outcomes.entries()) {
          if (status === "rejected") continue;
          const whole = Buffer.concat([start, pattern(added, 2 + index)]);
          assert.equal(hash(await read(world.blobs, location, 0, whole.byteLength)), hash(whole));
        }
        await world.blobs.delete(location);
        assert.deepEqual(await world.blobs.list(null, 10), []);
      },
    );
  }

  check("a stalled writer does not undo what another one has stored since", async (world) => {
    const location = await begin(world.blobs, pattern(10, 1));
    const stalled = await openUpload(world.reopen(), location);
    await write(await openUpload(world.blobs, location), pattern(20, 2), "close");
    await assert.rejects(write(stalled, pattern(5, 3), "close"), codeIs(uploadConflict));
    await (await openUpload(world.blobs, location)).commit();
    await assertStored(world.blobs, location, Buffer.concat([pattern(10, 1), pattern(20, 2)]));
  });

  check("a large append of a stalled writer never ends up in a blob", async (world) => {
    const location = await begin(world.blobs, pattern(largeBytes, 1));
    const stalled = await openUpload(world.reopen(), location);
    await write(await openUpload(world.blobs, location), pattern(largeBytes, 2), "close");
    await assert.rejects(write(stalled, pattern(largeBytes, 3), "close"), codeIs(uploadConflict));
    // In S3 the stalled writer has replaced a part, and the commit may fail because of that.
    const [outcome] = await Promise.allSettled([
      (await openUpload(world.blobs, location)).commit(),
    ]);
    if (outcome.status === "rejected") return assert.equal(errorCode(outcome.reason), "io");
    const whole = Buffer.concat([pattern(largeBytes, 1), pattern(largeBytes, 2)]);
    await assertStored(world.blobs, location, whole);
  });

  check("a committed blob that is opened again takes no more", async ({ blobs }) => {
    const location = await store(blobs, [pattern(10, 1)]);
    const again = await openUpload(blobs, location);
    await assert.rejects(write(again, pattern(1, 2), "close"), codeIs(uploadConflict));
    await (await openUpload(blobs, location)).commit();
    await assertStored(blobs, location, pattern(10, 1));
  });
}

/** Returns the location of a closed upload that holds `bytes`. */
async function begin(blobs: BlobStore, bytes: Uint8Array): Promise<BlobLocation> {
  const upload = await blobs.create();
  await write(upload, bytes, "close");
  return upload.location;
}

async function write(
  upload: BlobUpload,
  bytes: Uint8Array,
  ending: "commit" | "close",
): Promise<void> {
  try {
    await upload.append(bytes);
    await upload[ending]();
  } finally {
    await upload.close();
  }
}

async function assertStored(
  blobs: BlobStore,
  location: BlobLocation,
  whole: Buffer,
): Promise<void> {
  assert.equal((await blobs.stat(location))?.bytes, whole.byteLength);
  assert.equal(hash(await read(blobs, location, 0, whole.byteLength)), hash(whole));
}

async function store(blobs: BlobStore, parts: readonly Uint8Array[]): Promise<BlobLocation> {
  const upload = await blobs.create();
  for (const part of parts) await upload.append(part);
  await upload.commit();
  return upload.location;
}

async function openUpload(blobs: BlobStore, location: BlobLocation) {
  const upload = await blobs.open(location);
  assert.ok(upload !== null);
  return upload;
}

async function read(
  blobs: BlobStore,
  location: BlobLocation,
  start: number,
  end: number,
): Promise<Buffer> {
  const body = blobs.body(location, { start, end });
  const bytes = await readBlobBody(body);
  assert.equal(bytes.byteLength, end - start);
  return bytes;
}

function pattern(count: number, seed: number): Buffer {
  // The period is prime, so that parts and pages differ from each other.
  const period = Uint8Array.from({ length: 251 }, (_, index) => index * 31 + seed * 17);
  return Buffer.alloc(count, period);
}

function hash(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

function codeIs(...codes: string[]): (error: unknown) => boolean {
  return (error) => codes.includes(errorCode(error) ?? "");
}
