// Reads the dates of the TLS certificate that a node presents.

import { connect } from "node:tls";
import type { Clock } from "@sampan/env";
import { parseAddress } from "@sampan/env/parse";
import type { TlsIdentity } from "./client.ts";

/** The times are Unix milliseconds. */
export interface Validity {
  readonly fromMs: number;
  readonly toMs: number;
}

const handshakeMsMax = 2_000;

/** Returns null if `tls` is null or the node does not complete a handshake. */
export async function readPeerCertificate(
  clock: Clock,
  address: string,
  tls: TlsIdentity | null,
): Promise<Validity | null> {
  const target = parseAddress(address);
  if (tls === null || !target.ok) return null;
  const own = tls.own && { cert: Buffer.from(tls.own.certificate), key: Buffer.from(tls.own.key) };
  // Verification would hide an expired certificate. The connection carries no data.
  const socket = connect({ ...target.value, ...own, rejectUnauthorized: false });
  const timer = clock.timer(handshakeMsMax, () => socket.destroy());
  try {
    return await new Promise<Validity | null>((resolve) => {
      socket.on("error", () => resolve(null)).on("close", () => resolve(null));
      socket.on("secureConnect", () => {
        const { valid_from: from, valid_to: to } = socket.getPeerCertificate();
        resolve({ fromMs: Date.parse(from), toMs: Date.parse(to) });
      });
    });
  } finally {
    timer.cancel();
    socket.destroy();
  }
}
