// What the replication simulation needs from inside the registry: to set up policies without the
// management API, and to see and lose their queues.

import { assert } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import {
  createRemoteRegistry,
  deleteRemoteRegistry,
} from "../../registries/remote-registries.store.ts";
import { createPolicy } from "../policies/policies.ts";
import { changeQueues } from "../workers/changes.store.ts";

export { purgeEventsBefore } from "../../../base/events/purge.ts";
export type { Connect } from "../../registries/connection.ts";

const by = { actor: "simulated", nowMs: 0 };

/**
 * Creates `count` policies that push every change and deletion. Policy N uses registry ID N, which only
 * an injected `connect` resolves: the endpoint is deleted again, so that no health check opens a socket.
 */
export async function createMirrorPolicies(store: Store, count: number): Promise<void> {
  for (let id = 1; id <= count; id += 1) {
    const name = `peer-${id}`;
    const endpoint = await createRemoteRegistry(store, {
      ...by,
      fields: {
        name,
        description: "",
        type: "docker-registry",
        url: "http://127.0.0.1",
        insecure: false,
        caCertificate: "",
        login: null,
      },
    });
    assert(endpoint.ok && endpoint.value.id === id, "a new store numbers endpoints from 1");
    const policy = await createPolicy(
      store,
      {
        name,
        description: "",
        direction: "push",
        registryId: id,
        destNamespace: "",
        destNamespaceReplaceCount: 0,
        filters: [],
        trigger: { type: "event_based" },
        deletion: true,
        override: true,
        enabled: true,
        speed: 0,
        copyByChunk: false,
        singleActiveReplication: false,
      },
      by,
    );
    assert(policy.ok && policy.value.id === id, "a new store numbers policies from 1");
    assert((await deleteRemoteRegistry(store, { ...by, id })).ok, "the endpoint exists");
  }
}

/** Returns the keys of the changes that the first `count` policies have not replicated yet. */
export async function listQueuedChanges(reader: Reader, count: number): Promise<Key[]> {
  const keys: Key[] = [];
  for (let id = 1; id <= count; id += 1) {
    for (const queue of ["pending", "failing"] as const) {
      const entries = await reader.scan(changeQueues[queue].range({ policy: id }), {
        limit: 10_000,
        keysOnly: true,
      });
      keys.push(...entries.map(({ key }) => key));
    }
  }
  return keys;
}
