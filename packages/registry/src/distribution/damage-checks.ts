// Verifies content for requests, once for all clients that ask together.

import type { Env } from "@sampan/env";
import { SingleFlight, waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import {
  type Depth,
  reportSuspect,
  type VerificationDeps,
} from "../features/storage/verification.ts";

/** Marked bytes that keep their size and modification time are read at most this often. */
const rereadMs = 600_000;
const rememberedMax = 10_000;
/** A longer verification goes on without the request. */
const waitMsMax = 5_000;

/** The methods never reject. */
export interface DamageChecks {
  report(digest: Digest, depth: Depth): Promise<void>;
  /** Clears the mark if the bytes are right. The caller then reads the record again. */
  recheck(digest: Digest): Promise<void>;
}

export function createDamageChecks(env: Env, deps: VerificationDeps): DamageChecks {
  const flights = new SingleFlight<string, boolean>();
  const read = new BoundedCache<Digest, true>({
    clock: env.clock,
    max: rememberedMax,
    ttlMs: rereadMs,
  });

  async function report(digest: Digest, depth: Depth): Promise<void> {
    if (depth === "digest") read.set(digest, true);
    const verified = flights.run(`${depth} ${digest}`, () =>
      reportSuspect(env, deps, digest, depth),
    );
    await waitAtMost(env, waitMsMax, verified);
  }

  return { report, recheck: (digest) => report(digest, read.has(digest) ? "size" : "digest") };
}
