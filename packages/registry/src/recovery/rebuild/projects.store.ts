// Adds the journal's projects and repositories. A project comes back private and without members.

import type { Transaction } from "@sampan/kv/txn";
import {
  createOutbox,
  findProject,
  live,
  type ProjectName,
  projectOf,
  projectRecords,
  putIsPublic,
  setLocalName,
  sharedProject,
} from "../../base/index.ts";
import {
  admissionKeys,
  anyRepositories,
  refusalIn,
  repositoriesRange,
  repositoryRecords,
} from "../../content/index.ts";
import { addProject, insertProject } from "../../projects/index.ts";
import type { ProjectEntry, RepositoryEntry } from "../journal/entries.core.ts";

export const rebuildActor = "sampan-rebuild";
export const library = sharedProject as ProjectName;

/** `closed` is a project that exists and takes no images from the journal. `taken` is another project. */
export type ProjectState = "added" | "present" | "closed" | "taken" | "routed";

export async function rebuildProject(
  transaction: Transaction,
  entry: ProjectEntry,
  nowMs: number,
): Promise<ProjectState> {
  const { project: name, createdMs } = entry;
  const stored = await findProject(transaction, name);
  if (stored !== null) {
    if (stored.createdMs !== createdMs) return "taken";
    const isOrdinary = stored.registryId === undefined && stored.virtualOf === undefined;
    return isOrdinary || entry.keepsDeleted === true ? "present" : "closed";
  }
  if (entry.kind !== "ordinary") {
    // Clients still pull from this name, so only an administrator may take it.
    await setLocalName(transaction, name, "routed");
    return "routed";
  }
  const outbox = createOutbox(transaction, { actor: rebuildActor, occurredMs: nowMs });
  await addProject(transaction, outbox, {
    name,
    public: false,
    actor: rebuildActor,
    nowMs: createdMs,
  });
  await setLocalName(transaction, name, entry.hasLocalName === true ? "ordinary" : null);
  return "added";
}

/** Makes the unused `library` of a new installation the journal's. Returns true if it did. */
export async function adoptLibrary(
  transaction: Transaction,
  createdMs: number,
  nowMs: number,
): Promise<boolean> {
  const stored = await findProject(transaction, library);
  if (stored?.id !== 1 || stored.createdMs === createdMs) return false;
  if ((await transaction.scan(repositoriesRange(library, null), { limit: 1 })).length > 0)
    return false;
  const project = { ...stored, public: false, internal: false, createdMs };
  insertProject(
    transaction,
    createOutbox(transaction, { actor: rebuildActor, occurredMs: nowMs }),
    project,
  );
  putIsPublic(transaction, project);
  return true;
}

/** Returns how many were missing. One whose project is gone is counted, but not written. */
export async function rebuildRepositories(
  transaction: Transaction,
  entries: readonly RepositoryEntry[],
): Promise<number> {
  const stored = await anyRepositories.getMany(
    transaction,
    entries.map(({ repository }) => repository),
  );
  // The lost commits may have revived a deleted repository.
  const missing = entries.filter((_, index) => stored[index]?.state.type !== "live");
  for (const { repository, createdMs } of missing) {
    const project = projectOf(repository);
    if (project === null || refusalIn(await transaction.getMany(admissionKeys(project)))) continue;
    await transaction.lock([projectRecords.key(project)]);
    repositoryRecords.put(transaction, repository, { state: live, createdMs });
  }
  return missing.length;
}
