// The stored signature verdict of an image. Property names are stored names.

import type { Digest } from "@sampan/oci/model";
import type { SignatureFormat, Verdict } from "@sampan/trust/model";

export interface CheckedSignature extends Attachment {
  readonly format: SignatureFormat;
  /** A hash of the layer's descriptor. It identifies a signature when the `.sig` tag moves. */
  readonly layer: string;
  readonly verdict: Verdict | typeof unverified;
}

export interface ImageVerdict {
  /** The revision of the signers that the signatures were verified against. */
  readonly revision: string;
  /** A hash of the attachments that the image had. */
  readonly attachments: string;
  /** At this time the signatures must be verified again. Null if the verdict never expires. */
  readonly untilMs: number | null;
  /** False if a limit on time or count left some attachments unchecked. */
  readonly isComplete: boolean;
  /** The result of `selectSignatures`. */
  readonly signatures: readonly CheckedSignature[];
}

/** A manifest that is attached to an image and may be a signature. */
export interface Attachment {
  readonly digest: Digest;
  /** True if cosign's `.sig` tag attaches it, and false if it is a referrer. */
  readonly isTagged: boolean;
}

/** The result for every signature while the project accepts any signature. */
export const unverified = {
  valid: false,
  reason: "unverified",
  message: "the project has no trusted signers, so the signature was not verified",
} as const;
