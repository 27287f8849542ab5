// Answers the /v2/ requests of proxy cache projects. Stored content is served by the ordinary handlers.

import { type Env, IoError } from "@sampan/env";
import { parseDigest } from "@sampan/oci/model";
import type { PullCheck } from "../../auth/pull-check.ts";
import { blobReply, getBlob } from "../../distribution/endpoints/blobs.ts";
import { getManifest, headManifest } from "../../distribution/endpoints/manifests.ts";
import { getReferrers } from "../../distribution/endpoints/referrers.ts";
import { getTags } from "../../distribution/endpoints/tags.ts";
import { afterDeletion, type MissHandler } from "../../distribution/miss-handler.ts";
import { failureReply, type Reply, tooBusyReply } from "../../distribution/reply.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Project } from "../projects/projects.store.ts";
import type { Connect } from "../registries/connection.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { createBlobDownloads } from "./blob-downloads.ts";
import { fetchFailureReply } from "./failure.api.ts";
import { getMergedReferrers, getMergedTags } from "./lists.api.ts";
import { manifestTimeoutMs } from "./manifest-fills.ts";
import { createServeManifest, headersWaitMs, type ProxyRequest } from "./manifests.api.ts";
import { isDockerHub, proxyNamesOf } from "./names.core.ts";
import { parseRepositoryFilter } from "./repository-filter.ts";
import type { Resolved, RevalidationOptions } from "./revalidation.ts";
import { type CacheDeps, type CachedRepository, createTasks, waitAtMost } from "./upstream.ts";
import { createUpstreamPulls } from "./upstream-pulls.ts";

export interface ProxyCacheDeps extends Omit<CacheDeps, "tasks"> {
  readonly connect: Connect;
  readonly checks: readonly PullCheck[];
}

export interface ProxyCache {
  handlerOf(project: Project, registryId: number): Promise<MissHandler>;
  close(): Promise<void>;
}

export function createProxyCache(
  env: Env,
  deps: ProxyCacheDeps,
  options: RevalidationOptions,
): ProxyCache {
  const tasks = createTasks(env);
  const downloads = createBlobDownloads(env, { ...deps, tasks });
  const upstreamPulls = createUpstreamPulls(env, { tasks });
  const requests = env.metrics.counter("sampan_registry_proxy_cache_requests_total", {
    help: "Requests to proxy cache projects, by kind (manifest, blob) and result (hit, miss, stale, error).",
    labels: ["project", "kind", "result"],
  });
  const manifestDeps = { ...deps, tasks, downloads, upstreamPulls, count };
  const serveManifest = createServeManifest(env, manifestDeps, options);

  function count(
    { project }: CachedRepository,
    kind: "manifest" | "blob",
    result: Resolved["result"] | "error",
  ): void {
    requests.add(1, { project: project.name, kind, result });
  }

  async function serveBlob({ context, call, repository }: ProxyRequest): Promise<Reply> {
    const parsed = parseDigest(call.argument);
    const stored = await getBlob(context, call);
    if (!parsed.ok) return stored;
    if (stored.status !== 404) {
      count(repository, "blob", "hit");
      return stored;
    }
    const digest = parsed.value;
    if (call.request.method === "HEAD") {
      const size = await tasks.run(manifestTimeoutMs, async (signal) =>
        (await repository.upstream(signal)).headBlob(digest, signal),
      );
      count(repository, "blob", size.ok ? "miss" : "error");
      if (!size.ok) return fetchFailureReply(size.error, "blob-unknown");
      return blobReply(call, { digest, bytes: size.value, body: () => null });
    }
    const started = await waitAtMost(
      env,
      headersWaitMs,
      downloads.fetch(repository, digest).started,
    );
    count(repository, "blob", started?.ok === true ? "miss" : "error");
    if (started === null) return tooBusyReply("the download from the upstream has not started yet");
    if (!started.ok) return fetchFailureReply(started.error, "blob-unknown");
    const blob = started.value;
    if (blob === null) return getBlob(context, call);
    return blobReply(call, {
      digest,
      bytes: blob.bytes,
      body: (range) => ({
        type: "stream",
        bytes: range.end - range.start,
        open: async () => blob.read(range),
      }),
    });
  }

  function serve(request: ProxyRequest): Reply | Promise<Reply> {
    const { context, route, call, repository } = request;
    switch (route.handle) {
      case getManifest:
      case headManifest:
        return serveManifest(request);
      case getBlob:
        return serveBlob(request);
      case getTags:
        return getMergedTags(tasks, request);
      case getReferrers:
        if (repository.project.metadata["proxy_referrer_api"] !== "true") break;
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
      const names = proxyNamesOf(call.repository, registry?.type ?? null);
      if (names === null) return failureReply("name-invalid");
      const { remote, local } = names;
      if (route.needs === "pull" && !(filter.ok && filter.value(remote))) {
        const message = `${remote} does not match the repository filter of project ${project.name}`;
        return failureReply("name-unknown", { message });
      }
      const repository: CachedRepository = {
        project,
        name: local,
        isOnDockerHub,
        async upstream(signal) {
          const connection = await deps.connect(registryId);
          if (!connection.ok) throw new IoError("unavailable", connection.error.message);
          if (signal.aborted) connection.value.close();
          else signal.addEventListener("abort", () => connection.value.close());
          return connection.value.repository(remote);
        },
      };
      const request = { context, route, call: { ...call, repository: local }, repository };
      // `dispatch` has waited only for a deletion of the requested name.
      return afterDeletion(context, local, () => serve(request));
    };
  }

  return {
    handlerOf,
    close() {
      upstreamPulls.close();
      return tasks.close();
    },
  };
}
