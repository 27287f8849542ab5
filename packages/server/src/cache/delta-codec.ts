// The delta codec of an agent or supernode. It is loaded when the first delta is made or applied.

import type { DeltaCodec } from "@sampan/delta";
import type { Env } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { DiskReserve, LoadCodec } from "@sampan/p2p/pieces";
import type { Closers } from "../closers.ts";

/** A thread needs up to 150 MB that the budget does not count, so each gets this much of it. */
const budgetBytesPerThread = 256 * 1024 * 1024;

/** Returns undefined if the process has too little memory. */
export function lazyDeltaCodec(
  env: Env,
  space: { readonly directory: string; readonly reserve: DiskReserve },
  closers: Closers,
): LoadCodec | undefined {
  const { bytes, isSmall } = memoryBudget(env);
  if (isSmall) return undefined;
  const threadsMax = bytes < 4 * budgetBytesPerThread ? 1 : undefined;
  let codec: Promise<DeltaCodec> | undefined;
  closers.add("delta threads", async () => (await codec)?.close());
  return () => {
    codec ??= import("@sampan/delta").then(({ createThreadedCodec }) =>
      createThreadedCodec(env, { ...space, threadsMax }),
    );
    return codec;
  };
}
