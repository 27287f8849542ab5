// Describes the client of a request for the audit log: its address and its credential.

import { type EventSource, plainAddress } from "../../base/index.ts";
import type { CredentialRef, Identity } from "./identity.ts";

export interface Client {
  readonly identity: Identity;
  /** The address is a forwarded one only if a trusted proxy sent it (base/http/forwarding.ts). */
  readonly request: { readonly clientAddress: string | null };
}

export function sourceOf({ identity, request: { clientAddress } }: Client): EventSource {
  const ref = identity.type === "anonymous" ? undefined : identity.credentialRef;
  return {
    ...(clientAddress !== null && { address: plainAddress(clientAddress) }),
    ...(ref && { credential: credentialId(ref) }),
  };
}

/** A bearer token has the ID of the credential for which it was issued. */
function credentialId(ref: CredentialRef): string {
  if (ref.type === "access-token") return `access-token:${ref.tokenId}`;
  if (ref.type === "robot") return `${"expiresMs" in ref ? "workload" : "robot"}:${ref.robotId}`;
  return "userId" in ref ? `${ref.type}:${ref.userId}` : ref.type;
}
