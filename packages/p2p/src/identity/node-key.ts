// A node's ECDSA P-256 key, and the signature that proves its ownership in a join request.

import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { promisify } from "node:util";
import type { MessageOf } from "../wire/messages.ts";
import { publicKeyBytes } from "./certificate.ts";

const joinPrefix = "sampan join request 1\0";

export interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export async function createNodeKey(): Promise<KeyPair> {
  return await promisify(generateKeyPair)("ec", { namedCurve: "P-256" });
}

/** Encodes the key as PKCS #8 PEM. */
export function writePrivateKey(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

/** Throws if `pem` is not a private key. */
export function readKeyPair(pem: string): KeyPair {
  const privateKey = createPrivateKey(pem);
  return { privateKey, publicKey: createPublicKey(privateKey) };
}

export function writeJoin(token: string, key: KeyPair): MessageOf<"join"> {
  const proof = sign("sha256", Buffer.from(joinPrefix + token), key.privateKey);
  return { type: "join", token, publicKey: publicKeyBytes(key.publicKey), proof };
}

/** The node's last certificate takes the place of the token. */
export function writeRejoin(certificate: string, key: KeyPair): MessageOf<"rejoin"> {
  return { type: "rejoin", certificate, proof: writeJoin(certificate, key).proof };
}

export function provesKey(
  { token, proof }: Pick<MessageOf<"join">, "token" | "proof">,
  publicKey: KeyObject,
): boolean {
  return verify("sha256", Buffer.from(joinPrefix + token), publicKey, proof);
}

/** Parses an SPKI DER public key. Returns null unless it is a P-256 key. */
export function readNodeKey(publicKey: Uint8Array): KeyObject | null {
  try {
    const key = createPublicKey({ key: Buffer.from(publicKey), format: "der", type: "spki" });
    return key.asymmetricKeyDetails?.namedCurve === "prime256v1" ? key : null;
  } catch {
    return null;
  }
}
