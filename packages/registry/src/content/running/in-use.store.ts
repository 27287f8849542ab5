// Finds the running images among those of repositories and of the recycle bin.

import type { Range, Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { oneSnapshot, snapshotPerRead } from "../../base/index.ts";
import { type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";
import { entryMembers, type TrashEntry } from "../trash/entries/records.store.ts";
import { isCatchingUp } from "./listening.store.ts";
import { formsOf, runsAnything } from "./running.store.ts";
import { runningTotals } from "./tables.store.ts";

const page = { limit: 1_000 };

/** Yields the manifests in a range of `manifestLinks` whose own digests the nodes report. */
export async function* runningManifests(store: Store, range: Range): AsyncGenerator<ManifestOf> {
  const read = snapshotPerRead(store);
  if (!(await read(runsAnything))) return;
  for await (const ids of manifestLinks.idPages(read, range, page))
    yield* await read((reader) => runningTotals.existing(reader, ids, ({ digest }) => digest));
}

/** Returns all manifests of the repository that run, also through an index, a child or a copy. */
export async function listRunningIn(
  store: Store,
  repository: RepositoryName,
): Promise<Set<Digest>> {
  const found = new Set<Digest>();
  for await (const manifest of runningManifests(store, manifestLinks.range({ repository }))) {
    const present = await snapshotPerRead(store)(async (reader) =>
      manifestLinks.existing(reader, await formsOf(reader, manifest), (digest) => ({
        repository,
        digest,
      })),
    );
    for (const digest of present) found.add(digest);
  }
  return found;
}

/** Returns the members that the nodes report. An entry of tags has none, because its artifact stayed. */
export async function runningMembers(reader: Reader, entry: TrashEntry): Promise<Digest[]> {
  if (entry.kind === "tag" || !(await runsAnything(reader))) return [];
  const running: Digest[] = [];
  const range = entryMembers.range({ projectId: entry.projectId, id: entry.id });
  for await (const rows of entryMembers.readable.pages(oneSnapshot(reader), range, page)) {
    const digests = rows.map(({ value }) => value.digest);
    running.push(...(await runningTotals.existing(reader, digests, (digest) => digest)));
  }
  return running;
}

/** Returns true if the entry must neither expire nor make room on a full disk. */
export async function isEntryProtected(reader: Reader, entry: TrashEntry): Promise<boolean> {
  const [isUnknown, running] = await Promise.all([
    isCatchingUp(reader),
    runningMembers(reader, entry),
  ]);
  return isUnknown || running.length > 0;
}
