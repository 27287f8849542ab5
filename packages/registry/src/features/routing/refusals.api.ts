// Refuses the requests of the management API that would let a local name replace an upstream's.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { Identity } from "../../auth/auth.ts";
import { administersProjects } from "../../auth/permissions/permissions.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { failed } from "../../management/failure.ts";
import { type ApiReply, type Context, read } from "../../management/route.ts";
import type { ApiProjectUpdate } from "../../schema/index.ts";
import {
  changedMetadata,
  findProject,
  type Project,
  type Routing,
} from "../projects/projects.store.ts";
import { dockerHub } from "./hosts.core.ts";
import { findLocalName } from "./local-names.store.ts";
import { hasMirrorClients, mirrors } from "./names.store.ts";
import { findOverrideIn, isOverridden } from "./overrides.store.ts";
import { isCachedNamespace, isSharedWithDockerHub } from "./sources.store.ts";

/** Returns a refusal if a new project would take names from a mirror, or those of an override. */
export async function denyProjectName(
  reader: Snapshot,
  { body, identity }: { readonly body: ApiProjectUpdate; readonly identity: Identity },
  name: ProjectName,
): Promise<ApiReply | null> {
  if (!administersProjects(identity)) {
    const local = (await findProject(reader, name)) ? null : await findLocalName(reader, name);
    if (local === "routed" || (local !== null && (await hasMirrorClients(reader, dockerHub)))) {
      return failed(
        "forbidden",
        `only administrators can create ${name}: clients may still pull from the deleted project ` +
          `of that name; an administrator can allow it with: sampan project release ${name}`,
      );
    }
    if ((await findOverrideIn(reader, name)) === null) return null;
    const reason = "it has an override, so its images would replace those of the upstreams";
    return failed("forbidden", `only administrators can create ${name}: ${reason}`);
  }
  // Such a project answers for every name under it.
  if (!body.registry_id && !body.virtual_members) return null;
  if (!(await isCachedNamespace(reader, name)) || (await isOverridden(reader, name))) return null;
  return failed(
    "conflict",
    `cannot create ${name}: it would hide mirrored images of ${dockerHub}/${name}; ` +
      `use another name, or first run: sampan project override add ${name}`,
  );
}

/**
 * Returns a refusal if the project becomes the mirror of Docker Hub, and local names would hide its
 * images.
 */
export async function denyMirror(
  context: Context,
  { mirrorHost }: Routing,
  project: Pick<Project, "name" | "metadata" | "registryId">,
): Promise<ApiReply | null> {
  if (mirrorHost !== dockerHub) return null;
  // The transaction refuses a second mirror.
  if (await read(context, (reader) => mirrors.get(reader, dockerHub))) return null;
  const { checkMirror } = await import("./contested-names.ts");
  const refusal = await checkMirror(context, project, null);
  return refusal && failed(refusal.code, refusal.message);
}

/** Returns a refusal if a changed or removed filter admits names that local repositories have. */
export async function denyMirrorFilter(
  context: Context,
  project: Project,
  change: Readonly<Record<string, string | null>> = {},
): Promise<ApiReply | null> {
  const isChanged = Object.entries(change).some(
    ([key, value]) => key.startsWith("proxy_cache_filter_") && value !== project.metadata[key],
  );
  if (project.mirrorHost !== dockerHub || !isChanged) return null;
  const { checkMirror } = await import("./contested-names.ts");
  const metadata = changedMetadata(project.metadata, change);
  const refusal = await checkMirror(context, { ...project, metadata }, project);
  return refusal && failed(refusal.code, refusal.message);
}

/** Returns a refusal if a new repository of this name would replace a mirrored one. */
export async function denyRepositoryName(
  context: Context,
  name: RepositoryName,
): Promise<ApiReply | null> {
  if (!(await read(context, (reader) => isSharedWithDockerHub(reader, name)))) return null;
  const { checkNewRepository } = await import("./contested-names.ts");
  const refusal = await checkNewRepository(context, name);
  return refusal && failed(refusal.code, refusal.message);
}

/** A restore does not ask the upstream, so the repositories of a renamed project need an override. */
export async function denyRenaming(reader: Reader, name: ProjectName): Promise<ApiReply | null> {
  if (!(await isSharedWithDockerHub(reader, name))) return null;
  return failed(
    "conflict",
    `cannot restore the project as ${name}: it could replace mirrored images of ` +
      `${dockerHub}/${name}; first run: sampan project override add ${name}`,
  );
}
