// CRC-64/XZ (ECMA-182, reflected), the checksum that clients use to compare raw data. It is
// computed in two 32-bit halves, because a bigint operation per byte would cost a hundred times
// more.

const polynomialHigh = 0xc96c5795;
const polynomialLow = 0xd7870f42;

const highs = new Int32Array(256);
const lows = new Int32Array(256);
for (let byte = 0; byte < 256; byte++) {
  let high = 0;
  let low = byte;
  for (let bit = 0; bit < 8; bit++) {
    const isOdd = (low & 1) !== 0;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (!isOdd) continue;
    high ^= polynomialHigh;
    low ^= polynomialLow;
  }
  highs[byte] = high;
  lows[byte] = low;
}

// hot path
/** Returns the checksum of the concatenated parts. */
export function crc64(parts: readonly Uint8Array[]): bigint {
  // Signed values stay in registers, where larger ones would become doubles.
  let high = -1;
  let low = -1;
  for (const part of parts) {
    for (let at = 0; at < part.length; at++) {
      const index = (low ^ (part[at] ?? 0)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ (lows[index] ?? 0);
      high = (high >>> 8) ^ (highs[index] ?? 0);
    }
  }
  return (BigInt(~high >>> 0) << 32n) | BigInt(~low >>> 0);
}
