// Runs the check of a registry's start, for a command that writes to an installed store.

import type { Env } from "@sampan/env";
import { beginComparison } from "../comparison/progress.store.ts";
import { skipLostNumbers } from "../numbers/skipping.ts";
import type { Stores } from "./evidence.ts";
import { gateStore } from "./gated-store.ts";
import { EpochWatch } from "./watch.ts";

export async function enterEpoch(env: Env, stores: Stores): Promise<void> {
  const watch = new EpochWatch(env, stores);
  const store = { ...gateStore(stores.store, watch), epochs: watch };
  skipLostNumbers(env, { store, blobs: stores.blobs });
  watch.onBegin(beginComparison);
  await watch.wait("write");
}
