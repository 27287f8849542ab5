// Time-based UUIDs (RFC 9562, version 1), as SQL's UUID() returns them.

import type { Env } from "@sampan/env";

/** From the start of the Gregorian calendar to 1970, in a UUID's units of 100 ns. */
const unixEpochTicks = 122_192_928_000_000_000n;
const ticksPerMs = 10_000n;

/**
 * Returns a generator. Its node ID and clock sequence are random, so generators need no shared
 * state, and its time never repeats.
 */
export function createTimeUuids({ clock, random }: Pick<Env, "clock" | "random">): () => string {
  let suffix: string | null = null;
  let ticks = 0n;
  return () => {
    suffix ??= randomSuffix(Buffer.from(random.bytes(8)));
    const now = unixEpochTicks + BigInt(Math.floor(clock.now())) * ticksPerMs;
    ticks = now > ticks ? now : ticks + 1n;
    const time = ticks.toString(16).padStart(15, "0");
    return `${time.slice(7)}-${time.slice(3, 7)}-1${time.slice(0, 3)}-${suffix}`;
  };
}

/** Sets the variant, and the multicast bit, which marks a node ID that is not a MAC address. */
function randomSuffix(bytes: Buffer): string {
  bytes[0] = (bytes.readUInt8(0) & 0x3f) | 0x80;
  bytes[2] = bytes.readUInt8(2) | 0x01;
  return `${bytes.toString("hex", 0, 2)}-${bytes.toString("hex", 2)}`;
}
