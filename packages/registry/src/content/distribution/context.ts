// The dependencies of the /v2/ handlers, and the extension points among them.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { Auth } from "../../access/index.ts";
import type { BlobCache, BlobStore } from "../../base/index.ts";
import type { BlockGate } from "../blocks/gate.ts";
import type { ManifestStat } from "../manifests/manifests.ts";
import type { PullCounter } from "../pulls/pulls.job.ts";
import type { ConcurrencyLimit, PerClientLimit } from "./concurrency-limit.ts";
import type { DamageChecks } from "./damage-checks.ts";
import type { DeletionGate } from "./deletion-gate.ts";
import type { Deltas } from "./deltas.ts";
import type { NoteLayerRead } from "./layer-reads.ts";
import type { PieceHashing } from "./piece-hashing.ts";
import type { ProjectCache } from "./project-cache.ts";
import type { PullPolicy } from "./pull-policy.ts";
import type { Reply } from "./reply.ts";
import type { Call, DistributionRequest } from "./request.ts";
import type { UploadBuffers } from "./upload-buffers.ts";
import type { HashPool } from "./uploads/hash-pool.ts";
import type { UploadIntake } from "./uploads/intake.ts";
import type { UploadSessions } from "./uploads/sessions.ts";

/** The part of `Auth` that the handlers use. */
export interface DistributionAuth extends Pick<Auth, "check" | "may" | "personOf"> {
  configuration(): AccessSettings | Promise<AccessSettings>;
}

interface AccessSettings {
  readonly read_only: boolean;
  readonly anonymous_access?: boolean;
}

export interface DistributionContext {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Only for pulls (endpoints/cached.ts). If absent, they read the blob store. */
  readonly blobCache?: BlobCache | undefined;
  /** Null disables authentication and authorization. */
  readonly auth: DistributionAuth | null;
  readonly pulls: Pick<PullCounter, "note"> & Partial<Pick<PullCounter, "open">>;
  /** If absent, a read does not count as use. */
  readonly noteLayerRead?: NoteLayerRead;
  readonly pullPolicy: PullPolicy;
  /** If absent, no image is blocked. */
  readonly blocks?: BlockGate | undefined;
  readonly deletions: DeletionGate;
  /** If absent, no request waits for lost purges. */
  readonly purges?: PurgeGate | undefined;
  /** If absent, a miss is a 404 in every project. */
  readonly findMissHandler?: FindMissHandler | undefined;
  /** If absent, every name stands for itself. */
  readonly resolveName?: ResolveName | undefined;
  readonly checkPush?: CheckPush | undefined;
  /** If true, an index may reference manifests that the repository lacks. */
  readonly sparseIndexes: boolean;
  /** True if the requests come from a feature of this registry. */
  readonly isLocal?: boolean;
  readonly pool: UploadBuffers;
  readonly hashes: HashPool;
  readonly pieceHashing: PieceHashing;
  /** If absent, every blob travels whole. */
  readonly deltas?: Deltas | undefined;
  /** The uploaded deltas whose blobs are being rebuilt. `Deltas.rebuild` limits their number. */
  readonly deltaUploads: Map<string, Promise<Reply>>;
  readonly damage: DamageChecks;
  readonly intake: UploadIntake;
  readonly sessions: UploadSessions;
  /** Limits concurrent upload bodies, in total and per client. */
  readonly uploadBodies: PerClientLimit;
  /** Limits the manifest bodies that are held in memory. */
  readonly manifestBodies: ConcurrencyLimit;
}

/** The permission required on the repository. `push` includes `pull`, as docker requests it. */
export type RepositoryNeed = "pull" | "push" | "delete";

export interface RouteBase {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** `{name}` may contain slashes. Any other parameter is one component and comes last. */
  readonly path: string;
}

export interface RepositoryRoute extends RouteBase {
  readonly needs: RepositoryNeed;
  readonly handle: (context: DistributionContext, call: Call) => Reply | Promise<Reply>;
}

/** Calls `route.handle` to serve what is stored, which also applies the pull policy. */
export type MissHandler = (
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
) => Reply | Promise<Reply>;

/** Returns null for a project without a handler. */
export type FindMissHandler = ProjectCache<MissHandler>;

export interface Resolution {
  /** True if the name has no permissions of its own, so that the caller is only authenticated. */
  readonly isAlias: boolean;
  /** Must authorize the caller for each repository that it passes to `dispatch`. */
  readonly serve: MissHandler;
}

/** Runs before a pull is authorized. Returns null for a name that stands for itself. */
export type ResolveName = (
  name: RepositoryName,
  request: DistributionRequest,
) => Resolution | null | Promise<Resolution | null>;

/** Runs before a manifest is stored. Returns a refusal if the push would take a name from a mirror. */
export type CheckPush = (name: RepositoryName) => Promise<Reply | null>;

export interface PurgeGate {
  /** Returns null if no request has to wait. */
  pass(repository: RepositoryName): null | Promise<void>;
  /** Returns true if the manifest, or the original of this eStargz copy, is about to be purged again. */
  hides(reader: Reader, repository: RepositoryName, manifest: Shown): false | Promise<Hidden>;
}

/** `undecided` asks the client to try again. */
export type Hidden = boolean | "undecided";

export type Shown = Pick<ManifestStat, "digest" | "origin" | "pushedMs">;
