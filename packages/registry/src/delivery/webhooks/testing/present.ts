// The time of a turn in tests.

import { trustedTime } from "@sampan/env";
import type { Present } from "../delivery.core.ts";

/** A clock that has reached this time without a leap. */
export function presentAt(nowMs: number): Present {
  return { nowMs, time: trustedTime({ now: () => nowMs, monotonic: () => 0 }) };
}
