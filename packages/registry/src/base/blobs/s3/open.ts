// Opens the blob store on S3 or Azure, and checks that the bucket exists, is readable and writable, and
// belongs to this registry. A bucket and prefix must have one owner, because two registries would sweep
// each other's blobs as orphans.
//
//   <prefix>sampan.json          {"format":"sampan-blobs","version":1,"owner":"…"}
//   <prefix>sampan.claims/<id>   empty; tells apart the copies of that owner

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import {
  type AzureLocation,
  defaultIdleTimeoutMs,
  type Objects,
  type RequestOptions,
  readFailure,
  ServiceClock,
} from "@sampan/oci/objects";
import type { S3RequestOptions, S3Target } from "@sampan/oci/s3";
import { type BlobStore, type ClaimList, claimsName, isClaimId } from "../blobs.ts";
import { HangWatch } from "./hang-watch.ts";
import { createS3Blobs, type S3BlobsOptions } from "./s3.ts";
import { azureService, type BucketService, s3Service } from "./services.ts";
import { type WriteFailures, watchWrites } from "./write-failures.ts";

const format = "sampan-blobs";
const formatVersion = 1;
/** There is one claim for each copy of an installation. A longer list is an error. */
const claimsMax = 1_000;
/** Clients wait for most requests, so one whose connections hang fails after two idle timeouts. */
const retryWindowMs = 20_000;
/** A request that has waited for this share of the idle timeout starts probes. */
const suspectShare = 1 / 6;

interface OpenOptions extends Omit<S3BlobsOptions, "prefix">, RequestOptions {
  /** A unique id of this installation. If null, any owner is accepted and nothing is written. */
  readonly owner: string | null;
  /** Runs before anything is written. Returns a message to refuse the bucket, or null. */
  readonly inspect?: (opened: Pick<S3Blobs, "blobs" | "claims">) => Promise<string | null>;
  /** Wraps each check of the bucket, and may repeat it. */
  readonly retry?: <T>(check: () => Promise<T>) => Promise<T>;
}

export interface OpenS3Options extends OpenOptions, S3BlobsOptions, S3RequestOptions {
  readonly place: S3Target;
}

export interface OpenAzureOptions extends OpenOptions {
  readonly azure: AzureLocation;
}

export type OpenBucketOptions = OpenS3Options | OpenAzureOptions;

type Opening = OpenOptions & BucketService;

export interface S3Blobs {
  readonly blobs: BlobStore;
  readonly claims: ClaimList;
  /** Returns false if the service lacks `ListMultipartUploads`. */
  listsUploads(): boolean;
  /** Returns null unless an upload has failed since a blob was last stored. */
  writeFailures(): WriteFailures | null;
  /** Returns the service's time without a request, or null if it sends no `Date` header. */
  readClock(): number | null;
  /** Returns null if the prefix is unused. */
  readOwner(): Promise<string | null>;
  close(): void;
}

/** The error is a one-line message for the operator, with the cause and the remedy. */
export async function openBucketBlobs(
  env: Env,
  given: OpenBucketOptions,
): Promise<Result<S3Blobs, string>> {
  const service = await ("azure" in given ? azureService(env, given.azure) : s3Service(env, given));
  const options: Opening = { ...given, ...service };
  const { prefix, idleTimeoutMs = defaultIdleTimeoutMs } = options;
  const probes = service.connect({ ...given, attempts: 1 });
  const probe = (signal?: AbortSignal) => probes.head(`${prefix}sampan.json`, signal);
  const watch = new HangWatch(env.clock, probe, idleTimeoutMs * suspectShare, probes.service);
  const serviceClock = new ServiceClock(env.clock);
  const objects = service.connect({
    retryWindowMs,
    ...given,
    aroundAttempt: (attempt) => watch.run(() => serviceClock.observe(attempt)),
  });
  const close = (): void => {
    for (const part of [watch, probes, objects]) part.close();
  };
  const blobs = createS3Blobs(env, { objects }, options);
  const claims = bucketClaims(objects, `${prefix}${claimsName}/`);
  let isOpen = false;
  try {
    const refused =
      (await explained(options, () => checkMarker(objects, options))) ??
      (await options.inspect?.({ blobs, claims })) ??
      (await explained(options, () => writeMarker(objects, options)));
    if (refused !== null) return err(refused);
    isOpen = true;
    const watched = watchWrites(env.clock, blobs);
    const readOwner = async () => {
      const marker = await objects.read(`${prefix}sampan.json`);
      const owner = marker && tryParseJsonObject(marker.toString())?.["owner"];
      return typeof owner === "string" ? owner : null;
    };
    return ok({
      ...watched,
      claims,
      readOwner,
      readClock: () => serviceClock.now(),
      close,
      listsUploads: () => objects.listsMultiparts,
    });
  } finally {
    if (!isOpen) close();
  }
}

function bucketClaims(objects: Objects, folder: string): ClaimList {
  return {
    async list(): Promise<string[]> {
      const { keys, more } = await objects.list(folder, null, claimsMax);
      if (more) throw new IoError("io", `list claims: ${folder} has over ${claimsMax} objects`);
      return keys.map((key) => key.slice(folder.length)).filter(isClaimId);
    },
    add: (id) => objects.put(folder + id, Buffer.alloc(0)),
    remove: (id) => objects.delete(folder + id),
  };
}

/** Returns an error message, or null if the prefix is unused or has the same owner. */
async function checkMarker(
  objects: Objects,
  { url, prefix, owner, redirectSeconds }: Opening,
): Promise<string | null> {
  const found = await objects.read(`${prefix}sampan.json`);
  // Otherwise a missing permission would show only at the first sweep, hours later.
  await objects.checkListing(`${prefix}blobs/`);
  // Azure signs URLs only with some credentials, which would otherwise show at the first pull.
  if (redirectSeconds !== null) await objects.signedUrl(`${prefix}sampan.json`, redirectSeconds);
  return found === null ? null : judge(found.toString(), { where: url, owner });
}

/** Rewrites the marker at every start to check write access. */
async function writeMarker(objects: Objects, options: Opening): Promise<null> {
  const { hasKmsKey, prefix, owner } = options;
  if (owner === null) return null;
  const key = `${prefix}sampan.json`;
  const marker = { format, version: formatVersion, owner };
  await objects.put(key, Buffer.from(`${JSON.stringify(marker)}\n`));
  // A KMS key has separate permissions for writing and for reading.
  if (hasKmsKey) await objects.read(key);
  await objects.multiparts(key);
  await probeWrite(objects, `${key}.probe`);
  return null;
}

/** Turns a failed request into a message with the remedy. */
async function explained(
  { url, explain, retry = (check) => check() }: Opening,
  work: () => Promise<string | null>,
): Promise<string | null> {
  try {
    return await retry(work);
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return `${url}: ${explain(readFailure(error.cause ?? error))}`;
  }
}

/** Finds out with a small request whether the service rejects conditional writes, then deletes it. */
async function probeWrite(objects: Objects, key: string): Promise<void> {
  try {
    await objects.put(key, Buffer.from("probe\n"), { onlyNew: true });
  } catch (error) {
    // Another registry may be starting at the same time, or one may have crashed here.
    const { status } = readFailure(error instanceof IoError ? error.cause : error);
    if (status !== 409 && status !== 412) throw error;
  }
  await objects.delete(key);
}

function judge(
  text: string,
  us: { readonly where: string; readonly owner: string | null },
): string | null {
  const other = `${us.where}sampan.json was not written by Sampan; choose another prefix`;
  const marker = tryParseJsonObject(text);
  if (marker?.["format"] !== format || !("version" in marker)) return other;
  const { version } = marker;
  if (typeof version !== "number" || version < 1 || version > formatVersion) {
    const found = JSON.stringify(version);
    return `${us.where} has format ${found}, but this version supports ${formatVersion}; upgrade Sampan`;
  }
  if (us.owner === null || marker["owner"] === us.owner) return null;
  return (
    `${us.where} holds the blobs of another data directory; choose another prefix, or start with ` +
    "the data directory that they belong to (after sampan kv adopt, start that one first); " +
    "if its metadata is lost, run sampan store rebuild"
  );
}
