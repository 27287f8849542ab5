// Finds the eStargz copies that a full disk may take. A container reads its layers for as long as it runs,
// without further pulls, so only the copy of an image that was never pulled, and that no node reports,
// is unused.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { readAge, withSnapshot } from "../../base/index.ts";
import { deletionBytes } from "../artifacts/deletion/deletion-size.store.ts";
import type { Reclaimable } from "../damage/reclaimable.ts";
import { garbageCollection } from "../gc/collect.job.ts";
import { findCopy, listOriginals } from "../manifests/lazy-copies.ts";
import { type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";
import { readLastPulls } from "../pulls/pull-times.store.ts";
import { findProtection } from "../running/protection.store.ts";
import { deleteCopy, removeCopy } from "./removal.ts";

/** An image that was pushed within this time is probably about to be deployed. */
const newMs = 24 * 3_600_000;

export async function* listUnusedCopies(
  env: Env,
  { store, flushPulls }: { readonly store: Store; flushPulls(sinceMs: number): Promise<void> },
  signal: AbortSignal,
): AsyncGenerator<Reclaimable> {
  const startMs = env.clock.monotonic();

  async function findUnusedCopy(reader: Reader, original: ManifestOf): Promise<ManifestOf | null> {
    const { repository } = original;
    const record = await manifestLinks.get(reader, { repository, digest: original.digest });
    if (record === null || (await readAge(env.clock, store, [record.pushedMs])) < newMs)
      return null;
    const [pulledMs] = await readLastPulls(reader, repository, [{ ...record, ...original }]);
    const digest = pulledMs === 0 ? await findCopy(reader, original) : null;
    if (digest === null || (await findProtection(reader, original, { spared: "image" })))
      return null;
    return { repository, digest };
  }

  async function remove(original: ManifestOf): Promise<boolean> {
    await flushPulls(startMs);
    const copy = await withSnapshot(store, (reader) => findUnusedCopy(reader, original));
    const by = { actor: garbageCollection, nowMs: env.clock.now() };
    // A copy that has to stay also keeps the record of its conversion.
    if (copy === null || !(await deleteCopy(store, { ...copy, ...by, spared: "image" })).ok)
      return false;
    await removeCopy(store, { ...original, ...by });
    return true;
  }

  for await (const original of listOriginals(store)) {
    if (signal.aborted) return;
    const bytes = await withSnapshot(store, async (reader) => {
      const copy = await findUnusedCopy(reader, original);
      return copy && deletionBytes(reader, copy);
    });
    if (bytes !== null) yield { bytes, remove: () => remove(original) };
  }
}
