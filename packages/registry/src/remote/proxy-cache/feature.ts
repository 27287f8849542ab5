// Proxy cache projects, which fetch what they lack from an upstream registry.

import type { Env } from "@sampan/env";
import { type Loop, loop, type Next } from "../../base/index.ts";
import {
  type ContentFeature,
  createProjectCache,
  type FindMissHandler,
  type ListReclaimable,
  type ProjectCacheDeps,
  refuseChanges,
} from "../../content/index.ts";
import { createConnect } from "../registries/connection.ts";
import { createEviction, type EvictionDeps } from "./eviction.job.ts";
import type { IdentityOptions } from "./identity.ts";
import type { ManifestOptions } from "./manifests.api.ts";
import type { ProxyCache, ProxyCacheDeps } from "./proxy-cache.api.ts";
import { createUnsentPulls, readUnsentPulls } from "./unsent-pulls.store.ts";
import { createUpstreamLookups, type UpstreamLookups } from "./upstream-lookups.ts";

export type ProxyCacheOptions = ManifestOptions;

/** The part that stores no blob. It is created first, because the guard of the disk evicts from caches. */
export interface UpstreamsFeature extends ContentFeature {
  readonly lookups: UpstreamLookups;
  readonly listReplaceable: ListReclaimable;
}

export function createUpstreamsFeature(
  env: Env,
  deps: EvictionDeps,
  options: IdentityOptions,
): UpstreamsFeature {
  // A client is waiting, and either the cached copy or its own retry serves it better than a backoff.
  const connect = createConnect(env, deps, { retriesMax: 0, remembersWaits: true });
  const lookups = createUpstreamLookups(env, { store: deps.store, connect }, options);
  const eviction = createEviction(env, deps);
  return {
    routes: [],
    loops: [eviction.loop],
    repairSources: [{ name: "upstream", candidates: lookups.repairCandidates }],
    lookups,
    listReplaceable: (signal) => eviction.listReplaceable(lookups.isUpstream, signal),
    async close() {
      await lookups.close();
      connect.close();
    },
  };
}

export interface ProxyCacheFeature {
  readonly findMissHandler: FindMissHandler;
  /** Resumes the reports of pulls that an earlier process has left. */
  readonly unsentReports: Loop;
  /** Aborts the downloads in progress, and saves the unsent reports. */
  close(): Promise<void>;
}

const loadRetryMs = 2_000;

export function createProxyCacheFeature(
  env: Env,
  deps: Omit<ProxyCacheDeps, "unsentPulls"> & ProjectCacheDeps,
  options: ProxyCacheOptions,
): ProxyCacheFeature {
  let loaded: Promise<ProxyCache> | null = null;
  const unsentPulls = createUnsentPulls(deps.store);

  function load(): Promise<ProxyCache> {
    loaded ??= import("./proxy-cache.api.ts").then(({ createProxyCache }) =>
      createProxyCache(env, { ...deps, unsentPulls }, options),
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
    async close() {
      await (await loaded)?.close();
      await unsentPulls.flush();
    },
  };
}
