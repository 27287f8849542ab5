// Knows which names clients pull through the mirror of Docker Hub, so that no project takes them. A
// project keeps its whole namespace from the mirror, so the conflict is refused when it would arise.
// Nothing here asks the upstream.

import { ok } from "@sampan/env";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import {
  dockerHub,
  findLocalName,
  findProject,
  hasMirrorClients,
  isReadOnly,
  mirroredNames,
  mirrors,
  namespaceOf,
  type ProjectName,
  parseProjectName,
  runTransaction,
  scanRows,
  sharedProject,
  under,
  withSnapshot,
} from "../../base/index.ts";
import { findRepository, listRepositoryNames } from "../../content/index.ts";
import { isOverridden } from "./overrides.store.ts";
import { popularNamespaces } from "./popular-namespaces.core.ts";
import {
  isDecidedLocal,
  isLocalNamespace,
  isOrdinary,
  isOwned,
  mayConflict,
  repositoriesOf,
} from "./sources.store.ts";

/** Records that the mirror has served a repository. Returns false if that must be tried again. */
export async function recordMirrored(store: Store, name: RepositoryName): Promise<boolean> {
  if ((await withSnapshot(store, (reader) => mirroredNames.get(reader, name))) !== null)
    return true;
  if (await isReadOnly(store)) return false;
  const written = await runTransaction<null, never>(store, async (transaction) => {
    if ((await mirroredNames.get(transaction, name)) === null)
      mirroredNames.put(transaction, name, false);
    return ok(null);
  });
  return written.ok;
}

/**
 * Returns why a new project cannot have this name, or null if it can. `isChosen` is true if an
 * administrator chose the name, and not a user of this registry or of another site.
 */
export async function whyNameIsMirrored(
  reader: Snapshot,
  name: ProjectName,
  isChosen: boolean,
): Promise<string | null> {
  if (!(await hasMirrorClients(reader, dockerHub)) || (await isOverridden(reader, name)))
    return null;
  if (isChosen && (await findLocalName(reader, name))) return null;
  const isServed = await isServedNamespace(reader, name);
  if (!isServed && (isChosen || !popularNamespaces.has(name))) return null;
  return (
    `it would hide the images of ${dockerHub}/${name}, which clients ` +
    `${isServed ? "pull" : "can pull"} through this registry's mirror; use another name, or ` +
    `an administrator can allow it with: sampan project override add ${name}`
  );
}

async function isServedNamespace(reader: Snapshot, name: ProjectName): Promise<boolean> {
  const range = under(`${mirroredNames.prefix}${name}/`);
  if ((await reader.scan(range, { limit: 1, keysOnly: true })).length > 0) return true;
  // The cache also has what was pulled under its project's name, or through a process of 0.6.0.
  const mirror = await mirrors.get(reader, dockerHub);
  if (mirror === null) return false;
  const after = `${mirror}/${name}/`;
  const { names } = await listRepositoryNames(reader, { project: null, after, limit: 1 });
  return names[0]?.startsWith(after) === true;
}

/**
 * Returns true if clients are known to want Docker Hub's image of this name. Under a project, that
 * happens if they name the host, or if the project is older than the mirror's record.
 */
export async function isMirroredRepository(reader: Reader, name: RepositoryName): Promise<boolean> {
  if (popularNamespaces.has(namespaceOf(name))) return true;
  if ((await mirroredNames.get(reader, name)) !== null) return true;
  const mirror = await mirrors.get(reader, dockerHub);
  const cached = mirror && parseRepositoryName(`${mirror}/${name}`);
  return cached?.ok === true && (await findRepository(reader, cached.value)) !== null;
}

/** Returns true if a new repository of this name could take pulls from the mirror of Docker Hub. */
export async function isLeftToDockerHub(reader: Reader, name: RepositoryName): Promise<boolean> {
  if (!(await mayConflict(reader, name)) || (await isOwned(reader, name))) return false;
  return namespaceOf(name) === sharedProject || isMirroredRepository(reader, name);
}

/** Yields the upstream names of a cache's repositories. */
export async function* cachedNames(
  reader: Snapshot,
  cache: ProjectName,
): AsyncGenerator<RepositoryName> {
  for await (const each of repositoriesOf(reader, cache)) {
    const name = each.slice(cache.length + 1);
    if (name.includes("/")) yield name as RepositoryName;
  }
}

/**
 * Returns the existing and deleted projects that hide a namespace which clients of `mirror` use, without
 * an administrator's decision. They are in lexical order.
 */
export async function findHidingProjects(
  reader: Snapshot,
  mirror: ProjectName,
): Promise<ProjectName[]> {
  const used = new Set(popularNamespaces);
  for await (const name of cachedNames(reader, mirror)) used.add(namespaceOf(name));
  for await (const { id } of scanRows(reader, mirroredNames, mirroredNames.range()))
    used.add(namespaceOf(id));
  const hiding: ProjectName[] = [];
  for (const name of [...used].sort().flatMap((each) => parseProjectName(each) ?? [])) {
    if (!(await isLocalNamespace(reader, name)) || (await isDecidedLocal(reader, name))) continue;
    const project = await findProject(reader, name);
    if (project === null || isOrdinary(project)) hiding.push(name);
  }
  return hiding;
}
