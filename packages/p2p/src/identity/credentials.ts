// An agent's credentials, and their files:
//
//   node.key        ECDSA P-256, created before the first request and never replaced
//   authority.crt   the trusted CA; two during a rotation, with the issuer of node.crt first
//   signing.pub     verifies tickets and piece hashes; likewise
//   node.crt        written last, so if it exists, the others do too
//   next.json       the three files above while they are being replaced, in case of a crash

import { X509Certificate } from "node:crypto";
import { IoError } from "@sampan/env";
import type { MessageOf } from "../wire/messages.ts";
import { isIssuedBy, readCertificate } from "./certificate.ts";
import type { NodeIdentity } from "./identity.ts";
import { readFiles, removeFile, replaceFiles } from "./key-files.ts";
import { createNodeKey, type KeyPair, readKeyPair, writePrivateKey } from "./node-key.ts";
import { createVerifier } from "./signing.ts";

export type Credentials = Omit<MessageOf<"joined">, "type">;
export type AgentIdentity = NodeIdentity & Credentials;

export async function openKey(directory: string): Promise<KeyPair> {
  const saved = await readFiles(directory, ["node.key"]);
  if (saved !== null) return readKeyPair(saved["node.key"]);
  const key = await createNodeKey();
  await replaceFiles(directory, { "node.key": writePrivateKey(key.privateKey) });
  return key;
}

/** Returns null if the node never joined, or if its files are damaged or from two clusters. */
export async function readSavedIdentity(
  directory: string,
  key: KeyPair,
): Promise<AgentIdentity | null> {
  const certificate = await readFiles(directory, ["node.crt"]);
  if (certificate === null) return null;
  const others = await readFiles(directory, ["authority.crt", "signing.pub"]);
  if (others === null) return null;
  const next = await readFiles(directory, ["next.json"]);
  try {
    if (next !== null) return identityOf(key, JSON.parse(next["next.json"]));
    return identityOf(key, {
      certificate: certificate["node.crt"],
      authority: others["authority.crt"],
      signingKey: others["signing.pub"],
    });
  } catch {
    // Joining again replaces all three files.
    return null;
  }
}

export async function saveCredentials(directory: string, credentials: Credentials): Promise<void> {
  const { authority, certificate, signingKey } = credentials;
  await replaceFiles(directory, {
    "next.json": JSON.stringify({ authority, certificate, signingKey }),
  });
  await replaceFiles(directory, {
    "authority.crt": authority,
    "signing.pub": signingKey,
    "node.crt": certificate,
  });
  await removeFile(directory, "next.json");
}

/** Throws IoError `refused` unless a supernode's response is valid for this key. */
export function requireIdentity(key: KeyPair, credentials: Credentials): AgentIdentity {
  const identity = identityOf(key, credentials);
  if (identity !== null) return identity;
  throw new IoError("refused", "the supernode sent a certificate that is not valid for this node");
}

/** Returns null if the key, the certificate and the CA do not match. */
export function identityOf(key: KeyPair, credentials: Credentials): AgentIdentity | null {
  const { authority, certificate, signingKey } = credentials;
  const parsed = new X509Certificate(certificate);
  const node = readCertificate(parsed);
  const issued = isIssuedBy(parsed, new X509Certificate(authority));
  if (node === null || !issued || !parsed.checkPrivateKey(key.privateKey)) return null;
  const verifier = createVerifier(signingKey);
  return {
    ...node,
    authority,
    certificate,
    signingKey,
    verifier,
    key: writePrivateKey(key.privateKey),
  };
}
