// Finds the upstream repository behind a cached name, and asks it about content that is already cached.

import { type Env, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { findProject, type ProjectName, withSnapshot } from "../../base/index.ts";
import type { RepairSource } from "../../content/index.ts";
import type { Connect } from "../registries/connection.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { remoteCandidate } from "../registries/repair-candidate.ts";
import type { IsUpstream } from "./eviction.job.ts";
import { createIdentify, type IdentityOptions } from "./identity.ts";
import { isDockerHub, namespaceFor, type ProxyNames, proxyNamesOf } from "./names.core.ts";
import { type CachedRepository, createTasks } from "./upstream.ts";

/** An upload may be waiting for the eviction that asks. */
const presenceTimeoutMs = 5_000;

export interface UpstreamLookups {
  repositoryOf(
    of: Pick<CachedRepository, "project" | "isOnDockerHub"> & { readonly registryId: number },
    names: ProxyNames,
  ): CachedRepository;
  /** Returns null unless the name is in a proxy cache project. */
  findRepository(name: string): Promise<CachedRepository | null>;
  readonly isUpstream: IsUpstream;
  readonly repairCandidates: RepairSource["candidates"];
  /** Aborts the requests in flight. */
  close(): Promise<void>;
}

export function createUpstreamLookups(
  env: Env,
  deps: { readonly store: Store; readonly connect: Connect },
  options: IdentityOptions,
): UpstreamLookups {
  const tasks = createTasks(env);
  const identify = createIdentify(env.clock, deps.store, options);

  function repositoryOf(
    of: Pick<CachedRepository, "project" | "isOnDockerHub"> & { readonly registryId: number },
    { local, remote }: ProxyNames,
  ): CachedRepository {
    return {
      project: of.project,
      name: local,
      isOnDockerHub: of.isOnDockerHub,
      async upstream(signal) {
        const connection = await deps.connect(of.registryId);
        if (!connection.ok) throw new IoError("unavailable", connection.error.message);
        if (signal.aborted) connection.value.close();
        else signal.addEventListener("abort", () => connection.value.close());
        const namespace = namespaceFor(
          of.project.mirrorHost ?? of.project.formerMirrorHost,
          connection.value.registry,
        );
        return connection.value.repository(remote, namespace, await identify(of.project));
      },
    };
  }

  function findRepository(name: string): Promise<CachedRepository | null> {
    return withSnapshot(deps.store, async (reader) => {
      const project = await findProject(reader, name.split("/")[0] as ProjectName);
      if (project?.registryId === undefined) return null;
      const { registryId } = project;
      const registry = await findRemoteRegistry(reader, registryId);
      const names = proxyNamesOf(name, registry);
      if (registry === null || names === null) return null;
      return repositoryOf({ project, registryId, isOnDockerHub: isDockerHub(registry) }, names);
    });
  }

  return {
    repositoryOf,
    findRepository,
    async isUpstream({ repository: name, digest }) {
      const repository = await findRepository(name);
      if (repository === null) return null;
      const head = await tasks.run(presenceTimeoutMs, async (signal) =>
        (await repository.upstream(signal)).headManifest({ type: "digest", digest }, signal),
      );
      if (head.ok) return head.value.digest === digest;
      return head.error.code === "not-found" ? false : null;
    },
    async *repairCandidates(wanted, signal) {
      for (const name of wanted.repositories) {
        const cached = await findRepository(name);
        const origin = `the upstream of ${name}`;
        if (cached) yield remoteCandidate(origin, () => cached.upstream(signal), wanted, signal);
      }
    },
    close: () => tasks.close(),
  };
}
