// Lets the registry client resume a policy's unfinished uploads to one repository.

import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { UploadSessionStore } from "@sampan/oci/remote";
import { withSnapshot } from "../../../base/index.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import type { PolicyLease } from "../workers/lease.ts";
import type { Sides } from "./sides.ts";
import { policyUploads } from "./uploads.store.ts";

export function uploadSessions(
  {
    store,
    sides,
    lease,
  }: { readonly store: Store; readonly sides: Sides; readonly lease: PolicyLease },
  remote: RegistryConnection,
  repository: RepositoryName,
): UploadSessionStore {
  const idOf = (digest: Digest) => ({ policy: sides.policy.id, repository, digest });
  const registry = `${sides.policy.direction} ${remote.registry.url}`;
  return {
    async load(digest) {
      const found = await withSnapshot(store, (reader) => policyUploads.get(reader, idOf(digest)));
      return found?.registry === registry ? found.location : null;
    },
    save: (digest, location) =>
      lease.write((transaction) =>
        policyUploads.put(transaction, idOf(digest), { registry, location }),
      ),
    remove: (digest) =>
      lease.write((transaction) => policyUploads.delete(transaction, idOf(digest))),
  };
}
