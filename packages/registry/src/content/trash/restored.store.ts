// A restored artifact has its old push time, so that it displaces no newer one in a retention rule. The
// rule that deleted it would then delete it again, so retention and garbage collection spare it for a time.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { byManifest, fields, json, table, text, u32 } from "../../base/index.ts";
import { type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";

export const sparedMs = 7 * 24 * 60 * 60_000;

export interface RestoredRecord {
  readonly restoredMs: number;
  /** When the repository last lacked the artifact. */
  readonly absence?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** The start timestamp of the restoring transaction, by which a retry recognizes its own commit. */
  readonly changeTs: string;
}

export const restoredArtifacts = table<ManifestOf, RestoredRecord>({
  prefix: ["trash", 30],
  key: byManifest,
  value: json(),
  name: "the last restore of",
  // The artifact may still have been spared, so its time begins again.
  async repair({ transaction, nowMs }, of) {
    if (!(await manifestLinks.has(transaction, of))) return null;
    return { restoredMs: nowMs, changeTs: String(transaction.startTs) };
  },
  deletedWith: "manifest",
});

/** The time of a repository's last deletion that was undone. */
export const undoneDeletions = table({
  prefix: ["trash", 31],
  key: fields({ projectId: u32, path: text }),
  value: json<{ readonly deletedMs: number }>(),
  name: ({ projectId, path }) =>
    `the last restore of the repository ${path} of project ${projectId}`,
  repair: "delete",
});

/** Returns the times in the order of `digests`, with 0 for an artifact that was never restored. */
export async function readSparedUntil(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<number[]> {
  const ids = digests.map((digest) => ({ repository, digest }));
  const records = await restoredArtifacts.getMany(reader, ids);
  return records.map((record) => (record === null ? 0 : record.restoredMs + sparedMs));
}
