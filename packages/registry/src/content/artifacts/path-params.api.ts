// Resolves the path parameters under /api/v2.0/projects/{project}/repositories. A repository
// parameter omits the project name and has its slashes URL-encoded; Harbor's clients encode twice.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { parseReference, parseRepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  failed,
  projectIn,
  projectParams,
} from "../../access/index.ts";
import { type Project, pathParams, storesNothing } from "../../base/index.ts";
import { whyNoCopy } from "../lazy-pull/explanations.ts";
import { findAnyManifest } from "../manifests/salvage.ts";
import type { Repository } from "../repositories/repositories.ts";
import { findRepository } from "../repositories/repositories.ts";
import { findByLazyTag } from "../tags/lazy-tags.ts";
import type { ApiArtifactSource } from "./artifact.api.ts";

export const repositoriesPath = "/api/v2.0/projects/:project/repositories";
export const repositoryPath = `${repositoriesPath}/:repository`;
export const artifactsPath = `${repositoryPath}/artifacts`;
export const artifactPath = `${artifactsPath}/:reference`;

const text = { type: "string", maxLength: 1024 } as const;
export const repositoryParams = pathParams({ ...projectParams.properties, repository: text });
export type RepositoryParams = XStatic<typeof repositoryParams>;

export const artifactParams = {
  type: "object",
  required: ["project", "repository", "reference"],
  properties: { ...repositoryParams.properties, reference: text },
} as const;
export type ArtifactParams = XStatic<typeof artifactParams>;

export const tagParams = {
  type: "object",
  required: ["project", "repository", "reference", "tag"],
  properties: { ...artifactParams.properties, tag: text },
} as const;
export type TagParams = XStatic<typeof tagParams>;

export interface ResolvedRepository {
  readonly project: Project;
  readonly repository: Repository;
}

/** Returns the repository in the path, or a 404 response. */
export async function resolveRepository(
  reader: Reader,
  request: ApiRequest<RepositoryParams>,
): Promise<Result<ResolvedRepository, ApiReply>> {
  const project = projectIn(request);
  const name = repositoryIn(project, request.params.repository);
  const repository = name === null ? null : await findRepository(reader, name);
  if (repository !== null) return ok({ project, repository });
  const shown = `${project.name}/${decodeAgain(request.params.repository)}`;
  const cause = storesNothing(project);
  return err(failed("not-found", `repository ${shown} not found${cause ? `: ${cause}` : ""}`));
}

/** Returns the full repository name, whether or not it exists, or null if the name is invalid. */
export function repositoryIn(project: Project, encoded: string): RepositoryName | null {
  const name = parseRepositoryName(`${project.name}/${decodeAgain(encoded)}`);
  return name.ok ? name.value : null;
}

// The router has decoded once; Harbor's clients encode twice.
export function decodeAgain(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    return encoded;
  }
}

export function sourceOf(
  { project, repository }: ResolvedRepository,
  manifest: Omit<ApiArtifactSource, "projectId" | "repository">,
): ApiArtifactSource {
  return { ...manifest, projectId: project.id, repository: repository.name };
}

/**
 * Returns the artifact that the path references by tag or digest, or an error response. With `explains`, that
 * says why an eStargz copy is missing, so the route's permission must cover the state of conversions.
 */
export async function artifactAt(
  reader: Reader,
  request: ApiRequest<ArtifactParams>,
  { explains = false } = {},
): Promise<Result<ApiArtifactSource, ApiReply>> {
  const resolved = await resolveRepository(reader, request);
  if (!resolved.ok) return resolved;
  const reference = parseReference(request.params.reference);
  if (!reference.ok)
    return err(failed("bad-request", "the reference is not a valid tag or digest"));
  const { name } = resolved.value.repository;
  const manifest =
    (await findAnyManifest(reader, name, reference.value)) ??
    (await findByLazyTag(reader, name, reference.value, findAnyManifest));
  if (manifest !== null) return ok(sourceOf(resolved.value, manifest));
  const why = explains ? await whyNoCopy(reader, name, request.params.reference) : null;
  const message = `artifact ${name}:${request.params.reference} not found`;
  return err(failed("not-found", why === null ? message : `${message}: ${why}`));
}
