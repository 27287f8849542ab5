// The blob store on a filesystem: <directory>/<2 hex>/<uuid>. Files are never renamed; a file is
// complete once a blob record references it. `commit` makes a blob durable by syncing the file,
// then its directory, then the parent directories. The parents are synced once per directory and
// process, because an earlier process may have crashed between mkdir and sync.
//
// Files are opened with O_APPEND, so a second writer can never replace stored bytes. `commit` seals
// a file, and writers check the seal and the length before each append (file-upload.ts).

import { constants } from "node:fs";
import { type FileHandle, open, readdir, stat, statfs, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Env } from "@sampan/env";
import { absentAsNull } from "@sampan/env/files";
import type {
  BlobBody,
  BlobLocation,
  BlobSpace,
  BlobStat,
  BlobStore,
  BlobUpload,
} from "./blobs.ts";
import { type DescriptorCalls, descriptorCallsFor, syncDirectory } from "./descriptors.ts";
import { createDirectorySideFiles } from "./directory-side-files.ts";
import { explained, makeDirectory } from "./file-errors.ts";
import { FileRemoval } from "./file-removal.ts";
import { FileUpload } from "./file-upload.ts";
import { blobShard, checkBlobLocation, newBlobLocation, parseBlobLocation } from "./location.ts";

const appendFlags = constants.O_WRONLY | constants.O_APPEND;
const writeFlags = appendFlags | constants.O_CREAT | constants.O_EXCL;
const directFlags = appendFlags | constants.O_DIRECT;
const fileMode = 0o640;
/** The sticky bit marks a committed file. It has no other effect on a regular file. */
const sealBit = 0o1000;

export interface FilesystemBlobsOptions {
  /** Created with the first blob if it is missing. Its parent directory must exist. */
  readonly directory: string;
  /**
   * How many leading bytes of each pushed blob are written through the page cache. The rest is
   * written with `O_DIRECT` if the filesystem supports it.
   */
  readonly pageCacheBytes: number;
}

export function createFilesystemBlobs(env: Env, options: FilesystemBlobsOptions): BlobStore {
  const { directory, pageCacheBytes } = options;
  const durableShards = new Set<string>();
  const writeBacks = { running: 0 };
  const directWrites = { running: 0 };
  const removal = new FileRemoval(env);
  let knownCalls: DescriptorCalls | undefined;

  /** Only a well-formed location becomes a path. Any other comes from a corrupt record. */
  function pathOf(location: BlobLocation): string {
    return join(directory, checkBlobLocation(location));
  }

  async function syncNames(calls: DescriptorCalls, location: BlobLocation): Promise<void> {
    const shard = blobShard(location);
    await syncDirectory(calls, join(directory, shard));
    if (durableShards.has(shard)) return;
    await syncDirectory(calls, directory);
    if (durableShards.size === 0) await syncDirectory(calls, dirname(directory));
    durableShards.add(shard);
  }

  async function upload(
    location: BlobLocation,
    file: FileHandle,
    isNew: boolean,
  ): Promise<BlobUpload> {
    knownCalls ??= await descriptorCallsFor(directory);
    const calls = knownCalls;
    const path = pathOf(location);
    let mode = fileMode;
    return new FileUpload({
      location,
      file,
      openDirect: () => open(path, directFlags),
      bytes: isNew ? 0 : (await calls.stat(file.fd)).size,
      pageCacheBytes,
      writeBacks,
      directWrites,
      syncNames: () => syncNames(calls, location),
      async inspect() {
        const found = await calls.stat(file.fd);
        mode = found.mode;
        return { bytes: found.size, isSealed: (mode & sealBit) !== 0 };
      },
      seal: () => seal(file, mode),
    });
  }

  async function createAt(location: BlobLocation): Promise<BlobUpload> {
    const path = pathOf(location);
    return await explained(`create blob ${location}`, async () => {
      const file = await openNew(path, directory);
      return upload(location, file, true);
    });
  }

  return {
    sideFiles: createDirectorySideFiles(env, directory),
    create: () => createAt(newBlobLocation(env.random)),
    createAt,

    async open(location: BlobLocation): Promise<BlobUpload | null> {
      const path = pathOf(location);
      return await explained(`open blob ${location}`, async () => {
        const file = await absentAsNull(open(path, appendFlags));
        return file && upload(location, file, false);
      });
    },

    async stat(location: BlobLocation): Promise<BlobStat | null> {
      const path = pathOf(location);
      return await explained(`stat blob ${location}`, async () => {
        const found = await absentAsNull(stat(path));
        return found === null ? null : { bytes: found.size, modifiedMs: found.mtimeMs };
      });
    },

    body(
      location: BlobLocation,
      range: { readonly start: number; readonly end: number },
    ): BlobBody {
      return { type: "file", path: pathOf(location), start: range.start, end: range.end };
    },

    async delete(location: BlobLocation): Promise<void> {
      const path = pathOf(location);
      await explained(`delete blob ${location}`, () => absentAsNull(unlink(path)));
    },

    async deleteAll(locations: readonly BlobLocation[]): Promise<void> {
      await removeAll(removal, directory, locations);
    },

    async list(after: BlobLocation | null, limit: number): Promise<BlobLocation[]> {
      return await explained("list blobs", () => listFiles(directory, after, limit));
    },

    async space(): Promise<BlobSpace> {
      // The blob directory may be a volume of its own, or may not exist yet.
      const disk = await explained("check free disk space", async () => {
        return (await absentAsNull(statfs(directory))) ?? (await statfs(dirname(directory)));
      });
      return { totalBytes: disk.blocks * disk.bsize, freeBytes: disk.bavail * disk.bsize };
    },
  };
}

/**
 * Network and FUSE filesystems reject chmod with various codes, so any failure is ignored. O_APPEND still
 * protects the stored bytes there, and the sync that follows reports a failing disk.
 */
async function seal(file: FileHandle, mode: number): Promise<void> {
  await file.chmod((mode & 0o777) | sealBit).catch(() => {});
}

/** Creates the parent directories only if they turn out to be missing. */
async function openNew(path: string, directory: string): Promise<FileHandle> {
  const file = await absentAsNull(open(path, writeFlags, fileMode));
  if (file !== null) return file;
  await makeDirectory(directory);
  await makeDirectory(dirname(path));
  return await open(path, writeFlags, fileMode);
}

/** A malformed location does not prevent the others from being deleted. */
async function removeAll(
  removal: FileRemoval,
  directory: string,
  locations: readonly BlobLocation[],
): Promise<void> {
  const damaged = locations.filter((location) => parseBlobLocation(location) === null);
  const sound = locations.filter((location) => !damaged.includes(location));
  const paths = sound.map((location) => join(directory, location));
  await explained(`delete ${paths.length} blobs`, () => removal.remove(paths));
  damaged.forEach(checkBlobLocation);
}

async function listFiles(
  directory: string,
  after: BlobLocation | null,
  limit: number,
): Promise<BlobLocation[]> {
  const found: BlobLocation[] = [];
  const first = after === null ? 0 : Number.parseInt(blobShard(after), 16);
  for (let shard = first; shard < 256 && found.length < limit; shard += 1) {
    const name = shard.toString(16).padStart(2, "0");
    const entries = (await absentAsNull(readdir(join(directory, name)))) ?? [];
    const locations = entries
      .map((entry) => parseBlobLocation(`${name}/${entry}`))
      .filter((location) => location !== null)
      .filter((location) => after === null || location > after)
      .sort();
    found.push(...locations.slice(0, limit - found.length));
  }
  return found;
}
