// The interface through which a feature adds a check to the pull policy (pull-policy.ts).

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { Identity } from "../../access/index.ts";
import type { Project } from "../../base/index.ts";
import type { ManifestKinds } from "../manifests/manifest-kinds.ts";
import type { ManifestStat } from "../manifests/manifests.ts";

export interface PullCheck {
  /** Identifies the check in logs, metrics and error details. */
  readonly name: string;
  /** Signing tools skip the other checks. */
  readonly checksSigningTools?: boolean;
  /** In `audit` mode a violation is logged and the manifest is served. */
  modeOf(project: Project): "off" | "audit" | "enforce";
  /** Returns the reason to deny the pull, written for the user, or null to allow it. */
  check(pull: Pull): Promise<string | null>;
}

export interface Pull {
  /** The same object is passed until the project is read again, so a check can key a cache by it. */
  readonly project: Project;
  /** True if `project` has the settings of the system's minimums. */
  readonly isMinimum?: boolean;
  readonly repository: RepositoryName;
  readonly manifest: ManifestStat;
  /** The snapshot in which the manifest was found. */
  readonly reader: Snapshot;
  /** Decides by content whether a manifest is runnable or an accessory. */
  readonly kinds: ManifestKinds;
  /** A token's identity lists the actions that it grants. */
  readonly identity: Identity;
  readonly userAgent: string;
  /** True if a signing tool asks, whose account may push. */
  readonly isSigning?: boolean;
}
