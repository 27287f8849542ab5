// Decides whether a pull is for a mirror or a virtual project. Other pulls pay one lookup in memory.
// Hot path.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  dockerHub,
  isHeldHost,
  type Project,
  parseMirrorHost,
  projectOf,
  withSnapshot,
} from "../../base/index.ts";
import {
  type CheckPush,
  createProjectCache,
  type DistributionRequest,
  failureReply,
  headerOf,
  type ProjectCacheDeps,
  queryOf,
  type Resolution,
  type ResolveName,
  tryAgainReply,
} from "../../content/index.ts";
import { answersForHost } from "./hosts.store.ts";
import { recordMirrored } from "./mirrored-names.store.ts";
import { isWithheld } from "./shared-names.ts";
import {
  findMirrored,
  findServedHosts,
  hidesDockerHub,
  isOrdinary,
  mayConflict,
  readMembers,
  withLibrary,
} from "./sources.store.ts";

/** How the names under one project are resolved. */
interface ProjectRouting {
  readonly project: Project;
  /** True if some repositories under the project's name may be left to the mirror of Docker Hub. */
  readonly isShared: boolean;
  /** Answers if no mirror does. Null if the names need no special handling. */
  readonly own: Resolution | null;
  /** The keys of the pulls that the project answers. They are forgotten with the cached project. */
  readonly localNames: Set<string>;
}

const localNamesMax = 10_000;
/** Beyond this number, the least recently served name is read from the store again. */
const recordedMax = 10_000;

export function createNameRouting(
  env: Env,
  deps: ProjectCacheDeps,
  registryNames: readonly string[] = [],
): { readonly resolveName: ResolveName; readonly checkPush: CheckPush } {
  const { store } = deps;
  const ownHosts = new Set(registryNames.map(parseMirrorHost));
  let loaded: Promise<typeof import("./pulls.api.ts")> | undefined;
  const routingOf = createProjectCache<ProjectRouting>(env, deps, async (project) => {
    const { isShared, isHiding, members } = await withSnapshot(store, async (reader) => ({
      isShared: isOrdinary(project) && (await mayConflict(reader, project.name)),
      isHiding: isOrdinary(project) && (await hidesDockerHub(reader, project.name)),
      members: project.virtualOf && (await readMembers(reader, project)),
    }));
    const virtual = members ? (await load()).throughVirtual(members) : null;
    const own = isHiding ? (await load()).insteadOfDockerHub : virtual;
    return { project, isShared, own, localNames: new Set() };
  });

  const recorded = new BoundedCache<RepositoryName, true>({ max: recordedMax });

  /** A failure does not fail the pull. The next one tries again. */
  async function record(name: RepositoryName): Promise<void> {
    try {
      if (!recorded.get(name) && (await recordMirrored(store, name))) recorded.set(name, true);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      env.log.warn("cannot record a mirrored name", { name, error: errorMessage(error) });
    }
  }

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
    const own = routing?.own ?? null;
    const named = request.query === "" ? null : queryOf(request).get("ns");
    if (named === null && routing?.isShared === false) return own;
    const host = named === null ? null : parseMirrorHost(named);
    if (named !== null && host === null) return own;
    const isOwnHost = host === null || ownHosts.has(host) || isAddressedTo(request, host);
    const key = `${host ?? ""} ${isOwnHost} ${name}`;
    if (routing?.localNames.has(key)) return own;
    return withSnapshot(store, async (reader) => {
      const source = await findMirrored(reader, host, name);
      if (source !== null && !(await keepsHost(reader, routing, host))) {
        const isHub = (host ?? dockerHub) === dockerHub;
        const onServed = isHub ? () => record(withLibrary(name) as RepositoryName) : null;
        return (await load()).throughMirror(source, host === null && routing !== null, onServed);
      }
      if (
        routing &&
        !isOwnHost &&
        !(await answersForHost(reader, routing.project, { host, name }))
      ) {
        return (await load()).notForHost(host, await isHeldHost(reader, host));
      }
      if (routing === null && host === null && (await hidesDockerHub(reader, name)))
        return (await load()).insteadOfDockerHub;
      if (routing && host === null && (await isWithheld(reader, name)))
        return (await load()).onlyWithLogin;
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
      if (!(await routingFor(name))?.isShared) return null;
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
async function keepsHost(
  reader: Snapshot,
  routing: ProjectRouting | null,
  host: string | null,
): Promise<boolean> {
  if (routing === null || isOrdinary(routing.project)) return false;
  return host === null || (await findServedHosts(reader, routing.project)).has(host);
}

/** Returns true if the host is that of the external URL, or the one that the client connected to. */
function isAddressedTo(request: DistributionRequest, host: string): boolean {
  return [request.origin, headerOf(request, "host") ?? ""].map(parseMirrorHost).includes(host);
}
