// Carries and compares the ages of tags (content/tags/tag-ages.core.ts).

import { type Env, ok, trustedTime } from "@sampan/env";
import type { RemoteRepository } from "@sampan/oci/remote";
import { winsByAge } from "../../../content/tags/tag-ages.core.ts";
import type { CopyItem } from "./item.core.ts";
import { type Answer, lookUp } from "./lookups.ts";
import type { Choice, Choosing } from "./platform-choice.ts";
import { isLaterWrite, isStalemate, winsStalemate } from "./wrong-clocks.core.ts";

/** Returns a target that sends each tag with its age, which is read after the blobs have been sent. */
export function carryingAges(target: RemoteRepository, source: RemoteRepository): RemoteRepository {
  return {
    ...target,
    async putManifest(reference, content, signal, options) {
      const head = reference.type === "tag" ? await source.headManifest(reference, signal) : null;
      // If the tag has moved since, the write that is sent is even older.
      const ageMsMin = head?.ok ? head.value.ageMsMin : undefined;
      return await target.putManifest(reference, content, signal, { ...options, ageMsMin });
    },
  };
}

/** Returns true if the destination has kept its tag only because a clock is or was wrong. */
export async function hasLostToClock(
  { clock }: Env,
  { source, target, signal }: Choosing,
  copy: { readonly item: CopyItem; readonly choice: Choice; readonly policyCreatedMs: number },
): Answer<boolean> {
  const { item, choice, policyCreatedMs } = copy;
  // In this order, the time between the reads counts against our write.
  const theirs = await lookUp(target, item.reference, signal);
  if (!theirs.ok) return theirs;
  const current = await lookUp(source, item.reference, signal);
  if (!current.ok) return current;
  if (theirs.value === null || current.value?.digest !== choice.digest) return ok(false);
  const ours = {
    ...choice.content,
    ageMsMin: current.value.ageMsMin,
    ageMsMax: current.value.ageMsMax,
    tagOrigin: choice.isReplica ? "replicated" : (current.value.tagOrigin ?? "local"),
  } as const;
  if (winsByAge(ours, theirs.value)) return ok(true);
  const past = { ...trustedTime(clock).history(), policyCreatedMs };
  if (item.isForEvent && isLaterWrite(ours, theirs.value, clock.now(), past)) return ok(true);
  if (!isStalemate(ours, theirs.value, clock.now())) return ok(false);
  const again = await lookUp(target, item.reference, signal);
  return again.ok ? ok(again.value !== null && winsStalemate(ours, again.value)) : again;
}
