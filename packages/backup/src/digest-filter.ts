// A Bloom filter of digests, in 16 MiB whatever their number. It mistakes about one digest in a
// million for a member when it has a million members, and one in 200 when it has ten million.

import type { Random } from "@sampan/env";

const bitsLog2 = 27;
const probes = 4;
const probeHexChars = 7;
const hexCharsMin = 64;

export interface DigestFilter {
  add(digest: string): void;
  /** It is always true for a digest that was added. */
  mayContain(digest: string): boolean;
}

export function createDigestFilter(random: Random): DigestFilter {
  const bytes = new Uint8Array(2 ** bitsLog2 / 8);
  // A digest is a hash already. Each filter reads another part of it, so mistakes do not repeat.
  const offset = random.int(hexCharsMin - probes * probeHexChars + 1);

  function bitsOf(digest: string): number[] {
    return Array.from({ length: probes }, (_, probe) => {
      const start = digest.indexOf(":") + 1 + offset + probe * probeHexChars;
      return Number.parseInt(digest.slice(start, start + probeHexChars), 16) % 2 ** bitsLog2;
    });
  }

  return {
    add(digest) {
      for (const bit of bitsOf(digest)) bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) | (1 << (bit & 7));
    },
    mayContain: (digest) =>
      bitsOf(digest).every((bit) => ((bytes[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0),
  };
}
