// One supernode's roll-outs. The server implements this for the supernode in its process. A lone supernode
// serves the same replies as JSON on its job port, to the holder of the preheat token:
//
//   GET /roll-outs?repository=&digest=                      ApiRollOut[]
//   GET /roll-outs/ID                                       ApiRollOutDetail, or 404
//   GET /roll-outs/ID/nodes?state=&name=&offset=&limit=     ApiRollOutNodePage, or 404
//
// Merging several supernodes. All agents report an image's pulls to the one supernode that owns the image.
// The others list the same ID with no nodes, because they read some of its layers from the origin. After a
// failover, two supernodes can have the same nodes. So for each ID:
//
// 1. Take the copy with the most nodes (done + pulling + failed), and of equal ones the latest `update_time`.
//    Its supernode also supplies the detail and the pages of nodes. Never add counts.
// 2. Add `bytes.from_origin - bytes.direct` of each other copy to its `bytes.from_origin`. That difference is
//    what one supernode has read itself.

import type {
  ApiRollOut,
  ApiRollOutDetail,
  ApiRollOutNodePage,
  RollOutNodeState,
} from "../../base/index.ts";

export interface RollOutFilter {
  /** The exact repository, without the registry. */
  readonly repository?: string | undefined;
  /** Matches `digest` and each of `manifests`. */
  readonly digest?: string | undefined;
}

export interface RollOutNodeQuery {
  /** If absent, nodes in all states are listed. */
  readonly state?: RollOutNodeState | undefined;
  /** A part of the node's name, in any case. */
  readonly name?: string | undefined;
  readonly offset: number;
  /** The source lowers it to 500. */
  readonly limit: number;
}

export interface RollOutSource {
  /** Returns at most 200 roll-outs, the latest `update_time` first. */
  list(filter: RollOutFilter): readonly ApiRollOut[];
  /** Returns null if the roll-out is unknown, as `nodes` does. */
  find(id: string): ApiRollOutDetail | null;
  /** The order is that of `slowest`, followed by the nodes without a report, by name. */
  nodes(id: string, query: RollOutNodeQuery): ApiRollOutNodePage | null;
}
