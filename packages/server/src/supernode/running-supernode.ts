// A supernode as the rest of its process sees it.

import type { ClusterSync } from "@sampan/p2p/identity";
import type {
  LinkedNode,
  Preheater,
  SupernodeActivity,
  SupernodeStatus,
} from "@sampan/p2p/supernode";
import type { UnlistedSources } from "./source-guard.ts";

export interface RunningSupernode {
  /** The advertised address. */
  readonly address: string;
  readonly listen: string;
  readonly version: string;
  readonly keys: Pick<ClusterSync, "status" | "rotate">;
  caExpiresMs(): number;
  isEvicted(node: string): boolean;
  /** Creates a join token that expires after `lifeMs`. */
  createToken(lifeMs: number): string;
  status(): SupernodeStatus;
  /** Returns true if the registry is known to have turned off anonymous access. */
  requiresLogin?(registry: string): boolean;
  nodes(): readonly LinkedNode[];
  activity(): SupernodeActivity;
  unlistedSources?(): UnlistedSources;
  readonly preheat: Preheater;
  run(signal: AbortSignal): Promise<void>;
}
