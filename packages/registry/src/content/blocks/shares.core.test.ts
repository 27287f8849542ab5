import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { Digest } from "@sampan/oci/model";
import { BlockShares } from "./shares.core.ts";
import type { Block } from "./tables.store.ts";

let made = 0;

function blockOf(source: string, { prefix = "team/", hops = 0, manifests = 0 } = {}): Block {
  const digest = `sha256:${String(++made).padStart(64, "0")}` as Digest;
  const text = { image: "", reason: "x", actor: "", createdMs: 1 };
  const scopes = source === "" ? [] : [{ prefix, origin: "", hops }];
  return { source, digest, ...text, manifests: Array(manifests).fill(digest), blobs: [], scopes };
}

/** Returns how many blocks fit. */
function fill(shares: BlockShares, ...kind: Parameters<typeof blockOf>): number {
  let count = 0;
  while (shares.take(blockOf(...kind)) === null) count++;
  return count;
}

test("each source gets half of what is free, and the registry keeps its own part", () => {
  const shares = new BlockShares([]);
  const counts = ["a", "b", "c", ""].map((name) => fill(shares, name, { prefix: `${name}/` }));
  deepEqual(counts, [1_000, 500, 250, 1_000]);
});

test("the accounts of one project leave room for other projects", () => {
  const shares = new BlockShares([]);
  for (let robot = 0; robot < 50; robot++) fill(shares, `account ${robot}`);
  match(shares.take(blockOf("account new")) ?? "", /project team is full, with 1500 blocks/);
  equal(fill(shares, "registry 1", { prefix: "other/" }), 250);
});

test("the blocks that a source passes on leave room for its own", () => {
  const shares = new BlockShares([]);
  deepEqual([fill(shares, "a", { hops: 1 }), fill(shares, "a")], [666, 334]);
});

test("large blocks leave room too, and an undo frees it", () => {
  const first = blockOf("a", { manifests: 998 });
  const shares = new BlockShares([first]);
  equal(fill(shares, "a", { manifests: 998 }), 49);
  shares.release({ ...first, scopes: [] });
  equal(fill(shares, "a", { manifests: 998 }), 1);
  equal(fill(shares, "b", { manifests: 998 }), 25);
});
