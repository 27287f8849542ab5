// Tests the scores by which the stores are balanced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { balancingMove } from "../region/next-operator.ts";
import { peersLike, shareTolerance } from "./shares.ts";

const region = {
  id: 1,
  startKey: new Uint8Array(),
  endKey: new Uint8Array(),
  epoch: { confVersion: 1, version: 1 },
  peers: [{ id: 11, storeId: 1, role: "voter" as const }],
};

/** Returns whether an empty region moves from the first store to the second. */
function moves(...counts: readonly { empties: number; peers: number }[]): boolean {
  const regionCount = Math.max(...counts.map(({ peers }) => peers));
  const weighing = { region, regionCount, size: 0, tolerance: shareTolerance };
  const stores = counts.map((count, at) => {
    const load = { kibibytes: 0, leaderWork: 0, writeWork: 0, leaders: 0 };
    const store = { id: at + 1, isUp: true, isLeaving: false, place: [], ...load, ...count };
    return { ...store, peers: peersLike(store, weighing) };
  });
  return balancingMove(region, stores) !== null;
}

test("an empty region stays if its move would only swap the two stores' counts", () => {
  for (let empties = 0; empties < 20; empties++) {
    for (const others of [0, 1, 2, 5, 97, 20_000, 1_000_000]) {
      const peers = empties + others;
      const fuller = { empties: empties + 1, peers: peers + 1 };
      assert.equal(moves(fuller, { empties, peers }), false, `${empties} of ${peers}`);
      assert.equal(moves({ ...fuller, peers: peers + 2 }, { empties, peers }), true);
    }
  }
});
