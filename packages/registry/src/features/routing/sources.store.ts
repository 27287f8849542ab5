// Finds the repositories that may answer for a name. The result depends on neither the caller nor the
// tag, so no request can take a local name to an upstream.

import type { Reader } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { findRepository } from "../../content/repositories/repositories.ts";
import { projectOf } from "../../core/project-name.ts";
import { findProject, findProjectById, type Project } from "../projects/projects.store.ts";
import { proxyNamesOf } from "../proxy-cache/names.core.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { dockerHub } from "./hosts.core.ts";
import { findMirror, isReserved } from "./names.store.ts";

/**
 * Both a new installation and Docker Hub have this project, so it owns only its repositories. Any other
 * project owns every name under it.
 */
export const sharedProject = "library";

/** Returns the repository in the mirror of `host`, or null if the host has none or the name is local. */
export async function findMirrored(
  reader: Reader,
  host: string,
  asked: RepositoryName,
): Promise<RepositoryName | null> {
  const mirror = await findMirror(reader, host);
  const [name] = validNames(host === dockerHub ? withLibrary(asked) : asked);
  if (mirror === null || name === undefined || (await isOwned(reader, name))) return null;
  const project = projectOf(name);
  if (project !== null && project !== sharedProject) {
    if ((await findProject(reader, project)) !== null || (await isReserved(reader, project)))
      return null;
  }
  return validNames(`${mirror}/${name}`)[0] ?? null;
}

/** Returns the members of a virtual project in order, without the deleted ones. */
export async function findMembers(reader: Reader, { virtualOf = [] }: Project): Promise<Project[]> {
  const members = await Promise.all(virtualOf.map(({ id }) => findProjectById(reader, id)));
  return members.filter((member) => member !== null);
}

export interface Candidate {
  readonly repository: RepositoryName;
  /** True if the repository may answer. */
  readonly isSource: boolean;
}

/**
 * Returns the names that `path` has in the members of a virtual project, in order. The sources are the
 * local repositories that exist or are reserved, and only without any of those the proxy caches.
 */
export async function findCandidates(
  reader: Reader,
  { virtualOf = [] }: Project,
  path: string,
): Promise<Candidate[]> {
  const local: Candidate[] = [];
  const cached: RepositoryName[] = [];
  let isLocal = false;
  for (const { id, name } of virtualOf) {
    const member = await findProjectById(reader, id);
    if (member?.registryId !== undefined) {
      const registry = await findRemoteRegistry(reader, member.registryId);
      const names = proxyNamesOf(`${member.name}/${path}`, registry?.type ?? null);
      if (names !== null) cached.push(names.local);
      continue;
    }
    for (const repository of localNames(member?.name ?? name, path)) {
      // A deleted member keeps its names, but a new project of the same name must not answer for them.
      const isSource = await (member === null ? isReserved : isOwned)(reader, repository);
      if (member !== null) local.push({ repository, isSource });
      isLocal ||= isSource;
    }
  }
  return [...local, ...cached.map((repository) => ({ repository, isSource: !isLocal }))];
}

export async function findSources(
  reader: Reader,
  project: Project,
  path: string,
): Promise<RepositoryName[]> {
  const candidates = await findCandidates(reader, project, path);
  return candidates.filter(({ isSource }) => isSource).map(({ repository }) => repository);
}

/** An upstream must not answer for `team/app` as `VIRTUAL/team/app`, or for `library/app` as `app`. */
function localNames(member: string, path: string): RepositoryName[] {
  const names = validNames(`${member}/${path}`, `${member}/${withLibrary(path)}`, path);
  return names.filter((name) => projectOf(name) === member);
}

async function isOwned(reader: Reader, name: RepositoryName): Promise<boolean> {
  if (projectOf(name) === null) return false;
  return (await findRepository(reader, name)) !== null || isReserved(reader, name);
}

function withLibrary(path: string): string {
  return path.includes("/") ? path : `${sharedProject}/${path}`;
}

/** A prefix can make a name too long. */
function validNames(...names: string[]): RepositoryName[] {
  return [...new Set(names)]
    .map((name) => parseRepositoryName(name))
    .flatMap((name) => (name.ok ? name.value : []));
}
