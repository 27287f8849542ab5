// The interface through which features read and write this registry in process. It is implemented
// in distribution/local/, and registry.ts passes it to the features.

import type { RepositoryName } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";

/**
 * Opens a repository of this registry, which need not exist yet. This does no I/O.
 *
 * No permissions are checked. Reads count no pulls and pass no pull policy. Writes behave like a
 * client's push: they are verified against their digest, charge the quota, honour immutable tags
 * and read-only mode, and write events that name `actor`.
 */
export type OpenLocalRepository = (name: RepositoryName, actor: string) => RemoteRepository;
