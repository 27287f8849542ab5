// Light agents in one process. Each has its own key and connection, and the real reporter of running
// images on a runtime that does not change. The arguments are the supernode's address, a join token, a
// directory and the number of nodes. The parent sends the digests from which each takes its containers.

import { once, setMaxListeners } from "node:events";
import { join } from "node:path";
import { forEachConcurrently } from "@sampan/env/async";
import { createNodeEnv } from "@sampan/env/node";
import type { Digest } from "@sampan/oci/model";
import { RunningReporter } from "@sampan/p2p/agent";
import { linkLightNode } from "./light-node.ts";

export interface Workload {
  readonly digests: readonly Digest[];
  readonly containers: number;
}

const joinsAtOnce = 32;
/** One core cannot list all nodes every 3 s. Each still confirms once a minute, like a real one. */
const listingMs = 57_000;
const [address = "", token = "", directory = "", count = ""] = process.argv.slice(2);
const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
const { signal } = new AbortController();
setMaxListeners(0, signal);
const [{ containers: length, digests }] = (await once(process, "message")) as [Workload];

const numbers = Array.from({ length: Number(count) }, (_, number) => number);
await forEachConcurrently(numbers, joinsAtOnce, async (number) => {
  const name = `node-${process.pid}-${number}`;
  const link = await linkLightNode(env, { address, token, directory: join(directory, name) }, name);
  link.receive(() => undefined);
  // A fifth of the images run on every node, as those of DaemonSets do.
  const shared = length / 5;
  const containers = Array.from({ length }, (_, at) => {
    const image = at < shared ? at : shared + ((number * 41 + at) % (digests.length - shared));
    const digest = digests[image] as Digest;
    const pod = `team-${image % 20}/app-${image}-6d4cf56db6-${number}`;
    return { digest, image: `registry.example.com/library/app-${image}:1`, name: `${pod}/app` };
  });
  const listing = { containers, stored: containers.map(({ digest }) => digest) };
  let listings = 0;
  const list = () => env.clock.sleep(listings++ === 0 ? 0 : listingMs).then(() => listing);
  void new RunningReporter(env, { list, links: () => [link] }).run(signal);
});
process.send?.("linked");
