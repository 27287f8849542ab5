// Selects the signatures of an image's verdict, and explains the verdict to the pull gate.

import { isDueAt } from "@sampan/env/deadlines";
import type { SignatureFormat } from "@sampan/trust/model";
import type { CheckedSignature, ImageVerdict } from "../../content/index.ts";

/** Returns true if the signature satisfies the gate, provided that it is still attached. */
export function isAccepted({ verdict }: CheckedSignature, nowMs: number): boolean {
  if (!verdict.valid) return verdict.reason === "unverified";
  return nowMs < (verdict.validUntilMs ?? Number.POSITIVE_INFINITY);
}

/** The results that are most useful to the user come first. */
const order = ["valid", "unverified", "expired", "wrong-digest", "unknown-signer", "invalid"];

function rankOf({ verdict }: CheckedSignature): number {
  const rank = order.indexOf(verdict.valid ? "valid" : verdict.reason);
  return rank === -1 ? order.length : rank;
}

/** A verdict holds this many signatures with the same signer or reason, and of the same format. */
const alikeMax = 3;
const perFormatMax = 24;

/** Sorts the signatures by rank and drops repetitions, so that junk cannot enlarge the record. */
export function selectSignatures(signatures: readonly CheckedSignature[]): CheckedSignature[] {
  const counts = new Map<string, number>();
  const fits = (key: string, max: number): boolean => {
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    return count <= max;
  };
  return [...signatures]
    .sort((a, b) => rankOf(a) - rankOf(b))
    .filter(({ format, verdict }) => {
      const result = verdict.valid ? [verdict.signer, verdict.identity] : [verdict.reason];
      return fits(JSON.stringify([format, ...result]), alikeMax) && fits(format, perFormatMax);
    });
}

const reasonNames = {
  "unknown-signer": "unknown signer",
  expired: "expired",
  "wrong-digest": "wrong digest",
  invalid: "invalid signature",
  attestation: "unsigned",
  unverified: "unverified",
} as const;

/** Explains why the verdicts of an image and of its indexes have no accepted signature. */
export function explainDenial(format: SignatureFormat, verdicts: readonly ImageVerdict[]): string {
  const [closest] = selectSignatures(
    verdicts
      .flatMap(({ signatures }) => signatures)
      .filter((signature) => signature.format === format && !signature.verdict.valid),
  );
  const limit = verdicts.every(({ isComplete }) => isComplete)
    ? ""
    : " (the image has too many signatures to check them all)";
  if (closest === undefined || closest.verdict.valid) {
    return `unsigned: the image has no ${format} signature${limit}`;
  }
  const { reason, message } = closest.verdict;
  return `${reasonNames[reason]}: the image has no valid ${format} signature: ${message}${limit}`;
}

/** A rejection is checked again after this time, since a certificate may have become valid. */
export const rejectionMs = 10 * 60_000;

/** A rejection that lasts longer than usual came from a clock that was ahead, and is probably wrong. */
export function isFresh(
  { signatures, untilMs }: Pick<ImageVerdict, "signatures" | "untilMs">,
  nowMs: number,
): boolean {
  if (untilMs === null || !Number.isFinite(untilMs)) return true;
  const areValid = signatures.length > 0 && signatures.every(({ verdict }) => verdict.valid);
  return areValid ? nowMs < untilMs : !isDueAt(untilMs, rejectionMs, nowMs);
}
