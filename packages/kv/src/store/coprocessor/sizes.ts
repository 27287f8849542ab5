// The three sizes of coprocessor request. The more a request may use, the fewer run at once, which bounds
// the memory of all of them together.

import { type Limits, noLimits } from "@sampan/coprocessor";

export interface Size {
  readonly limits: Limits;
  /** The time for evaluation, or null if only the request's deadline applies. */
  readonly msMax: number | null;
}

export const runningMax = { small: 32, large: 8, huge: 1 } as const;
/** Further requests of a size get ServerIsBusy, and clients back off. */
export const waitingMax = 1024;

export type Sizes = Readonly<Record<keyof typeof runningMax, Size>>;

const KiB = 1024;
const MiB = 1024 * KiB;

/** What a small request may read, and its own size, which bounds the number of its expressions. */
export const smallInput = { entriesMax: 2048, bytesMax: MiB, requestBytesMax: 64 * KiB } as const;

/**
 * Time is checked only between rows, and a function such as LIKE can take the product of its arguments'
 * lengths. So the values of one row are very limited on the main thread.
 */
const small: Limits = {
  ...noLimits,
  outputRowBytesMax: MiB,
  responseBytesMax: 2 * MiB,
  rowWorkMax: 4 * KiB,
  workMax: 128 * KiB,
};

const large: Limits = {
  ...noLimits,
  valueBytesMax: 8 * MiB,
  heldBytesMax: 32 * MiB,
  outputRowBytesMax: 16 * MiB,
  responseBytesMax: 32 * MiB,
  externalBytesMax: 256 * MiB,
};

/** A value may be as long as TiDB's default `max_allowed_packet`. */
const huge: Limits = {
  ...noLimits,
  valueBytesMax: 64 * MiB,
  heldBytesMax: 128 * MiB,
  outputRowBytesMax: 128 * MiB,
  externalBytesMax: 768 * MiB,
};

export function sizesOf(responseBytesMax: number): Sizes {
  const within = (limits: Limits): Limits => ({
    ...limits,
    responseBytesMax: Math.min(limits.responseBytesMax, responseBytesMax),
  });
  return {
    small: { limits: within(small), msMax: 10 },
    large: { limits: within(large), msMax: null },
    huge: { limits: within(huge), msMax: null },
  };
}
