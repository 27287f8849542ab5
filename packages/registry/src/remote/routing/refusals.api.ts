// Refuses the requests of the management API that would let a local name replace an upstream's.

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  administersProjects,
  type Context,
  failed,
  type Identity,
  read,
} from "../../access/index.ts";
import {
  type ApiProjectUpdate,
  changedMetadata,
  dockerHub,
  findLocalName,
  findProject,
  hasMirrorClients,
  mirrors,
  type Project,
  type ProjectName,
  type Routing,
  sharedProject,
} from "../../base/index.ts";
import { whyNameIsMirrored } from "./mirrored-names.store.ts";
import { findOverrideIn } from "./overrides.store.ts";
import { isLocalNamespace, mayConflict } from "./sources.store.ts";

/**
 * Returns a refusal if a new project would take names from a mirror, or those of an override. `isChosen`
 * is true if an administrator chose the name.
 */
export async function denyProjectName(
  reader: Snapshot,
  { body, identity }: { readonly body: ApiProjectUpdate; readonly identity: Identity },
  { name, isChosen }: { readonly name: ProjectName; readonly isChosen: boolean },
): Promise<ApiReply | null> {
  // The transaction reports that the project exists, which replication takes as success.
  if (await findProject(reader, name)) return null;
  if (!administersProjects(identity)) {
    const local = await findLocalName(reader, name);
    if (local === "routed" || (local !== null && (await hasMirrorClients(reader, dockerHub)))) {
      return failed(
        "forbidden",
        `only administrators can create ${name}: clients may still pull from the deleted project ` +
          `of that name; an administrator can allow it with: sampan project release ${name}`,
      );
    }
    if ((await findOverrideIn(reader, name)) !== null) {
      const reason = "it has an override, so its images would replace those of the upstreams";
      return failed("forbidden", `only administrators can create ${name}: ${reason}`);
    }
  }
  // An ordinary `library` hides nothing.
  if (name === sharedProject && !body.registry_id && !body.virtual_members) return null;
  const why = await whyNameIsMirrored(reader, name, isChosen);
  if (why === null) return null;
  return failed(isChosen ? "conflict" : "forbidden", `cannot create ${name}: ${why}`);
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
  if (!(await read(context, (reader) => mayConflict(reader, name)))) return null;
  const { checkNewRepository } = await import("./contested-names.ts");
  const refusal = await checkNewRepository(context, name);
  return refusal && failed(refusal.code, refusal.message);
}

/** Returns a refusal if a deleted project would take names from the mirror when it returns as `name`. */
export async function denyRestoredName(
  reader: Snapshot,
  name: ProjectName,
  formerName: ProjectName,
): Promise<ApiReply | null> {
  const refuse = (why: string) =>
    failed("conflict", `cannot restore the project as ${name}: ${why}`);
  if (name === sharedProject) {
    // A restore does not ask the upstream, so repositories that are new to `library` need an override.
    if (name === formerName || !(await mayConflict(reader, name))) return null;
    return refuse(
      `it could replace mirrored images of ${dockerHub}/${name}; ` +
        `first run: sampan project override add ${name}`,
    );
  }
  // Until it is released, a deleted project keeps its name from the mirror.
  if (name === formerName && (await isLocalNamespace(reader, name))) return null;
  const why = await whyNameIsMirrored(reader, name, false);
  return why === null ? null : refuse(why);
}
