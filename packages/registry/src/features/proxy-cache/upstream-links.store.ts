// Records which projects cache a remote registry, so that a registry in use cannot be deleted.
//
//   proxyCache 1  registry:u32 project:text   (empty)

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { textSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, readFeatureKey, under } from "../../meta/keys.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { holdRemoteRegistry } from "../registries/remote-registries.store.ts";

const linksPage = 1_000;

function linksPrefix(registryId: number): string {
  return featurePrefix("proxyCache", 1) + u32Segment(registryId);
}

function linkKey(registryId: number, project: ProjectName): Key {
  return bytes(linksPrefix(registryId) + textSegment(project));
}

/** Returns false if the registry does not exist. Conflicts with a concurrent deletion of it. */
export async function linkUpstream(
  transaction: Transaction,
  registryId: number,
  project: ProjectName,
): Promise<boolean> {
  if ((await holdRemoteRegistry(transaction, registryId)) === null) return false;
  transaction.put(linkKey(registryId, project), Buffer.alloc(0));
  return true;
}

export function unlinkUpstream(
  transaction: Transaction,
  registryId: number,
  project: ProjectName,
): void {
  transaction.delete(linkKey(registryId, project));
}

/** Returns the names of all proxy cache projects. */
export async function listProxyProjects(reader: Reader): Promise<ProjectName[]> {
  const names: ProjectName[] = [];
  const all = under(featurePrefix("proxyCache", 1));
  const options = { limit: linksPage, keysOnly: true };
  for await (const links of scanPages(oneSnapshot(reader), all, options)) {
    for (const { key } of links) {
      const segments = readFeatureKey(key);
      segments.u32();
      names.push(segments.text() as ProjectName);
    }
  }
  return names;
}

/** Describes the first project that caches the registry, or returns null if none does. */
export async function findProxyProjectUse(
  reader: Reader,
  registryId: number,
): Promise<string | null> {
  const [link] = await reader.scan(under(linksPrefix(registryId)), { limit: 1, keysOnly: true });
  if (link === undefined) return null;
  const segments = readFeatureKey(link.key);
  segments.u32();
  return `proxy cache project "${segments.text()}"`;
}
