// Finds the names `TAG-esgz` in a remote tag list that a Sampan resolves to its eStargz copies.

import { ok } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { Digest, Tag } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { baseTagOf } from "../../../content/index.ts";
import type { Filters } from "../policies/filters.core.ts";
import type { Answer } from "./lookups.ts";

const requestsAtOnce = 8;

/** Returns the digest of the original for each such name, if the filters select the name or its tag. */
export async function findLazyNames(
  source: RemoteRepository,
  references: readonly string[],
  { filters, signal }: { readonly filters: Filters; readonly signal: AbortSignal },
): Answer<ReadonlyMap<string, Digest>> {
  const listed = new Set(references);
  const names = (references as readonly Tag[]).filter((name) => {
    const base = baseTagOf(name);
    return base !== null && listed.has(base) && (filters.tag(base) || filters.tag(name));
  });
  const originals = new Map<string, Digest>();
  let isOtherProduct = false;
  let limited: RemoteFailure | null = null;
  await forEachConcurrently(names, requestsAtOnce, async (tag) => {
    if (isOtherProduct || limited !== null) return;
    const head = await source.headManifest({ type: "tag", tag }, signal);
    // After any other refusal the name stays in the list, and its transfer finds out what it is.
    if (!head.ok) limited = head.error.code === "too-many-requests" ? head.error : limited;
    else if (head.value.copyOf !== undefined) originals.set(tag, head.value.copyOf);
    else if (head.value.pushedMs === undefined) isOtherProduct = true;
  });
  return limited === null ? ok(originals) : { ok: false, error: limited };
}
