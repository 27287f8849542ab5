// The stored size of each repository, by which lists are sorted. Only measured-sizes.job.ts writes it.
//
// A size names the update time that was stored before it was measured. Every push and deletion of any
// release advances that time, so a different time shows that the size is out of date.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { json, repository, table } from "../../../base/index.ts";
import { manifestLinks } from "../../manifests/manifest-records.ts";
import type { Repository } from "../../repositories/repositories.ts";
import { readUpdateTimes } from "./update-times.store.ts";

export interface MeasuredSize {
  readonly bytes: number;
  readonly manifests: number;
  readonly blobs: number;
  /** When the measurement began. */
  readonly measuredMs: number;
  /** Tells the repository from an earlier one of the same name. */
  readonly createdMs: number;
  readonly updatedMs: number;
}

export const measuredSizes = table({
  prefix: ["repositories", 2],
  key: repository,
  value: json<MeasuredSize>(),
  name: "the measured size of",
  ifDamaged: "absent",
  repair: "delete",
});

export interface SizeState {
  readonly repository: Repository;
  /** The stored update time. */
  readonly updatedMs: number;
  /** Null if the repository has not been measured. */
  readonly measured: MeasuredSize | null;
  readonly isCurrent: boolean;
}

export async function readSizeStates(
  reader: Reader,
  repositories: readonly Repository[],
): Promise<SizeState[]> {
  const names = repositories.map(({ name }) => name);
  const [sizes, times] = await Promise.all([
    measuredSizes.getMany(reader, names),
    readUpdateTimes(reader, names),
  ]);
  return repositories.map((repository, index) => {
    const stored = sizes[index];
    const measured = stored?.createdMs === repository.createdMs ? stored : null;
    const updatedMs = times[index] ?? 0;
    return { repository, updatedMs, measured, isCurrent: measured?.updatedMs === updatedMs };
  });
}

export async function countManifests(reader: Snapshot, name: RepositoryName): Promise<number> {
  const range = manifestLinks.range({ repository: name });
  return (await reader.count(range, { skip: 0, limit: 0 })).total;
}
