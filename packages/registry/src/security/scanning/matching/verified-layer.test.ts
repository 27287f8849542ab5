import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { verifyLayer } from "./verified-layer.ts";

test("wrong bytes fail a scan, wherever the indexer stops reading", async ({ signal }) => {
  /** Returns how often the layer was opened. */
  async function scan(stored: string, last: string): Promise<number> {
    let reads = 0;
    const expected = { digest: computeDigest(Buffer.from("abc")), bytes: 3 };
    const layer = verifyLayer(expected, async function* () {
      reads += 1;
      for (const letter of stored) yield Buffer.from(letter);
    });
    for await (const chunk of layer.open()) if (String(chunk) === last) break;
    await layer.finish(signal);
    return reads;
  }
  assert.deepEqual([await scan("abc", "c"), await scan("abc", "a")], [1, 2]);
  for (const stored of ["aXc", "ab"]) {
    for (const last of ["a", "c"]) await assert.rejects(scan(stored, last), /damaged/);
  }
});
