import assert from "node:assert/strict";
import { test } from "node:test";
import { checkContentStore } from "./content-store.ts";

test("the doctor names the store, and says why its layers are not shared", () => {
  const store = { directory: "/c", layers: 2, bytes: 2048, failure: null };
  const keeping = { contentStore: "/c", discardsLayers: false };
  const cases = [
    [store, keeping, true, /2 shared from \/c/],
    [store, { ...keeping, discardsLayers: true }, null, /own copies.*discard_unpacked_layers/],
    [{ ...store, failure: "EACCES" }, null, false, /cannot read \/c: EACCES.*agent's user/],
    [
      { ...store, directory: "/x", failure: "ENOENT: x" },
      keeping,
      false,
      /must name.*such as \/c;/,
    ],
    [{ ...store, failure: "ENOTDIR: x" }, null, false, /must name.*sha256; see/],
    [null, keeping, null, /--content-store \/c/],
  ] as const;
  for (const [status, containerd, good, text] of cases) {
    const [finding] = checkContentStore(status, containerd);
    assert.equal(finding?.good, good);
    assert.match(`${finding?.says} ${finding?.next}`, text);
  }
  assert.deepEqual(checkContentStore(null, null), []);
});
