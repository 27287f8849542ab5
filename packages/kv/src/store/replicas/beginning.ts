// Bootstraps a replicated store. The first store to reach PD starts with the cluster's first
// region, as its only peer. All other stores start empty.

import { peerOnStore, type Region, type StoreId } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { appliedKey, putNewGroup } from "../../multiraft/group-records.ts";
import type { ClusterPlacement } from "../placement.ts";
import { deleteRegion, readRegions } from "../store-records.ts";
import { membersOf } from "./raft-members.ts";

/**
 * If the store has only the first region that it created itself, tries to bootstrap the cluster
 * with it. Deletes the region if another store has bootstrapped the cluster first.
 */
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

/** Creates a single-member Raft group for each region that was standalone so far. */
export async function beginGroups(engine: Engine): Promise<void> {
  const batch = createWriteBatch();
  for (const region of await readRegions(engine)) {
    if (region.peers.length > 1) continue;
    const state = await engine.get("raft", appliedKey(region.id), null);
    if (state === null) putNewGroup(batch, region.id, membersOf(region));
  }
  await engine.write(batch, { sync: true });
}

/** Returns whether any region has a Raft group. Acknowledged writes may then be only in its log. */
export async function hasGroups(engine: Engine, regions: readonly Region[]): Promise<boolean> {
  for (const { id } of regions) {
    if ((await engine.get("raft", appliedKey(id), null)) !== null) return true;
  }
  return false;
}
