// Describes an artifact's signatures for `sampan artifact list` and `show`.

import type { ApiArtifactSignature } from "@sampan/registry/schema";

type Signatures = readonly ApiArtifactSignature[] | undefined;

/** Returns the trusted signers, or if there are none, why the signatures do not count. */
export function shortSignatureText(signatures: Signatures = []): string {
  const valid = signatures.filter((signature) => signature.valid);
  const words =
    valid.length > 0
      ? valid.map(({ signer }) => `valid:${signer}`)
      : signatures.map(({ reason }) => reason ?? "invalid");
  return [...new Set(words)].join(",");
}

/** Returns the signers of the valid signatures, or null if the server verified no signature. */
export function signersText(signatures: Signatures = []): string | null {
  if (signatures.every(({ reason }) => reason === "unverified")) return null;
  const names = signatures.filter(({ valid }) => valid).map(({ signer }) => signer);
  return names.length === 0 ? "no trusted signer" : [...new Set(names)].join(" ");
}

/** Returns one field for each signature. */
export function signatureFacts(signatures: Signatures = []): Record<string, string> {
  return Object.fromEntries(
    signatures.map((signature, index) => [
      signatures.length === 1 ? "signature" : `signature ${index + 1}`,
      `${signature.format}, ${verdictText(signature)}`,
    ]),
  );
}

function verdictText({ valid, signer, identity, reason, message }: ApiArtifactSignature): string {
  if (valid) return `valid, signed by ${signer} (${identity})`;
  if (reason === "unverified") return "not verified: the project has no trusted signers";
  return `not valid: ${message ?? reason}`;
}
