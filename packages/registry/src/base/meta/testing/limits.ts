// Brings records that are limited by count to their limits, which a simulation would take too long to do.

import { assert, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  bucketTombstonesMax,
  putTombstones,
  type TagName,
  tombstoneKey,
  tombstones,
} from "../../../content/tags/tag-versions.ts";
import {
  countersMax,
  putCounter,
  writeCounterFile,
} from "../../../recovery/lost-commits/commit-counters.ts";
import type { SideFiles } from "../../blobs/side-files.ts";
import { runTransaction } from "../outcome.ts";

/** Returns a tag that starts with `stem`, and whose tombstone goes to the bucket that `fillLimits` fills. */
export function tagInFullBucket(repository: string, stem: string): Tag {
  for (let suffix = 10_000; ; suffix += 1) {
    const name = { repository, tag: `${stem}-${suffix}` } as TagName;
    if (tombstones.idOf(tombstoneKey(name)).bucket === 0) return name.tag;
  }
}

/** Stores one bucket of tombstones in the project `library`, and the commit counters of earlier processes. */
export async function fillLimits(store: Store, files: SideFiles): Promise<void> {
  const repository = "library/earlier" as RepositoryName;
  const deleted = Array.from({ length: bucketTombstonesMax }, (_, at) => ({
    repository,
    tag: tagInFullBucket(repository, `long-deleted-tag-${at}`),
    version: 1,
    deletedMs: at,
  }));
  const counters = Array.from({ length: countersMax - 1 }, (_, at) => ({
    process: String(at).padStart(32, "0"),
    count: 1,
    changeCount: 1,
  }));
  const stored = await runTransaction<null, never>(store, async (transaction) => {
    await putTombstones(transaction, deleted);
    for (const counter of counters) putCounter(transaction, counter);
    return ok(null);
  });
  assert(stored.ok, "the records are stored");
  for (const counter of counters) await writeCounterFile(files, counter);
}
