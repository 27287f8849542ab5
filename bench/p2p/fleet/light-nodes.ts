// A program that runs many light nodes, and answers each command of its parent with a number. The arguments
// are the supernode's address, a join token, a directory and the number of nodes.

import { join } from "node:path";
import { forEachConcurrently } from "@sampan/env/async";
import { createNodeEnv } from "@sampan/env/node";
import type { Digest } from "@sampan/oci/model";
import { joinCluster } from "@sampan/p2p/identity";
import { sha256 } from "../random-blob.ts";
import { type Layer, LightNode } from "./light-node.ts";
import type { Image } from "./registry.ts";

export type Command =
  /** All nodes connect at once and announce their caches. Returns the failed attempts. */
  | { readonly type: "connect"; readonly cachedLayers: number }
  /**
   * All nodes ask for the image at once, until they have peers. They then report a transfer of up to
   * `transferMs`, which takes every hundredth node four times as long. Returns the failed nodes.
   */
  | { readonly type: "roll-out"; readonly image: Image; readonly transferMs?: number }
  /** All nodes leave the image's swarms, or enter them without a ticket. Returns 0. */
  | { readonly type: "leave" | "enter"; readonly image: Image }
  /** Returns the most links that one agent has opened to these nodes. */
  | { readonly type: "count-links" };

const joinsAtOnce = 16;
const layersInCluster = 3_000;
const [address = "", token = "", directory = "", count = ""] = process.argv.slice(2);
const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
const layers: Layer[] = Array.from({ length: layersInCluster }, (_, number) => ({
  digest: `sha256:${sha256(Buffer.from(String(number)))}` as Digest,
  size: 1_000_000 + 30_000 * number,
}));
const nodes: LightNode[] = [];
const linksByAgent = new Map<string, number>();

await forEachConcurrently([...Array(Number(count)).keys()], joinsAtOnce, async (number) => {
  const options = { address, token, directory: join(directory, String(number)) };
  const node = new LightNode(env, await joinCluster(env, options), `node-${number}`);
  await node.listen((agent) => linksByAgent.set(agent, (linksByAgent.get(agent) ?? 0) + 1));
  nodes.push(node);
});
process.on("message", async (command: Command) => process.send?.(await run(command)));
process.send?.(0);

async function run(command: Command): Promise<number> {
  if (command.type === "count-links") return Math.max(0, ...linksByAgent.values());
  const failures = nodes.map(async (node, number) => {
    if (command.type === "connect") {
      const first = (number * 97) % (layersInCluster - command.cachedLayers);
      return await node.connect(address, layers.slice(first, first + command.cachedLayers));
    }
    if (command.type === "roll-out") {
      const factor = number % 100 === 0 ? 4 : 0.5 + env.random.fraction() / 2;
      return (await node.pull(command.image, Math.round(factor * (command.transferMs ?? 0))))
        ? 0
        : 1;
    }
    for (const layer of command.image.layers) node[command.type](layer);
    return 0;
  });
  return (await Promise.all(failures)).reduce((sum, each) => sum + each, 0);
}
