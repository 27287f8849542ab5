import assert from "node:assert/strict";
import test from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Clock } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { watchDownloads } from "./repeated-downloads.ts";

test("a blob that one client downloads again is verified once a day, at a limited rate", async () => {
  let nowMs = 0;
  let verified = 0;
  const note = watchDownloads({ monotonic: () => nowMs } as Clock, async () => verified++);
  async function download(blob: string, ...clients: string[]): Promise<number> {
    for (const client of clients) note(client, computeDigest(Buffer.from(blob)), 2e9);
    await setImmediate();
    return verified;
  }
  assert.equal(await download("one", "a", "b"), 0);
  assert.equal(await download("one", "a"), 1);
  assert.equal(await download("two", "a", "a"), 1);
  nowMs += 600_000;
  assert.equal(await download("one", "a", "a"), 1);
  assert.equal(await download("two", "a"), 2);
  nowMs += 86_400_000;
  assert.equal(await download("one", "a", "a"), 3);
});
