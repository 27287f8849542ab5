// The commit counters in the store, in decimal; see commit-counters.ts.

import { IoError } from "@sampan/env";
import { table } from "../../base/index.ts";

/** Returns null unless the bytes begin with a counter. */
export function counterIn(value: Uint8Array | null): number | null {
  const match = /^(\d{1,15})(?: |$)/.exec(Buffer.from(value?.subarray(0, 16) ?? []).toString());
  return match && Number(match[1]);
}

/** A missing or damaged counter counts as 0, so its counter file reports a loss and writes it again. */
export const commitCounters = table<string, number>({
  prefix: ["epoch", 2],
  key: { encode: (process) => process, decode: (key) => key.rest() },
  value: {
    encode: (count) => Buffer.from(String(count)),
    decode(value) {
      const count = counterIn(value);
      if (count === null) throw new IoError("corrupt", "a commit counter is not a number");
      return count;
    },
  },
  name: "the commit counter of the process",
  ifDamaged: "absent",
  repair: "delete",
});
