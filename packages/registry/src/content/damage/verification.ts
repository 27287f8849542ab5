// Decides whether stored content is damaged, and sets or clears its mark. A reader only reports a
// suspicion: its own failure may have been a timeout, or a copy that was replaced meanwhile.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  computeDigest,
  createDigester,
  type Digest,
  type DigestAlgorithm,
  digestAlgorithm,
} from "@sampan/oci/model";
import { isAccessDenied } from "@sampan/oci/objects";
import {
  type BlobBody,
  type BlobLocation,
  type BlobStore,
  readBlobBody,
  streamBlobBody,
  withSnapshot,
} from "../../base/index.ts";
import { findLocations } from "../blobs/locations.ts";
import { isSameCopy, markDamage } from "./damage.store.ts";
import { noteDenied } from "./denied.store.ts";
import { findStored, listNeighbours, readStored, type StoredRecord } from "./stored.store.ts";
import { addSuspects, findSuspect } from "./suspects.store.ts";

export type Damage =
  /** There is no data at the record's location. */
  | "missing"
  /** The size differs from the size in the record. */
  | "wrong-size"
  | "wrong-digest"
  /** Reading the data failed. */
  | "unreadable";

export interface Fault {
  readonly damage: Damage;
  /** A sentence for the operator. */
  readonly detail: string;
  /** The blob store is unavailable, refuses access or is empty, so the content may be intact. */
  readonly isTransient?: boolean;
  /** The blob store refuses to read this content, so a retry does not help. */
  readonly isDenied?: boolean;
  /** The modification time of the bytes, if they were read. */
  readonly modifiedMs?: number;
}

export interface VerificationDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Throws the blob store's read errors. The default hashes on this thread. */
  readonly hash?: (body: BlobBody, algorithm: DigestAlgorithm) => Promise<Digest>;
}

/**
 * `size` reads no bytes, except those of marked content that is small or has changed since. `access`
 * also reads the first byte, because an archived or locked object still has its size.
 */
export type Depth = "size" | "access" | "digest";

/** The blob store counts as empty if it also lacks this many other blobs, or all the others. */
const neighboursMax = 16;
/** A modification time can miss a change, so it is trusted only where reading is costly. */
const rereadBytesMax = 1024 * 1024;
/** The errors with which a filesystem reports that one file is unusable. */
const brokenFileCodes: readonly (string | null)[] = ["EIO", "EISDIR", "EBADMSG", "EUCLEAN"];

/**
 * Verifies the content and updates its mark. Returns null if it is intact, or was deleted or replaced
 * meanwhile. Throws only if the metadata store fails.
 */
export async function verifyStored(
  deps: VerificationDeps,
  record: StoredRecord,
  depth: Depth,
): Promise<Fault | null> {
  const { store } = deps;
  const { position, isDamaged } = record;
  const row = isDamaged ? await withSnapshot(store, (it) => findSuspect(it, position)) : null;
  const fault = await findFault(deps, record, depth, row?.modifiedMs);
  if (fault === null && !isDamaged) return null;
  const [now] = await withSnapshot(store, (reader) => readStored(reader, [position]));
  if (now === undefined || !isSameCopy(now.content, record.content)) return null;
  if (fault?.isDenied === true) await noteDenied(store, position);
  const isRecorded = fault !== null && row !== null && row.modifiedMs === fault.modifiedMs;
  if (isRecorded || fault?.isTransient === true) return fault;
  const marked = await markDamage(store, record, fault !== null, fault?.modifiedMs);
  if (marked.ok) return fault;
  throw new IoError("unavailable", `cannot record the result for ${record.digest}`);
}

/**
 * For a reader that could not use the blob or manifest with this digest. Returns true if it is damaged.
 * Never rejects.
 */
export async function reportSuspect(
  env: Env,
  deps: VerificationDeps,
  digest: Digest,
  depth: Depth = "digest",
): Promise<boolean> {
  let isDamaged = false;
  try {
    for (const record of await withSnapshot(deps.store, (reader) => findStored(reader, digest))) {
      const fault = await verifyStored(deps, record, depth);
      if (fault === null) continue;
      if (fault.isTransient !== true) {
        isDamaged = true;
        const fields = { digest, detail: fault.detail };
        if (!record.isDamaged) env.log.warn("marked stored content as damaged", fields);
      } else if (fault.damage === "missing") {
        await addSuspects(env, deps.store, [{ position: record.position }]);
      }
    }
  } catch (error) {
    env.log.warn("cannot verify stored content", { digest, error: errorMessage(error) });
  }
  return isDamaged;
}

async function findFault(
  deps: VerificationDeps,
  record: StoredRecord,
  depth: Depth,
  wrongMs: number | undefined,
): Promise<Fault | null> {
  const { kind, digest, content, bytes } = record;
  if (content.type === "inline") {
    const actual = computeDigest(content.bytes, digestAlgorithm(digest));
    return actual === digest ? null : wrongDigest(actual, "in the metadata store");
  }
  const { location } = content;
  try {
    const stat = await deps.blobs.stat(location);
    if (stat === null) {
      const detail = `no data found at ${location}`;
      return { damage: "missing", detail, isTransient: await seemsEmpty(deps, record) };
    }
    if (kind === "blob" && stat.bytes !== bytes) {
      const detail = `expected ${bytes} bytes at ${location}, but found ${stat.bytes}`;
      return { damage: "wrong-size", detail };
    }
    const { modifiedMs } = stat;
    if (depth !== "digest" && !record.isDamaged) {
      if (depth === "size" || stat.bytes === 0 || stat.isTiered) return null;
      // A reader of the whole content tells a broken file from an outage.
      if (
        await readFirstByte(deps.blobs, location).then(
          () => true,
          () => false,
        )
      )
        return null;
    } else if (depth !== "digest" && modifiedMs === wrongMs && stat.bytes > rereadBytesMax) {
      const detail = `the content at ${location} does not match its digest`;
      return { damage: "wrong-digest", detail, modifiedMs };
    }
    const fault = await readFault(deps, digest, location, stat.bytes);
    return fault && { ...fault, modifiedMs };
  } catch (error) {
    // The response to HEAD has no body, so only a read tells a denied object from a rejected key.
    const isOutage = errorCode(error) === "unavailable" && !isAccessDenied(error);
    const denial = isOutage ? null : await findDenial(deps.blobs, location);
    const detail = denial ?? errorMessage(error);
    return { damage: "unreadable", detail, isTransient: true, isDenied: denial !== null };
  }
}

async function readFirstByte(blobs: BlobStore, location: BlobLocation): Promise<void> {
  await readBlobBody(blobs.body(location, { start: 0, end: 1 }));
}

/** Returns why the blob store refuses to read the location. Any other failure gives null. */
export function findDenial(blobs: BlobStore, location: BlobLocation): Promise<string | null> {
  return readFirstByte(blobs, location).then(
    () => null,
    (error: unknown) => (isAccessDenied(error) ? errorMessage(error) : null),
  );
}

async function readFault(
  { blobs, hash = hashBody }: VerificationDeps,
  digest: Digest,
  location: BlobLocation,
  end: number,
): Promise<Fault | null> {
  try {
    const actual = await hash(blobs.body(location, { start: 0, end }), digestAlgorithm(digest));
    return actual === digest ? null : wrongDigest(actual, `at ${location}`);
  } catch (error) {
    if (!isBrokenFile(error)) throw error;
    return { damage: "unreadable", detail: errorMessage(error) };
  }
}

export function isBrokenFile(error: unknown): boolean {
  return brokenFileCodes.includes(errorCode(error instanceof IoError ? error.cause : error));
}

/** Tells a lost file from a volume that is not mounted. Throws if the bucket does not exist. */
async function seemsEmpty({ store, blobs }: VerificationDeps, lost: StoredRecord) {
  if (await blobs.isDetached?.()) return true;
  const others = await withSnapshot(store, (reader) => listNeighbours(reader, lost, neighboursMax));
  for (const location of others) if ((await blobs.stat(location)) !== null) return false;
  // After a large loss, the sample may miss what is left. The bytes of an upload prove nothing.
  const left = await blobs.list(null, neighboursMax);
  const owners = await withSnapshot(store, (reader) => findLocations(reader, left));
  return others.length > 0 && !owners.some((owner) => owner?.type === "blob");
}

async function hashBody(body: BlobBody, algorithm: DigestAlgorithm): Promise<Digest> {
  const digester = createDigester(algorithm);
  for await (const chunk of streamBlobBody(body)) digester.update(chunk);
  return digester.finish();
}

function wrongDigest(actual: Digest, where: string): Fault {
  return { damage: "wrong-digest", detail: `the content ${where} has the digest ${actual}` };
}
