// The supernode's sections of the debug page. `GET /swarms` has more detail, as JSON.

import type { SwarmStatus } from "@sampan/p2p/supernode";
import type { DebugSection } from "../admin/debug-page.ts";
import type { RunningSupernode } from "./running-supernode.ts";

/** The page lists this many swarms, the largest first. */
const swarmsMax = 50;
const MiB = 1024 * 1024;

export function describeSupernode(supernode: RunningSupernode): readonly DebugSection[] {
  const { cache, links, node, supernodes, swarms } = supernode.status();
  const facts: DebugSection = {
    title: "Supernode",
    rows: [
      ["node", node],
      ["listens on", supernode.listen],
      ["advertised address", supernode.address],
      ["other supernodes", supernodes.join(", ") || "none"],
      ["links", String(links)],
      ["cache", `${inMiB(cache.bytes)} of ${inMiB(cache.bytesMax)} in ${cache.blobs} blobs`],
      ["swarms", String(swarms.length)],
    ],
  };
  const rows = swarms
    .slice(0, swarmsMax)
    .map((swarm) => [swarm.url ?? swarm.digest, summary(swarm)] as const);
  return swarms.length === 0 ? [facts] : [facts, { title: "Swarms", rows }];
}

function summary(swarm: SwarmStatus): string {
  const { members, pieces, piecesHeld, ratioToLimit, sourceCopies } = swarm;
  const rate = `${inMiB(swarm.sentBytesPerSecond)}/s`;
  const ratio = ratioToLimit === null ? "" : `, ${ratioToLimit.toFixed(2)} times the limit`;
  return (
    `${members} nodes, ${inMiB(swarm.bytes)} in ${piecesHeld} of ${pieces} pieces, ` +
    `sent ${inMiB(swarm.sentBytes)} at ${rate}, read ${sourceCopies.toFixed(2)} times${ratio}`
  );
}

function inMiB(bytes: number): string {
  return `${(bytes / MiB).toFixed(1)} MiB`;
}
