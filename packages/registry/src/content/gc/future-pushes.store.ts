// An untagged manifest whose last push lies in the future would stay until then. Once that time is known
// to be old, the manifest counts as pushed now, and a later run collects it.

import { type Clock, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { Ages, ignoreUnreadable, isFuture, runTransaction } from "../../base/index.ts";
import { lastPushMs, putRepush } from "../manifests/repeated-pushes.ts";

interface UntaggedPage {
  readonly repository: RepositoryName;
  readonly manifests: readonly { readonly digest: Digest }[];
  /** Manifests pushed since then stay. */
  readonly sinceMs: number;
}

/** A commit that fails is left to the next run. */
export async function restampPushes(
  clock: Clock,
  store: Store,
  { repository, manifests, sinceMs }: UntaggedPage,
): Promise<void> {
  if (manifests.length === 0) return;
  const ages = new Ages(clock);
  await runTransaction<null, never>(store, async (transaction) => {
    await ages.load(transaction);
    const restamped = manifests.map(async ({ digest }) => {
      const pushedMs = await lastPushMs(transaction, { repository, digest }).catch(
        ignoreUnreadable,
      );
      if (pushedMs !== null && isFuture(clock, pushedMs) && ages.latestUseMs(pushedMs) < sinceMs)
        putRepush(transaction, { repository, digest }, clock.now());
    });
    await Promise.all(restamped);
    return ok(null);
  });
  await ages.save(store);
}
