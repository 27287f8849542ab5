// The extension point for names that stand for other repositories. It runs before a pull is authorized.

import type { RepositoryName } from "@sampan/oci/model";
import type { MissHandler } from "./miss-handler.ts";
import type { Reply } from "./reply.ts";
import type { DistributionRequest } from "./request.ts";

export interface Resolution {
  /** True if the name has no permissions of its own, so that the caller is only authenticated. */
  readonly isAlias: boolean;
  /** Must authorize the caller for each repository that it passes to `dispatch`. */
  readonly serve: MissHandler;
}

/** Returns null for a name that stands for itself. */
export type ResolveName = (
  name: RepositoryName,
  request: DistributionRequest,
) => Resolution | null | Promise<Resolution | null>;

/** Runs before a manifest is stored. Returns a refusal if the push would take a name from a mirror. */
export type CheckPush = (name: RepositoryName) => Promise<Reply | null>;
