// The changes that a leader makes to its region on purpose: leader transfers, splits and the steps of
// merges. What only the leader has in memory must be proposed before them, and not grow during them.

import { noPeer } from "@sampan/raft";
import type { Region, RegionId } from "../../core/index.ts";
import type { Group } from "../../multiraft/group.ts";

export interface LeaderState {
  readonly term: number;
  /** The version of the region's epoch. */
  readonly version: number;
  /** True while a planned change is in flight. */
  readonly isChanging: boolean;
}

export class PlannedChanges {
  /** Called before each change. What it proposes comes first in the region's log. */
  before: (id: RegionId) => void = () => undefined;
  /** The number of proposals in flight that change a region's version. */
  readonly #proposals = new Map<RegionId, number>();

  /** Makes a proposal that changes the region's version. */
  async propose({ id }: Region, propose: () => Promise<void>): Promise<void> {
    this.before(id);
    this.#proposals.set(id, (this.#proposals.get(id) ?? 0) + 1);
    try {
      await propose();
    } finally {
      const left = (this.#proposals.get(id) ?? 0) - 1;
      if (left > 0) this.#proposals.set(id, left);
      else this.#proposals.delete(id);
    }
  }

  /** Returns null unless this store leads the region, as far as it knows. */
  stateOf(region: Region | null, group: Group | null): LeaderState | null {
    if (region === null || group === null) return null;
    const { role, term, transferee } = group.node.status;
    if (role !== "leader") return null;
    const isChanging = transferee !== noPeer || this.#proposals.has(region.id);
    return { term, version: region.epoch.version, isChanging };
  }
}
