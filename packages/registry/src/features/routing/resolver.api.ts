// Decides whether a pull is for a mirror or a virtual project. Other projects pay one lookup in memory.
// Hot path.

import type { Env } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import { projectOf } from "../../core/project-name.ts";
import type { Resolution, ResolveName } from "../../distribution/name-resolution.ts";
import { createProjectCache, type ProjectCacheDeps } from "../../distribution/project-cache.ts";
import { type DistributionRequest, queryOf } from "../../distribution/request.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Project } from "../projects/projects.store.ts";
import { dockerHub, parseMirrorHost } from "./hosts.core.ts";
import { hasMirrors } from "./names.store.ts";
import { findMirrored, sharedProject } from "./sources.store.ts";

export function createResolveName(env: Env, deps: ProjectCacheDeps): ResolveName {
  let loaded: Promise<typeof import("./pulls.api.ts")> | undefined;
  /** Returns the project if it is virtual, and null if a mirror may answer for names under it. */
  const routingOf = createProjectCache<Project | "direct">(env, deps, async (project) => {
    if (project.virtualOf !== undefined) return project;
    const isShared = project.name === sharedProject && project.registryId === undefined;
    return isShared && (await withSnapshot(deps.store, hasMirrors)) ? null : "direct";
  });

  function load() {
    loaded ??= import("./pulls.api.ts");
    return loaded;
  }

  async function resolveMirror(
    name: RepositoryName,
    request: DistributionRequest,
  ): Promise<Resolution | null> {
    // Docker mirrors only Docker Hub, and does not name it.
    const host = parseMirrorHost(queryOf(request).get("ns") ?? dockerHub);
    if (host === null) return null;
    const source = await withSnapshot(deps.store, (reader) => findMirrored(reader, host, name));
    return source === null ? null : (await load()).throughMirror(source);
  }

  return (name, request) => {
    const project = projectOf(name);
    const finding = project === null ? null : routingOf(project);
    if (finding === "direct") return null;
    return Promise.resolve(finding).then(async (found) => {
      if (found === "direct") return null;
      return found === null ? resolveMirror(name, request) : (await load()).throughVirtual(found);
    });
  };
}
