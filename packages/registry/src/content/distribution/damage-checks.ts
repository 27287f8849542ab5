// Verifies content for requests, once for all clients that ask together.

import type { Env } from "@sampan/env";
import { SingleFlight, waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, verifyDigest } from "@sampan/oci/model";
import { type Depth, reportSuspect, type VerificationDeps } from "../damage/verification.ts";
import type { FoundManifest } from "../manifests/manifests.ts";
import { type NoteDownload, watchDownloads } from "./repeated-downloads.ts";

/** Marked bytes that keep their size and modification time are read at most this often. */
const rereadMs = 600_000;
const rememberedMax = 10_000;
/** A longer verification goes on without the request. */
const waitMsMax = 5_000;
const manifestsBytesMax = 2 * 1024 * 1024;

/** The methods never reject. */
export interface DamageChecks {
  report(digest: Digest, depth: Depth): Promise<void>;
  /** Clears the mark if the bytes are right. The caller then reads the record again. */
  recheck(digest: Digest): Promise<void>;
  /** Returns true if the manifest is inline and matches its digest. Hot path. */
  isVerified(manifest: FoundManifest): boolean;
  /** For a whole blob that is sent without being hashed. */
  readonly noteDownload: NoteDownload;
  /** Drops the verifications that have not started. */
  close(): void;
}

export function createDamageChecks(env: Env, deps: VerificationDeps): DamageChecks {
  const flights = new SingleFlight<string, boolean>();
  const read = new BoundedCache<Digest, true>({
    clock: env.clock,
    max: rememberedMax,
    ttlMs: rereadMs,
  });
  /** Comparing with a verified copy costs much less than hashing. */
  const manifests = new BoundedCache<Digest, Uint8Array>({
    max: manifestsBytesMax,
    sizeOf: ({ length }) => length + 300,
  });
  let isClosed = false;

  function isVerified({ content, digest }: FoundManifest): boolean {
    if (content.type !== "inline") return false;
    const known = manifests.get(digest);
    if (known !== undefined) return Buffer.compare(known, content.bytes) === 0;
    if (!verifyDigest(digest, content.bytes)) return false;
    manifests.set(digest, new Uint8Array(content.bytes));
    return true;
  }

  const verify = (digest: Digest, depth: Depth) =>
    flights.run(`${depth} ${digest}`, () => reportSuspect(env, deps, digest, depth));

  async function report(digest: Digest, depth: Depth): Promise<void> {
    if (depth === "digest") read.set(digest, true);
    await waitAtMost(env, waitMsMax, verify(digest, depth));
  }

  return {
    report,
    isVerified,
    recheck: (digest) => report(digest, read.has(digest) ? "size" : "digest"),
    noteDownload: watchDownloads(env.clock, async (digest) => isClosed || verify(digest, "digest")),
    close() {
      isClosed = true;
    },
  };
}
