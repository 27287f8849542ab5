// Lets a supernode read the blobs of the registry in the same process, so that they are not stored
// twice. Authorization still goes through /v2/, so permissions are checked in one place. Only the
// blob contents are read directly.

import { fstatSync } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { type Env, IoError, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { BlobFile, type HeldBlob, type PieceStore } from "@sampan/p2p/pieces";
import { askForReferrers, type Source } from "@sampan/p2p/source";
import type { PieceLists } from "@sampan/registry";
import type { BlobStore } from "@sampan/registry/blobs";
import { locateBlob } from "@sampan/registry/meta";

export interface OwnBlobsDeps {
  readonly store: Pick<Store, "snapshot">;
  readonly blobs: BlobStore;
  readonly lists: PieceLists;
  /** The local registry, accessed through /v2/. */
  readonly own: Source;
  /** Every other registry. */
  readonly others: Source;
  /** The cache for blobs of other registries. */
  readonly pieces: PieceStore;
  /** `registry` is the host part of an image reference. */
  readonly isOwn: (registry: string) => boolean;
}

const readBytes = 256 * 1024;

export function createOwnSource(deps: OwnBlobsDeps): Source {
  const { isOwn, others, own } = deps;
  const of = ({ registry }: { readonly registry: string }): Source => {
    return isOwn(registry) ? own : others;
  };
  return {
    // The local registry's blobs are read from their files.
    find: (wanted, signal, wholeBytes) =>
      isOwn(wanted.registry) ? own.find(wanted, signal) : others.find(wanted, signal, wholeBytes),
    manifest: (wanted, signal) => of(wanted).manifest(wanted, signal),
    referrers: (wanted, signal) => askForReferrers(of(wanted), wanted, signal),
    pieceHashes: async (wanted, request, signal) => {
      return (await of(wanted).pieceHashes?.(wanted, request, signal)) ?? null;
    },
    // The local registry's blobs cross no link.
    listBases: async (wanted, signal) =>
      isOwn(wanted.registry) ? [] : ((await others.listBases?.(wanted, signal)) ?? []),
    readDelta: async (wanted, request, signal) =>
      isOwn(wanted.registry) ? null : ((await others.readDelta?.(wanted, request, signal)) ?? null),
    isDelayed: (wanted) => of(wanted).isDelayed?.(wanted) === true,
    hasProved: (wanted) => of(wanted).hasProved?.(wanted) === true,
    markProved: (wanted) => of(wanted).markProved?.(wanted),
    pullCredential: async (caller, signal) => {
      return (await of(caller).pullCredential?.(caller, signal)) ?? null;
    },
    read: async (wanted, range, signal) => {
      const blobFile = isOwn(wanted.registry) ? await locate(deps, wanted.digest) : null;
      if (blobFile === null) return await of(wanted).read(wanted, range, signal);
      if (range.end <= blobFile.bytes) return ok(stream(blobFile, range, signal));
      throw new IoError("protocol", `${wanted.digest} has ${blobFile.bytes} bytes`);
    },
  };
}

/**
 * Returns a piece store that reads the local registry's blob files directly and caches all other
 * blobs.
 */
export function createOwnPieces(env: Env, deps: OwnBlobsDeps): PieceStore {
  const { lists, pieces } = deps;
  const openOwn = async (digest: Digest, bytes: number | null): Promise<HeldBlob | null> => {
    if (lists.isSuspect(digest) && (await lists.find(digest)) === null) await lists.verify(digest);
    // A mark ends the suspicion, so the suspicion is read first.
    const isSuspect = lists.isSuspect(digest);
    const [blobFile, hashes] = await Promise.all([locate(deps, digest), lists.find(digest)]);
    if (blobFile === null || (bytes !== null && blobFile.bytes !== bytes)) return null;
    // Without a list, the supernode would sign whatever the file contains.
    if (isSuspect && hashes === null) {
      if (bytes === null) return null;
      throw new IoError("busy", `cannot serve ${digest}: it may be damaged, and is being verified`);
    }
    const file = await open(blobFile.path);
    const { ino } = fstatSync(file.fd);
    return new BlobFile(env.log, {
      ...blobFile,
      digest,
      hashes,
      file,
      onHashed: (computed) => lists.add({ digest, bytes: blobFile.bytes }, computed),
      onDamaged: () => lists.reportDamage(digest, "digest"),
      isStale: async () =>
        (hashes === null && lists.isSuspect(digest)) ||
        (await isMarkedOrReplaced(deps, digest, ino).catch(() => false)),
    });
  };
  return {
    hasher: pieces.hasher,
    open: async (digest, bytes, overdraftBytes) => {
      // The supernode hashes a whole layer that has no list, so the registry need not.
      lists.dequeue(digest);
      return (await openOwn(digest, bytes)) ?? (await pieces.open(digest, bytes, overdraftBytes));
    },
    openPart: async (digest, bytes, wanted) => {
      return (await openOwn(digest, bytes)) ?? (await pieces.openPart(digest, bytes, wanted));
    },
    find: async (digest) => (await openOwn(digest, null)) ?? (await pieces.find(digest)),
    list: () => pieces.list(),
    get usage() {
      return pieces.usage;
    },
    get openBlobsMax() {
      return pieces.openBlobsMax;
    },
    shrink: (release) => pieces.shrink(release),
    close: () => pieces.close(),
  };
}

interface LocatedFile {
  readonly path: string;
  readonly bytes: number;
}

/** Returns null if the registry has no usable local file of the blob. It is then read through /v2/. */
async function locate(
  { blobs, store, lists }: OwnBlobsDeps,
  digest: Digest,
): Promise<LocatedFile | null> {
  const found = await findRecord(store, digest);
  if (found === null || found.isDamaged) return null;
  const body = blobs.body(found.location, { start: 0, end: found.bytes });
  if (body.type !== "file") return null;
  if ((await stat(body.path).catch(() => null))?.size === found.bytes)
    return { path: body.path, bytes: found.bytes };
  await lists.reportDamage(digest, "size");
  return null;
}

async function findRecord(store: OwnBlobsDeps["store"], digest: Digest) {
  const snapshot = await store.snapshot();
  return await locateBlob(snapshot, digest).finally(() => snapshot.release());
}

/** A scrub, a repair or another replica may have done either. A deleted blob's open file stays valid. */
async function isMarkedOrReplaced(
  { blobs, store }: OwnBlobsDeps,
  digest: Digest,
  inode: number,
): Promise<boolean> {
  const found = await findRecord(store, digest);
  if (found === null) return false;
  if (found.isDamaged) return true;
  const body = blobs.body(found.location, { start: 0, end: found.bytes });
  return body.type === "file" && (await stat(body.path)).ino !== inode;
}

async function* stream(
  { path }: LocatedFile,
  range: { readonly start: number; readonly end: number },
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const file = await open(path);
  try {
    for (let at = range.start; at < range.end; at += readBytes) {
      signal.throwIfAborted();
      const part = Buffer.allocUnsafe(Math.min(readBytes, range.end - at));
      await fill(file, part, at);
      yield part;
    }
  } finally {
    await file.close();
  }
}

async function fill(file: FileHandle, into: Uint8Array, position: number): Promise<void> {
  for (let filled = 0; filled < into.length;) {
    const rest = into.length - filled;
    const { bytesRead } = await file.read(into, filled, rest, position + filled);
    if (bytesRead === 0)
      throw new IoError("corrupt", "a blob file is shorter than its recorded size");
    filled += bytesRead;
  }
}
