// Merges the roll-outs of several supernodes, by the rules in roll-out-source.ts.

import type { ApiRollOut } from "../../base/index.ts";

export interface MergedRollOut {
  readonly rollOut: ApiRollOut;
  /** The supernode that has the nodes. Null for the one in this process. */
  readonly url: string | null;
  /** What the other supernodes have read from the origin. `rollOut` includes it. */
  readonly elsewhereBytes: number;
}

export interface SupernodeList {
  readonly url: string | null;
  readonly rollOuts: readonly ApiRollOut[];
}

/** Returns the roll-outs that are in progress first, and then the most recently started. */
export function mergeRollOuts(lists: readonly SupernodeList[]): MergedRollOut[] {
  const copies = new Map<string, Pick<MergedRollOut, "url" | "rollOut">[]>();
  for (const { url, rollOuts } of lists) {
    for (const rollOut of rollOuts) {
      copies.getOrInsert(rollOut.id, []).push({ url, rollOut });
    }
  }
  const merged = [...copies.values()].map((same) => {
    const owner = same.reduce((best, each) => (hasMore(each.rollOut, best.rollOut) ? each : best));
    // Two URLs may lead to one supernode. Its copies are equal, and count once.
    const others = new Map(same.map(({ rollOut }) => [JSON.stringify(rollOut), ownBytes(rollOut)]));
    others.delete(JSON.stringify(owner.rollOut));
    const elsewhereBytes = [...others.values()].reduce((sum, bytes) => sum + bytes, 0);
    return {
      url: owner.url,
      rollOut: withOriginBytes(owner.rollOut, elsewhereBytes),
      elsewhereBytes,
    };
  });
  const isActive = ({ counts }: ApiRollOut) => Number(counts.pulling > 0);
  return merged.sort(
    ({ rollOut: a }, { rollOut: b }) =>
      isActive(b) - isActive(a) ||
      b.start_time.localeCompare(a.start_time) ||
      a.id.localeCompare(b.id),
  );
}

export function withOriginBytes<RollOut extends ApiRollOut>(
  rollOut: RollOut,
  more: number,
): RollOut {
  return { ...rollOut, bytes: { ...rollOut.bytes, from_origin: rollOut.bytes.from_origin + more } };
}

function ownBytes({ bytes }: ApiRollOut): number {
  return bytes.from_origin - bytes.direct;
}

function hasMore(one: ApiRollOut, other: ApiRollOut): boolean {
  const nodes = ({ counts }: ApiRollOut) => counts.done + counts.pulling + counts.failed;
  return nodes(one) === nodes(other)
    ? one.update_time > other.update_time
    : nodes(one) > nodes(other);
}
