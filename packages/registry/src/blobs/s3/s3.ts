// The blob store on S3. Under <prefix>blobs/<2 hex>/ it stores:
//
//   <uuid>               a blob; only one content is ever written to this key
//   <uuid>.upload        the state of an unfinished upload (note.ts)
//   <uuid>.upload.<id>   a writer's claim to finish the upload (claims.ts)
//
// upload.ts describes what a crash can leave.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { ObjectStat, S3Objects } from "@sampan/oci/s3";
import type { BlobBody, BlobLocation, BlobStat, BlobStore, BlobUpload } from "../blobs.ts";
import { checkBlobLocation, newBlobLocation, parseBlobLocation } from "../location.ts";
import type { SideFiles } from "../side-files.ts";
import { claimInfix } from "./claims.ts";
import { parseNote } from "./note.ts";
import { PartMemory } from "./part-buffer.ts";
import { PartSlots } from "./part-slots.ts";
import { openObject } from "./reading.ts";
import { createS3SideFiles } from "./side-files.ts";
import { S3Upload, type StoredUpload, uploadedBytesField } from "./upload.ts";

/**
 * Parts in flight across all uploads. These, plus the one part that each open upload buffers (5 MiB
 * by default), bound the memory that pushes use.
 */
const partsOnTheWayMax = 16;
/** The suffix of a note's key, which sorts after its blob's key and before the next blob's. */
const noteEnding = ".upload";
/** Sorts after the keys of a note and of claims. SeaweedFS would read a slash as a directory. */
const afterUploadKeys = "~";

export interface S3BlobsOptions {
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /**
   * Pulls are redirected to presigned S3 URLs that are valid this long. Null disables redirects.
   */
  readonly redirectSeconds: number | null;
  /** The size of every part of a multipart upload. If null or absent, parts.ts chooses. */
  readonly partBytes?: number | null;
}

/** Sends no request. `openS3Blobs` (open.ts) also checks that the bucket is usable. */
export function createS3Blobs(
  env: Env,
  deps: { readonly objects: S3Objects },
  options: S3BlobsOptions,
): BlobStore {
  return new S3BlobStore(env, deps.objects, options);
}

class S3BlobStore implements BlobStore {
  readonly provider = "s3";
  readonly isRemote = true;
  readonly sideFiles: SideFiles;
  readonly #env: Env;
  readonly #objects: S3Objects;
  readonly #root: string;
  readonly #redirectSeconds: number | null;
  readonly #partBytes: number | null;
  readonly #slots = new PartSlots(partsOnTheWayMax);
  readonly #memory = new PartMemory();
  /** The uploads open in this process, whose latest bytes are not in a note yet. */
  readonly #uploads = new Map<BlobLocation, S3Upload>();

  constructor(env: Env, objects: S3Objects, options: S3BlobsOptions) {
    this.sideFiles = createS3SideFiles(objects, options.prefix);
    this.#env = env;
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
    return await about("open", location, async () => {
      // The order matters: a concurrent commit writes the object before it deletes the note.
      const note = await this.#objects.read(keys.note);
      const complete = await this.#objects.head(keys.object);
      if (complete !== null) {
        const { bytes } = complete;
        return this.#upload(location, { type: "complete", bytes, hasNote: note !== null });
      }
      if (note === null) return null;
      return this.#upload(location, { type: "note", note: parseNote(note) });
    });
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
    return found === null ? null : { bytes: found.bytes, modifiedMs: found.modifiedMs };
  }

  body(location: BlobLocation, range: { readonly start: number; readonly end: number }): BlobBody {
    const key = this.#keysOf(location).object;
    const { start, end } = range;
    const body = {
      type: "stream",
      bytes: end - start,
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
    this.#uploads.delete(location);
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
    for (const location of valid) this.#uploads.delete(location);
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

  #upload(location: BlobLocation, stored: StoredUpload): BlobUpload {
    const upload = new S3Upload({
      log: this.#env.log,
      location,
      objects: this.#objects,
      keys: this.#keysOf(location),
      stored,
      slots: this.#slots,
      memory: this.#memory,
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
  throw new IoError("corrupt", "the upload state in S3 does not record a size");
}

interface ListRange {
  readonly root: string;
  readonly after: BlobLocation | null;
  readonly limit: number;
}

async function listLocations(
  env: Env,
  objects: S3Objects,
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
  objects: S3Objects,
  { object, key }: { readonly object: string; readonly key: string },
): Promise<void> {
  try {
    await abortMultiparts(objects, object);
    await objects.delete(key);
  } catch (error) {
    env.log.warn("cannot delete the upload state from S3", { key, error: errorMessage(error) });
  }
}

async function abortMultiparts(objects: S3Objects, object: string): Promise<void> {
  for (const id of await objects.multiparts(object)) await objects.abort(object, id);
  if (objects.listsMultiparts) return;
  // Without a listing, only the note names an upload that another process has started.
  const note = await objects.read(object + noteEnding);
  try {
    const id = note === null ? null : parseNote(note).uploadId;
    if (id !== null) await objects.abort(object, id);
  } catch (error) {
    if (errorCode(error) !== "corrupt") throw error;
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
