// The free disk space that a node's cache leaves by default.

import { existsSync } from "node:fs";
import type { DiskReserve } from "@sampan/p2p/pieces";

/** The kubelet deletes images below 15% of free space, and evicts pods below 15% or 10%. */
const share = 0.17;
/** Elsewhere a large disk that is mostly full still has room for a cache. */
const bytesWithoutKubelet = 2 * 1024 ** 3;

export function defaultReserve(hasKubelet = existsSync("/var/lib/kubelet")): DiskReserve {
  return { share, bytes: hasKubelet ? Infinity : bytesWithoutKubelet };
}
