// Decides whether a pull is for a mirror or a virtual project. Other projects pay one lookup in memory.
// Hot path.

import type { Env } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import { projectOf } from "../../core/project-name.ts";
import type { Resolution, ResolveName } from "../../distribution/name-resolution.ts";
import { createProjectCache, type ProjectCacheDeps } from "../../distribution/project-cache.ts";
import { type DistributionRequest, queryOf } from "../../distribution/request.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { dockerHub, parseMirrorHost } from "./hosts.core.ts";
import { listMirrors } from "./names.store.ts";
import { findMirrored, readMembers, sharedProject } from "./sources.store.ts";

interface SharedProject {
  readonly mirrors: ReadonlyMap<string, string>;
  /** The names that were found to be local. They are forgotten with the cached project. */
  readonly localNames: Set<RepositoryName>;
}

const localNamesMax = 10_000;

export function createResolveName(env: Env, deps: ProjectCacheDeps): ResolveName {
  let loaded: Promise<typeof import("./pulls.api.ts")> | undefined;
  const routingOf = createProjectCache<Resolution | SharedProject | "direct">(
    env,
    deps,
    async (project) => {
      if (project.virtualOf !== undefined) {
        return (await load()).throughVirtual(
          await withSnapshot(deps.store, (reader) => readMembers(reader, project)),
        );
      }
      if (project.name !== sharedProject || project.registryId !== undefined) return "direct";
      const mirrors = await withSnapshot(deps.store, listMirrors);
      return mirrors.size === 0 ? "direct" : { mirrors, localNames: new Set() };
    },
  );

  function load() {
    loaded ??= import("./pulls.api.ts");
    return loaded;
  }

  async function resolveMirror(
    name: RepositoryName,
    request: DistributionRequest,
    shared: SharedProject | null,
  ): Promise<Resolution | null> {
    if (shared?.localNames.has(name)) return null;
    // Docker mirrors only Docker Hub, and does not name it.
    const host = parseMirrorHost(queryOf(request).get("ns") ?? dockerHub);
    if (host === null || shared?.mirrors.has(host) === false) return null;
    const source = await withSnapshot(deps.store, (reader) => findMirrored(reader, host, name));
    if (source !== null) return (await load()).throughMirror(source);
    if (shared !== null && shared.localNames.size < localNamesMax) shared.localNames.add(name);
    return null;
  }

  return (name, request) => {
    const project = projectOf(name);
    const finding = project === null ? null : routingOf(project);
    if (finding === "direct") return null;
    return Promise.resolve(finding).then((found) => {
      if (found === "direct") return null;
      return found !== null && "serve" in found ? found : resolveMirror(name, request, found);
    });
  };
}
