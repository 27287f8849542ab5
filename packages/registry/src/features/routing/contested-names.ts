// Docker and podman name no host when they pull from a mirror of Docker Hub, so such a pull cannot be
// told from a pull of this registry's repository of the same name. These checks keep a name from having
// both meanings: without an override, it is local only if the mirror did not have it.

import { AssertionError, type Env, errorCode } from "@sampan/env";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { findRepository } from "../../content/repositories/repositories.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { findProject, type Project } from "../projects/projects.store.ts";
import { parseRepositoryFilter } from "../proxy-cache/repository-filter.ts";
import { createConnect } from "../registries/connection.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { dockerHub, namespaceFor } from "./hosts.core.ts";
import { findMirror, reservedNames } from "./names.store.ts";
import { findOverride, isOverridden } from "./overrides.store.ts";
import { allProjects, isLeftToDockerHub, repositoriesOf } from "./sources.store.ts";

export interface NameRefusal {
  /** With `unavailable`, the upstream did not answer, and a retry may succeed. */
  readonly code: "conflict" | "unavailable";
  readonly message: string;
}

interface Deps {
  readonly env: Env;
  readonly store: Store;
}

type Mirror = Pick<Project, "name" | "metadata" | "registryId">;

/** The most names that one check sends to the upstream. */
const namesMax = 1_000;
const namesShownMax = 10;
const namesAtOnce = 8;
/** The time for the tag list of one name. */
const listTimeoutMs = 20_000;
const declare = "sampan project override add";

/** Returns null if the repository exists or may be created. */
export async function checkNewRepository(
  deps: Deps,
  name: RepositoryName,
): Promise<NameRefusal | null> {
  const mirror = await withSnapshot(deps.store, async (reader) =>
    (await isLeftToDockerHub(reader, name)) ? findHubMirror(reader) : null,
  );
  const found = mirror && (await findServed(deps, mirror, [name]));
  if (found === null || found.length === 0) return null;
  const remedy = `an administrator can allow it with: ${declare} ${name}`;
  return typeof found === "string"
    ? unavailable(`cannot create ${name}`, found, remedy)
    : conflict(
        `cannot create ${name}: it would replace ${dockerHub}/${name}, which this registry ` +
          `mirrors; use another name, or ${remedy}`,
      );
}

/** Checks the local names before a project becomes the mirror of Docker Hub. */
export async function checkNewMirror(deps: Deps, mirror: Mirror): Promise<NameRefusal | null> {
  const names = await withSnapshot(deps.store, async (reader) => {
    const found: RepositoryName[] = [];
    for await (const name of localNames(reader, null)) {
      if (!(await isOverridden(reader, name)) && found.push(name) > namesMax) break;
    }
    return found;
  });
  const action = `cannot make ${mirror.name} the mirror of ${dockerHub}`;
  const remedy = `keep local names with: ${declare} NAME, where NAME is a project or a repository`;
  return checkLocalNames(deps, mirror, { names, action, remedy });
}

/** Checks the local names that would be left without an override. */
export async function checkOverrideRemoval(
  deps: Deps,
  override: string,
): Promise<NameRefusal | null> {
  const [project] = override.split("/", 1) as [ProjectName];
  const names: RepositoryName[] = [];
  const mirror = await withSnapshot(deps.store, async (reader) => {
    const found = await findHubMirror(reader);
    if (found === null) return null;
    for await (const name of localNames(reader, project)) {
      if (override !== project && name !== override) continue;
      const other = override === project ? name : project;
      if ((await findOverride(reader, other)) === null && names.push(name) > namesMax) break;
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
  if (names.length > namesMax) {
    return conflict(`${action}: over ${namesMax} local repositories have no override; ${remedy}`);
  }
  const found = await findServed(deps, mirror, names);
  if (typeof found === "string") return unavailable(action, found, remedy);
  if (found.length === 0) return null;
  const more = found.length > namesShownMax ? ` and ${found.length - namesShownMax} more` : "";
  return conflict(
    `${action}: local or deleted repositories would replace its images: ` +
      `${found.slice(0, namesShownMax).join(", ")}${more}; ${remedy}; ` +
      "or delete each repository and run: sampan project release NAME",
  );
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

async function findHubMirror(reader: Snapshot): Promise<Mirror | null> {
  const name = await findMirror(reader, dockerHub);
  return name && findProject(reader, name);
}

/** Yields the existing and the reserved repositories of a project, or of all if it is null. */
async function* localNames(
  reader: Snapshot,
  only: ProjectName | null,
): AsyncGenerator<RepositoryName> {
  const projects = only === null ? allProjects(reader) : [await findProject(reader, only)];
  for await (const project of projects) {
    if (project && project.registryId === undefined) yield* repositoriesOf(reader, project.name);
  }
  for await (const name of reservedNames(reader, only === null ? "" : `${only}/`)) {
    if (name.includes("/") && (await findRepository(reader, name)) === null) yield name;
  }
}

/**
 * Returns the names that the mirror would serve, in order, or the cause of a failure. The cause is only
 * an error code, because the upstream's text may describe a network that the caller must not see.
 */
async function findServed(
  { env, store }: Deps,
  mirror: Mirror,
  names: readonly RepositoryName[],
): Promise<RepositoryName[] | string> {
  const { registryId = 0 } = mirror;
  const filter = parseRepositoryFilter(mirror.metadata);
  const pending = names.filter((name) => filter.ok && filter.value(name));
  if (pending.length === 0) return [];
  const registry = await withSnapshot(store, (reader) => findRemoteRegistry(reader, registryId));
  const connect = createConnect(env, { store }, { retriesMax: 1 });
  const connection = await connect(registryId);
  // The connection keeps its client open.
  connect.close();
  if (!connection.ok) return connection.error.code;
  const { repository, close } = connection.value;
  const namespace = namespaceFor(dockerHub, connection.value.registry);

  async function isServed(name: RepositoryName): Promise<boolean | string> {
    const cached = parseRepositoryName(`${mirror.name}/${name}`);
    if (!cached.ok) return false;
    if (await withSnapshot(store, (reader) => findRepository(reader, cached.value))) return true;
    const stop = new AbortController();
    const timer = env.clock.timer(listTimeoutMs, () => stop.abort());
    try {
      const tags = await repository(name, namespace).listTags({ signal: stop.signal });
      if (tags.ok) return tags.value.length > 0;
      const { code } = tags.error;
      // Docker Hub refuses an unknown name, so only the health check reveals an expired login.
      const isMiss = code === "not-found" || (code !== "too-many-requests" && registry?.isHealthy);
      return isMiss ? false : code;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      return stop.signal.aborted ? "timeout" : (errorCode(error) ?? "error");
    } finally {
      timer.cancel();
    }
  }

  const served: RepositoryName[] = [];
  try {
    for (let start = 0; start < pending.length; start += namesAtOnce) {
      const batch = pending.slice(start, start + namesAtOnce);
      const answers = await Promise.all(batch.map(isServed));
      const cause = answers.find((answer) => typeof answer === "string");
      if (cause !== undefined) return cause;
      served.push(...batch.filter((_, index) => answers[index]));
    }
    return served;
  } finally {
    close();
  }
}
