// How a store begins that is one of several: the first one with the cluster's first region, of which it is
// the only peer, and all others with nothing. The first is whom the placement driver hears first.

import { peerOnStore, type Region, type StoreId } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { appliedKey, putNewGroup } from "../../replication/group-records.ts";
import type { ClusterPlacement } from "../placement.ts";
import { deleteRegion, readRegions } from "../store-records.ts";
import { membersOf } from "./raft-members.ts";

/** The store has a first region that it may have made itself: it is asked whether the cluster has it, too. */
export async function beginCluster(
  engine: Engine,
  placement: ClusterPlacement,
  storeId: StoreId,
): Promise<void> {
  const [region, ...others] = await readRegions(engine);
  if (region === undefined || others.length > 0 || !isUntouched(region, storeId)) return;
  if (await placement.begin(region, storeId)) return;
  const batch = createWriteBatch();
  deleteRegion(batch, region.id);
  batch.delete("raft", appliedKey(region.id));
  await engine.write(batch, { sync: true });
}

function isUntouched(region: Region, storeId: StoreId): boolean {
  const { epoch, peers } = region;
  const isFirst = epoch.version === 1 && epoch.confVersion === 1;
  return isFirst && peers.length === 1 && peerOnStore(region, storeId) !== null;
}

/** Regions that the store has kept alone so far get a group each, with itself as the only member. */
export async function beginGroups(engine: Engine): Promise<void> {
  const batch = createWriteBatch();
  for (const region of await readRegions(engine)) {
    if (region.peers.length > 1) continue;
    const state = await engine.get("raft", appliedKey(region.id), null);
    if (state === null) putNewGroup(batch, region.id, membersOf(region));
  }
  await engine.write(batch, { sync: true });
}

/** What was answered last may be in their logs alone. */
export async function hasGroups(engine: Engine, regions: readonly Region[]): Promise<boolean> {
  for (const { id } of regions) {
    if ((await engine.get("raft", appliedKey(id), null)) !== null) return true;
  }
  return false;
}
