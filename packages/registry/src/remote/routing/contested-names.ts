// Docker and podman name no host when they pull from a mirror of Docker Hub, so such a pull cannot be
// told from a pull of this registry's repository of the same name. These checks keep a name from having
// both meanings. `library` belongs to both sides, so a repository there needs the upstream's answer that
// it lacks the name, or an override. Other projects do not depend on an answer (shared-names.ts).

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  dockerHub,
  findProject,
  namespaceOf,
  type ProjectName,
  reservedNames,
  sharedProject,
  withSnapshot,
} from "../../base/index.ts";
import { findRepository } from "../../content/index.ts";
import { lookUp } from "./hub-lookups.ts";
import { findHidingProjects, isMirroredRepository } from "./mirrored-names.store.ts";
import { overrides } from "./overrides.store.ts";
import {
  type Deps,
  filterOf,
  findHubMirror,
  findTakenNames,
  isNewNameTaken,
  type Mirror,
  namesMax,
} from "./shared-names.ts";
import { isDecidedLocal, isOrdinary, mayConflict, repositoriesOf } from "./sources.store.ts";

export interface NameRefusal {
  /** With `unavailable`, the upstream did not answer, and a retry may succeed. */
  readonly code: "conflict" | "unavailable";
  readonly message: string;
}

const namesShownMax = 10;
const declare = "sampan project override add";
const library = sharedProject as ProjectName;

/** Returns null if the repository exists or may be created. */
export async function checkNewRepository(
  deps: Deps,
  name: RepositoryName,
): Promise<NameRefusal | null> {
  // A reserved name is checked too, because it may have been created under an override.
  const isContested = await withSnapshot(
    deps.store,
    async (reader) =>
      (await mayConflict(reader, name)) && (await findRepository(reader, name)) === null,
  );
  if (!isContested) return null;
  if (namespaceOf(name) !== library) {
    const isMirrored = await withSnapshot(deps.store, (at) => isMirroredRepository(at, name));
    return isMirrored || (await isNewNameTaken(deps, name)) ? wouldReplace(name) : null;
  }
  const mirror = await withSnapshot(deps.store, findHubMirror);
  if (mirror === null) {
    return conflict(
      `cannot create ${name}: clients of the former mirror would get it as ${dockerHub}/${name}; ` +
        `an administrator can allow it with: ${declare} ${name}; or, if no client uses this ` +
        `registry as a mirror, allow all names with: sampan project release ${dockerHub}`,
    );
  }
  const names = [name].filter(filterOf(mirror));
  if (names.length > 0 && !(await withSnapshot(deps.store, maySendNames))) {
    return conflict(
      `cannot create ${name}: it could replace a mirrored image of ${dockerHub}, where private names ` +
        `are not looked up; an administrator can allow the project with: ${declare} ${library}`,
    );
  }
  const found = await findServed(deps, mirror, names);
  if (found.length === 0) return null;
  if (typeof found !== "string") return wouldReplace(name);
  const remedy = `an administrator can allow it with: ${declare} ${name}`;
  return unavailable(`cannot create ${name}`, found, remedy);
}

function wouldReplace(name: RepositoryName): NameRefusal {
  return conflict(
    `cannot create ${name}: it would replace ${dockerHub}/${name}, which this registry ` +
      `mirrors; use another name, or an administrator can allow it with: ${declare} ${name}`,
  );
}

/** Checks the local names that the mirror of Docker Hub begins to serve. `before` is null if it is new. */
export async function checkMirror(
  deps: Deps,
  mirror: Mirror,
  before: Mirror | null,
): Promise<NameRefusal | null> {
  const action = before
    ? `cannot change the filter of ${mirror.name}`
    : `cannot make ${mirror.name} the mirror of ${dockerHub}`;
  // Namespaces are protected whatever the filter is, so a wider one adds no conflict.
  const hiding = before
    ? []
    : await withSnapshot(deps.store, (reader) => findHidingProjects(reader, mirror.name));
  if (hiding.length > 0) {
    return conflict(
      `${action}: existing or deleted projects would hide its namespaces: ${listed(hiding)}; keep ` +
        `each with: ${declare} NAME; or delete it and run: sampan project release NAME`,
    );
  }
  const [passes, passed] = [filterOf(mirror), before && filterOf(before)];
  const names = await withSnapshot(deps.store, async (reader) => {
    const found: RepositoryName[] = [];
    for await (const name of libraryNames(reader)) {
      if (!passes(name) || passed?.(name)) continue;
      if (!(await isDecidedLocal(reader, name)) && found.push(name) > namesMax) break;
    }
    return found;
  });
  const remedy = `keep local names with: ${declare} NAME, where NAME is a project or a repository`;
  const refusal = await checkLocalNames(deps, mirror, { names, action, remedy });
  if (refusal !== null) return refusal;
  const taken = await findTakenNames(deps, mirror);
  if (taken.length === 0) return null;
  return conflict(
    `${action}: public repositories would replace its images: ${listed(taken)}; ${remedy}`,
  );
}

/** Checks the local names that would be left without an override. */
export async function checkOverrideRemoval(
  deps: Deps,
  override: string,
): Promise<NameRefusal | null> {
  if (namespaceOf(override) !== library) return null;
  const names: RepositoryName[] = [];
  const mirror = await withSnapshot(deps.store, async (reader) => {
    const found = await findHubMirror(reader);
    if (found === null) return null;
    const passes = filterOf(found);
    for await (const name of libraryNames(reader)) {
      if (!passes(name) || (override !== library && name !== override)) continue;
      const other = override === library ? name : library;
      if ((await overrides.get(reader, other)) === null && names.push(name) > namesMax) break;
    }
    return found;
  });
  const action = `cannot remove the override of ${override}`;
  const remedy = `keep a repository with: ${declare} NAME`;
  return mirror && checkLocalNames(deps, mirror, { names, action, remedy });
}

async function checkLocalNames(
  deps: Deps,
  mirror: Mirror,
  check: { readonly names: RepositoryName[]; readonly action: string; readonly remedy: string },
): Promise<NameRefusal | null> {
  const { names, action, remedy } = check;
  const remedies = `${remedy}; or delete each repository and run: sampan project release NAME`;
  if (names.length > 0 && !(await withSnapshot(deps.store, maySendNames))) {
    return conflict(
      `${action}: private or deleted repositories of ${library} could replace mirrored ` +
        `images of ${dockerHub}: ${listed(names)}; ${remedies}`,
    );
  }
  if (names.length > namesMax) {
    return conflict(`${action}: over ${namesMax} local repositories have no override; ${remedy}`);
  }
  const found = await findServed(deps, mirror, names);
  if (typeof found === "string") return unavailable(action, found, remedy);
  if (found.length === 0) return null;
  return conflict(
    `${action}: local or deleted repositories would replace its images: ${listed(found)}; ${remedies}`,
  );
}

/** A lookup would reveal the names of a private or deleted `library`. */
async function maySendNames(reader: Snapshot): Promise<boolean> {
  return (await findProject(reader, library))?.public === true;
}

function listed(names: readonly string[]): string {
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : "";
  return names.slice(0, namesShownMax).join(", ") + more;
}

function conflict(message: string): NameRefusal {
  return { code: "conflict", message };
}

function unavailable(action: string, cause: string, remedy: string): NameRefusal {
  const reason = `the upstream of the ${dockerHub} mirror did not answer whether it has the name`;
  return {
    code: "unavailable",
    message: `${action}: ${reason} (${cause}); try again, or ${remedy}`,
  };
}

/** Yields the existing and the reserved repositories of `library`. */
async function* libraryNames(reader: Snapshot): AsyncGenerator<RepositoryName> {
  const project = await findProject(reader, library);
  if (project !== null && !isOrdinary(project)) return;
  yield* repositoriesOf(reader, library);
  for await (const name of reservedNames(reader, `${library}/`)) {
    if ((await findRepository(reader, name)) === null) yield name;
  }
}

/** Returns the names that the mirror would serve, in order, or the cause of a failure. */
async function findServed(
  deps: Deps,
  mirror: Mirror,
  names: readonly RepositoryName[],
): Promise<RepositoryName[] | string> {
  const served: RepositoryName[] = [];
  for await (const batch of lookUp(deps, mirror, names)) {
    for (const [name, answer] of batch) {
      if (typeof answer === "string") return answer;
      if (answer) served.push(name);
    }
  }
  return served;
}
