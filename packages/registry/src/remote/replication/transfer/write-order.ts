// Carries and compares the ages of tags (content/tags/tag-ages.core.ts).

import { type Env, ok, trustedTime } from "@sampan/env";
import { computeDigest, type Digest, type Tag } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";
import { winsByAge } from "../../../content/index.ts";
import type { CopyItem } from "./item.core.ts";
import { type Answer, lookUp } from "./lookups.ts";
import type { Choice, Choosing } from "./platform-choice.ts";
import { isLaterWrite, isStalemate, winsStalemate } from "./wrong-clocks.core.ts";

/** The write of a tag that a transfer has read from the source. */
export interface ReadWrite {
  readonly tag: string;
  readonly digest: Digest;
  readonly ageMsMin: number | undefined;
  /** On the monotonic clock. */
  readonly readMs: number;
}

/** Returns a target that sends each tag with its age, which is read after the blobs have been sent. */
export function carryingAges(
  { clock }: Env,
  { source, target }: Pick<Choosing, "source" | "target">,
  sent: () => ReadWrite | undefined,
): RemoteRepository {
  async function ageOf(tag: Tag, bytes: Uint8Array, signal?: AbortSignal) {
    const head = await source.headManifest({ type: "tag", tag }, signal);
    const read = sent()?.tag === tag ? sent() : undefined;
    const digest = read?.digest ?? computeDigest(bytes);
    if (head.ok && head.value.digest === digest) return head.value.ageMsMin;
    // The tag has moved to a write that may be younger or older, so its age says nothing about this one.
    if (read?.ageMsMin === undefined) return undefined;
    return read.ageMsMin + Math.floor(clock.monotonic() - read.readMs);
  }
  return {
    ...target,
    async putManifest(reference, content, signal, options) {
      const isTag = reference.type === "tag";
      const ageMsMin = isTag ? await ageOf(reference.tag, content.bytes, signal) : undefined;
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
