// What the parts of the proxy cache share: a cached repository, its settings, and why a fetch failed.

import { AssertionError, type Env, err, errorCode, errorMessage, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { type BlobStore, type Project, projectSetting } from "../../base/index.ts";
import type { Deltas, QuotaExcess } from "../../content/index.ts";

export interface CachedRepository {
  readonly project: Project;
  /** The local name, including the project. */
  readonly name: RepositoryName;
  /** Docker Hub limits pulls and has no retention by pull time, so none are reported to it. */
  readonly isOnDockerHub: boolean;
  /** The connection is held until the signal is aborted. Throws if the registry is unusable. */
  upstream(signal: AbortSignal): Promise<RemoteRepository>;
}

export type FetchFailure =
  | (Pick<RemoteFailure, "code" | "message" | "retryAfterMs"> &
      Partial<Pick<RemoteFailure, "status" | "errors">>)
  | ({ readonly code: "quota-exceeded" } & QuotaExcess)
  /** The content was fetched, but this registry is in read-only mode. */
  | { readonly code: "read-only" }
  /** A limit of this process was reached. */
  | { readonly code: "busy"; readonly message: string }
  /**
   * The upstream failed, or the local storage did (`unstored`). `cause` is an error code, safe to
   * show to clients.
   */
  | { readonly code: "failed" | "unstored"; readonly cause: string; readonly message: string };

export type Fetched<Value> = Result<Value, FetchFailure>;

export function isBlockedUpstream(failure: FetchFailure): boolean {
  return "status" in failure && failure.status === 451;
}

export function fetchFailed(cause: string, message: string): Fetched<never> {
  return err({ code: "failed", cause, message });
}

type QuotaExceeded = FetchFailure & { readonly code: "quota-exceeded" };

/** Converts the failure of a write to the metadata store. */
export function storeFailed(error: QuotaExceeded | { readonly code: string }): Fetched<never> {
  if ("hardBytes" in error) return err(error);
  const message = `cannot store the content: ${error.code}`;
  return err({ code: "unstored", cause: error.code, message });
}

/** Converts an error of the local storage. */
export function storageThrew(error: unknown): Fetched<never> {
  if (error instanceof AssertionError) throw error;
  return err({
    code: "unstored",
    cause: errorCode(error) ?? "error",
    message: errorMessage(error),
  });
}

export interface CacheDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** If absent, every blob is downloaded whole. */
  readonly deltas?: Deltas | undefined;
  readonly tasks: Tasks;
}

/** Runs fetches independently of the requests that started them. */
export interface Tasks {
  /**
   * Returns an error as a failure. The signal is aborted after `timeoutMs`, by `close`, and when the
   * task ends.
   */
  run<Value>(
    timeoutMs: number | null,
    task: (signal: AbortSignal) => Promise<Fetched<Value>>,
  ): Promise<Fetched<Value>>;
  /** Aborts the tasks and waits for them. */
  close(): Promise<void>;
}

export function createTasks(env: Env): Tasks {
  const running = new Map<AbortController, Promise<unknown>>();
  let isClosed = false;
  return {
    async run(timeoutMs, task) {
      if (isClosed) return fetchFailed("closed", "the registry is stopping");
      const stop = new AbortController();
      const timer = timeoutMs === null ? null : env.clock.timer(timeoutMs, () => stop.abort());
      try {
        const result = task(stop.signal);
        running.set(stop, result);
        return await result;
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        const cause = stop.signal.aborted ? "timeout" : (errorCode(error) ?? "error");
        return fetchFailed(isClosed ? "closed" : cause, errorMessage(error));
      } finally {
        timer?.cancel();
        running.delete(stop);
        stop.abort();
      }
    },
    async close() {
      isClosed = true;
      for (const stop of running.keys()) stop.abort();
      await Promise.allSettled(running.values());
    },
  };
}

/** Returns true if the project goes on serving what its upstream has deleted. */
export function keepsDeleted({ metadata }: Project): boolean {
  return projectSetting(metadata, "proxy_cache_local_on_not_found");
}

/** Returns a numeric setting of the project, or Infinity if it sets no limit. */
export function limitOf(
  { metadata }: Project,
  key: "proxy_speed_kb" | "max_upstream_conn" | "proxy_cache_size_limit",
): number {
  const limit = projectSetting(metadata, key);
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}
