// Gives disk space back when other programs fill the disk.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";
import type { PieceStore } from "./piece-store.ts";

const checkMs = 2_000;

/** Runs until the signal aborts. For `release`, see `PieceStore.shrink`. */
export async function runShrinking(
  { clock, log }: Env,
  store: Pick<PieceStore, "shrink">,
  release: (digest: Digest) => boolean,
  signal: AbortSignal,
): Promise<void> {
  let lastFailure = "";
  while (!signal.aborted) {
    await store.shrink(release).catch((error: unknown) => {
      const reason = errorMessage(error);
      if (reason !== lastFailure) log.warn("cannot shrink the cache", { reason });
      lastFailure = reason;
    });
    await sleepUnlessAborted(clock, checkMs, signal);
  }
}
