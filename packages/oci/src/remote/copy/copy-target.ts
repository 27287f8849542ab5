// Where a copy goes, and how it is written there.

import type { RateLimiter } from "@sampan/env/async";
import type { Reference, RepositoryName } from "../../model/index.ts";
import type { DeltaLink } from "../deltas/link.ts";
import type { UploadSessionStore } from "../distribution/push.ts";
import type { RemoteRepository } from "../remote.ts";
import type { CopyPlan } from "./copy-plan.ts";
import type { RequestLimits } from "./copy-requests.ts";
import type { MountCandidates } from "./mount-cache.ts";

export interface CopyTarget extends RequestLimits {
  readonly repository: RemoteRepository;
  /** Null pushes by digest only. A digest must match the copied manifest. */
  readonly reference: Reference | null;
  /** The source repository, if both are in the same registry. */
  readonly mountFrom: RepositoryName | null;
  /**
   * What to do if the target has the reference. `rewrite`, the default, pushes every manifest
   * without asking. `replace` moves a tag that has another digest, and `keep` leaves it alone. If
   * the digest is the same, both copy only the missing accessories.
   */
  readonly existing?: "rewrite" | "replace" | "keep";
  /** If true, each tag is pushed with the version that it has at the source. */
  readonly carryTagVersion?: boolean;
  /** If true, each manifest is pushed with the push time that it has at the source. */
  readonly carryPushTime?: boolean;
  /** If true and the target has the root index, it is not asked for each of the children. */
  readonly assumeChildren?: boolean;
  /**
   * Other repositories of the target registry from which blobs can be mounted. Concurrent copies
   * that share `sessions` must share a mount cache too, or both may write to one upload.
   */
  readonly mounts?: MountCandidates;
  readonly limiter?: Pick<RateLimiter, "throttle">;
  /** Measures the link between the registries. Without it, no blob travels as a delta. */
  readonly link?: DeltaLink;
  /** Uploads larger blobs in requests of this size. By default a blob is one stream. */
  readonly chunkBytes?: number;
  /** Lets a later copy, also in another process, resume the upload of a large blob. */
  readonly sessions?: UploadSessionStore;
  /** Runs when the blobs have arrived, before the first manifest is pushed. */
  readonly beforeManifests?: ((plan: CopyPlan) => Promise<void>) | undefined;
}
