// Makes the damage marks of a restored store describe its own blobs instead of the original's.

import type { Env } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import {
  listDamaged,
  reportSuspect,
  type VerificationDeps,
  verifyStored,
} from "../../content/index.ts";

const pageRecords = 100;

/** `lacking` has the digests that the restore did not copy. */
export async function reviewDamage(
  env: Env,
  deps: VerificationDeps,
  lacking: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const page = { after: null as string | null, limit: pageRecords };
  do {
    const { records, next } = await withSnapshot(deps.store, (reader) => listDamaged(reader, page));
    for (const record of records) {
      signal.throwIfAborted();
      await verifyStored(deps, record, "digest");
    }
    page.after = next;
  } while (page.after !== null);
  for (const digest of lacking) {
    signal.throwIfAborted();
    await reportSuspect(env, deps, digest as Digest);
  }
}
