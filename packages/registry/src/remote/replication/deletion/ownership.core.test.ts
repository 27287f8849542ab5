import assert from "node:assert/strict";
import { test } from "node:test";
import { computeDigest, type RepositoryName } from "@sampan/oci/model";
import { mayDelete } from "./ownership.core.ts";

const digest = computeDigest(Buffer.from("image"));
const found = { digest, tagOrigin: "local", tagVersion: 100, pushedMs: 50 } as const;
const deletion = {
  operation: "deletion",
  repository: "library/app" as RepositoryName,
  reference: "latest",
  version: 101,
  deletedMs: 60,
  when: "always",
  digest: null,
  sharedDigests: [],
} as const;

for (const [name, record, seen, expected] of [
  ["it is listed", null, { pushesMs: [50], isRelayed: true }, true],
  ["the author's site has had it", { digest }, { pushesMs: [55], isRelayed: false }, true],
  ["only the relaying site has had it", { digest }, { pushesMs: [55], isRelayed: true }, false],
  ["it only shares the deleted version", null, { pushesMs: [55], isRelayed: false }, false],
  ["it has the version that 0.4.0 deleted", null, undefined, true],
] as const) {
  test(`a user's push at the destination ${expected ? "is deleted" : "stays"} if ${name}`, () => {
    const item = { ...deletion, seen };
    assert.equal(mayDelete({ hasCopyRecords: true }, record, { item, found }), expected);
  });
}
