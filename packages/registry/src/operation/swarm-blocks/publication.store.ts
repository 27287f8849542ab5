// Records the lists of blocks that the swarm gets, so that all registries of a store send the same versions.

import { type Env, IoError, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { blockListLimits, type ListVersion } from "@sampan/oci/model";
import {
  type HoldReason,
  json,
  readHold,
  reasonToWait,
  runTransaction,
  single,
  table,
} from "../../base/index.ts";
import { type Block, blockedPrefixes, readBlocks } from "../../content/index.ts";
import { type DatedEntry, type Publication, type Revised, revise } from "./publication.core.ts";

/** Without it, the registry begins a new list, and the nodes keep the old one too. */
export const publications = table({
  prefix: ["blocks", 20],
  key: single,
  value: json<{ readonly lists: readonly Publication[] }>(),
  name: "the versions of the blocks that the swarm has",
  ifDamaged: "absent",
  repair: "delete",
});

/** Returns null unless the store may be a copy, or may have lost a block. */
export async function readBlockHold(reader: Reader): Promise<HoldReason | null> {
  return reasonToWait(await readHold(reader), ["acts-as-original", "sends-by-rule"]);
}

/** A known copy sends nothing. */
export function isKnownCopy(hold: HoldReason | null): boolean {
  return hold?.kind === "found" || hold?.kind === "disconnected";
}

/** Leaves out the blocks whose scope a node cannot apply. */
export function entriesOf(blocks: readonly Block[]): DatedEntry[] {
  return blocks.flatMap((block) => {
    const { blobs, createdMs, digest, manifests } = block;
    const prefixes = blockedPrefixes(block)?.slice(0, blockListLimits.prefixesMax);
    if (prefixes?.length === 0) return [];
    return [{ entry: { digest, prefixes: prefixes ?? [], manifests, blobs }, createdMs }];
  });
}

/** Returns the lists as they should be now. It writes only if they have changed. */
export async function publish(
  { clock, random }: Env,
  store: Store,
  seen: readonly ListVersion[],
): Promise<Revised[]> {
  const freshSecret = random.uuid();
  const result = await runTransaction<Revised[], never>(store, async (transaction) => {
    const [stored, hold, { blocks }] = await Promise.all([
      publications.get(transaction, null),
      readBlockHold(transaction),
      readBlocks(transaction),
    ]);
    const holdMs = hold && (hold.sinceMs ?? 0);
    const situation = { entries: entriesOf(blocks), holdMs, seen, nowMs: clock.now(), freshSecret };
    // A known copy forgets the original's secrets, because it may be connected beside the original.
    const revised = isKnownCopy(hold) ? [] : revise(stored?.lists ?? [], situation);
    const lists = revised.map(({ publication }) => publication);
    if (JSON.stringify(lists) !== JSON.stringify(stored?.lists ?? []))
      publications.put(transaction, null, { lists });
    return ok(revised);
  });
  if (result.ok) return result.value;
  throw new IoError(result.error.code, "cannot record the version of the blocks");
}
