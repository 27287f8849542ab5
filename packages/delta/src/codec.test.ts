import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { mkdtemp, open, readdir, rm, statfs, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import test, { type TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { createMemoryCodec, createThreadedCodec } from "./index.ts";
import { layerVersions } from "./testing/layers.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const [base, target] = layerVersions(createSimulatedRandom(1, "layers"), 600_000) as [
  Buffer,
  Buffer,
];
const wanted = { digest: `sha256:${hash("sha256", target)}`, size: target.length };
const request = { base, target, bytesMax: target.length };

async function openThreaded(context: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-delta-"));
  const codec = createThreadedCodec(env, { directory, threadsMax: 1 });
  context.after(() => codec.close().then(() => rm(directory, { recursive: true })));
  return { codec, directory };
}

for (const kind of ["in memory", "in threads"]) {
  const openCodec = async (context: TestContext) =>
    kind === "in memory" ? createMemoryCodec() : (await openThreaded(context)).codec;

  test(`${kind}: a spooled delta rebuilds the target, and only with its digest`, async (context) => {
    const codec = await openCodec(context);
    const made = await codec.make(request);
    assert.ok(made.ok);
    using original = made.value;
    using delta = await codec.spool(original.read(), original.size);
    const applied = await codec.apply({ base, delta: delta.content, ...wanted });
    assert.ok(applied.ok);
    using rebuilt = applied.value;
    assert.deepEqual(await buffer(rebuilt.read()), target);
    assert.deepEqual(
      await buffer(rebuilt.read(300_000, 300_010)),
      target.subarray(300_000, 300_010),
    );
    const other = await codec.apply({ base, delta: delta.content, ...wanted, digest: "sha256:00" });
    assert.equal(other.ok || other.error.code, "corrupt");
  });

  test(`${kind}: limits and an aborted signal end a call`, async (context) => {
    const codec = await openCodec(context);
    await assert.rejects(codec.spool(Readable.from([base]), base.length - 1), {
      code: "too-large",
    });
    const made = await codec.make({ ...request, bytesMax: 20 });
    assert.equal(made.ok || made.error.code, "too-large");
    await assert.rejects(codec.make(request, AbortSignal.abort(new Error("gone"))), /gone/);
  });
}

test("a base is read after its file is deleted, and no temporary file has a name", async (context) => {
  const { codec, directory } = await openThreaded(context);
  await writeFile(join(directory, "base"), base);
  await using file = await open(join(directory, "base"));
  await rm(join(directory, "base"));
  const made = await codec.make({ ...request, base: { fd: file.fd, size: base.length } });
  assert.ok(made.ok);
  using delta = made.value;
  assert.ok(delta.size < target.length / 20);
  assert.deepEqual(await readdir(directory), []);
});

test("an aborted call leaves the codec usable, and closing fails the others", async (context) => {
  const { codec } = await openThreaded(context);
  await using zeros = await open("/dev/zero");
  const endless = { ...request, base: { fd: zeros.fd, size: 2 ** 34 } };
  const stop = new AbortController();
  const aborted = codec.make(endless, stop.signal);
  const queued = codec.make(request);
  env.clock.timer(200, () => stop.abort(new Error("gone")));
  await assert.rejects(aborted, /gone/);
  const made = await queued;
  assert.ok(made.ok);
  made.value[Symbol.dispose]();
  const calls = [codec.make(endless), codec.make(request)];
  await codec.close();
  for (const result of await Promise.all(calls))
    assert.equal(result.ok || result.error.code, "unavailable");
});

test("a delta that would fill the disk is not begun", async (context) => {
  const { codec } = await openThreaded(context);
  const made = await codec.make({ ...request, bytesMax: 2 ** 50 });
  assert.match(made.ok ? "" : made.error.message, /has no room/);
});

test("files that are written at the same time must fit together", async (context) => {
  const { codec, directory } = await openThreaded(context);
  const { bavail, blocks, bsize } = await statfs(directory);
  const bytesMax = Math.floor(0.4 * (bavail - 0.05 * blocks) * bsize);
  const slow = new PassThrough();
  const first = codec.spool(slow, bytesMax);
  await assert.rejects(codec.spool(Readable.from([base]), bytesMax), { code: "disk-full" });
  slow.end();
  (await first)[Symbol.dispose]();
  using later = await codec.spool(Readable.from([base]), bytesMax);
  assert.equal(later.size, base.length);
});

test("temporary files leave the smaller of the reserve's share and size free", async (context) => {
  const { directory } = await openThreaded(context);
  const spool = (bytes: number) =>
    createThreadedCodec(env, { directory, reserve: { share: 1, bytes } }).spool(
      Readable.from([base]),
      base.length,
    );
  await assert.rejects(spool(Number.POSITIVE_INFINITY), { code: "disk-full" });
  using copy = await spool(1);
  assert.equal(copy.size, base.length);
});
