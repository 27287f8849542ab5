// How a proxy cache names itself to an upstream. It passes on the silence of its own caches, which its
// requests would otherwise hide from the upstream's retention rules.

import { createHash } from "node:crypto";
import type { Clock } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { formatCacheIdentity, summarizeSilences } from "@sampan/oci/model";
import { type Project, withSnapshot } from "../../base/index.ts";
import { isSilent, listKnownCaches } from "../../content/index.ts";

export interface IdentityOptions {
  readonly instance?: string;
  readonly externalUrl?: URL | string | null | undefined;
}

const refreshMs = 60_000;

/** The function returns the value of `cacheHeader`. */
export function createIdentify(
  clock: Clock,
  store: Store,
  { instance, externalUrl }: IdentityOptions,
): (project: Project) => Promise<string> {
  let lostMs: number[] = [];
  let readMs = Number.NEGATIVE_INFINITY;
  return async ({ name, createdMs }) => {
    if (clock.monotonic() - readMs > refreshMs) {
      const caches = await withSnapshot(store, (reader) => listKnownCaches(reader, null));
      const silent = caches.filter((cache) => isSilent(cache, clock.now()));
      lostMs = summarizeSilences(silent.map(({ lastSeenMs }) => lastSeenMs));
      readMs = clock.monotonic();
    }
    // Registries with a store of their own all have the same `instance`.
    const hash = createHash("sha256").update([instance, externalUrl, name, createdMs].join(" "));
    return formatCacheIdentity({ id: hash.digest("hex").slice(0, 32), lostMs }, clock.now());
  };
}
