// A supernode as the rest of its process sees it.

import type { History } from "@sampan/env/history";
import type { RunningFeed } from "@sampan/oci/model";
import type { ClusterSync } from "@sampan/p2p/identity";
import type {
  LinkedNode,
  Preheater,
  RollOutReader,
  SupernodeActivity,
  SupernodeStatus,
} from "@sampan/p2p/supernode";
import type { PreheatAccess } from "../preheat/local-access.ts";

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
  readonly rollOuts?: RollOutReader | undefined;
  readonly running?: RunningFeed | undefined;
  unlistedSources?(): string[];
  readonly history: Pick<History, "read">;
  readonly preheat: Preheater;
  /** The private port of the job API. Null if it could not be opened. */
  readonly jobPort?: PreheatAccess | null;
  run(signal: AbortSignal): Promise<void>;
}
