// Puts the stores behind the check for lost commits.

import type { Env } from "@sampan/env";
import { skipLostNumbers } from "../numbers/skipping.ts";
import { beginComparison } from "../replay/progress.store.ts";
import type { Stores } from "./evidence.ts";
import { gateStore } from "./gated-store.ts";
import { keepingBlobs } from "./kept-blobs.ts";
import { EpochWatch } from "./watch.ts";

/** Returns the stores that the rest of the registry must use, and the watch that every process runs. */
export function watchStores(env: Env, stores: Stores) {
  const watch = new EpochWatch(env, stores);
  const store = { ...gateStore(stores.store, watch), epochs: watch };
  return { store, blobs: keepingBlobs(env, { store, blobs: stores.blobs }, watch), watch };
}

/** Runs the check of a registry's start, for a command that writes to an installed store. */
export async function enterEpoch(env: Env, stores: Stores): Promise<void> {
  const { store, watch } = watchStores(env, stores);
  skipLostNumbers(env, { store, blobs: stores.blobs });
  watch.onBegin(beginComparison);
  await watch.wait("write");
}
