// Decides whether a project answers a request that names a host without a mirror.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  findLocalName,
  hasMirrorHosts,
  isHeldHost,
  type Project,
  parseHostAliases,
  readConfiguration,
  sharedProject,
} from "../../base/index.ts";
import { isOverridden } from "./overrides.store.ts";
import { findServedHosts, isOrdinary } from "./sources.store.ts";

/** The ID of `admin`, the owner of a new installation's `library`. */
const firstUserId = 1;

export async function answersForHost(
  reader: Reader,
  project: Project,
  { host, name }: { readonly host: string; readonly name: RepositoryName },
): Promise<boolean> {
  const [{ host_aliases }, hasOverride, isHeld, localName] = await Promise.all([
    readConfiguration(reader),
    isOverridden(reader, name),
    isHeldHost(reader, host),
    findLocalName(reader, name),
  ]);
  if (hasOverride || (await findServedHosts(reader, project)).has(host)) return true;
  if (isHeld) return false;
  if (parseHostAliases(host_aliases).includes(host)) return true;
  // The clients of a mirror may send the pulls of every host here, as with containerd's `_default`.
  if (await hasMirrorHosts(reader)) return false;
  // Without a mirror, a client can only have been pointed here for this registry's own images, as with
  // kind's local registry or in a closed network. So the names that administrators chose answer.
  const isBuiltIn = project.name === sharedProject && project.ownerId === firstUserId;
  return isBuiltIn || localName !== null || !isOrdinary(project);
}
