// Reports a small cluster that runs two of the demo's images, and one of another registry.

import { ok } from "node:assert/strict";
import { changesOf, computeDigest, type Digest, nodeImagesOf } from "@sampan/oci/model";
import type { DemoSite } from "./site.ts";

export const markupNode = "<b>edge</b>";
const nodeCount = 25;

/** Returns the digest of shop/storefront:2.3.0, which runs on every node. */
export async function reportRunning({ api, registry, host }: DemoSite): Promise<Digest> {
  async function own(tag: string) {
    const digest = await registry.resolve("shop/storefront", tag);
    ok(digest !== null);
    return { digest: digest as Digest, image: `${host}/shop/storefront:${tag}` };
  }
  const [old, current] = [await own("2.3.0"), await own("2.4.1")];
  const foreign = {
    digest: computeDigest(Buffer.from("redis")),
    image: "docker.io/library/redis:7",
  };
  const reports = Array.from({ length: nodeCount }, (_, at) => {
    const containers = [
      { ...old, name: `shop/storefront-${at}/app` },
      ...(at < 3 ? [{ ...current, name: `shop/canary-${at}/app` }] : []),
      ...(at === 1 ? [{ ...foreign, name: "shop/cache-0/redis" }] : []),
    ];
    const name = at === 0 ? markupNode : `worker-${at}`;
    return { node: `node-${at}`, name, ...changesOf(null, nodeImagesOf(containers)) };
  });
  await api.send("POST", "/running/reports", { reports });
  return old.digest;
}
