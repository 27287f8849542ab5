// The blob store on an S3 bucket or an Azure container. Under <prefix>blobs/<2 hex>/ it stores:
//
//   <uuid>               a blob; only one content is ever written to this key
//   <uuid>.upload        the state of an unfinished upload (note.ts)
//   <uuid>.upload.<id>   a writer's claim to finish the upload (claims.ts)
//
// upload.ts describes what a crash can leave.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { type ObjectStat, type Objects, requestError } from "@sampan/oci/objects";
import type { BlobBody, BlobLocation, BlobStat, BlobStore, BlobUpload } from "../blobs.ts";
import { checkBlobLocation, newBlobLocation, parseBlobLocation } from "../location.ts";
import type { SideFiles } from "../side-files.ts";
import { claimInfix } from "./claims.ts";
import { parseNote, type TakeTail, type UploadNote } from "./note.ts";
import { PartBuffer } from "./part-buffer.ts";
import { PartSlots } from "./part-slots.ts";
import { PartSpace } from "./part-space.ts";
import { partBytes } from "./parts.ts";
import { openObject } from "./reading.ts";
import { createBucketSideFiles } from "./side-files.ts";
import { BucketUpload, type StoredUpload, uploadedBytesField } from "./upload.ts";

/** Parts in flight across all uploads. */
const partsOnTheWayMax = 16;
/** The suffix of a note's key, which sorts after its blob's key and before the next blob's. */
const noteEnding = ".upload";
/** Sorts after the keys of a note and of claims. SeaweedFS would read a slash as a directory. */
const afterUploadKeys = "~";

export interface S3BlobsOptions {
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /**
   * Pulls are redirected to signed URLs that are valid this long. Null disables redirects.
   */
  readonly redirectSeconds: number | null;
  /** The size of every part of a multipart upload. If null or absent, parts.ts chooses. */
  readonly partBytes?: number | null;
  /** Parts that do not fit in memory go to the first of these that is on a disk with room. */
  readonly temporaryDirectories?: readonly string[];
}

/** Sends no request. `openBucketBlobs` (open.ts) also checks that the bucket is usable. */
export function createS3Blobs(
  env: Env,
  deps: { readonly objects: Objects },
  options: S3BlobsOptions,
): BlobStore {
  return new BucketBlobStore(env, deps.objects, options);
}

class BucketBlobStore implements BlobStore {
  readonly provider: string;
  readonly isRemote = true;
  readonly sideFiles: SideFiles;
  readonly #env: Env;
  readonly #objects: Objects;
  readonly #root: string;
  readonly #redirectSeconds: number | null;
  readonly #partBytes: number | null;
  readonly #slots = new PartSlots(partsOnTheWayMax);
  readonly #space: PartSpace;
  /** The uploads open in this process, whose latest bytes are not in a note yet. */
  readonly #uploads = new Map<BlobLocation, BucketUpload>();

  constructor(env: Env, objects: Objects, options: S3BlobsOptions) {
    this.provider = objects.service.toLowerCase();
    this.sideFiles = createBucketSideFiles(objects, options.prefix);
    this.#env = env;
    this.#space = new PartSpace(env, options.temporaryDirectories ?? []);
    this.#objects = objects;
    this.#root = `${options.prefix}blobs/`;
    this.#redirectSeconds = options.redirectSeconds;
    this.#partBytes = options.partBytes ?? null;
  }

  async create(): Promise<BlobUpload> {
    return this.#upload(newBlobLocation(this.#env.random), { type: "nothing" });
  }

  async createAt(location: BlobLocation): Promise<BlobUpload> {
    const { object } = this.#keysOf(location);
    await about("create", location, async () => {
      if ((await this.#objects.head(object)) !== null) throw new IoError("io", "it already exists");
    });
    return this.#upload(location, { type: "nothing" });
  }

  async open(location: BlobLocation): Promise<BlobUpload | null> {
    const keys = this.#keysOf(location);
    const tail = new PartBuffer(this.#space);
    let stored: StoredUpload | null = null;
    try {
      stored = await about("open", location, async (): Promise<StoredUpload | null> => {
        // The order matters: a concurrent commit writes the object before it deletes the note.
        const note = await readNote(this.#objects, keys.note, (chunk, { parts, tailBytes }) => {
          const sizing = { configuredBytes: this.#partBytes, firstBytes: parts[0]?.bytes ?? null };
          return tail.add(chunk, Math.max(tailBytes, partBytes(parts.length + 1, sizing)));
        });
        const complete = await this.#objects.head(keys.object);
        if (complete !== null)
          return { type: "complete", bytes: complete.bytes, hasNote: note !== null };
        if (note instanceof IoError) throw note;
        return note && { type: "note", note, tail };
      });
      return stored && this.#upload(location, stored);
    } finally {
      if (stored?.type !== "note") tail.release();
    }
  }

  async stat(location: BlobLocation): Promise<BlobStat | null> {
    const keys = this.#keysOf(location);
    const found = await about("stat", location, async () => {
      // The object comes first: another registry may have committed an upload that is open here.
      const complete = await this.#objects.head(keys.object);
      if (complete !== null) return complete;
      const opened = this.#uploads.get(location);
      if (opened !== undefined) return opened;
      const note = await this.#objects.head(keys.note);
      // If neither exists, the upload may have been completed between the two requests.
      return note === null ? await this.#objects.head(keys.object) : statOfNote(note);
    });
    if (found === null) return null;
    const { bytes, modifiedMs, isTiered }: BlobStat = found;
    return { bytes, modifiedMs, ...(isTiered && { isTiered }) };
  }

  body(location: BlobLocation, range: { readonly start: number; readonly end: number }): BlobBody {
    const key = this.#keysOf(location).object;
    const { start, end } = range;
    const body = {
      type: "stream",
      bytes: end - start,
      reopen: (part: typeof range) =>
        openObject(this.#env, this.#objects, {
          key,
          start: start + part.start,
          end: start + part.end,
        }),
      open: async (): Promise<AsyncIterable<Uint8Array>> => {
        // Parts cannot be read, so a writer that hashes its upload completes it first. If the object
        // exists, this may be a pull of what another registry committed, and the writer is left alone.
        const opened = this.#uploads.get(location);
        if (opened?.isComplete === false && (await this.#objects.head(key)) === null) {
          await opened.complete();
        }
        return await about("read", location, () =>
          openObject(this.#env, this.#objects, { key, start, end }),
        );
      },
    } as const;
    const seconds = this.#redirectSeconds;
    if (seconds === null) return body;
    return { ...body, signedUrl: () => this.#objects.signedUrl(key, seconds) };
  }

  async delete(location: BlobLocation): Promise<void> {
    const keys = this.#keysOf(location);
    this.#forget(location);
    await about("delete", location, async () => {
      await abortMultiparts(this.#objects, keys.object);
      for await (const claims of this.#objects.pages(keys.object + claimInfix)) {
        for (const claim of claims.keys) await this.#objects.delete(claim);
      }
      await this.#objects.delete(keys.object);
      // The note is deleted last, so that after a crash `list` still finds the location.
      await this.#objects.delete(keys.note);
    });
  }

  /** Deletes only the objects. `list` still finds a location that has a note or a claim. */
  async deleteAll(locations: readonly BlobLocation[]): Promise<void> {
    const valid = locations.filter((location) => parseBlobLocation(location) !== null);
    for (const location of valid) this.#forget(location);
    await this.#objects.deleteAll(valid.map((location) => this.#keysOf(location).object));
    for (const location of locations) checkBlobLocation(location);
  }

  async list(after: BlobLocation | null, limit: number): Promise<BlobLocation[]> {
    const range = { root: this.#root, after, limit };
    return await listLocations(this.#env, this.#objects, range);
  }

  async space(): Promise<null> {
    return null;
  }

  /** Only a well-formed location becomes a key. Any other comes from a corrupt record. */
  #keysOf(location: BlobLocation): { readonly object: string; readonly note: string } {
    const object = this.#root + checkBlobLocation(location);
    return { object, note: object + noteEnding };
  }

  /** A writer may delete its upload without closing it. */
  #forget(location: BlobLocation): void {
    this.#uploads.get(location)?.releaseTail();
    this.#uploads.delete(location);
  }

  #upload(location: BlobLocation, stored: StoredUpload): BlobUpload {
    const upload = new BucketUpload({
      log: this.#env.log,
      location,
      objects: this.#objects,
      keys: this.#keysOf(location),
      stored,
      slots: this.#slots,
      space: this.#space,
      partBytes: this.#partBytes,
      now: () => this.#env.clock.now(),
      newRevision: () => this.#env.random.uuid(),
      onClose: () => {
        if (this.#uploads.get(location) === upload) this.#uploads.delete(location);
      },
    });
    this.#uploads.set(location, upload);
    return upload;
  }
}

function statOfNote({ metadata, modifiedMs }: ObjectStat): BlobStat {
  const bytes = Number(metadata[uploadedBytesField] ?? Number.NaN);
  if (Number.isSafeInteger(bytes)) return { bytes, modifiedMs };
  throw new IoError("corrupt", "the upload state in the bucket does not record a size");
}

interface ListRange {
  readonly root: string;
  readonly after: BlobLocation | null;
  readonly limit: number;
}

async function listLocations(
  env: Env,
  objects: Objects,
  { root, after, limit }: ListRange,
): Promise<BlobLocation[]> {
  const found: BlobLocation[] = [];
  const from = after === null ? null : root + checkBlobLocation(after) + afterUploadKeys;
  let lastObject: string | null = null;
  for await (const page of objects.pages(root, from)) {
    for (const key of page.keys) {
      const location = locationOf(key.slice(root.length));
      if (location === null) continue;
      if (location !== found.at(-1)) found.push(location);
      const object = root + location;
      if (key === object) lastObject = object;
      else if (lastObject === object) await deleteLeftover(env, objects, { object, key });
    }
    if (found.length >= limit) break;
  }
  return found.slice(0, limit);
}

/** Returns the location of a blob, a note or a claim, or null if the object is not Sampan's. */
function locationOf(name: string): BlobLocation | null {
  return parseBlobLocation(name.replace(/\.upload(\.[0-9a-z]+)?$/, ""));
}

/** Deletes a note or claim that a crash or a late writer left next to a complete blob. */
async function deleteLeftover(
  env: Env,
  objects: Objects,
  { object, key }: { readonly object: string; readonly key: string },
): Promise<void> {
  try {
    await abortMultiparts(objects, object);
    await objects.delete(key);
  } catch (error) {
    env.log.warn("cannot delete the upload state from the bucket", {
      key,
      error: errorMessage(error),
    });
  }
}

async function abortMultiparts(objects: Objects, object: string): Promise<void> {
  for (const id of await objects.multiparts(object)) await objects.abort(object, id);
  if (objects.listsMultiparts) return;
  // Without a listing, only the note names an upload that another process has started.
  const note = await readNote(objects, object + noteEnding);
  if (note === null || note instanceof IoError || note.uploadId === null) return;
  await objects.abort(object, note.uploadId);
}

/** Returns null if there is no note, and the error if it is damaged. */
async function readNote(
  objects: Objects,
  key: string,
  takeTail?: TakeTail,
): Promise<UploadNote | IoError | null> {
  try {
    return await parseNote((await objects.get(key, null)).body, takeTail);
  } catch (cause) {
    const error = requestError(objects.service, "read", cause);
    if (error.code === "not-found") return null;
    if (error.code === "corrupt") return error;
    throw error;
  }
}

async function about<T>(verb: string, location: BlobLocation, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    throw new IoError(error.code, `${verb} blob ${location}: ${error.message}`, error);
  }
}
