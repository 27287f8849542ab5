// Checks a tag again after its copy has waited. Another run or a user may have written it in the meantime.

import { err, ok, type Result } from "@sampan/env";
import { verifyDigest } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { type CopyItem, nameOf, referenceOf } from "./item.core.ts";
import { lookUp } from "./lookups.ts";
import type { Choice } from "./platform-choice.ts";

interface WaitingCopy {
  readonly item: CopyItem;
  readonly choice: Choice | null | undefined;
  /** The manifest that is about to be pushed. */
  readonly bytes: Uint8Array;
  /** True if the copy must not replace a tag at the target. */
  readonly mustBeFree: boolean;
}

/** Fails with status 409 if the source's tag has moved, or if the target's is no longer free. */
export async function checkUnchanged(
  { source, target }: Readonly<Record<"source" | "target", RemoteRepository>>,
  { item, choice, bytes, mustBeFree }: WaitingCopy,
  signal: AbortSignal,
): Promise<Result<void, RemoteFailure>> {
  const current = await lookUp(source, item.reference, signal);
  if (!current.ok) return current;
  const hasMoved =
    current.value === null ||
    (current.value.digest !== choice?.digest && !verifyDigest(current.value.digest, bytes));
  const isTaken = async () => (await target.headManifest(referenceOf(item.reference), signal)).ok;
  if (!hasMoved && !(mustBeFree && (await isTaken()))) return ok(undefined);
  const message = `${nameOf(item)} changed while it was being copied`;
  return err({ code: "refused", status: 409, errors: [], message, retryAfterMs: null });
}
