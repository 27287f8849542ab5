// Plans the undoing of an execution, or of the deletion of repositories.

import type { Reader } from "@sampan/kv/txn";
import { type Cause, findProjectById, listProjects, type Project } from "../../../base/index.ts";
import {
  entriesByPath,
  entriesOf,
  findNewestEntry,
  listExecutionTags,
  repositoryOf,
  subjectOfTag,
  undoneDeletions,
} from "../../../content/index.ts";
import {
  allOf,
  conflictStep,
  entryStep,
  overwriteWarning,
  readTag,
  type Selection,
  type Step,
  tagStep,
} from "./steps.store.ts";

export async function* executionSteps(
  reader: Reader,
  selection: Selection,
  execution: Cause,
): AsyncGenerator<Step> {
  const { path, overwrite } = selection;
  const filter = { path, cause: execution.type, executionId: execution.executionId };
  for await (const project of projectsOf(reader, selection)) {
    // In either order, a tag that was deleted twice ends at its later artifact.
    for await (const entry of entriesOf(
      reader,
      { ...filter, projectId: project.id },
      { oldestFirst: overwrite },
    )) {
      if (!entry.cause.isRemote === !execution.isRemote)
        yield await entryStep(reader, project, entry, overwrite);
    }
  }
  // The history also has the tags that the execution overwrote, and those whose entry is gone.
  for await (const change of allOf((page) => listExecutionTags(reader, execution, page))) {
    const { projectId, tag, previous: digest, pushedMs } = change;
    if (projectId !== (selection.projectId ?? projectId) || change.path !== (path ?? change.path))
      continue;
    if (subjectOfTag(tag) !== null) continue;
    if ((await findNewestEntry(reader, { ...filter, projectId, path: change.path, tag })) !== null)
      continue;
    const project = await findProjectById(reader, projectId);
    if (project === null || project.registryId !== undefined) continue;
    const target = { project, repository: repositoryOf(project, change), digest };
    const expected = (await readTag(reader, target.repository, tag))?.digest ?? null;
    if (expected === digest) continue;
    const step = await tagStep(reader, target, { tag, pushedMs, expected });
    if (expected === null || expected === change.digest) yield step;
    else if (overwrite) yield { ...step, warnings: [overwriteWarning(target, tag, expected)] };
    else yield conflictStep(target, tag, expected);
  }
}

async function* projectsOf(reader: Reader, { projectId }: Selection): AsyncGenerator<Project> {
  if (projectId !== null) {
    const project = await findProjectById(reader, projectId);
    if (project !== null) yield project;
    return;
  }
  yield* allOf(async (page) => {
    const { projects, more } = await listProjects(reader, page);
    return { items: projects, next: more ? (projects.at(-1)?.name ?? null) : null };
  });
}

/** Restores what the last deletion of each repository deleted. */
export async function* repositorySteps(
  reader: Reader,
  selection: Selection,
  project: Project,
): AsyncGenerator<Step> {
  const projectId = project.id;
  for await (const path of selection.path === undefined
    ? pathsOf(reader, projectId)
    : [selection.path]) {
    // Without this record, a repeated restore would go on to undo the deletion before the last.
    const undone = await undoneDeletions.get(reader, { projectId, path });
    let lastMs = undone?.deletedMs ?? 0;
    for await (const entry of entriesOf(reader, {
      projectId,
      path,
      cause: "repository-deletion",
    })) {
      if (entry.deletedMs < lastMs || entry.deletedMs > selection.askedMs) break;
      lastMs = entry.deletedMs;
      yield await entryStep(reader, project, entry, selection.overwrite);
    }
  }
}

/** Yields the repositories that have entries. */
async function* pathsOf(reader: Reader, projectId: number): AsyncGenerator<string> {
  for (let range = entriesByPath.range({ projectId }); ;) {
    const [row] = await entriesByPath.scanIds(reader, range, { limit: 1 });
    if (row === undefined) return;
    const { path } = row;
    yield path;
    range = { ...range, start: entriesByPath.range({ projectId, path }).end as Uint8Array };
  }
}

/** Returns true if the execution changed anything in the selection, even if that is undone by now. */
export async function hasChanges(
  reader: Reader,
  selection: Selection,
  execution: Cause,
): Promise<boolean> {
  for await (const { projectId } of allOf((page) => listExecutionTags(reader, execution, page))) {
    if (projectId === (selection.projectId ?? projectId)) return true;
  }
  return !(await executionSteps(reader, selection, execution).next()).done;
}
