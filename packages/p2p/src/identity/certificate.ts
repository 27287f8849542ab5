// Reads a node's role and ID from its certificate subject. The CA builds the subject from fixed
// strings and the key's hash (certificate-writer.ts), so a node cannot choose its content.

import { createHash, type KeyObject, X509Certificate } from "node:crypto";
import type { NodeRole } from "../wire/link.ts";
import type { NodeId } from "../wire/messages.ts";

export interface CertifiedNode {
  readonly node: NodeId;
  readonly role: NodeRole;
  /** Milliseconds since the epoch. */
  readonly startsMs: number;
  readonly expiresMs: number;
}

const nodeIdBytes = 16;
const roles: readonly NodeRole[] = ["agent", "supernode"];

/** Derives the node ID from a public key in SPKI DER form. */
export function nodeIdOf(publicKey: Uint8Array): NodeId {
  const hash = createHash("sha256").update(publicKey).digest();
  return hash.toString("hex", 0, nodeIdBytes) as NodeId;
}

export function publicKeyBytes(key: KeyObject): Buffer {
  return key.export({ type: "spki", format: "der" });
}

export const organisation = "Sampan";

/**
 * Returns null if the subject is not a Sampan node's. The caller must check the issuer (through TLS
 * or `isIssuedBy`) and the expiry.
 */
export function readCertificate(certificate: X509Certificate): CertifiedNode | null {
  const node = nodeIdOf(publicKeyBytes(certificate.publicKey));
  // Comparing the whole subject avoids parsing it.
  const role = roles.find((each) => certificate.subject === subjectText(each, node));
  if (role === undefined) return null;
  const { validFrom, validTo } = certificate;
  return { node, role, startsMs: Date.parse(validFrom), expiresMs: Date.parse(validTo) };
}

/** Splits a text of several certificates or keys. */
export function pemBlocks(text: string): string[] {
  return text.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g) ?? [];
}

/** Returns null unless a CA in `authority` issued this certificate to a node. Dates are not checked. */
export function readIssued(pem: string, authority: string): CertifiedNode | null {
  try {
    const certificate = new X509Certificate(pem);
    const isIssued = pemBlocks(authority).some((each) =>
      isIssuedBy(certificate, new X509Certificate(each)),
    );
    return isIssued ? readCertificate(certificate) : null;
  } catch {
    return null;
  }
}

/** Returns true if the CA signed the certificate. */
export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

/** Returns the CA's fingerprint: 16 bytes of SHA-256, like a NodeId. */
export function fingerprintOf(authority: X509Certificate): Buffer {
  return createHash("sha256").update(authority.raw).digest().subarray(0, nodeIdBytes);
}

/** Formats a subject as Node prints it. */
function subjectText(role: NodeRole, node: NodeId): string {
  return `O=${organisation}\nOU=${role}\nCN=${node}`;
}
