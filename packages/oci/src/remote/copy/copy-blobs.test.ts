import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { copyBlobs } from "./copy-blobs.ts";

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
