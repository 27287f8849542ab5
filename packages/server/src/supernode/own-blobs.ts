// Lets a supernode read the blobs of the registry in the same process, so that they are not stored
// twice. Authorization still goes through /v2/, so permissions are checked in one place. Only the
// blob contents are read directly.

import { type FileHandle, open, stat } from "node:fs/promises";
import { type Env, IoError, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Digest, pieceCount } from "@sampan/oci/model";
import { type PieceIndex, PieceSet } from "@sampan/p2p/core";
import { type DataFile, DigestCheck, type HeldBlob, type PieceStore } from "@sampan/p2p/pieces";
import { askForReferrers, type Source } from "@sampan/p2p/source";
import type { BlobStore } from "@sampan/registry/blobs";
import { locateBlob } from "@sampan/registry/meta";

export interface OwnBlobsDeps {
  readonly store: Pick<Store, "snapshot">;
  readonly blobs: BlobStore;
  /** Has the registry verify a blob that could not be read, or had the wrong digest. Never rejects. */
  readonly report: (digest: Digest) => Promise<unknown>;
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
    find: (wanted, signal) => of(wanted).find(wanted, signal),
    manifest: (wanted, signal) => of(wanted).manifest(wanted, signal),
    referrers: (wanted, signal) => askForReferrers(of(wanted), wanted, signal),
    pieceHashes: async (wanted, request, signal) => {
      return (await of(wanted).pieceHashes?.(wanted, request, signal)) ?? null;
    },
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
  const { pieces } = deps;
  const openOwn = async (digest: Digest, bytes: number | null): Promise<HeldBlob | null> => {
    const blobFile = await locate(deps, digest);
    if (blobFile === null || (bytes !== null && blobFile.bytes !== bytes)) return null;
    return new OwnBlob(env, { digest, ...blobFile, file: await open(blobFile.path) }, deps.report);
  };
  return {
    open: async (digest, bytes, overdraftBytes) => {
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
    shrink: (release) => pieces.shrink(release),
    close: () => pieces.close(),
  };
}

interface BlobFile {
  readonly path: string;
  readonly bytes: number;
}

/** Returns null if the registry has no usable local file of the blob. It is then read through /v2/. */
async function locate(
  { blobs, store, report }: OwnBlobsDeps,
  digest: Digest,
): Promise<BlobFile | null> {
  const snapshot = await store.snapshot();
  const found = await locateBlob(snapshot, digest).finally(() => snapshot.release());
  if (found === null || found.isDamaged) return null;
  const body = blobs.body(found.location, { start: 0, end: found.bytes });
  if (body.type !== "file") return null;
  if ((await stat(body.path).catch(() => null))?.size === found.bytes)
    return { path: body.path, bytes: found.bytes };
  await report(digest);
  return null;
}

async function* stream(
  { path }: BlobFile,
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
  for (let filled = 0; filled < into.length; ) {
    const rest = into.length - filled;
    const { bytesRead } = await file.read(into, filled, rest, position + filled);
    if (bytesRead === 0)
      throw new IoError("corrupt", "a blob file is shorter than its recorded size");
    filled += bytesRead;
  }
}

/**
 * Behaves like a blob that is being fetched from its source: pieces are written one by one, with
 * their hashes if peers need them. Only the hashes are stored.
 */
class OwnBlob implements HeldBlob {
  readonly digest: Digest;
  readonly bytes: number;
  readonly have: PieceSet;
  /** The registry verified the digest during the push. */
  readonly proved = true;
  readonly file: DataFile;
  readonly #digestCheck: DigestCheck;
  readonly #env: Env;
  readonly #report: OwnBlobsDeps["report"];
  readonly #file: FileHandle;
  readonly #hashes = new Map<PieceIndex, Uint8Array>();
  #released = false;

  constructor(
    env: Env,
    blob: BlobFile & { readonly digest: Digest; readonly file: FileHandle },
    report: OwnBlobsDeps["report"],
  ) {
    this.#report = report;
    this.digest = blob.digest;
    this.bytes = blob.bytes;
    this.have = new PieceSet(pieceCount(blob.bytes));
    this.#env = env;
    this.#file = blob.file;
    this.file = { fd: blob.file.fd, path: blob.path };
    this.#digestCheck = new DigestCheck({
      ...blob,
      has: (piece) => this.#hashes.has(piece),
      read: (into, position) => fill(blob.file, into, position),
    });
  }

  async read(start: number, end: number, into?: Uint8Array): Promise<Uint8Array> {
    const part = (into ?? new Uint8Array(end - start)).subarray(0, end - start);
    await fill(this.#file, part, start);
    return part;
  }

  hash(piece: PieceIndex): Uint8Array | null {
    return this.#hashes.get(piece) ?? null;
  }

  async write(piece: PieceIndex, _: Uint8Array, hash: Uint8Array | null): Promise<void> {
    if (hash !== null) this.#hashes.set(piece, hash.slice());
    this.have.add(piece);
  }

  async check(): Promise<void> {}

  async writeWith(): Promise<void> {
    throw new IoError("io", `cannot write ${this.digest}: the file belongs to the registry`);
  }

  async expose(): Promise<void> {
    throw new IoError("io", `cannot link ${this.digest}: the file belongs to the registry`);
  }

  /**
   * The file may have been damaged since the push. Agents rely on this check only if every piece
   * has a hash; otherwise they compute the digest themselves.
   */
  async prove(): Promise<boolean> {
    if (this.#hashes.size < this.have.length || (await this.#digestCheck.matches())) return true;
    await this.#report(this.digest);
    return false;
  }

  advanceDigest(): void {
    this.#digestCheck.advance();
  }

  async markVerified(): Promise<void> {}

  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.#file.close().catch((error: unknown) => {
      this.#env.log.warn("cannot close a blob file", { digest: this.digest, error });
    });
  }

  /** Does nothing: only the registry deletes its blobs. */
  forget(): void {}
}
