// Lets a test say what runs on a node.

import { ok } from "node:assert/strict";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { changesOf, type Digest, nodeImagesOf } from "@sampan/oci/model";
import { applyReports } from "../reports.store.ts";

/** Replaces the images of the node. */
export async function runOn(
  { env, store }: { readonly env: Env; readonly store: Store },
  node: string,
  images: readonly { readonly digest: Digest }[],
): Promise<void> {
  const now = nodeImagesOf(images.map(({ digest }) => ({ digest, image: "app", name: "web" })));
  const report = { node, name: node, ...changesOf(null, now) };
  ok((await applyReports(store, "agents", [report], env.clock.now())).ok);
}
