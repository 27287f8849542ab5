// Asks the upstream of the mirror of Docker Hub whether it has repositories.

import { AssertionError, type Env, errorCode } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { dockerHub, type Project, withSnapshot } from "../../base/index.ts";
import { findRepository } from "../../content/index.ts";
import { namespaceFor } from "../proxy-cache/names.core.ts";
import { createConnect } from "../registries/connection.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";

/**
 * Whether the mirror would serve the name, or the cause of a failure. The cause is only an error code,
 * because the upstream's text may describe a network that the caller must not see.
 */
type Answer = readonly [name: RepositoryName, isServed: boolean | string];

const namesAtOnce = 8;
/** The time for the tag list of one name. */
const listTimeoutMs = 20_000;

/** Yields the answers in order, a batch at a time. */
export async function* lookUp(
  { env, store }: { readonly env: Env; readonly store: Store },
  mirror: Pick<Project, "name" | "registryId">,
  names: readonly RepositoryName[],
  signal?: AbortSignal,
): AsyncGenerator<Answer[]> {
  const { registryId = 0 } = mirror;
  if (names.length === 0) return;
  const registry = await withSnapshot(store, (reader) => findRemoteRegistry(reader, registryId));
  const connect = createConnect(env, { store }, { retriesMax: 1 });
  const connection = await connect(registryId);
  // The connection keeps its client open.
  connect.close();
  if (!connection.ok) {
    const { code } = connection.error;
    yield names.map((name) => [name, code]);
    return;
  }
  const { repository, close } = connection.value;
  const namespace = namespaceFor(dockerHub, connection.value.registry);

  async function isServed(name: RepositoryName): Promise<boolean | string> {
    const cached = parseRepositoryName(`${mirror.name}/${name}`);
    if (!cached.ok) return false;
    if (await withSnapshot(store, (reader) => findRepository(reader, cached.value))) return true;
    const timeout = new AbortController();
    const timer = env.clock.timer(listTimeoutMs, () => timeout.abort());
    const stop = signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal;
    try {
      const tags = await repository(name, namespace).listTags({ signal: stop });
      if (tags.ok) return tags.value.length > 0;
      const { code } = tags.error;
      // Docker Hub refuses an unknown name, so only the health check reveals an expired login.
      const isMiss = code === "not-found" || (code !== "too-many-requests" && registry?.isHealthy);
      return isMiss ? false : code;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      return stop.aborted ? "timeout" : (errorCode(error) ?? "error");
    } finally {
      timer.cancel();
    }
  }

  try {
    for (let start = 0; start < names.length; start += namesAtOnce) {
      const batch = names.slice(start, start + namesAtOnce);
      yield await Promise.all(batch.map(async (name) => [name, await isServed(name)] as const));
    }
  } finally {
    close();
  }
}
