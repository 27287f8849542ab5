// Lets a test say what runs on a node.

import { ok } from "node:assert/strict";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { changesOf, type Digest, nodeImagesOf } from "@sampan/oci/model";
import { applyReports } from "../reports.store.ts";
import { stoppedImages } from "../tables.store.ts";

interface Site {
  readonly env: Env;
  readonly store: Store;
}

/** Replaces the images of the node. Each one in the list is a container. */
export async function runOn(
  site: Site,
  node: string,
  images: readonly { readonly digest: string; readonly image?: string }[],
): Promise<void> {
  const now = nodeImagesOf(
    images.map(({ digest, image = "registry.example.com/app:1" }, at) => ({
      digest: digest as Digest,
      image,
      name: `pod-${at}`,
    })),
  );
  const report = { node, name: node, ...changesOf(null, now) };
  ok((await applyReports(site, "agents", [report])).ok);
}

/** Ends the protection of stopped images, as if its time had passed. */
export async function outwaitStopped({ store }: Site): Promise<void> {
  await store.transact(async (transaction) => {
    const digests = await stoppedImages.scanIds(transaction, stoppedImages.range(), { limit: 100 });
    for (const digest of digests) stoppedImages.delete(transaction, digest);
  });
}
