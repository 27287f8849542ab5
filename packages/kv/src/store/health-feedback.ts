// The GetHealthFeedback command, with which clients learn whether to avoid a slow store.

import type { Clock } from "@sampan/env";
import type { StoreId } from "../core/index.ts";
import type { Command } from "./commands.ts";

export function createHealthFeedback(
  clock: Clock,
  storeId: StoreId,
  slowScore: () => number,
): Command<"getHealthFeedback"> {
  // Starting at the time in microseconds keeps the numbers rising across restarts.
  let feedbackSeqNo = BigInt(Math.floor(clock.now())) * 1000n;
  return () => {
    feedbackSeqNo += 1n;
    return { healthFeedback: { storeId: BigInt(storeId), feedbackSeqNo, slowScore: slowScore() } };
  };
}
