import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { memoryBudget, setMemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import type { BlobUpload } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { readBlobBody } from "../../../base/blobs/whole-body.ts";
import type { RequestBody, TakeChunk } from "../request.ts";
import { bufferBytesMax, UploadBuffers } from "../upload-buffers.ts";
import { HashPool } from "./hash-pool.ts";
import { createUploadIntake, takeUploadMemory } from "./intake.ts";

const env = createSimulatedWorld(1).env;

/**
 * Returns a body that overwrites each chunk's buffer after it is consumed, and then fails or ends.
 */
function bodyOf(chunks: readonly Buffer[], failure: IoError | null = null): RequestBody {
  return {
    bytes: null,
    async drain(take: TakeChunk): Promise<void> {
      for (const chunk of chunks) {
        const sent = Buffer.from(chunk);
        const full = take(sent);
        if (full !== null) await full;
        sent.fill(0);
      }
      if (failure !== null) throw failure;
    },
  };
}

function chunksOf(total: number, each: number): Buffer[] {
  const whole = Buffer.alloc(total);
  for (let index = 0; index < total; index += 1) whole[index] = (index * 7 + (index >> 9)) & 255;
  const chunks: Buffer[] = [];
  for (let at = 0; at < total; at += each) chunks.push(whole.subarray(at, at + each));
  return chunks;
}

async function receive(
  chunks: readonly Buffer[],
  options: { failure?: IoError; bytesMax?: number; file?: (file: BlobUpload) => BlobUpload } = {},
) {
  const blobs = createMemoryBlobs(env);
  const upload = await blobs.create();
  const file = options.file?.(upload) ?? upload;
  const hash = new HashPool(env, { workersMax: 0 }).start("sha256");
  const intake = createUploadIntake(env, { pool: new UploadBuffers(memoryBudget(env)) });
  const bytesMax = options.bytesMax ?? Number.MAX_SAFE_INTEGER;
  let error: unknown = null;
  let bytes = 0;
  try {
    const body = bodyOf(chunks, options.failure ?? null);
    bytes = await intake.receive(body, { file, hash, bytesMax });
  } catch (caught) {
    error = caught;
  }
  const stored = await readBlobBody(blobs.body(upload.location, { start: 0, end: upload.bytes }));
  return { bytes, error, stored, hash };
}

for (const [total, each] of [
  [0, 1],
  [1, 1],
  [1_000, 7],
  [1 << 20, 1 << 20],
  [(1 << 20) + 1, 65_536],
  [bufferBytesMax, 65_536],
  [bufferBytesMax + 1, 65_536],
  [5_000_000, 65_536],
  [9_000_000, 3_000_000],
] as const) {
  test(`${total} bytes in chunks of ${each} are stored and hashed in order`, async () => {
    const chunks = chunksOf(total, each);
    const { bytes, error, stored, hash } = await receive(chunks);
    assert.equal(error, null);
    assert.equal(bytes, total);
    assert.equal(computeDigest(stored), computeDigest(Buffer.concat(chunks)));
    assert.equal(`sha256:${await hash.finish()}`, computeDigest(stored));
  });
}

test("all that came before the client went away is stored, and hashed no less", async () => {
  const chunks = chunksOf(4_500_000, 65_536);
  const failure = new IoError("aborted", "gone");
  const { error, stored, hash } = await receive(chunks, { failure });
  assert.equal(error, failure);
  assert.equal(stored.byteLength, 4_500_000);
  assert.equal(hash.bytes, 4_500_000);
  assert.equal(`sha256:${await hash.finish()}`, computeDigest(stored));
});

test("more bytes than may come end the body", async () => {
  const { error, stored } = await receive(chunksOf(1_000, 300), { bytesMax: 700 });
  assert.ok(error instanceof IoError);
  assert.equal(error.code, "too-large");
  assert.equal(stored.byteLength, 600);
});

test("a disk that fails ends the body, and nothing is written behind the hole", async () => {
  let appends = 0;
  const failing = (file: BlobUpload): BlobUpload => ({
    location: file.location,
    get bytes() {
      return file.bytes;
    },
    async append(chunk) {
      appends += 1;
      if (appends === 2) throw new IoError("disk-full", "full");
      await file.append(chunk);
    },
    commit: () => file.commit(),
    close: () => file.close(),
  });
  const { error, stored } = await receive(chunksOf(20_000_000, 1 << 20), { file: failing });
  assert.ok(error instanceof IoError);
  assert.equal(error.code, "disk-full");
  assert.equal(appends, 2);
  assert.equal(stored.byteLength, 512 * 1024);
});

test("under a tight budget, an upload holds little memory while its client is slow", async () => {
  const world = createSimulatedWorld(2);
  const budget = setMemoryBudget(world.env, 512 * 1024);
  const chunks = chunksOf(5_000_000, 10_000);
  const heldKiB: number[] = [];
  const body: RequestBody = {
    bytes: null,
    async drain(take) {
      for (const [index, chunk] of chunks.entries()) {
        await take(chunk);
        await world.env.clock.sleep(index < 20 ? 300 : 5);
        if (heldKiB.at(-1) !== budget.usedBytes / 1024) heldKiB.push(budget.usedBytes / 1024);
      }
    },
  };
  const memory = await takeUploadMemory(world.env, body, "ann");
  const file = await createMemoryBlobs(world.env).create();
  const intake = createUploadIntake(world.env, { pool: new UploadBuffers(budget) });
  await world.drive(intake.receive(body, { file, hash: null, bytesMax: 5_000_000, memory }));
  assert.deepEqual(heldKiB, [256, 80, 32, 256]);
  assert.equal(file.bytes, 5_000_000);
});
