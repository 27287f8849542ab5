// The dependencies of the /v2/ handlers.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Auth } from "../auth/auth.ts";
import type { BlobStore } from "../blobs/blobs.ts";
import type { PullCounter } from "../features/pulls/pulls.job.ts";
import type { BufferPool } from "./buffer-pool.ts";
import type { ConcurrencyLimit, PerClientLimit } from "./concurrency-limit.ts";
import type { DeletionGate } from "./deletion-gate.ts";
import type { FindMissHandler } from "./miss-handler.ts";
import type { CheckPush, ResolveName } from "./name-resolution.ts";
import type { PullPolicy } from "./pull-policy.ts";
import type { HashPool } from "./uploads/hash-pool.ts";
import type { UploadIntake } from "./uploads/intake.ts";
import type { UploadSessions } from "./uploads/sessions.ts";

/** The part of `Auth` that the handlers use. */
export interface DistributionAuth extends Pick<Auth, "check" | "may" | "personOf"> {
  configuration(): { readonly read_only: boolean } | Promise<{ readonly read_only: boolean }>;
}

export interface DistributionContext {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Null disables authentication and authorization. */
  readonly auth: DistributionAuth | null;
  readonly pulls: Pick<PullCounter, "note"> & Partial<Pick<PullCounter, "open">>;
  readonly pullPolicy: PullPolicy;
  readonly deletions: DeletionGate;
  /** If absent, a miss is a 404 in every project. */
  readonly findMissHandler?: FindMissHandler | undefined;
  /** If absent, every name stands for itself. */
  readonly resolveName?: ResolveName | undefined;
  readonly checkPush?: CheckPush | undefined;
  /** If true, an index may reference manifests that the repository lacks. */
  readonly sparseIndexes: boolean;
  /** True if the requests come from a feature of this registry. */
  readonly isLocal?: boolean;
  readonly pool: BufferPool;
  readonly hashes: HashPool;
  readonly intake: UploadIntake;
  readonly sessions: UploadSessions;
  /** Limits concurrent upload bodies, in total and per client. */
  readonly uploadBodies: PerClientLimit;
  /** Limits the manifest bodies that are held in memory. */
  readonly manifestBodies: ConcurrencyLimit;
}
