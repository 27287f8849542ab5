// Finds the repositories that may answer for a name. The result depends on neither the caller nor the
// tag, so no request can take a local name to an upstream.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import {
  allRepositories,
  dockerHub,
  findLocalName,
  findProjectById,
  formerMembers,
  hasMirrorClients,
  isReserved,
  localNames,
  mirroredNames,
  mirrors,
  nameReservations,
  namespaceOf,
  type Project,
  type ProjectName,
  parseMirrorHost,
  projectOf,
  projectRecords,
  sharedProject,
} from "../../base/index.ts";
import { filteredNames, findRepository } from "../../content/index.ts";
import { proxyNamesOf } from "../proxy-cache/names.core.ts";
import { addressOf } from "../registries/registry-type.core.ts";
import { findRemoteRegistry, type RemoteRegistry } from "../registries/remote-registries.store.ts";
import { isOverridden } from "./overrides.store.ts";

/**
 * Returns the repository in the mirror of `host`, or null if the host has none or the name is local. A
 * null host stands for a request that names none, which is for Docker Hub or for this registry.
 */
export async function findMirrored(
  reader: Reader,
  host: string | null,
  asked: RepositoryName,
): Promise<RepositoryName | null> {
  const mirror = await mirrors.get(reader, host ?? dockerHub);
  const [name] = validNames((host ?? dockerHub) === dockerHub ? withLibrary(asked) : asked);
  if (mirror === null || name === undefined || (await isOverridden(reader, name))) return null;
  if (host === null && (await staysLocal(reader, name))) return null;
  return validNames(`${mirror}/${name}`)[0] ?? null;
}

/** Decides a request that names no host. */
async function staysLocal(reader: Reader, name: RepositoryName): Promise<boolean> {
  if (await isOwned(reader, name)) return true;
  if (!(await isLocalNamespace(reader, name))) return false;
  return !(await mirroredNames.get(reader, name)) || (await findLocalName(reader, name)) !== null;
}

/** Returns true if the name starts with that of a project other than `library`, even a deleted one. */
export async function isLocalNamespace(reader: Reader, name: string): Promise<boolean> {
  const project = namespaceOf(name) as ProjectName;
  if (project === sharedProject) return false;
  const keys = [projectRecords, nameReservations, localNames].map((each) => each.key(project));
  return (await reader.getMany(keys)).some((value) => value !== null);
}

/** Returns true if clients pull from Docker Hub here, and no administrator has made this name local. */
export async function mayConflict(reader: Reader, name: string): Promise<boolean> {
  return (await hasMirrorClients(reader, dockerHub)) && !(await isDecidedLocal(reader, name));
}

/** Returns true if a project, and no override, keeps this name from the mirror of Docker Hub. */
export async function hidesDockerHub(reader: Reader, name: string): Promise<boolean> {
  if ((await mirrors.get(reader, dockerHub)) === null) return false;
  return (await isLocalNamespace(reader, name)) && !(await isOverridden(reader, name));
}

/** Returns true if no administrator chose the name of an ordinary project. */
export async function hasSharedName(reader: Reader, project: Project): Promise<boolean> {
  if (!isOrdinary(project) || project.name === sharedProject) return false;
  return (await findLocalName(reader, project.name)) === null;
}

export async function isDecidedLocal(reader: Reader, name: string): Promise<boolean> {
  const found = await Promise.all([findLocalName(reader, name), isOverridden(reader, name)]);
  return found.some(Boolean);
}

export function isOrdinary({ registryId, virtualOf }: Project): boolean {
  return registryId === undefined && virtualOf === undefined;
}

/** Returns the hosts whose images a proxy cache or a virtual project serves under its own name. */
export async function findServedHosts(reader: Reader, project: Project): Promise<Set<string>> {
  const hosts = new Set<string>();
  for (const { registryId, mirrorHost, formerMirrorHost } of [
    project,
    ...(await findMembers(reader, project)),
  ]) {
    const registry = await findRemoteRegistry(reader, registryId ?? 0);
    const host =
      mirrorHost ?? formerMirrorHost ?? (registry && parseMirrorHost(addressOf(registry).host));
    if (host !== null) hosts.add(host);
  }
  return hosts;
}

export function repositoriesOf(
  reader: Snapshot,
  name: ProjectName,
): AsyncGenerator<RepositoryName> {
  return filteredNames(reader, { name, repositories: allRepositories });
}

/** Returns the members of a virtual project in order, without the deleted ones. */
export async function findMembers(reader: Reader, { virtualOf = [] }: Project): Promise<Project[]> {
  const members = await Promise.all(virtualOf.map(({ id }) => findProjectById(reader, id)));
  return members.filter((member) => member !== null);
}

/** Also omits the caches after a deleted one, which would answer for its names in a copy of the list. */
export async function findAnsweringMembers(
  reader: Reader,
  { virtualOf = [] }: Project,
): Promise<Project[]> {
  const members: Project[] = [];
  let isBlocked = false;
  for (const { id, name } of virtualOf) {
    const member = await findProjectById(reader, id);
    if (member === null) isBlocked ||= await isDeletedCache(reader, name);
    else if (!isBlocked || isOrdinary(member)) members.push(member);
  }
  return members;
}

export interface Member {
  readonly name: ProjectName;
  /** A member that was deleted, or removed from the list, keeps its names but does not answer. */
  readonly state: "live" | "deleted" | "removed";
  /** Null for a local project. */
  readonly upstream: RemoteRegistry | null;
  readonly hasFilter: boolean;
  /** True if a 401 or 403 may be about a private image, which a later member must not replace. */
  readonly isRefusalFinal: boolean;
}

export async function readMembers(
  reader: Reader,
  { name: virtual, virtualOf = [] }: Project,
): Promise<Member[]> {
  const members = await Promise.all(
    virtualOf.map(async ({ id, name }): Promise<Member> => {
      const project = await findProjectById(reader, id);
      const upstream = await findRemoteRegistry(reader, project?.registryId ?? 0);
      return {
        name: project?.name ?? name,
        state: project === null ? "deleted" : "live",
        upstream,
        hasFilter: Boolean(project?.metadata["proxy_cache_filter_pattern"]),
        isRefusalFinal: Boolean(upstream?.login ?? upstream?.clientCertificate),
      };
    }),
  );
  for await (const name of formerMembers(reader, virtual)) {
    if (members.some((member) => member.name === name)) continue;
    members.push({
      name,
      state: "removed",
      upstream: null,
      hasFilter: false,
      isRefusalFinal: false,
    });
  }
  return members;
}

export interface Candidate {
  readonly repository: RepositoryName;
  /** True if the repository may answer. */
  readonly isSource: boolean;
}

/**
 * Returns the names that `path` has in the members of a virtual project, in order. The sources are the
 * local repositories that exist or are reserved, and only without any of those, and without an override,
 * the proxy caches.
 */
export async function findCandidates(
  reader: Reader,
  members: readonly Member[],
  path: string,
): Promise<Candidate[]> {
  const locals = members.filter(({ upstream }) => upstream === null);
  // No other member may answer for a name that starts with a member's own.
  const named = locals.find(({ name }) => name !== sharedProject && path.startsWith(`${name}/`));
  const candidates: Candidate[] = [];
  let isLocal = false;
  for (const { name, state } of named ? [named] : locals) {
    for (const repository of namesInMember(name, path)) {
      // A deleted member keeps its names, but a new project of the same name must not answer for them.
      const isSource = await (state === "deleted" ? isReserved : isOwned)(reader, repository);
      if (state === "live") candidates.push({ repository, isSource });
      isLocal ||= isSource;
    }
  }
  for (const { name, upstream, state } of members) {
    // Any name may have been a deleted cache's, so no later upstream takes its place.
    if (state === "deleted" && (await isDeletedCache(reader, name))) break;
    const names = upstream && proxyNamesOf(`${name}/${path}`, upstream);
    if (names === null) continue;
    candidates.push({
      repository: names.local,
      isSource: !isLocal && !named && !(await isOverridden(reader, names.remote)),
    });
  }
  return candidates;
}

/** Returns false once the name is released. Only the deletion of a local project reserves its name. */
async function isDeletedCache(reader: Reader, name: ProjectName): Promise<boolean> {
  const local = await findLocalName(reader, name);
  return local === "routed" || (local !== null && !(await isReserved(reader, name)));
}

export async function findSources(
  reader: Reader,
  project: Project,
  path: string,
): Promise<RepositoryName[]> {
  const candidates = await findCandidates(reader, await readMembers(reader, project), path);
  return candidates.filter(({ isSource }) => isSource).map(({ repository }) => repository);
}

/** An upstream must not answer for `team/app` as `VIRTUAL/team/app`, or for `library/app` as `app`. */
function namesInMember(member: string, path: string): RepositoryName[] {
  const names = validNames(`${member}/${path}`, `${member}/${withLibrary(path)}`, path);
  return names.filter((name) => projectOf(name) === member);
}

/** Returns true if the repository exists, or its name is reserved. */
export async function isOwned(reader: Reader, name: RepositoryName): Promise<boolean> {
  if (projectOf(name) === null) return false;
  return (await findRepository(reader, name)) !== null || isReserved(reader, name);
}

export function withLibrary(path: string): string {
  return path.includes("/") ? path : `${sharedProject}/${path}`;
}

/** A prefix can make a name too long. */
function validNames(...names: string[]): RepositoryName[] {
  return [...new Set(names)]
    .map((name) => parseRepositoryName(name))
    .flatMap((name) => (name.ok ? name.value : []));
}
