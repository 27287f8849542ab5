// Opens the blob store: the data directory, S3 or Azure. The directory records its bucket and the
// bucket records its owner, because a mismatch loses data: unreferenced blobs are deleted, and images
// whose blobs are elsewhere cannot be pulled. The metadata store records the location too,
// and tells an installation from its copies (blob-claims.ts).
//
//   DIR/BLOBS   {"place":"s3://…","owner":"…","claimed":true}; if missing, blobs are in DIR/blobs
//
// The file is written before and after the bucket is claimed. After a crash in between, or an
// attempt with the wrong bucket, the location can still be changed.

import { access, constants, lstat, readFile, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Env, err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { absentAsNull } from "@sampan/env/files";
import type { BlobStore, ClaimList } from "@sampan/registry/blobs";
import { createFilesystemBlobs } from "@sampan/registry/blobs/filesystem";
import type { S3Blobs } from "@sampan/registry/blobs/s3";
import { readBlobOwnership } from "@sampan/registry/meta";
import { type BucketLocation, type Config, formatBucketLocation } from "../config/config.ts";
import { withAzureAccount } from "../config/secret-file.ts";
import type { DataDirectory } from "../data-directory/data-directory.ts";
import { writeFileDurably } from "../data-directory/durable-file.ts";
import { ownClaims } from "./blob-claims.core.ts";
import {
  type ClaimOptions,
  claimBlobs,
  deletionPausedGauge,
  guardDeletions,
  previewClaim,
} from "./blob-claims.ts";
import { directoryClaims } from "./directory-claims.ts";
import { locateStore } from "./fingerprints.ts";
import { openBucket, waitForBucket } from "./open-bucket.ts";
import { patientBucket, type Retry } from "./patient-store.ts";
import type { Records } from "./records.ts";
import { checkLinkedBlobs, isMountPoint, prepareTakeOver } from "./take-over.ts";
import { guardVolume } from "./volume-guard.ts";

export interface OpenBlobs {
  readonly blobs: BlobStore;
  /** Watches for copies of this installation until the signal is aborted. Null if not needed. */
  readonly watch: ((signal: AbortSignal) => Promise<void>) | null;
  readonly state: BlobStoreState;
  close(): void;
}

/** What the health checks need. */
export interface BlobStoreState extends Pick<S3Blobs, "listsUploads" | "writeFailures"> {
  /** The directory, or the location of the bucket. */
  readonly name: string;
  /** Set only for a bucket. */
  readonly readClock?: S3Blobs["readClock"];
  readonly isInCloud?: boolean;
  /** Throws if the blob store cannot be used. */
  probe(): Promise<void>;
  /** Returns null unless another installation's claim stops deletions. */
  takeOverCode(): string | null;
}

export interface BlobStoreOptions {
  readonly records: Pick<Records, "directory" | "store" | "sharedBy" | "fingerprint" | "database">;
  readonly config: Config;
  /** Refuses a blob store that holds any blob, before anything is written. */
  readonly mustBeEmpty?: boolean;
  /** For a recovery: takes the blob store from its former owner, unless that is running. */
  readonly takeOver?: boolean;
  /** If set, the opening waits for a bucket for up to `storeWait`, or until this is aborted. */
  readonly signal?: AbortSignal;
}

/** Opens the blob store for reading. It checks no owner and writes nothing. */
export async function peekBlobStore(
  env: Env,
  { path, config }: { readonly path: string; readonly config: Config },
): Promise<Result<Pick<OpenBlobs, "blobs" | "close">, string>> {
  if (config.blobs !== null)
    return openBucket(env, { config, place: config.blobs }, { owner: null });
  const blobs = createFilesystemBlobs(env, {
    directory: join(path, "blobs"),
    pageCacheBytes: config.blobPageCache,
  });
  return ok({ blobs, close: () => undefined });
}

/** The error is one line for the operator. */
export async function openBlobStore(
  env: Env,
  options: BlobStoreOptions,
): Promise<Result<OpenBlobs, string>> {
  const { directory } = options.records;
  deletionPausedGauge(env).set(0);
  const located = await withAzureAccount(options.config);
  if (!located.ok) return located;
  const config = located.value;
  let remembered: Remembered | null;
  try {
    remembered = await readRemembered(directory);
  } catch (error) {
    return err(`${join(directory.path, "BLOBS")}: ${errorMessage(error)}`);
  }
  if (config.blobs === null && remembered?.claimed === true) {
    return err(
      `the blobs of ${directory.path} are stored in ${remembered.place}; ` +
        `start with --blobs ${remembered.place}, or choose another directory with --data; ` +
        "to move the blobs, see sampan docs moving-blobs",
    );
  }
  try {
    if (config.blobs === null) return await openFilesystem(env, options);
    return await openRemote(env, { ...options, config, place: config.blobs, remembered });
  } catch (error) {
    return err(`cannot open the blob store: ${errorMessage(error)}; fix the cause and start again`);
  }
}

async function openFilesystem(
  env: Env,
  options: BlobStoreOptions,
): Promise<Result<OpenBlobs, string>> {
  const { directory, store, sharedBy } = options.records;
  const blobs = filesystemBlobs(env, options);
  const claims = directoryClaims(directory.blobs);
  const occupied = await checkEmpty(blobs, directory.blobs, options);
  if (occupied !== null) return err(occupied);
  const deps = { store, blobs, claims };
  const isPrivate = sharedBy === null && !(await hasExternalBlobs(directory));
  const { dev, ino, birthtimeNs } = await stat(directory.blobs, { bigint: true });
  const blobsFingerprint = isPrivate ? `${ino} ${birthtimeNs}` : undefined;
  const where = { place: "filesystem", name: directory.blobs, owner: null, blobsFingerprint };
  let claimant = await describeClaimant(options, where);
  if (options.takeOver === true) {
    const inUse = await checkLinkedBlobs(directory);
    const isLocked =
      sharedBy === null &&
      !(await isMountPoint(directory.blobs)) &&
      !(await hasExternalBlobs(directory));
    const prepared =
      inUse === null ? await prepareTakeOver(env, deps, claimant, { isLocked }) : err(inUse);
    if (!prepared.ok) return prepared;
    claimant = prepared.value;
  }
  const state: BlobStoreState = {
    name: directory.blobs,
    probe: () => access(directory.blobs, constants.R_OK | constants.W_OK | constants.X_OK),
    takeOverCode: () => null,
    listsUploads: () => true,
    writeFailures: () => null,
  };
  const claim = await claimBlobs(env, deps, claimant).catch(async (error: unknown) => {
    if (!isPrivate || errorCode(error) !== "disk-full") throw error;
    const listed = await claims.list();
    const own = ownClaims(claimant, await readBlobOwnership(store), listed);
    if (listed.every((id) => own.includes(id))) return null;
    throw error;
  });
  // A full disk must not stop pulls, or the deletions that free it. The next start writes the claim.
  if (claim === null) return ok({ blobs, watch: null, state, close: () => undefined });
  if (!claim.ok) return claim;
  const { run: watch, takeOverCode } = claim.value;
  const probe = () => state.probe().then(() => probeClaims(claims));
  const volume = { directory: directory.blobs, device: dev, claims };
  return ok({
    blobs: { ...guardDeletions(blobs, claim.value), ...guardVolume(blobs, volume) },
    watch,
    state: { ...state, probe, takeOverCode },
    close: () => undefined,
  });
}

export const claimMissingText =
  "this installation's claim is missing, so it was unmounted or emptied";

/** Unlike the lookup of a blob, this notices a deleted bucket and the empty directory under a mount. */
async function probeClaims(claims: ClaimList): Promise<void> {
  if ((await claims.list()).length > 0) return;
  throw new IoError("not-found", claimMissingText);
}

/** A symbolic link or a mount point can lead a copy of the directory to the original's blobs. */
async function hasExternalBlobs({ path, blobs }: DataDirectory): Promise<boolean> {
  const entry = await lstat(blobs);
  return entry.isSymbolicLink() || entry.dev !== (await stat(path)).dev;
}

interface BucketStart extends BlobStoreOptions {
  readonly place: BucketLocation;
  readonly remembered: Remembered | null;
}

async function openRemote(env: Env, start: BucketStart): Promise<Result<OpenBlobs, string>> {
  const { remembered } = start;
  const { directory, store, sharedBy } = start.records;
  const place = formatBucketLocation(start.place);
  const isClaimed = remembered?.claimed === true;
  if (isClaimed && remembered.place !== place) {
    return err(
      `the blobs of ${directory.path} are stored in ${remembered.place}, not in ${place}; correct ` +
        "--blobs, or choose another directory with --data",
    );
  }
  if (!isClaimed && (await filesystemBlobs(env, start).list(null, 1)).length > 0) {
    return err(
      `${directory.blobs} already contains blobs, which cannot be moved to ${place} by a setting; ` +
        "start without --blobs, or see sampan docs moving-blobs",
    );
  }
  // After `kv adopt`, the bucket still names the first directory, which only the store tells the others.
  const { current } = await readBlobOwnership(store);
  const known = isClaimed ? remembered.owner : (current?.owner ?? remembered?.owner);
  const former = start.takeOver === true ? await readBucketOwner(env, start) : ok(null);
  if (!former.ok) return former;
  const owner = former.value ?? known ?? sharedBy ?? env.random.uuid();
  let claimant = await describeClaimant(start, { place, name: place, owner });
  let isOpen = false;
  const retry: Retry = (call) => (isOpen ? call() : waitForBucket(env, start, call));
  const opened = await openBucket(env, start, {
    owner,
    retry,
    temporaryDirectories: [tmpdir(), directory.path],
    async inspect(bucket) {
      if (start.takeOver === true) {
        const prepared = await prepareTakeOver(env, { store, ...bucket }, claimant);
        if (!prepared.ok) return prepared.error;
        claimant = prepared.value;
      }
      const refused =
        (await checkEmpty(bucket.blobs, place, start)) ??
        (await previewClaim(patientBucket({ store, ...bucket }, retry), claimant));
      if (refused === null && !isClaimed) {
        await remember(directory, { place, owner, claimed: false });
      }
      return refused;
    },
  });
  if (!opened.ok) return opened;
  const { blobs, claims, listsUploads, writeFailures, readClock, isInCloud, close } = opened.value;
  try {
    const claim = await claimBlobs(env, patientBucket({ store, blobs, claims }, retry), claimant);
    if (!claim.ok) return claim;
    if (!isClaimed) await remember(directory, { place, owner, claimed: true });
    env.log.info(`storing blobs in ${start.place.azure ? "Azure" : "S3"}`, { place });
    isOpen = true;
    const { run: watch, takeOverCode } = claim.value;
    const probe = () => probeClaims(claims);
    const state = {
      name: place,
      probe,
      takeOverCode,
      listsUploads,
      writeFailures,
      readClock,
      isInCloud,
    };
    return ok({ blobs: guardDeletions(blobs, claim.value), watch, state, close });
  } finally {
    if (!isOpen) close();
  }
}

async function readBucketOwner(
  env: Env,
  start: BucketStart,
): Promise<Result<string | null, string>> {
  const opened = await openBucket(env, start, { owner: null });
  if (!opened.ok) return opened;
  return ok(await opened.value.readOwner().finally(opened.value.close));
}

function filesystemBlobs(env: Env, { records, config }: BlobStoreOptions): BlobStore {
  const pageCacheBytes = config.blobPageCache;
  return createFilesystemBlobs(env, { directory: records.directory.blobs, pageCacheBytes });
}

async function checkEmpty(
  blobs: BlobStore,
  name: string,
  { mustBeEmpty = false }: BlobStoreOptions,
): Promise<string | null> {
  if (!mustBeEmpty || (await blobs.list(null, 1)).length === 0) return null;
  return `${name} already contains blobs; choose an empty directory or prefix, or add --metadata-only`;
}

async function describeClaimant(
  { records, config }: BlobStoreOptions,
  where: Pick<ClaimOptions, "place" | "name" | "owner" | "blobsFingerprint">,
): Promise<ClaimOptions> {
  return {
    ...where,
    location: await locateStore(records, config),
    isDisconnected: config.disconnected,
    timeline: records.database?.timeline ?? undefined,
    takeOverCode: config.blobsTakeOver,
  };
}

interface Remembered {
  readonly place: string;
  readonly owner: string;
  readonly claimed: boolean;
}

async function readRemembered(directory: DataDirectory): Promise<Remembered | null> {
  const text = await absentAsNull(readFile(join(directory.path, "BLOBS"), "utf8"));
  if (text === null) return null;
  const value: unknown = JSON.parse(text);
  if (!isRemembered(value)) throw new IoError("corrupt", "it is damaged; restore it from a backup");
  return value;
}

function isRemembered(value: unknown): value is Remembered {
  if (typeof value !== "object" || value === null) return false;
  if (!("place" in value && "owner" in value && "claimed" in value)) return false;
  const { place, owner, claimed } = value;
  return typeof place === "string" && typeof owner === "string" && typeof claimed === "boolean";
}

async function remember(directory: DataDirectory, what: Remembered): Promise<void> {
  await writeFileDurably(join(directory.path, "BLOBS"), `${JSON.stringify(what)}\n`);
}
