// Many nodes in one process, each with its own key, certificate and connection. They join a
// cluster, stay connected to its supernode, and request a blob simultaneously on command. The
// arguments are the supernode's address, a join token, a directory and the number of nodes.

import { join } from "node:path";
import { createNodeEnv } from "@sampan/env/node";
import type { BlobRequest, Link } from "@sampan/p2p/wire";
import { linkLightNode } from "./light-node.ts";

/** From parent to child: `requesters` nodes must request the blob. */
export interface Ask {
  readonly requesters: number;
  readonly wanted: BlobRequest;
}

/** From child to parent. */
export type CrowdMessage =
  { readonly type: "linked" } | { readonly type: "answered"; readonly ms: readonly number[] };

const joinsAtOnce = 32;
const [address = "", token = "", directory = "", count = ""] = process.argv.slice(2);
const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
const links: Link[] = [];
const answered = new Map<Link, (isFound: boolean) => void>();

let begun = 0;
await Promise.all(
  Array.from({ length: joinsAtOnce }, async () => {
    while (begun < Number(count)) {
      begun += 1;
      links.push(await linkOne(join(directory, `${process.pid}-${begun}`)));
    }
  }),
);
say({ type: "linked" });
process.on("message", (ask: Ask) => void askAll(ask));

async function linkOne(folder: string): Promise<Link> {
  const link = await linkLightNode(env, { address, token, directory: folder }, "bench");
  link.receive((message) => {
    if (message.type === "found" || message.type === "refused") {
      answered.get(link)?.(message.type === "found" && message.content.length > 0);
    }
  });
  return link;
}

async function askAll({ requesters, wanted }: Ask): Promise<void> {
  const asked = links.slice(0, requesters).map(async (link) => {
    const answer = new Promise<boolean>((resolve) => answered.set(link, resolve));
    const start = performance.now();
    link.send({ type: "find", request: 1, ...wanted });
    const isFound = await answer;
    return isFound ? performance.now() - start : Number.POSITIVE_INFINITY;
  });
  say({ type: "answered", ms: await Promise.all(asked) });
}

function say(message: CrowdMessage): void {
  process.send?.(message);
}
