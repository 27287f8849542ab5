// Answers the /v2/ requests of proxy cache projects. Stored content is served by the ordinary handlers.

import type { Env } from "@sampan/env";
import type { PullReportStore, UnsentPull } from "@sampan/oci/remote";
import {
  type Project,
  parseRepositoryFilter,
  projectSetting,
  withSnapshot,
} from "../../base/index.ts";
import {
  afterDeletion,
  failureReply,
  getBlob,
  getManifest,
  getReferrers,
  getTags,
  headManifest,
  type MissHandler,
  type PullCheck,
  type Reply,
} from "../../content/index.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { createBlobDownloads } from "./blob-downloads.ts";
import { serveBlob } from "./blobs.api.ts";
import { getMergedReferrers, getMergedTags } from "./lists.api.ts";
import { createServeManifest, type ManifestOptions, type ProxyRequest } from "./manifests.api.ts";
import { isDockerHub, proxyNamesOf } from "./names.core.ts";
import type { Resolved } from "./revalidation.ts";
import { type CacheDeps, type CachedRepository, createTasks } from "./upstream.ts";
import type { UpstreamLookups } from "./upstream-lookups.ts";
import { createUpstreamPulls } from "./upstream-pulls.ts";

export interface ProxyCacheDeps extends Omit<CacheDeps, "tasks"> {
  readonly lookups: UpstreamLookups;
  readonly checks: readonly PullCheck[];
  readonly unsentPulls?: PullReportStore;
}

export interface ProxyCache {
  handlerOf(project: Project, registryId: number): Promise<MissHandler>;
  /** Reports the pulls that an earlier process has left. */
  restore(pulls: readonly UnsentPull[]): void;
  close(): Promise<void>;
}

export function createProxyCache(
  env: Env,
  deps: ProxyCacheDeps,
  options: ManifestOptions,
): ProxyCache {
  const tasks = createTasks(env);
  const { repositoryOf, findRepository } = deps.lookups;
  const downloads = createBlobDownloads(env, { ...deps, tasks });
  const upstreamPulls = createUpstreamPulls(env, { ...deps, tasks });
  const requests = env.metrics.counter("sampan_registry_proxy_cache_requests_total", {
    help: "Requests to proxy cache projects, by kind (manifest, blob) and result (hit, miss, stale, error).",
    labels: ["project", "kind", "result"],
  });
  const serveDeps = { ...deps, tasks, downloads, upstreamPulls, count };
  const serveManifest = createServeManifest(env, serveDeps, options);

  function count(
    { project }: CachedRepository,
    kind: "manifest" | "blob",
    result: Resolved["result"] | "error",
  ): void {
    requests.add(1, { project: project.name, kind, result });
  }

  function serve(request: ProxyRequest): Reply | Promise<Reply> {
    const { context, route, call, repository } = request;
    switch (route.handle) {
      case getManifest:
      case headManifest:
        return serveManifest(request);
      case getBlob:
        return serveBlob(env, serveDeps, request);
      case getTags:
        return getMergedTags(tasks, request);
      case getReferrers:
        if (!projectSetting(repository.project.metadata, "proxy_referrer_api")) break;
        return getMergedReferrers(tasks, request);
    }
    return route.handle(context, call);
  }

  async function handlerOf(project: Project, registryId: number): Promise<MissHandler> {
    const registry = await withSnapshot(deps.store, (reader) =>
      findRemoteRegistry(reader, registryId),
    );
    const isOnDockerHub = registry !== null && isDockerHub(registry);
    const filter = parseRepositoryFilter(project.metadata);
    return (context, route, call) => {
      if (route.needs === "push") {
        const message = `cannot push to ${project.name}: it is a proxy cache project`;
        return failureReply("denied", { message });
      }
      const names = proxyNamesOf(call.repository, registry);
      if (names === null) return failureReply("name-invalid");
      const { remote, local } = names;
      if (route.needs === "pull" && !(filter.ok && filter.value(remote))) {
        const message = `${remote} does not match the repository filter of project ${project.name}`;
        return failureReply("name-unknown", { message });
      }
      const repository = repositoryOf({ project, registryId, isOnDockerHub }, names);
      const request = { context, route, call: { ...call, repository: local }, repository };
      // `dispatch` has waited only for a deletion of the requested name.
      return afterDeletion(context, local, () => serve(request));
    };
  }

  return {
    handlerOf,
    restore: (pulls) => upstreamPulls.restore(pulls, findRepository),
    close() {
      upstreamPulls.close();
      return tasks.close();
    },
  };
}
