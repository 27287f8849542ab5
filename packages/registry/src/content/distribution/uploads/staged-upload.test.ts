// Uploads to a registry whose blobs are in S3. A restart stands for another registry.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mock, type TestContext, test } from "node:test";
import { trustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { S3Objects } from "@sampan/oci/s3";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import { partBytesMin } from "../../../base/blobs/s3/parts.ts";
import { createS3Blobs } from "../../../base/blobs/s3/s3.ts";
import type { S3Fault, S3Operation } from "../../../base/blobs/testing/s3-server.ts";
import { type S3World, startS3World } from "../../../base/blobs/testing/s3-world.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { listUploadsOlder, type Upload } from "../../uploads/uploads.ts";
import type { Answer } from "../testing/http-client.ts";
import { manifestOf, ociManifest, RegistryWorld } from "../testing/registry-world.ts";
import { UploadSessions } from "./sessions.ts";
import { heldBytesMax, stagedBytesMax } from "./staged-upload.ts";

const repository = "library/app";
const throttled: S3Fault = { type: "refuse", status: 503, code: "SlowDown" };

interface Scene {
  readonly world: RegistryWorld;
  readonly bucket: S3World;
  /** The requests to S3 since the start. */
  readonly requests: S3Operation[];
}

async function beginScene(t: TestContext): Promise<Scene> {
  const bucket = await startS3World(t);
  const blobs = await bucket.open();
  const world = new RegistryWorld("unused", { wrapBlobs: () => blobs });
  await world.start();
  t.after(() => world.stop());
  const requests: S3Operation[] = [];
  bucket.s3.fault = ({ operation }) => {
    requests.push(operation);
    return null;
  };
  return { world, bucket, requests };
}

function finishing(path: string, ...parts: Buffer[]): string {
  return `${path}?digest=${computeDigest(Buffer.concat(parts))}`;
}

async function expectBlob(world: RegistryWorld, ...parts: Buffer[]): Promise<void> {
  const digest = computeDigest(Buffer.concat(parts));
  const { body } = await world.expect(200, "GET", `/v2/${repository}/blobs/${digest}`);
  assert.equal(computeDigest(body), digest);
}

async function uploadsOf({ store }: RegistryWorld): Promise<readonly Upload[]> {
  const page = { beforeMs: Number.POSITIVE_INFINITY, after: null, limit: 10 };
  return (await withSnapshot(store, (reader) => listUploadsOlder(reader, page))).uploads;
}

/** Puts `run` in the place of the next transaction, which it gets as a function. */
function interceptTransaction(
  store: Store,
  run: (transact: () => Promise<unknown>) => Promise<unknown>,
): void {
  const once = mock.method(store, "transact", (body: Parameters<Store["transact"]>[0]) => {
    once.mock.restore();
    return run(() => store.transact(body));
  });
}

test("a push of two small blobs on a known layer costs three requests", async (t) => {
  const { world, requests } = await beginScene(t);
  const [base, config, layer] = [randomBytes(2_048), randomBytes(2_048), randomBytes(2_048)];
  const digest = await world.pushBlob(repository, base);
  assert.deepEqual(requests.splice(0), ["PutObject"]);
  await world.expect(200, "HEAD", `/v2/${repository}/blobs/${digest}`);
  for (const body of [config, layer]) {
    const path = await world.begin(repository);
    await world.expect(202, "PATCH", path, { body });
    await world.expect(201, "PUT", finishing(path, body));
  }
  const manifest = {
    headers: { "content-type": ociManifest },
    body: manifestOf(config, [base, layer]),
  };
  await world.expect(201, "PUT", `/v2/${repository}/manifests/v1`, manifest);
  assert.deepEqual(requests, ["HeadObject", "PutObject", "PutObject"]);
  assert.deepEqual(await uploadsOf(world), []);
  await expectBlob(world, layer);
  await world.check();
});

test("another registry continues an upload, whether it stays small or outgrows its record", async (t) => {
  const { world, bucket } = await beginScene(t);
  const cases = [
    [10, stagedBytesMax - 10, 5],
    [10, stagedBytesMax - 9, 5],
    [10, heldBytesMax, 5],
    [10, 10, heldBytesMax],
  ];
  for (const [index, sizes] of cases.entries()) {
    const parts = sizes.map((size) => randomBytes(size));
    const path = await world.begin(repository);
    let bytes = 0;
    for (const body of parts.slice(0, -1)) {
      await world.expect(202, "PATCH", path, { parts: [body] });
      await world.restart();
      bytes += body.byteLength;
      assert.equal((await world.expect(204, "GET", path)).headers.range, `0-${bytes - 1}`);
    }
    assert.equal(bucket.keys().length - index, bytes > stagedBytesMax ? 1 : 0);
    await world.expect(201, "PUT", finishing(path, ...parts), { parts: parts.slice(-1) });
    await expectBlob(world, ...parts);
  }
  assert.equal(bucket.keys().length, cases.length);
  await world.check();
});

test("a registry that does not stage finds nothing at the location of a staged upload", async (t) => {
  const { world } = await beginScene(t);
  await world.expect(202, "PATCH", await world.begin(repository), { body: "abc" });
  const [upload] = await uploadsOf(world);
  assert.ok(upload !== undefined);
  assert.equal(await world.blobs.open(upload.location), null);
});

test("cancelling, a wrong digest and expiry remove a staged upload without a request", async (t) => {
  const { world, requests } = await beginScene(t);
  const begin = () => world.begin(repository);
  const [cancelled, wrong, left] = [await begin(), await begin(), await begin()];
  await world.expect(202, "PATCH", cancelled, { body: "abc" });
  await world.expect(204, "DELETE", cancelled);
  await world.expect(400, "PUT", finishing(wrong), { body: randomBytes(2 * stagedBytesMax) });
  const startMs = world.env.clock.now();
  const now = t.mock.method(world.env.clock, "now", () => startMs + 20 * 3_600_000);
  await world.expect(202, "PATCH", left, { body: "abc" });
  for (const [hours, count] of [
    [40, 1],
    [45, 0],
  ] as const) {
    now.mock.mockImplementation(() => startMs + hours * 3_600_000);
    trustedTime(world.env.clock).confirm();
    await world.parts.sweep.pass(new AbortController().signal);
    assert.equal((await uploadsOf(world)).length, count);
  }
  assert.deepEqual(requests, ["ListObjectsV2"], "only the sweep's search for orphans");
});

/** Starts a second registry on the same metadata store. */
async function startOther(
  t: TestContext,
  world: RegistryWorld,
  blobs: BlobStore,
): Promise<RegistryWorld> {
  const wrapStore = (unused: Store) => overriding(world.store, { close: () => unused.close() });
  const other = new RegistryWorld("unused", { wrapStore, wrapBlobs: () => blobs });
  await other.start();
  t.after(() => other.stop());
  return other;
}

/** Runs `work` on a second registry, just before the first one's next transaction. */
async function raceWith(
  t: TestContext,
  { world }: Scene,
  work: (other: RegistryWorld) => Promise<unknown>,
): Promise<void> {
  const other = await startOther(t, world, world.blobs);
  interceptTransaction(world.store, (transact) => work(other).then(transact));
}

test("of two requests that finish with different content, the loser deletes only its own", async (t) => {
  const scene = await beginScene(t);
  const { world, bucket } = scene;
  const [ours, theirs] = [randomBytes(9), randomBytes(9)];
  const path = await world.begin(repository);
  await raceWith(t, scene, (other) =>
    other.expect(201, "PUT", finishing(path, theirs), { body: theirs }),
  );
  await world.expect(404, "PUT", finishing(path, ours), { body: ours });
  assert.equal(bucket.keys().length, 1);
  await expectBlob(world, theirs);
  await world.check();
});

test("a chunk that loses the race gets 416, and its hash is not used for the winner's", async (t) => {
  const scene = await beginScene(t);
  const { world } = scene;
  for (const size of [9, stagedBytesMax + 1]) {
    const [ours, theirs] = [randomBytes(size), randomBytes(size)];
    const path = await world.begin(repository);
    await raceWith(t, scene, (other) => other.expect(202, "PATCH", path, { body: theirs }));
    const refused = await world.expect(416, "PATCH", path, { body: ours });
    assert.equal(refused.headers.range, `0-${size - 1}`);
    await world.expect(201, "PUT", finishing(path, theirs));
    await expectBlob(world, theirs);
  }
});

test("a chunk is stored once if the outcome of its transaction was unknown", async (t) => {
  const { world } = await beginScene(t);
  const parts = [randomBytes(9), randomBytes(stagedBytesMax)];
  const path = await world.begin(repository);
  for (const body of parts) {
    interceptTransaction(world.store, (transact) =>
      transact().then(() => ({ type: "undetermined" })),
    );
    await world.expect(202, "PATCH", path, { body });
  }
  await world.expect(201, "PUT", finishing(path, ...parts));
});

test("a chunk whose transaction is contended gets 503, logs no error and can be sent again", async (t) => {
  const { world } = await beginScene(t);
  const body = randomBytes(9);
  const path = await world.begin(repository);
  const logged = t.mock.method(world.env.log, "error");
  interceptTransaction(world.store, async () => ({ type: "contended" }));
  await world.expect(503, "PATCH", path, { body });
  assert.equal(logged.mock.callCount(), 0);
  await world.expect(202, "PATCH", path, { body });
  await world.expect(201, "PUT", finishing(path, body));
});

test("a digest that a failed request verified is not trusted for bytes staged later", async (t) => {
  const { world } = await beginScene(t);
  const [first, second] = [randomBytes(9), randomBytes(9)];
  const path = await world.begin(repository);
  interceptTransaction(world.store, async () => ({ type: "contended" }));
  await world.expect(503, "PUT", finishing(path, first), { body: first });
  await world.expect(202, "PATCH", path, { body: second });
  await world.expect(400, "PUT", finishing(path, first));
});

test("a blob that the quota refuses leaves no object", async (t) => {
  const { world, bucket } = await beginScene(t);
  const name = "small" as ProjectName;
  const project = { name, public: true, storageLimitBytes: 1_000, actor: "t", nowMs: 0 };
  assert.ok((await createProject(world.store, project)).ok);
  await world.pushBlob("small/app", randomBytes(600));
  const body = randomBytes(600);
  await world.expect(403, "PUT", finishing(await world.begin("small/app"), body), { body });
  assert.equal(bucket.keys().length, 1);
  assert.deepEqual(await uploadsOf(world), []);
});

test("an upload keeps its acknowledged bytes while S3 throttles its writes", async (t) => {
  const { world, bucket } = await beginScene(t);
  const tooMany: S3Fault = { type: "refuse", status: 429, code: "TooManyRequests" };
  for (const [size, fault] of [
    [9, tooMany],
    [stagedBytesMax + 1, throttled],
  ] as const) {
    const [first, second] = [randomBytes(size), randomBytes(stagedBytesMax)];
    const path = await world.begin(repository);
    await world.expect(202, "PATCH", path, { body: first });
    bucket.s3.fault = ({ operation }) => (operation === "PutObject" ? fault : null);
    for (const method of ["PATCH", "PUT"]) {
      const { headers } = await world.expect(503, method, finishing(path, first, second), {
        body: second,
      });
      assert.equal(headers["retry-after"], "1");
    }
    bucket.s3.fault = () => null;
    await world.expect(201, "PUT", finishing(path, first, second), { body: second });
    await expectBlob(world, first, second);
  }
});

test("an upload whose retry could never complete it is discarded", async (t) => {
  const { world, bucket } = await beginScene(t);
  const body = Buffer.alloc(20_000_000, "a");
  const path = finishing(await world.begin(repository), body);
  bucket.s3.fault = ({ operation }) => (operation === "CompleteMultipartUpload" ? throttled : null);
  await world.expect(503, "PUT", path, { body });
  await world.expect(404, "PUT", path);
  assert.deepEqual(bucket.keys(), []);
});

test("a throttled completion can be retried where ETags do not follow from the content", async (t) => {
  const { world, bucket } = await beginScene(t);
  bucket.s3.bucket.hasOpaqueEtags = true;
  for (const size of [0, partBytesMin]) {
    const [first, body] = [randomBytes(partBytesMin + 9), randomBytes(size)];
    const path = await world.begin(repository);
    await world.expect(202, "PATCH", path, { body: first });
    bucket.s3.fault = ({ operation }) =>
      operation === "CompleteMultipartUpload" ? throttled : null;
    await world.expect(503, "PUT", finishing(path, first, body), { body });
    bucket.s3.fault = () => null;
    await world.expect(201, "PUT", finishing(path, first, body), { body });
    await expectBlob(world, first, body);
  }
});

test("other content cannot take over the claim of a throttled completion", async (t) => {
  const { world, bucket } = await beginScene(t);
  const [first, body, other] = [randomBytes(partBytesMin), randomBytes(9), randomBytes(9)];
  const path = await world.begin(repository);
  await world.expect(202, "PATCH", path, { body: first });
  bucket.s3.fault = ({ operation }) => (operation === "CompleteMultipartUpload" ? throttled : null);
  await world.expect(503, "PUT", finishing(path, first, body), { body });
  bucket.s3.fault = () => null;
  await world.expect(416, "PUT", finishing(path, first, other), { body: other });
});

test("a last request with a body can be retried after S3's response was lost", async (t) => {
  const { world, bucket } = await beginScene(t);
  const [first, body, wrong] = [randomBytes(stagedBytesMax + 1), randomBytes(9), randomBytes(9)];
  const path = await world.begin(repository);
  await world.expect(202, "PATCH", path, { body: first });
  bucket.s3.fault = ({ operation, key }) =>
    operation === "PutObject" && !key.includes(".upload") ? { type: "done-but-500" } : null;
  await world.expect(503, "PUT", finishing(path, first, body), { body });
  bucket.s3.fault = () => null;
  await world.expect(416, "PUT", finishing(path, first, wrong), { body: wrong });
  await world.expect(201, "PUT", finishing(path, first, body), { body });
  await expectBlob(world, first, body);
});

test("a request that waits for a chunk sees that chunk", async (t) => {
  const { world } = await beginScene(t);
  const body = randomBytes(9);
  const path = await world.begin(repository);
  // The wait for the session must not time out on a slow machine.
  const timer = world.env.clock.timer.bind(world.env.clock);
  t.mock.method(world.env.clock, "timer", (ms: number, fire: () => void) =>
    timer(ms === 1_000 ? 60_000 : ms, fire),
  );
  let finished: Promise<Answer> | undefined;
  interceptTransaction(world.store, async (transact) => {
    await new Promise<void>((resolve) => {
      const once = t.mock.method(
        UploadSessions.prototype,
        "enter",
        function (this: UploadSessions, id: string) {
          once.mock.restore();
          resolve();
          return this.enter(id);
        },
      );
      finished = world.send("PUT", finishing(path, body));
    });
    return await transact();
  });
  await world.expect(202, "PATCH", path, { body });
  assert.equal((await finished)?.status, 201);
});

test("a wrong digest of stale bytes does not delete what another registry has added", async (t) => {
  const scene = await beginScene(t);
  const { world } = scene;
  for (const body of [randomBytes(9), randomBytes(stagedBytesMax + 1)]) {
    const path = await world.begin(repository);
    await raceWith(t, scene, (other) => other.expect(202, "PATCH", path, { body }));
    await world.expect(416, "PUT", finishing(path, body));
    await world.expect(201, "PUT", finishing(path, body));
  }
});

test("if S3 hangs, the client gets 503 after two timeouts and can finish later", async (t) => {
  const { world, bucket } = await beginScene(t);
  const objects = new S3Objects(world.env, bucket.place, {
    idleTimeoutMs: 200,
    retryWindowMs: 100,
  });
  t.after(() => objects.close());
  const blobs = createS3Blobs(world.env, { objects }, { prefix: "", redirectSeconds: null });
  const impatient = await startOther(t, world, blobs);
  const body = randomBytes(9);
  const path = await world.begin(repository);
  await world.expect(202, "PATCH", path, { body });
  let attempts = 0;
  bucket.s3.fault = () => {
    attempts += 1;
    return { type: "hold", until: new Promise(() => undefined) };
  };
  const { headers } = await impatient.expect(503, "PUT", finishing(path, body));
  assert.equal(headers["retry-after"], "1");
  assert.ok(attempts <= 2, `${attempts} attempts`);
  bucket.s3.fault = () => null;
  await world.expect(201, "PUT", finishing(path, body));
});
