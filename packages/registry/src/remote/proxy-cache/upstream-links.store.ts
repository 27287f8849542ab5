// Records which projects cache a remote registry, so that a registry in use cannot be deleted.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { empty, fields, listIds, type ProjectName, project, table, u32 } from "../../base/index.ts";
import { holdRemoteRegistry } from "../registries/remote-registries.store.ts";

export const upstreamLinks = table({
  prefix: ["proxyCache", 1],
  key: fields({ registryId: u32, project }),
  value: empty,
  name: "the upstream of the proxy cache",
  repair: "delete",
});

/** Returns false if the registry does not exist. Conflicts with a concurrent deletion of it. */
export async function linkUpstream(
  transaction: Transaction,
  registryId: number,
  project: ProjectName,
): Promise<boolean> {
  if ((await holdRemoteRegistry(transaction, registryId)) === null) return false;
  upstreamLinks.put(transaction, { registryId, project }, true);
  return true;
}

/** Returns the names of all proxy cache projects. */
export async function listProxyProjects(reader: Reader): Promise<ProjectName[]> {
  return (await listIds(reader, upstreamLinks)).map((link) => link.project);
}

/** Describes the first project that caches the registry, or returns null if none does. */
export async function findProxyProjectUse(
  reader: Reader,
  registryId: number,
): Promise<string | null> {
  const [link] = await upstreamLinks.scanIds(reader, upstreamLinks.range({ registryId }), {
    limit: 1,
  });
  return link === undefined ? null : `proxy cache project "${link.project}"`;
}
