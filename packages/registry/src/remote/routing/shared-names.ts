// Finds out whether Docker Hub has the name of a public repository in a project that no administrator
// named. The first answer is kept, so that nobody can block a repository by publishing its name later.
// A request waits only briefly and then goes ahead, and a loop asks about the names that are left.
// Neither a pull nor a project that is not public causes a lookup.

import { type Env, ok } from "@sampan/env";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  allProjects,
  dockerHub,
  findProject,
  hubAnswers,
  isReadOnly,
  mirrors,
  namespaceOf,
  type Project,
  type ProjectName,
  parseRepositoryFilter,
  runTransaction,
  scanRows,
  under,
  withSnapshot,
} from "../../base/index.ts";
import { findRepository } from "../../content/index.ts";
import { isOverridden } from "./overrides.store.ts";
import { hasSharedName, mayConflict, repositoriesOf } from "./sources.store.ts";

export interface Deps {
  readonly env: Env;
  readonly store: Store;
}

export type Mirror = Pick<Project, "name" | "metadata" | "registryId">;

/** True for each name that Docker Hub has. A name without an answer is absent. */
type Answers = Map<RepositoryName, boolean>;

/** The most names that one check sends to the upstream. */
export const namesMax = 1_000;
/** How long a request waits for the upstream in all. */
const waitMs = 3_000;

export async function findHubMirror(reader: Reader): Promise<Mirror | null> {
  const name = await mirrors.get(reader, dockerHub);
  return name && findProject(reader, name);
}

export function filterOf({ metadata }: Mirror): (name: string) => boolean {
  const filter = parseRepositoryFilter(metadata);
  return (name) => filter.ok && filter.value(name);
}

/** Returns true if an anonymous request that names no host must not get this repository. */
export async function isWithheld(reader: Reader, name: RepositoryName): Promise<boolean> {
  if ((await hubAnswers.get(reader, name)) !== true) return false;
  return (await mayConflict(reader, name)) && (await findRepository(reader, name)) !== null;
}

/** Returns true if Docker Hub is found to have the name of a repository that is about to be created. */
export async function isNewNameTaken(deps: Deps, name: RepositoryName): Promise<boolean> {
  const { mirror, former } = await withSnapshot(deps.store, async (reader) => {
    const found = await findHubMirror(reader);
    const mirror = found && (await maySend(reader, found, name)) ? found : null;
    return { mirror, former: await hubAnswers.get(reader, name) };
  });
  const answer = mirror ? (await ask(deps, mirror, [name])).get(name) : undefined;
  if (answer === false) await save(deps.store, new Map([[name, false]]));
  else if (answer === undefined && former === false) {
    // That answer was about a deleted repository.
    await runTransaction<null, never>(deps.store, async (transaction) => {
      hubAnswers.delete(transaction, name);
      return ok(null);
    });
  }
  return answer === true;
}

/** A restore is not refused, because it may be the only way to get the images back. */
export async function compareRestoredNames(
  deps: Deps,
  all: readonly RepositoryName[],
): Promise<void> {
  const names: RepositoryName[] = [];
  const mirror = await withSnapshot(deps.store, async (reader) => {
    const found = await findHubMirror(reader);
    if (found === null) return null;
    for (const name of new Set(all)) {
      if ((await hubAnswers.get(reader, name)) !== null || (await findRepository(reader, name)))
        continue;
      if (await maySend(reader, found, name)) names.push(name);
    }
    return found;
  });
  if (mirror !== null) await save(deps.store, await ask(deps, mirror, names));
}

/** Asks about the repositories that have no answer yet, in one project or in all. */
export async function compareNames(
  deps: Deps,
  project: ProjectName | null,
  signal?: AbortSignal,
): Promise<void> {
  const mirror = await withSnapshot(deps.store, findHubMirror);
  if (mirror === null || (await isReadOnly(deps.store))) return;
  const names = await withSnapshot(deps.store, (at) => findUnanswered(at, mirror, project));
  await save(deps.store, await ask(deps, mirror, names, signal));
}

/** Returns the public repositories that a new or changed mirror is found to have too. */
export async function findTakenNames(deps: Deps, mirror: Mirror): Promise<RepositoryName[]> {
  const names = await withSnapshot(deps.store, (reader) => findUnanswered(reader, mirror, null));
  const answers = await ask(deps, mirror, names);
  return names.filter((name) => answers.get(name));
}

async function isCompared(reader: Reader, project: Project | null): Promise<boolean> {
  if (!project?.public) return false;
  return (await hasSharedName(reader, project)) && !(await isOverridden(reader, project.name));
}

async function maySend(reader: Reader, mirror: Mirror, name: RepositoryName): Promise<boolean> {
  if (!filterOf(mirror)(name) || (await isOverridden(reader, name))) return false;
  return isCompared(reader, await findProject(reader, namespaceOf(name) as ProjectName));
}

async function findUnanswered(
  reader: Snapshot,
  mirror: Mirror,
  only: ProjectName | null,
): Promise<RepositoryName[]> {
  const passes = filterOf(mirror);
  const names: RepositoryName[] = [];
  for await (const project of only ? [await findProject(reader, only)] : allProjects(reader)) {
    if (project === null || !(await isCompared(reader, project))) continue;
    const answered = new Set<string>();
    const range = under(`${hubAnswers.prefix}${project.name}/`);
    for await (const { id } of scanRows(reader, hubAnswers, range)) answered.add(id);
    for await (const name of repositoriesOf(reader, project.name)) {
      if (answered.has(name) || !passes(name) || (await isOverridden(reader, name))) continue;
      if (names.push(name) === namesMax) return names;
    }
  }
  return names;
}

/** Stops once a whole batch fails. Without `signal`, it also stops after `waitMs`. */
async function ask(
  deps: Deps,
  mirror: Mirror,
  names: readonly RepositoryName[],
  signal?: AbortSignal,
): Promise<Answers> {
  const answers: Answers = new Map();
  if (names.length === 0) return answers;
  const { lookUp } = await import("./hub-lookups.ts");
  const late = new AbortController();
  const timer = deps.env.clock.timer(waitMs, () => late.abort());
  try {
    for await (const batch of lookUp(deps, mirror, names, signal ?? late.signal)) {
      const before = answers.size;
      for (const [name, answer] of batch) if (typeof answer !== "string") answers.set(name, answer);
      if (answers.size === before) break;
    }
    return answers;
  } finally {
    timer.cancel();
  }
}

/** If the commit fails, the loop asks again. */
async function save(store: Store, answers: Answers): Promise<void> {
  if (answers.size === 0) return;
  await runTransaction<null, never>(store, async (transaction) => {
    for (const [name, isTaken] of answers) hubAnswers.put(transaction, name, isTaken);
    return ok(null);
  });
}
