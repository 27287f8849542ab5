// Each CA signs the fingerprint of its successor. With this chain, a node or a join token that pins
// an earlier CA can authenticate today's supernodes.

import { type KeyObject, sign, verify, X509Certificate } from "node:crypto";
import { fingerprintOf } from "../identity/certificate.ts";
import type { Endorsement } from "./key-messages.ts";

export function endorse(old: X509Certificate, key: KeyObject, next: X509Certificate): Endorsement {
  const signature = sign("sha256", contentOf(next), key).toString("base64");
  return { authority: old.toString(), signature };
}

/** Returns true if the chain, oldest first, leads from the CA with the pinned fingerprint to `last`. */
export function leadsTo(
  chain: readonly Endorsement[],
  pinned: Uint8Array,
  last: X509Certificate,
): boolean {
  let next = last;
  try {
    for (const { authority, signature } of [...chain].reverse()) {
      const old = new X509Certificate(authority);
      if (!verify("sha256", contentOf(next), old.publicKey, Buffer.from(signature, "base64")))
        break;
      if (fingerprintOf(old).equals(pinned)) return true;
      next = old;
    }
  } catch {
    // The chain has a malformed certificate.
  }
  return false;
}

function contentOf(next: X509Certificate): Buffer {
  return Buffer.concat([Buffer.from("sampan next authority 1\0"), fingerprintOf(next)]);
}
