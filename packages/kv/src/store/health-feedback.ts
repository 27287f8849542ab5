// The GetHealthFeedback command, with which clients learn whether to avoid a slow store.

import type { Clock } from "@sampan/env";
import type { StoreId } from "../core/index.ts";
import type { Command } from "./commands.ts";

/** Scores range from 1 to 100. The store does not measure its slowness, so it reports the best. */
const slowScore = 1;

export function createHealthFeedback(clock: Clock, storeId: StoreId): Command<"getHealthFeedback"> {
  // Starting at the time in microseconds keeps the numbers rising across restarts.
  let feedbackSeqNo = BigInt(Math.floor(clock.now())) * 1000n;
  return () => {
    feedbackSeqNo += 1n;
    return { healthFeedback: { storeId: BigInt(storeId), feedbackSeqNo, slowScore } };
  };
}
