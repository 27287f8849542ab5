// Gives the proxy caches, replication and health pings of a process one backoff for each endpoint's
// password. Saving the endpoint starts a new one in every process.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { basePathOf, LoginBackoff } from "@sampan/oci/remote";
import type { RemoteRegistry } from "./remote-registries.store.ts";

/** An evicted endpoint sends its password early once. */
const endpointsMax = 10_000;
/** Each process has its own clock, also in a simulation. */
const processes = new WeakMap<Clock, BoundedCache<string, LoginBackoff>>();

export function loginBackoffOf(clock: Clock, registry: RemoteRegistry): LoginBackoff | undefined {
  const { id, url, changeTs, type, login } = registry;
  // ECR's passwords are temporary, and its provider replaces one that is refused.
  if (login === null || type === "aws-ecr") return undefined;
  const known = processes.getOrInsertComputed(clock, () => new BoundedCache({ max: endpointsMax }));
  const key = `${id} ${changeTs} ${url}`;
  const backoff =
    known.get(key) ??
    new LoginBackoff(clock, { isHarbor: type === "harbor", basePath: basePathOf(new URL(url)) });
  known.set(key, backoff);
  return backoff;
}
