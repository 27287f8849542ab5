// Connections to registry endpoints, for replication and the proxy cache. Each endpoint has one
// pooled client, so that sockets and tokens are reused. It is replaced when the endpoint changes.

import { type Env, err, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import {
  type ClientOptions,
  openClient,
  type RegistryClient,
  type RegistryConnection,
} from "./client.ts";
import { loginBackoffOf } from "./refused-logins.ts";
import { findRemoteRegistry } from "./remote-registries.store.ts";
import { targetOf } from "./target.ts";

/** Reads the endpoint's record on every call, but sends no request. */
export type Connect = (registryId: number) => Promise<Result<RegistryConnection, ConnectFailure>>;

export interface ConnectFailure {
  readonly code: "registry-unknown" | "credentials-unreadable";
  readonly message: string;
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
  options: Partial<Pick<ClientOptions, "retriesMax" | "isReplication" | "remembersWaits">> = {},
): Connect & { close(): void } {
  const pool = new BoundedCache<number, Pooled>({ max: pooledMax, onEvict: release });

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
      const target = await targetOf(store, registry);
      if (target === null) {
        const message = `cannot decrypt the credentials of registry ${registry.name}; set them again`;
        return err({ code: "credentials-unreadable", message });
      }
      // A concurrent call may have opened the client in the meantime.
      pooled = pool.get(id);
      if (pooled?.changeTs === changeTs) return ok(lease(registry, pooled));
      evict(id);
      const loginBackoff = loginBackoffOf(env.clock, registry);
      const client = openClient(env, { ...target, loginBackoff }, { ...clientOptions, ...options });
      return ok(lease(registry, { changeTs, client, references: 1 }));
    });

  const close = () => {
    for (const [id] of pool.entries()) evict(id);
  };
  return Object.assign(connect, { close });
}
