// Connections to registry endpoints, for replication and the proxy cache. Each endpoint has one
// pooled client, so that sockets and tokens are reused. It is replaced when the endpoint changes.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { withSnapshot } from "../../meta/snapshot.ts";
import { openClient, type RegistryClient } from "./client.ts";
import type { RegistryType } from "./registry-type.core.ts";
import { findRemoteRegistry } from "./remote-registries.store.ts";
import { targetOf } from "./target.ts";

/** Reads the endpoint's record on every call, but sends no request. */
export type Connect = (registryId: number) => Promise<Result<RegistryConnection, ConnectFailure>>;

export interface ConnectFailure {
  readonly code: "registry-unknown" | "credentials-unreadable";
  readonly message: string;
}

/** Rejections are returned as values. An unreachable or broken registry causes an IoError. */
export interface RegistryConnection {
  readonly registry: {
    readonly id: number;
    readonly name: string;
    readonly type: RegistryType;
    readonly url: string;
  };
  /** On Docker Hub, `alpine` means `library/alpine`. `namespace` is as in `Remote`. */
  repository(name: RepositoryName, namespace?: string): RemoteRepository;
  /**
   * Returns the sorted names that match a doublestar pattern; an empty pattern matches all. A
   * pattern without wildcards needs no request, so its repositories may not exist.
   */
  listRepositories(
    namePattern: string,
    signal?: AbortSignal,
  ): Promise<Result<RepositoryName[], RemoteFailure>>;
  /**
   * Returns the repository's tags and, if the provider lists them, its untagged artifacts. The list is
   * empty if the repository does not exist.
   */
  listArtifacts(
    name: RepositoryName,
    signal?: AbortSignal,
    options?: ArtifactListOptions,
  ): Promise<Result<ListedArtifact[], RemoteFailure>>;
  /** Creates what a push needs, if it is missing: a Harbor project or an ECR repository. */
  prepareRepository(
    name: RepositoryName,
    signal?: AbortSignal,
  ): Promise<Result<null, RemoteFailure>>;
  /** Deletes one tag and no other. Succeeds if the tag does not exist. */
  deleteTag(
    name: RepositoryName,
    tag: Tag,
    signal?: AbortSignal,
  ): Promise<Result<null, RemoteFailure>>;
  /** Returns the connection to the pool. Call it after the last request or stream has ended. */
  close(): void;
}

export interface ArtifactListOptions {
  /** If true, the list fails unless the provider's API can be read. */
  readonly withLabels?: boolean;
  /** Returns true for the tags that the caller wants. The empty tag stands for untagged artifacts. */
  selects?(tag: string): boolean;
  /** Called if the provider's API cannot be read, so that only the tags are listed. */
  warn?(message: string): void;
}

export interface ListedArtifact {
  /** A tag, or the digest of an untagged artifact. */
  readonly reference: Tag | Digest;
  /** These are null if the provider does not list them. */
  readonly digest: Digest | null;
  readonly pushedMs: number | null;
  /** The names of its Harbor labels. Empty for other providers. */
  readonly labels: readonly string[];
}

interface Pooled {
  readonly changeTs: string;
  readonly client: RegistryClient;
  /** The open connections, plus one while the client is in the pool. */
  references: number;
}

/** The least recently used client is evicted first. */
const pooledMax = 256;
const clientOptions = { stallMs: 60_000, connectionsMax: 64, retriesMax: 5 };

/** `close` empties the pool. */
export function createConnect(
  env: Env,
  { store }: { readonly store: Store },
  options: { readonly retriesMax?: number; readonly isReplication?: boolean } = {},
): Connect & { close(): void } {
  const pool = new Map<number, Pooled>();

  function release(pooled: Pooled): void {
    pooled.references -= 1;
    if (pooled.references === 0) pooled.client.close();
  }

  function evict(id: number): void {
    const pooled = pool.get(id);
    pool.delete(id);
    if (pooled !== undefined) release(pooled);
  }

  function lease(registry: RegistryConnection["registry"], pooled: Pooled): RegistryConnection {
    pool.delete(registry.id);
    pool.set(registry.id, pooled);
    pooled.references += 1;
    let isClosed = false;
    const close = () => {
      if (!isClosed) release(pooled);
      isClosed = true;
    };
    const { id, name, type, url } = registry;
    return { ...pooled.client, registry: { id, name, type, url }, close };
  }

  const connect: Connect = (id) =>
    withSnapshot<Result<RegistryConnection, ConnectFailure>>(store, async (snapshot) => {
      const registry = await findRemoteRegistry(snapshot, id);
      if (registry === null) {
        evict(id);
        return err({ code: "registry-unknown", message: `registry ${id} not found` });
      }
      const { changeTs } = registry;
      let pooled = pool.get(id);
      if (pooled?.changeTs === changeTs) return ok(lease(registry, pooled));
      const target = await targetOf(snapshot, registry);
      if (target === null) {
        const message = `cannot decrypt the credentials of registry ${registry.name}; set them again`;
        return err({ code: "credentials-unreadable", message });
      }
      // A concurrent call may have opened the client in the meantime.
      pooled = pool.get(id);
      if (pooled?.changeTs === changeTs) return ok(lease(registry, pooled));
      evict(id);
      const [oldest] = pool.keys();
      if (pool.size >= pooledMax && oldest !== undefined) evict(oldest);
      const client = openClient(env, target, { ...clientOptions, ...options });
      return ok(lease(registry, { changeTs, client, references: 1 }));
    });

  const close = () => {
    for (const id of [...pool.keys()]) evict(id);
  };
  return Object.assign(connect, { close });
}
