// Proxy cache projects, which fetch what they lack from an upstream registry.

import type { Env } from "@sampan/env";
import type { FindMissHandler } from "../../distribution/miss-handler.ts";
import { createProjectCache, type ProjectCacheDeps } from "../../distribution/project-cache.ts";
import { createConnect } from "../registries/connection.ts";
import { createEviction, type Eviction, type EvictionDeps } from "./eviction.job.ts";
import type { ProxyCache, ProxyCacheDeps } from "./proxy-cache.api.ts";
import type { RevalidationOptions } from "./revalidation.ts";

export { findProxyProjectUse } from "./upstream-links.store.ts";

export type ProxyCacheOptions = RevalidationOptions;

export interface ProxyCacheFeature {
  readonly findMissHandler: FindMissHandler;
  readonly eviction: Eviction;
  /** Aborts the downloads in progress. */
  close(): Promise<void>;
}

export function createProxyCacheFeature(
  env: Env,
  deps: Omit<ProxyCacheDeps, "connect"> & ProjectCacheDeps & EvictionDeps,
  options: ProxyCacheOptions,
): ProxyCacheFeature {
  // A client is waiting, and either the cached copy or its own retry serves it better than a backoff.
  const connect = createConnect(env, deps, { retriesMax: 0 });
  let loaded: Promise<ProxyCache> | null = null;
  return {
    findMissHandler: createProjectCache(env, deps, async (project) => {
      if (project.registryId === undefined) return null;
      loaded ??= import("./proxy-cache.api.ts").then(({ createProxyCache }) =>
        createProxyCache(env, { ...deps, connect }, options),
      );
      return (await loaded).handlerOf(project, project.registryId);
    }),
    eviction: createEviction(env, deps),
    async close() {
      await (await loaded)?.close();
      connect.close();
    },
  };
}
