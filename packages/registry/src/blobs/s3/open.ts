// Opens the S3 blob store and checks that the bucket exists, is readable and writable, and belongs
// to this registry. A bucket and prefix must have one owner, because two registries would sweep
// each other's blobs as orphans.
//
//   <prefix>sampan.json          {"format":"sampan-blobs","version":1,"owner":"…"}
//   <prefix>sampan.claims/<id>   empty; tells apart the copies of that owner

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import {
  defaultIdleTimeoutMs,
  readS3Failure,
  type S3Failure,
  S3Objects,
  type S3RequestOptions,
  type S3Target,
} from "@sampan/oci/s3";
import { type BlobStore, type ClaimList, claimsName, isClaimId } from "../blobs.ts";
import { HangWatch } from "./hang-watch.ts";
import { createS3Blobs, type S3BlobsOptions } from "./s3.ts";
import { ServiceClock } from "./service-clock.ts";
import { type WriteFailures, watchWrites } from "./write-failures.ts";

const format = "sampan-blobs";
const formatVersion = 1;
/** There is one claim for each copy of an installation. A longer list is an error. */
const claimsMax = 1_000;
/** Clients wait for most requests, so one whose connections hang fails after two idle timeouts. */
const retryWindowMs = 20_000;
/** A request that has waited for this share of the idle timeout starts probes. */
const suspectShare = 1 / 6;

export interface OpenS3Options extends S3BlobsOptions, S3RequestOptions {
  readonly place: S3Target;
  /** A unique id of this installation. If null, any owner is accepted and nothing is written. */
  readonly owner: string | null;
  /** Runs before anything is written. Returns a message to refuse the bucket, or null. */
  readonly inspect?: (opened: Pick<S3Blobs, "blobs" | "claims">) => Promise<string | null>;
  /** Wraps each check of the bucket, and may repeat it. */
  readonly retry?: <T>(check: () => Promise<T>) => Promise<T>;
}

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
export async function openS3Blobs(
  env: Env,
  options: OpenS3Options,
): Promise<Result<S3Blobs, string>> {
  const { place, prefix, idleTimeoutMs = defaultIdleTimeoutMs } = options;
  const probes = new S3Objects(env, place, { ...options, attempts: 1 });
  const probe = (signal?: AbortSignal) => probes.head(`${prefix}sampan.json`, signal);
  const watch = new HangWatch(env.clock, probe, idleTimeoutMs * suspectShare);
  const serviceClock = new ServiceClock(env.clock);
  const objects = new S3Objects(env, place, {
    retryWindowMs,
    ...options,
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

function bucketClaims(objects: S3Objects, folder: string): ClaimList {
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
  objects: S3Objects,
  { place, prefix, owner }: OpenS3Options,
): Promise<string | null> {
  const found = await objects.read(`${prefix}sampan.json`);
  // Otherwise a missing permission would show only at the first sweep, hours later.
  await objects.checkListing(`${prefix}blobs/`);
  const where = `s3://${place.bucket}/${prefix}`;
  return found === null ? null : judge(found.toString(), { where, owner });
}

/** Rewrites the marker at every start to check write access. */
async function writeMarker(objects: S3Objects, options: OpenS3Options): Promise<null> {
  const { place, prefix, owner } = options;
  if (owner === null) return null;
  const key = `${prefix}sampan.json`;
  const marker = { format, version: formatVersion, owner };
  await objects.put(key, Buffer.from(`${JSON.stringify(marker)}\n`));
  // A KMS key has separate permissions for writing and for reading.
  if (place.encryption?.type === "sse-kms") await objects.read(key);
  await objects.multiparts(key);
  await probeWrite(objects, `${key}.probe`);
  return null;
}

/** Turns a failed request into a message with the remedy. */
async function explained(
  { place, prefix, retry = (check) => check() }: OpenS3Options,
  work: () => Promise<string | null>,
): Promise<string | null> {
  try {
    return await retry(work);
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return `s3://${place.bucket}/${prefix}: ${explain(readS3Failure(error.cause ?? error), place)}`;
  }
}

/** Finds out with a small request whether the service rejects conditional writes, then deletes it. */
async function probeWrite(objects: S3Objects, key: string): Promise<void> {
  try {
    await objects.put(key, Buffer.from("probe\n"), { onlyNew: true });
  } catch (error) {
    // Another registry may be starting at the same time, or one may have crashed here.
    const { status } = readS3Failure(error instanceof IoError ? error.cause : error);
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

/** The cause and remedy for each S3 error name. */
const steps: Readonly<Record<string, string>> = {
  NoSuchBucket: "no such bucket; create it, or correct the blobs setting",
  InvalidAccessKeyId: "the access key is unknown; correct s3AccessKey",
  SignatureDoesNotMatch: "the secret key does not match the access key; correct s3SecretKey",
  AccessDenied:
    "access denied; the key needs permission to get, put, list and delete objects, and " +
    "to list and abort multipart uploads; if the bucket requires encryption, check s3Encryption, " +
    "s3KmsKeyId and the permission to use that key",
  CredentialsProviderError:
    "no credentials were found; set SAMPAN_S3_ACCESS_KEY and SAMPAN_S3_SECRET_KEY, or AWS_PROFILE",
  PermanentRedirect: "the bucket is in another region; set s3Region",
  AuthorizationHeaderMalformed: "the bucket is in another region; set s3Region",
  RequestTimeTooSkewed: "this machine's clock differs too much from the service's; synchronize it",
  ENOTFOUND: "cannot resolve the host name; correct s3Endpoint, or set s3PathStyle",
  ECONNREFUSED: "connection refused; start the service, or correct s3Endpoint",
};

function explain(failure: S3Failure, { endpoint, region }: S3Target): string {
  const service = endpoint ?? `AWS in ${region}`;
  const status = failure.status === null ? "" : `${failure.status} `;
  const step = steps[failure.name];
  if (step !== undefined) return `${step} (${service}: ${status}${failure.name})`;
  const said = failure.message === "" ? failure.name : `${failure.name}: ${failure.message}`;
  return `${service}: ${status}${said}; check the blobs and s3* settings`;
}
