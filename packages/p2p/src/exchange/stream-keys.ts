// Derives the secrets of a data stream from the mutual TLS session of its control link. Only the two
// authenticated nodes can do that, so a stream needs no certificates of its own.

import { streamKeyBytes } from "../transfer/stream-addon.ts";
import type { Link } from "../wire/link.ts";
import type { NodeId } from "../wire/messages.ts";
import { type StreamNumber, tokenBytes } from "../wire/stream-messages.ts";

export interface StreamKeys {
  /** It is sent unencrypted, in the greeting. */
  readonly token: Uint8Array;
  readonly key: Uint8Array;
}

/** Returns null if the link has closed, or cannot have streams. */
export function streamKeys(link: Link, receiver: NodeId, stream: StreamNumber): StreamKeys | null {
  if (!link.supports("data-streams")) return null;
  const secret = link.deriveSecret?.(
    `data stream ${receiver} ${stream}`,
    tokenBytes + streamKeyBytes,
  );
  return secret
    ? { token: secret.subarray(0, tokenBytes), key: secret.subarray(tokenBytes) }
    : null;
}
