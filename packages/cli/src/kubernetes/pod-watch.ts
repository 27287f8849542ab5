// Follows the pods of a cluster: lists them in pages, and then watches from the list's version. It keeps
// only the names and digests of their containers.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { type NodeImages, nodeImagesOf, type RunningContainer } from "@sampan/oci/model";
import { type ApiResponse, bodyOf, type PodApi } from "./pod-api.ts";
import { containersOf, type Pod } from "./pod-containers.ts";

/** The API ends each watch after this long, which shows that a quiet connection still worked. */
export const watchSeconds = 50;
/** As many as Kubernetes supports in a cluster. Beyond that, the watch fails. */
const containersMax = 300_000;
const pagePodsMax = 250;
const retry = { firstMs: 1_000, maxMs: 30_000, jitter: 0.5 };
const right = "list and watch pods in all namespaces";
/** The API sends a pod that stops matching as deleted. */
const fieldSelector = "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed";

interface PodList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly Pod[] | null;
}

type WatchEvent =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK"; readonly object: Pod }
  | { readonly type: "ERROR"; readonly object: { readonly code: number } };

export class PodWatch {
  readonly #env: Env;
  readonly #api: Pick<PodApi, "send" | "watch">;
  /** The containers of each pod by its UID, on each node that has any. */
  readonly #nodes = new Map<string, Map<string, readonly RunningContainer[]>>();
  /** The pods from before a list that is not complete. A restarting container may not name its digest. */
  #unlisted: Map<string, readonly RunningContainer[]> | null = null;
  #containers = 0;
  #changed = new Set<string>();
  /** The resource version that `#nodes` reflects. Null until a list is complete. */
  #version: string | null = null;
  #isCurrent = false;
  #failures = 0;

  constructor(env: Env, api: Pick<PodApi, "send" | "watch">) {
    this.#env = env;
    this.#api = api;
  }

  /** While this is false, the other methods describe the past or a part of the cluster. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  nodes(): string[] {
    return [...this.#nodes.keys()];
  }

  /** Returns null if nothing runs on the node. */
  imagesOn(node: string): NodeImages | null {
    const pods = this.#nodes.get(node);
    return pods === undefined ? null : nodeImagesOf([...pods.values()].flat());
  }

  /** Returns the nodes whose pods have changed since the last call. */
  takeChanged(): ReadonlySet<string> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, random } = this.#env;
    while (!signal.aborted) {
      try {
        this.#version ??= await this.#list(signal);
        await this.#watch(this.#version, signal);
      } catch (error) {
        this.#isCurrent = false;
        if (signal.aborted) return;
        log.warn("cannot watch the pods; retrying", { reason: errorMessage(error) });
        await sleepUnlessAborted(
          clock,
          backoffMs(retry, this.#failures++, random.fraction()),
          signal,
        );
      }
    }
  }

  async #list(signal: AbortSignal): Promise<string> {
    for (const node of this.#nodes.keys()) this.#changed.add(node);
    this.#unlisted ??= new Map([...this.#nodes.values()].flatMap((pods) => [...pods]));
    this.#nodes.clear();
    this.#containers = 0;
    for (let next = "", limit = pagePodsMax; ;) {
      signal.throwIfAborted();
      const query = new URLSearchParams({ fieldSelector, limit: `${limit}`, continue: next });
      let response: ApiResponse;
      try {
        response = await this.#api.send(`/api/v1/pods?${query}`);
      } catch (error) {
        if (errorCode(error) !== "too-large" || limit === 1) throw error;
        limit = Math.ceil(limit / 4);
        continue;
      }
      const { metadata, items } = bodyOf<PodList>(response, right);
      // Another server's 200 must not pass for a cluster without pods.
      if (!metadata?.resourceVersion || items === undefined) {
        throw new IoError("protocol", "the Kubernetes API returned no list of pods");
      }
      for (const pod of items ?? []) this.#update(pod, false);
      if (!metadata.continue) {
        this.#isCurrent = true;
        this.#unlisted = null;
        return metadata.resourceVersion;
      }
      next = metadata.continue;
    }
  }

  async #watch(resourceVersion: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    const query = new URLSearchParams({
      fieldSelector,
      resourceVersion,
      watch: "true",
      allowWatchBookmarks: "true",
      timeoutSeconds: `${watchSeconds}`,
    });
    const startMs = clock.monotonic();
    for await (const response of this.#api.watch(`/api/v1/pods?${query}`, signal)) {
      const event = this.#eventOf(response);
      this.#update(event.object, event.type === "DELETED");
      this.#version = event.object.metadata.resourceVersion;
      this.#isCurrent = true;
    }
    if (clock.monotonic() - startMs < (watchSeconds * 1000) / 2) {
      throw new IoError("interrupted", "the Kubernetes API ended the watch early");
    }
    this.#isCurrent = true;
    this.#failures = 0;
  }

  /** The API reports a failure either with the response's status or as an event. */
  #eventOf(response: ApiResponse): Exclude<WatchEvent, { type: "ERROR" }> {
    const event: WatchEvent | null = response.status === 200 ? JSON.parse(response.text) : null;
    if (event !== null && event.type !== "ERROR") return event;
    const status = event?.object.code ?? response.status;
    // The version is too old (410), or the cluster's database has gone back (504).
    if (status === 410 || status === 504) this.#version = null;
    return bodyOf<never>({ ...response, status }, right);
  }

  /** A pod's node never changes once it is set. */
  #update(pod: Pod, isDeleted: boolean): void {
    const node = pod.spec?.nodeName;
    if (!node) return;
    const { uid } = pod.metadata;
    const pods = this.#nodes.get(node) ?? new Map<string, readonly RunningContainer[]>();
    const earlier = pods.get(uid) ?? [];
    const containers = isDeleted ? [] : containersOf(pod, this.#unlisted?.get(uid) ?? earlier);
    if (earlier.length + containers.length === 0) return;
    const total = this.#containers + containers.length - earlier.length;
    if (total > containersMax) {
      this.#version = null;
      throw new IoError("too-large", `the cluster has more than ${containersMax} containers`);
    }
    this.#containers = total;
    if (containers.length > 0) pods.set(uid, containers);
    else pods.delete(uid);
    if (pods.size > 0) this.#nodes.set(node, pods);
    else this.#nodes.delete(node);
    this.#changed.add(node);
  }
}
