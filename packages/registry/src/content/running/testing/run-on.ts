// Fills the inventory, for tests.

import { ok } from "node:assert/strict";
import type { Store } from "@sampan/kv/txn";
import { changesOf, type Digest, nodeImagesOf } from "@sampan/oci/model";
import { applyReports } from "../reports.store.ts";

/** Replaces what the nodes run. Each digest in a list is one container. */
export async function runOn(
  store: Store,
  nodes: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const reports = Object.entries(nodes).map(([node, digests]) => {
    const containers = digests.map((digest, at) => ({
      digest: digest as Digest,
      image: "registry.example.com/app:1",
      name: `pod-${at}`,
    }));
    return { node, name: node, ...changesOf(null, nodeImagesOf(containers)) };
  });
  ok((await applyReports(store, "test", reports, 1_000)).ok);
}
