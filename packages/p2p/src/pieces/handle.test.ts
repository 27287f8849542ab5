import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { sampleBlob, writePiece } from "./conformance.ts";
import { Handle } from "./handle.ts";
import { createMemoryPieces } from "./memory.ts";

test("a listener follows its handle to another copy of the blob", async () => {
  const { env } = createSimulatedWorld(1);
  const blob = sampleBlob(1, 100);
  const openCopy = async () => {
    const held = await createMemoryPieces(env, { bytesMax: 1024 * 1024 }).open(blob.digest, 100);
    await writePiece(held, blob, 0);
    return held;
  };
  const [first, second] = [await openCopy(), await openCopy()];
  await first.prove();
  const handle = new Handle(first, first);
  const heard: boolean[] = [];
  handle.watchProved(() => heard.push(handle.proved));
  handle.moveTo(second);
  assert.deepEqual(heard, [false]);
  await second.prove();
  assert.deepEqual(heard, [false, true]);
});
