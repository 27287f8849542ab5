// Decides whether a pull is for a mirror or a virtual project. Other pulls pay one lookup in memory.
// Hot path.

import type { Env } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { projectOf } from "../../core/project-name.ts";
import type { CheckPush, Resolution, ResolveName } from "../../distribution/context.ts";
import { createProjectCache, type ProjectCacheDeps } from "../../distribution/project-cache.ts";
import { failureReply, tryAgainReply } from "../../distribution/reply.ts";
import { type DistributionRequest, queryOf } from "../../distribution/request.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Project } from "../projects/projects.store.ts";
import { dockerHub, parseMirrorHost } from "./hosts.core.ts";
import { listMirrors } from "./names.store.ts";
import { isOverridden } from "./overrides.store.ts";
import { findMirrored, findServedHosts, readMembers } from "./sources.store.ts";

/** How the names under one project are resolved. */
interface ProjectRouting {
  /** The hosts whose mirrors may answer for them. Null stands for a request that names no host. */
  readonly hosts: ReadonlySet<string | null>;
  /** Answers if no mirror does. Null unless the project is virtual. */
  readonly virtual: Resolution | null;
  /** `HOST NAME` of the pulls that no mirror answers. They are forgotten with the cached project. */
  readonly localNames: Set<string>;
}

const localNamesMax = 10_000;

export function createNameRouting(
  env: Env,
  deps: ProjectCacheDeps,
): { readonly resolveName: ResolveName; readonly checkPush: CheckPush } {
  const { store } = deps;
  let loaded: Promise<typeof import("./pulls.api.ts")> | undefined;
  const routingOf = createProjectCache<ProjectRouting>(env, deps, async (project) => {
    const { hosts, members } = await withSnapshot(store, async (reader) => ({
      hosts: await contendingHosts(reader, project),
      members: project.virtualOf && (await readMembers(reader, project)),
    }));
    const virtual = members ? (await load()).throughVirtual(members) : null;
    return { hosts, virtual, localNames: new Set() };
  });

  function load() {
    loaded ??= import("./pulls.api.ts");
    return loaded;
  }

  /** `routing` is null if the name has no project. */
  function resolve(
    name: RepositoryName,
    request: DistributionRequest,
    routing: ProjectRouting | null,
  ): ReturnType<ResolveName> {
    const own = routing?.virtual ?? null;
    if (routing?.hosts.size === 0) return own;
    const named = queryOf(request).get("ns");
    const host = named === null ? null : parseMirrorHost(named);
    if ((named !== null && host === null) || routing?.hosts.has(host) === false) return own;
    const key = `${host ?? ""} ${name}`;
    if (routing?.localNames.has(key)) return own;
    const finding = withSnapshot(store, (reader) => findMirrored(reader, host, name));
    return finding.then(async (source) => {
      if (source !== null) {
        return (await load()).throughMirror(source, host === null && routing !== null);
      }
      if (routing && routing.localNames.size < localNamesMax) routing.localNames.add(key);
      return own;
    });
  }

  function routingFor(name: RepositoryName) {
    const project = projectOf(name);
    return project === null ? null : routingOf(project);
  }

  return {
    resolveName(name, request) {
      const finding = routingFor(name);
      return finding instanceof Promise
        ? finding.then((routing) => resolve(name, request, routing))
        : resolve(name, request, finding);
    },
    async checkPush(name) {
      if (!(await routingFor(name))?.hosts.has(null)) return null;
      const { checkNewRepository } = await import("./contested-names.ts");
      const refusal = await checkNewRepository({ env, store }, name);
      if (refusal === null) return null;
      const { code, message } = refusal;
      return code === "conflict" ? failureReply("denied", { message }) : tryAgainReply(message);
    },
  };
}

/**
 * Only an administrator creates a proxy cache or a virtual project, so it keeps the requests that name no
 * host, or one that it serves. containerd sends those if its `override_path` includes the project.
 */
async function contendingHosts(reader: Snapshot, project: Project): Promise<Set<string | null>> {
  const hosts = new Set<string | null>((await listMirrors(reader)).keys());
  if (hosts.size === 0 || (await isOverridden(reader, project.name))) return new Set();
  if (project.registryId !== undefined || project.virtualOf !== undefined) {
    for (const host of await findServedHosts(reader, project)) hosts.delete(host);
    return hosts;
  }
  return hosts.has(dockerHub) ? hosts.add(null) : hosts;
}
