// Proxy cache projects, which fetch what they lack from an upstream registry.

import type { Env } from "@sampan/env";
import { projectOf } from "../../core/project-name.ts";
import type { FindMissHandler } from "../../distribution/context.ts";
import { refuseChanges } from "../../distribution/miss-handler.ts";
import { createProjectCache, type ProjectCacheDeps } from "../../distribution/project-cache.ts";
import { type Loop, loop, type Next } from "../../meta/loop.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { findProject } from "../projects/projects.store.ts";
import { createConnect } from "../registries/connection.ts";
import type { ListReclaimable } from "../storage/reclaimable.ts";
import type { RepairSource } from "../storage/repair-source.ts";
import { createEviction, type Eviction, type EvictionDeps } from "./eviction.job.ts";
import type { IdentityOptions } from "./identity.ts";
import type { ManifestOptions } from "./manifests.api.ts";
import type { ProxyCache, ProxyCacheDeps } from "./proxy-cache.api.ts";
import { createUnsentPulls, readUnsentPulls } from "./unsent-pulls.store.ts";

export { findProxyProjectUse } from "./upstream-links.store.ts";

export type ProxyCacheOptions = ManifestOptions;

export interface ProxyCacheFeature {
  readonly findMissHandler: FindMissHandler;
  readonly eviction: Eviction;
  readonly listReplaceable: ListReclaimable;
  readonly repairCandidates: RepairSource["candidates"];
  /** Resumes the reports of pulls that an earlier process has left. */
  readonly unsentReports: Loop;
  /** Aborts the downloads in progress, and saves the unsent reports. */
  close(): Promise<void>;
}

const loadRetryMs = 2_000;

export function createProxyCacheFeature(
  env: Env,
  deps: Omit<ProxyCacheDeps, "connect" | "unsentPulls"> & ProjectCacheDeps & EvictionDeps,
  options: ProxyCacheOptions & IdentityOptions,
): ProxyCacheFeature {
  // A client is waiting, and either the cached copy or its own retry serves it better than a backoff.
  const connect = createConnect(env, deps, { retriesMax: 0, remembersWaits: true });
  let loaded: Promise<ProxyCache> | null = null;
  const eviction = createEviction(env, deps);
  const unsentPulls = createUnsentPulls(deps.store);

  function load(): Promise<ProxyCache> {
    loaded ??= import("./proxy-cache.api.ts").then(({ createProxyCache }) =>
      createProxyCache(env, { ...deps, connect, unsentPulls }, options),
    );
    return loaded;
  }

  async function resumeReports(): Promise<Next> {
    const pulls = await readUnsentPulls(deps.store);
    if (pulls.length > 0) {
      const cache = await load();
      unsentPulls.adopt(pulls);
      cache.restore(pulls);
    }
    return { waitMs: Number.POSITIVE_INFINITY };
  }

  return {
    unsentReports: loop({
      name: "loading of unsent pulls",
      effects: "none",
      everyMs: loadRetryMs,
      run: resumeReports,
    }),
    findMissHandler: createProjectCache(env, deps, async (project) => {
      if (project.virtualOf !== undefined) return refuseChanges;
      if (project.registryId === undefined) return null;
      return (await load()).handlerOf(project, project.registryId);
    }),
    eviction,
    async *repairCandidates(wanted, signal) {
      const projects = await withSnapshot(deps.store, (reader) =>
        Promise.all(wanted.repositories.map(projectOf).map((it) => it && findProject(reader, it))),
      );
      if (projects.every((project) => project?.registryId === undefined)) return;
      yield* (await load()).repairCandidates(wanted, signal);
    },
    listReplaceable: (signal) =>
      eviction.listReplaceable(async (manifest) => (await load()).isUpstream(manifest), signal),
    async close() {
      await (await loaded)?.close();
      await unsentPulls.flush();
      connect.close();
    },
  };
}
