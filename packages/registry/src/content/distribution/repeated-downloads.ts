// A file is sent without being hashed, and a client that gets wrong bytes can only try again. A blob that
// one client downloads twice is therefore verified in the background.
// hot path

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";

const repeatMs = 900_000;
const verifiedMs = 86_400_000;
const rememberedMax = 10_000;
/** Verifications read 10 MB/s on average, and may get two minutes ahead of that rate. */
const bytesPerMs = 10_000;
const aheadMsMax = 120_000;
/** Each blob costs this much more, which limits the rate for small ones. */
const blobMs = 1_000;
const queuedMax = 128;

export type NoteDownload = (client: string, digest: Digest, bytes: number) => void;

/** `verify` must not reject. It is called for one blob at a time. */
export function watchDownloads(
  clock: Clock,
  verify: (digest: Digest) => Promise<unknown>,
): NoteDownload {
  const downloads = new BoundedCache<string, true>({ clock, max: rememberedMax, ttlMs: repeatMs });
  const verified = new BoundedCache<Digest, true>({ clock, max: rememberedMax, ttlMs: verifiedMs });
  let paidUntilMs = 0;
  let queued = 0;
  let last = Promise.resolve();

  return (client, digest, bytes) => {
    if (verified.get(digest)) return;
    const download = `${client} ${digest}`;
    if (!downloads.has(download)) {
      downloads.set(download, true);
      return;
    }
    const nowMs = clock.monotonic();
    if (paidUntilMs > nowMs + aheadMsMax || queued === queuedMax) return;
    paidUntilMs = Math.max(paidUntilMs, nowMs) + blobMs + bytes / bytesPerMs;
    verified.set(digest, true);
    queued += 1;
    last = last.then(async () => {
      await verify(digest);
      queued -= 1;
    });
  };
}
