// Releases of one image, which all agents of the demo pull at once. One agent has a download limit.

import { randomBytes } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { buildImage } from "@sampan/oci/testing";
import { filesLayer } from "@sampan/scanner/testing";
import { type AgentSpec, pullThrough, startAgents } from "./agents.ts";
import type { Demo, DemoOptions } from "./demo.ts";
import { artifactPath } from "./site.ts";

export const releasedRepository = "library/search";
export const slowNode = "west-3";

/** They join the agents that the demo has already. */
const moreAgents: readonly AgentSpec[] = [
  { name: "east-3", zone: "east" },
  { name: "west-2", zone: "west" },
  { name: slowNode, zone: "west", downloadLimit: "384KiB" },
];
const layerCount = 3;
const layerBytes = 8 * 1024 * 1024;
/** As in a rolling update, the nodes begin one after another. */
const staggerMs = 3_000;
const pauseMs = 45_000;
const keptReleases = 3;

export interface RollOuts {
  readonly nodeCount: number;
  /** Pushes the next version, and resolves when every agent has pulled it. */
  release(): Promise<void>;
  /** Releases one version after another. It rejects with the first failure, or with the abort. */
  repeat(signal: AbortSignal): Promise<never>;
}

export async function prepareRollOuts(
  { site, swarm }: Demo,
  { folder: parent, atEnd }: Pick<DemoOptions, "folder" | "atEnd">,
): Promise<RollOuts> {
  const folder = join(parent, "roll-outs");
  await mkdir(folder);
  const { invitation } = swarm.supernode;
  const options = { folder, invitation, registry: site.host, agents: moreAgents, atEnd };
  // The slow node is the first to begin.
  const agents = [...(await startAgents(options)).reverse(), ...swarm.agents];
  let version = 0;

  async function release(): Promise<void> {
    version += 1;
    const tag = `v${version}`;
    const layers = Array.from({ length: layerCount }, (_, at) =>
      filesLayer({ [`index/shard-${at}`]: randomBytes(layerBytes) }),
    );
    await site.registry.push(releasedRepository, buildImage(layers), tag);
    await Promise.all(
      agents.map(async (agent, turn) => {
        await sleep(turn * staggerMs, null, { ref: false });
        await pullThrough(agent, releasedRepository, tag);
      }),
    );
    if (version <= keptReleases) return;
    const oldest = artifactPath(releasedRepository, `v${version - keptReleases}`);
    // A visitor may have deleted it already.
    await site.registry.request("DELETE", `/api/v2.0${oldest}?permanent=true`);
  }

  return {
    nodeCount: agents.length,
    release,
    async repeat(signal) {
      for (;;) {
        await release();
        await sleep(pauseMs, null, { signal });
      }
    },
  };
}
