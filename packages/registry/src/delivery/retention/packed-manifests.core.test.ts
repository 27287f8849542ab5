import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { PackedManifests } from "./packed-manifests.core.ts";

test("a packed set has exactly the manifests that were added, also after it has grown", () => {
  const names = Array.from(
    { length: 3_000 },
    (_, index) => `library/${index % 3}@${computeDigest(Buffer.from(`${index >> 1}`))}`,
  );
  const added = names.filter((_, index) => index % 4 === 0);
  const set = new PackedManifests();
  for (const name of [...added, ...added]) set.add(name);
  assert.deepEqual([set.size, names.filter((name) => set.has(name))], [added.length, added]);
  set.clear();
  assert.deepEqual([set.size, names.filter((name) => set.has(name))], [0, []]);
});
