// Proves that a registry has a key of its store (whereabouts.core.ts). Both sides add random bytes, so
// neither the request nor the answer identifies an installation to a party that lacks the key.

import { createHmac } from "node:crypto";

export const challengePath = "/api/v2.0/system/store/challenge";

export function proofOf(key: string, nonce: string, salt: string): string {
  return createHmac("sha256", key).update(`${nonce} ${salt}`).digest("hex");
}

/** `answer` is whatever the address has sent. Returns the first of `keys` that it proves. */
export function provenKey(keys: readonly string[], nonce: string, answer: unknown): string | null {
  if (typeof answer !== "object" || answer === null) return null;
  if (!("salt" in answer && "proofs" in answer)) return null;
  const { salt, proofs } = answer;
  if (typeof salt !== "string" || !Array.isArray(proofs)) return null;
  return keys.find((key) => proofs.includes(proofOf(key, nonce, salt))) ?? null;
}
