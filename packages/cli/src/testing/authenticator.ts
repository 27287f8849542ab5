// An authenticator app with one fixed key, for tests.

import { createHmac } from "node:crypto";

/** Twenty zero bytes, in base32. */
export const zeroKey: string = "A".repeat(32);

/** Returns the current code for `zeroKey` (RFC 6238). */
export function currentCode(): string {
  const step = Buffer.alloc(8);
  step.writeUInt32BE(Math.floor(Date.now() / 30_000), 4);
  const mac = createHmac("sha1", Buffer.alloc(20)).update(step).digest();
  return String((mac.readUInt32BE(mac.readUInt8(19) & 15) & 0x7fffffff) % 1e6).padStart(6, "0");
}
