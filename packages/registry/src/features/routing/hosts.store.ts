// Decides whether a project answers a request that names a host without a mirror.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { readFullConfiguration } from "../configuration/configuration.store.ts";
import type { Project } from "../projects/projects.store.ts";
import { parseHostAliases } from "./hosts.core.ts";
import { findLocalName, sharedProject } from "./local-names.store.ts";
import { answersAnyHost, isHeldHost } from "./names.store.ts";
import { isOverridden } from "./overrides.store.ts";
import { findServedHosts, isOrdinary } from "./sources.store.ts";

/** The ID of `admin`, the owner of a new installation's `library`. */
const firstUserId = 1;

export async function answersForHost(
  reader: Reader,
  project: Project,
  { host, name }: { readonly host: string; readonly name: RepositoryName },
): Promise<boolean> {
  const [{ host_aliases }, hasOverride, isHeld, localName, isOpen] = await Promise.all([
    readFullConfiguration(reader),
    isOverridden(reader, name),
    isHeldHost(reader, host),
    findLocalName(reader, name),
    answersAnyHost(reader),
  ]);
  if (hasOverride) return true;
  if (isHeld) return (await findServedHosts(reader, project)).has(host);
  if (parseHostAliases(host_aliases).includes(host)) return true;
  // The host may be another name of this registry, so the names that administrators chose answer.
  const isBuiltIn = project.name === sharedProject && project.ownerId === firstUserId;
  return isOpen || isBuiltIn || localName !== null || !isOrdinary(project);
}
