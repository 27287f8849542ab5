// Finds the running images among those of repositories and of the recycle bin.

import type { Range, Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { findProjectById, hasRows, snapshotPerRead } from "../../base/index.ts";
import {
  describedManifests,
  type ManifestOf,
  manifestLinks,
} from "../manifests/manifest-records.ts";
import { memberPages, repositoryOf, type TrashEntry } from "../trash/entries/records.store.ts";
import { isCatchingUp } from "./listening.store.ts";
import { configsOf, formsOf, protectsAnything } from "./running.store.ts";
import { type State, stateTables } from "./tables.store.ts";
import { couldBeRun, findUnidentified } from "./unidentified.store.ts";

const page = { limit: 1_000 };

export interface RunningManifest extends ManifestOf {
  /** The digest under which the inventory has it, if that may be another than its own. */
  readonly reported?: Digest;
}

/** Returns the items whose own digests the nodes report, or those of their configurations. */
async function reportedAmong<Item extends { readonly digest: Digest }>(
  reader: Reader,
  items: readonly Item[],
  state: State,
): Promise<(Item & { readonly reported: Digest })[]> {
  const configs = await configsOf(
    reader,
    items.map(({ digest }) => digest),
  );
  const forms = items.flatMap((item, at) =>
    [configs[at] ?? [], item.digest].flat().map((reported) => ({ ...item, reported })),
  );
  return stateTables[state].existing(reader, forms, ({ reported }) => reported);
}

/** Yields the manifests in a range of `manifestLinks` that the nodes report, some twice. */
export async function* runningManifests(
  store: Store,
  range: Range,
  state: State = "running",
): AsyncGenerator<RunningManifest> {
  const read = snapshotPerRead(store);
  if (!(await read((reader) => hasRows(reader, stateTables[state].range())))) return;
  for await (const ids of manifestLinks.idPages(read, range, page))
    yield* await read((reader) => reportedAmong(reader, ids, state));
}

/** Returns all manifests of the repository that run or could, also through an index, a child or a copy. */
export async function listRunningIn(
  store: Store,
  repository: RepositoryName,
  state: State = "running",
): Promise<Set<Digest>> {
  const found = new Set<Digest>();
  const read = snapshotPerRead(store);
  const range = manifestLinks.range({ repository });
  for await (const manifest of runningManifests(store, range, state)) {
    const present = await read(async (reader) =>
      manifestLinks.existing(reader, await formsOf(reader, manifest), (digest) => ({
        repository,
        digest,
      })),
    );
    for (const digest of present) found.add(digest);
  }
  const unidentified = await read((reader) => findUnidentified(reader, repository));
  if (unidentified[state] === null) return found;
  for await (const rows of describedManifests.pages(read, range, page)) {
    for (const { id, value } of rows)
      if (couldBeRun(value, unidentified[state])) found.add(id.digest);
  }
  return found;
}

/** Returns the members that the nodes report. An entry of tags has none, because its artifact stayed. */
export async function runningMembers(
  reader: Reader,
  entries: readonly TrashEntry[],
  states: readonly State[] = ["running"],
): Promise<{ readonly entry: TrashEntry; readonly digest: Digest; readonly reported: Digest }[]> {
  const artifacts = entries.filter(({ kind }) => kind !== "tag");
  if (artifacts.length === 0 || !(await protectsAnything(reader))) return [];
  const running = [];
  for await (const members of memberPages(reader, artifacts)) {
    const items = members.map(({ entry, member: { digest } }) => ({ entry, digest }));
    for (const state of states) running.push(...(await reportedAmong(reader, items, state)));
  }
  return running;
}

/** Returns true if the entry must neither expire nor make room on a full disk. */
export async function isEntryProtected(reader: Reader, entry: TrashEntry): Promise<boolean> {
  const [isUnknown, members] = await Promise.all([
    isCatchingUp(reader),
    runningMembers(reader, [entry], ["running", "stopped"]),
  ]);
  return isUnknown || members.length > 0 || couldEntryBeRun(reader, entry);
}

async function couldEntryBeRun(reader: Reader, entry: TrashEntry): Promise<boolean> {
  if (entry.kind === "tag" || !(await protectsAnything(reader))) return false;
  const project = await findProjectById(reader, entry.projectId);
  if (project === null) return false;
  const { running, stopped } = await findUnidentified(reader, repositoryOf(project, entry));
  return couldBeRun(entry, running) || couldBeRun(entry, stopped);
}
