// Assembles the services of the /v2/ API.

import { availableParallelism } from "node:os";
import type { Env } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { Store } from "@sampan/kv/txn";
import type { Digest, DigestAlgorithm } from "@sampan/oci/model";
import type { Auth } from "../../access/index.ts";
import {
  type BlobBody,
  type BlobCache,
  type BlobCacheOptions,
  type BlobStore,
  createBlobCache,
  createCacheMetrics,
  type OriginOf,
  type RequestOutcomes,
} from "../../base/index.ts";
import type { BlockGate } from "../blocks/gate.ts";
import type { PullCounter } from "../pulls/pulls.job.ts";
import type { OpenLocalRepository } from "../repositories/local-repository.ts";
import { ConcurrencyLimit, PerClientLimit } from "./concurrency-limit.ts";
import type {
  CheckPush,
  DistributionContext,
  FindMissHandler,
  PurgeGate,
  ResolveName,
} from "./context.ts";
import { createDamageChecks } from "./damage-checks.ts";
import { createDeletionGate } from "./deletion-gate.ts";
import type { Deltas } from "./deltas.ts";
import { createDistribution, type Distribution } from "./distribution.ts";
import { noteFailedPull } from "./failed-pulls.ts";
import { createHttpEdge, type HttpEdge } from "./http/edge.ts";
import { createLayerReads } from "./layer-reads.ts";
import { createPullFor, type PullFor } from "./local/pulls.ts";
import { createLocalRepositories } from "./local/repository.ts";
import { PieceHashing, type PieceLists } from "./piece-hashing.ts";
import type { PullPolicy } from "./pull-policy.ts";
import { UploadBuffers } from "./upload-buffers.ts";
import { HashPool } from "./uploads/hash-pool.ts";
import { createUploadIntake } from "./uploads/intake.ts";
import { UploadSessions } from "./uploads/sessions.ts";
import { hashStored } from "./uploads/stored-hash.ts";
import { createSweep, type Sweep } from "./uploads/sweep.ts";

/** The limit of concurrent upload bodies. Further uploads get a 429. */
export const uploadBodiesMax = 512;
/** The same limit per user, or per address for anonymous clients. */
export const uploadBodiesPerUserMax = 256;
/** Permits for manifests in memory: 32 of the maximum size, or 2,048 of typical size. */
const manifestPermitsMax = 2_048;
const hashWorkersMax = 2;

export interface DistributionDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Null disables authentication and authorization. */
  readonly auth: Auth | null;
  readonly originOf: OriginOf;
  readonly pulls: Pick<PullCounter, "note">;
  readonly outcomes?: RequestOutcomes | undefined;
  /** If absent, every authorized pull is served. */
  readonly pullPolicy?: PullPolicy;
  /** If absent, no image is blocked. */
  readonly blocks?: BlockGate;
  /** If absent, no request waits for lost purges. */
  readonly purges?: PurgeGate;
  /** If absent, a miss is a 404 in every project. */
  readonly findMissHandler?: FindMissHandler;
  /** If absent, every name stands for itself. */
  readonly resolveName?: ResolveName;
  readonly checkPush?: CheckPush;
  /** If absent, every blob travels whole. */
  readonly deltas?: Deltas | undefined;
}

export interface DistributionOptions {
  readonly uploadExpiryMs: number;
  /** Null: as many hashing workers as there are spare cores, at most two, and none if memory is short. */
  readonly hashWorkers: number | null;
  /** If true, an index may reference manifests that the repository lacks. */
  readonly sparseIndexes: boolean;
  /** If absent, every pull reads the blob store. */
  readonly blobCache?: BlobCacheOptions | undefined;
}

export interface DistributionServices {
  readonly distribution: Distribution;
  readonly edge: HttpEdge;
  readonly sweep: Sweep;
  readonly localRepository: OpenLocalRepository;
  readonly pullFor: PullFor;
  readonly pieceLists: PieceLists;
  readonly blobCache: BlobCache | undefined;
  /** Computes the digest of stored bytes. */
  hash(body: BlobBody, algorithm: DigestAlgorithm): Promise<Digest>;
  /** Stores the piece hashes of a blob, unless it has them. A failure is only logged. */
  hashPieces(digest: Digest): Promise<void>;
  /** Stops the worker threads. Call it after the last request. */
  close(): Promise<void>;
}

export function createDistributionServices(
  env: Env,
  deps: DistributionDeps,
  options: DistributionOptions,
): DistributionServices {
  const budget = memoryBudget(env);
  const pool = new UploadBuffers(budget);
  const workersMax = options.hashWorkers ?? (budget.isSmall ? 0 : spareCores());
  const hashes = new HashPool(env, { workersMax });
  const sessions = new UploadSessions(env, hashes);
  const uploads = env.metrics.gauge("sampan_registry_uploads_open", {
    help: "Uploads that are being received or verified.",
  });
  const manifests = env.metrics.gauge("sampan_registry_manifests_open", {
    help: "Memory reserved for manifest pushes in progress, in units of 64 KiB.",
  });
  const hash: DistributionServices["hash"] = (body, algorithm) =>
    hashStored({ pool, hashes }, body, algorithm);
  const damage = createDamageChecks(env, { store: deps.store, blobs: deps.blobs, hash });
  const pieceHashing = new PieceHashing(env, {
    store: deps.store,
    blobs: deps.blobs,
    hashes,
    damage,
  });
  const countUploads = (count: number): void => {
    uploads.set(count);
    pieceHashing.pushed.noteUploads(count);
  };
  const onMismatch = (digest: Digest) => damage.report(digest, "digest");
  const cacheDeps = { onMismatch, blobs: deps.blobs, metrics: createCacheMetrics(env.metrics) };
  const blobCache = options.blobCache && createBlobCache(env, cacheDeps, options.blobCache);
  const context: DistributionContext = {
    env,
    store: deps.store,
    blobs: deps.blobs,
    blobCache,
    auth: deps.auth,
    pulls: deps.pulls,
    noteLayerRead: createLayerReads(env, deps),
    pullPolicy: deps.pullPolicy ?? { check: () => null },
    blocks: deps.blocks,
    deletions: createDeletionGate(env, deps.store),
    purges: deps.purges,
    findMissHandler: deps.findMissHandler,
    resolveName: deps.resolveName,
    checkPush: deps.checkPush,
    sparseIndexes: options.sparseIndexes,
    pool,
    hashes,
    pieceHashing,
    deltas: deps.deltas,
    deltaUploads: new Map(),
    damage,
    intake: createUploadIntake(env, { pool, totals: deps.outcomes?.totals }),
    sessions,
    uploadBodies: new PerClientLimit(
      new ConcurrencyLimit(uploadBodiesMax, { set: countUploads }),
      uploadBodiesPerUserMax,
    ),
    manifestBodies: new ConcurrencyLimit(manifestPermitsMax, manifests),
  };
  const distribution = createDistribution(context);
  return {
    async close() {
      blobCache?.close();
      damage.close();
      await Promise.all([pieceHashing.close(), hashes.close()]);
    },
    pieceLists: pieceHashing,
    hashPieces: async (digest) => void (await pieceHashing.get(digest, "background")),
    blobCache,
    distribution,
    localRepository: createLocalRepositories(env, context),
    pullFor: createPullFor(context),
    hash,
    edge: createHttpEdge(env, {
      distribution,
      originOf: deps.originOf,
      outcomes: deps.outcomes,
      onFailure: (match, error) => noteFailedPull(context, match, error),
    }),
    sweep: createSweep(env, { store: deps.store, blobs: deps.blobs, sessions }, options),
  };
}

/**
 * One core is reserved for the main thread. On a single core, a worker would only add messaging
 * costs.
 */
function spareCores(): number {
  return Math.min(availableParallelism() - 1, hashWorkersMax);
}
