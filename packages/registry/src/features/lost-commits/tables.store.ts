// The marks in the store, in decimal; see marks.ts.

import { IoError } from "@sampan/env";
import { table } from "../../meta/table.ts";

/** Returns null unless the bytes begin with a mark. */
export function markIn(value: Uint8Array | null): number | null {
  const match = /^(\d{1,15})(?: |$)/.exec(Buffer.from(value?.subarray(0, 16) ?? []).toString());
  return match && Number(match[1]);
}

/** A missing or damaged mark counts as 0, so its witness reports a loss and writes it again. */
export const storedMarks = table<string, number>({
  prefix: ["epoch", 2],
  key: { encode: (process) => process, decode: (key) => key.rest() },
  value: {
    encode: (count) => Buffer.from(String(count)),
    decode(value) {
      const count = markIn(value);
      if (count === null) throw new IoError("corrupt", "a mark is not a number");
      return count;
    },
  },
  name: "the mark of the process",
  ifDamaged: "absent",
  repair: "delete",
});
