// An in-memory source for tests, with private repositories, interrupted reads and a request log.

import { err, IoError, ok, type Result } from "@sampan/env";
import { computeDigest, createPieceHasher, type Digest } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import type { FoundManifest, ManifestRequest, Refusal, Source } from "./source.ts";

export interface MemorySource extends Source {
  putBlob(repository: string, content: Uint8Array): Digest;
  /** Stores content under a digest that it does not match, like a malicious registry. */
  putFalseBlob(repository: string, digest: Digest, content: Uint8Array): void;
  /** True if it serves piece hashes, like Sampan's registry. */
  hasPieceHashes: boolean;
  /** Serves these piece hashes instead of the content's. */
  putFalseHashes(digest: Digest, hashes: Uint8Array): void;
  putManifest(repository: string, tag: string, content: Uint8Array): Digest;
  /** Makes the repository private: only this Authorization value can read it. */
  close(repository: string, credential: string): void;
  /** All requests in order, such as `find`, `hashes`, `read 0-100` and `manifest latest`. */
  readonly asked: string[];
  /** Blob bytes sent so far. */
  readonly sentBytes: number;
  /** Called before each response. An exception from it reaches the caller. */
  fault: (asked: string) => void;
  /** Awaited at the start of `find`. */
  pause: () => Promise<void>;
  /** Each entry interrupts one of the next reads after that many bytes. */
  readonly breaks: number[];
}

export const chunkBytes = 40_000;
const mediaType = "application/vnd.oci.image.manifest.v1+json";

/** Creates a source that ignores the registry name. */
export function createMemorySource(): MemorySource {
  const blobs = new Map<string, Uint8Array>();
  const manifests = new Map<string, Uint8Array>();
  const falseHashes = new Map<Digest, Uint8Array>();
  const closed = new Map<string, string>();
  const asked: string[] = [];
  const sending = { breaks: [] as number[], sentBytes: 0 };

  function ask<Found>(
    what: string,
    of: Pick<BlobRequest, "repository" | "credential">,
    found: Found | undefined,
  ): Result<Found, Refusal> {
    asked.push(what);
    source.fault(what);
    const needed = closed.get(of.repository) ?? of.credential;
    if (needed !== of.credential) {
      const challenge = `Bearer realm="https://registry.example/token",service="registry"`;
      return err({ status: 401, challenge, message: "UNAUTHORIZED: authentication required" });
    }
    if (found !== undefined) return ok(found);
    return err({ status: 404, challenge: null, message: "NAME_UNKNOWN: there is nothing" });
  }

  const source: MemorySource = {
    asked,
    breaks: sending.breaks,
    get sentBytes() {
      return sending.sentBytes;
    },
    hasPieceHashes: false,
    putFalseHashes: (digest, hashes) => void falseHashes.set(digest, hashes),
    fault: () => undefined,
    pause: async () => undefined,
    close: (repository, credential) => void closed.set(repository, credential),
    putBlob: (repository, content) => {
      const digest = computeDigest(content);
      blobs.set(`${repository}@${digest}`, content);
      return digest;
    },
    putFalseBlob: (repository, digest, content) =>
      void blobs.set(`${repository}@${digest}`, content),
    putManifest: (repository, tag, content) => {
      const digest = computeDigest(content);
      manifests.set(`${repository}@${tag}`, content);
      manifests.set(`${repository}@${digest}`, content);
      return digest;
    },
    find: async (wanted) => {
      await source.pause();
      const content = blobs.get(`${wanted.repository}@${wanted.digest}`);
      const offer = source.hasPieceHashes ? { hasPieceHashes: true } : {};
      return ask("find", wanted, content && { bytes: content.length, ranges: true, ...offer });
    },
    pieceHashes: async (wanted) => {
      const given = ask("hashes", wanted, blobs.get(`${wanted.repository}@${wanted.digest}`));
      if (!given.ok || !source.hasPieceHashes) return null;
      const hasher = createPieceHasher(given.value.length);
      hasher.update(given.value);
      return falseHashes.get(wanted.digest) ?? hasher.finish();
    },
    read: async (wanted, { start, end }, signal) => {
      const content = blobs.get(`${wanted.repository}@${wanted.digest}`);
      const given = ask(`read ${start}-${end}`, wanted, content);
      if (!given.ok) return given;
      if (end <= given.value.length)
        return ok(send(given.value.subarray(start, end), sending, signal));
      throw new IoError("protocol", "the range extends past the end of the blob");
    },
    manifest: async (wanted) => {
      const content = (wanted.isBlob ? blobs : manifests).get(
        `${wanted.repository}@${wanted.reference}`,
      );
      const found = content === undefined ? content : manifestOf(wanted, content);
      return ask(`${wanted.head ? "head" : "manifest"} ${wanted.reference}`, wanted, found);
    },
  };
  return source;
}

async function* send(
  content: Uint8Array,
  sending: { readonly breaks: number[]; sentBytes: number },
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const breaksAt = sending.breaks.shift() ?? Number.POSITIVE_INFINITY;
  for (let at = 0; at < content.length; at += chunkBytes) {
    signal.throwIfAborted();
    if (at >= breaksAt) throw new IoError("interrupted", "the read was interrupted");
    const chunk = content.slice(at, at + chunkBytes);
    sending.sentBytes += chunk.length;
    yield chunk;
  }
}

function manifestOf({ head }: ManifestRequest, content: Uint8Array): FoundManifest {
  const digest = computeDigest(content);
  return { mediaType, digest, bytes: content.length, content: head ? null : content };
}
