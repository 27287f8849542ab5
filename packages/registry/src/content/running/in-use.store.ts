// Finds the running images among those of repositories and of the recycle bin.

import type { Range, Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { hasRows, snapshotPerRead } from "../../base/index.ts";
import { type ManifestOf, manifestLinks } from "../manifests/manifest-records.ts";
import { memberPages, type TrashEntry, type TrashMember } from "../trash/entries/records.store.ts";
import { isCatchingUp } from "./listening.store.ts";
import { formsOf, protectsAnything } from "./running.store.ts";
import { runningTotals, stoppedImages } from "./tables.store.ts";

const page = { limit: 1_000 };

const tables = { running: runningTotals, stopped: stoppedImages };
/** An image that has stopped and started again is in both states. */
type State = keyof typeof tables;

/** Yields the manifests in a range of `manifestLinks` whose own digests the nodes report. */
export async function* runningManifests(
  store: Store,
  range: Range,
  state: State = "running",
): AsyncGenerator<ManifestOf> {
  const read = snapshotPerRead(store);
  if (!(await read((reader) => hasRows(reader, tables[state].range())))) return;
  for await (const ids of manifestLinks.idPages(read, range, page))
    yield* await read((reader) => tables[state].existing(reader, ids, ({ digest }) => digest));
}

/** Returns all manifests of the repository that run, also through an index, a child or a copy. */
export async function listRunningIn(
  store: Store,
  repository: RepositoryName,
  state: State = "running",
): Promise<Set<Digest>> {
  const found = new Set<Digest>();
  const range = manifestLinks.range({ repository });
  for await (const manifest of runningManifests(store, range, state)) {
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
export async function runningMembers(
  reader: Reader,
  entries: readonly TrashEntry[],
  states: readonly State[] = ["running"],
): Promise<{ readonly entry: TrashEntry; readonly member: TrashMember }[]> {
  const artifacts = entries.filter(({ kind }) => kind !== "tag");
  if (artifacts.length === 0 || !(await protectsAnything(reader))) return [];
  const running = [];
  for await (const members of memberPages(reader, artifacts)) {
    for (const state of states)
      running.push(
        ...(await tables[state].existing(reader, members, ({ member }) => member.digest)),
      );
  }
  return running;
}

/** Returns true if the entry must neither expire nor make room on a full disk. */
export async function isEntryProtected(reader: Reader, entry: TrashEntry): Promise<boolean> {
  const [isUnknown, members] = await Promise.all([
    isCatchingUp(reader),
    runningMembers(reader, [entry], ["running", "stopped"]),
  ]);
  return isUnknown || members.length > 0;
}
