// The mesh's rules for a node that downloads several layers from the same peers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createMesh } from "./create-mesh.ts";
import { PieceSet } from "./piece-set.ts";

/** An empty node with layers of these piece counts. Peers 1 and 2 have all of them. */
function nodeWith(layers: readonly number[]) {
  const mesh = createMesh({ seed: 1, superSeeds: false, sendingMax: 16, neighboursAim: 24 });
  const peerIs = { mayReceive: true, isSupernode: false, distance: 0 };
  for (const [swarm, pieces] of layers.entries()) {
    mesh.step({ type: "open", swarm, have: new PieceSet(pieces), pieceBytes: 65_536 }, 0);
    for (const peer of [1, 2]) {
      mesh.step({ type: "joined", swarm, peer, have: PieceSet.full(pieces), ...peerIs }, 0);
    }
  }
  let now = 0;
  const offer = (swarm: number, peer: number) =>
    mesh.step({ type: "offer", swarm, peer, piece: null }, ++now).map(({ type }) => type);
  const store = (swarm: number) => mesh.step({ type: "stored", swarm, piece: 0, from: 1 }, ++now);
  return { offer, store };
}

test("a peer that has delivered one layer is trusted with the next", () => {
  const { offer, store } = nodeWith([1, 8, 8]);
  offer(0, 1);
  store(0);
  assert.deepEqual([offer(1, 1), offer(1, 1)], [["take"], ["take"]]);
  assert.deepEqual([offer(2, 2), offer(2, 2)], [["take"], []]);
});

test("a complete node announces its pieces to a complete peer that makes an offer", () => {
  const { offer, store } = nodeWith([1]);
  offer(0, 1);
  store(0);
  assert.deepEqual([offer(0, 2), offer(0, 2)], [["have", "pass"], ["pass"]]);
});

test("a last piece is requested twice only if other layers leave the link idle", () => {
  for (const others of [[], [1, 2, 3, 4]]) {
    const { offer } = nodeWith([1, 8, 8, 8, 8]);
    for (const swarm of [0, ...others]) offer(swarm, 1);
    assert.deepEqual(offer(0, 2), others.length === 0 ? ["take"] : []);
  }
});
