import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { copyBlobs } from "./copy-blobs.ts";
import { createSpareRequests, spareRequestsMax } from "./copy-requests.ts";

/** Starts a copy whose first request never ends, as in a simulated registry that has crashed. */
function abandonCopy() {
  const repository = { headBlob: (_digest: string, signal: AbortSignal) => once(signal, "abort") };
  const source = { signal: new AbortController().signal };
  const copying = { source, target: { repository, blobsAtOnce: 1 } };
  void copyBlobs(copying as never, [{ digest: "sha256:0", size: 1 }] as never);
  return new WeakRef(copying);
}

test("an abandoned copy does not stay in memory", async () => {
  const copy = abandonCopy();
  await setImmediate();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  assert.equal(copy.deref(), undefined);
});

test("small blobs pass large ones, which hold no spare request", async () => {
  const chunkBytes = 1_000;
  const blobsOf = (name: string, size: number) =>
    Array.from({ length: 20 }, (_, index) => ({ digest: `${name}:${index}`, size }));
  const largeEnds = Promise.withResolvers<void>();
  const started = { large: 0, small: 0 };
  const repository = {
    async headBlob(digest: string) {
      const kind = digest.startsWith("large") ? "large" : "small";
      started[kind]++;
      if (kind === "large") await largeEnds.promise;
      return { ok: true };
    },
  };
  const spareRequests = createSpareRequests();
  const target = { repository, blobsAtOnce: 2, chunkBytes, spareRequests };
  const copying = { source: {}, target, observer: { finished() {} } };
  const blobs = [...blobsOf("small", 1), ...blobsOf("large", chunkBytes + 1)];
  const copy = copyBlobs(copying as never, blobs as never);
  await setImmediate();
  assert.deepEqual(started, { large: 2, small: 20 });
  assert.ok(spareRequests.hasRoom(spareRequestsMax));
  largeEnds.resolve();
  assert.ok((await copy).ok);
  assert.deepEqual(started, { large: 20, small: 20 });
});
