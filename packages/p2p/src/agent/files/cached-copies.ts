// Finds a file in the cache by the digest that its caller expects, although it was cached under another URL
// or as a blob. A digest is no permission: the caller's own origin must prove that it has the content, in
// the same way as a registry that shares a layer with another (ADR 0021).

import { buffer } from "node:stream/consumers";
import { type Env, IoError, withAnySignal } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { computeDigest, type Digest, digestAlgorithm, parseDigest } from "@sampan/oci/model";
import type { FileCaller } from "../../files/file-caller.ts";
import { requestKey } from "../../files/file-identity.ts";
import type { FileInfo, FileRequest, FileSource } from "../../files/file-source.ts";
import { hasherOf, hashRunBytes } from "../../hashing/hasher.ts";
import type { HeldBlob, PieceStore } from "../../pieces/piece-store.ts";
import { givesSameParts } from "../../source/same-parts.ts";
import { isFileId } from "../../wire/file-id.ts";
import type { HeldFile } from "./file-part.ts";

/** A candidate that has failed for this many digests is no longer tried. */
const failuresMax = 64;
/** Each candidate costs the origin a few small requests. */
const candidatesMax = 8;
/** The limit on files of one size and unknown digests, among which a fingerprint selects the candidates. */
const unknownMax = 4_096;
const fingerprintBytes = 4_096;
const requestsMax = 1_024;
const proofMs = 10_000;
/** A URL with a query may work only once, and the supernode keeps its first response only briefly. */
const signedProofMs = 2_000;

interface Entry {
  /** What the entry's first caller has expected. It only rules the entry out for other digests. */
  claimed: Digest | null;
  verified: Digest | null;
  fingerprint: Digest | null;
  /** Each digest gets one attempt, or an origin with most of the content could try until it is lucky. */
  readonly failed: Set<Digest>;
}

export class CachedCopies {
  readonly #env: Env;
  readonly #store: Pick<PieceStore, "list" | "find">;
  /** An entry stays for as long as its content is cached. */
  readonly #entries = new Map<Digest, Entry>();
  /** The ID of each recent request's own file. */
  readonly #ownIds = new BoundedCache<string, Digest>({ max: requestsMax });
  /** The fingerprint of each recent request's file. A download searches again for each of its ranges. */
  readonly #fingerprints = new BoundedCache<string, Digest | "unavailable">({ max: requestsMax });
  readonly #searches = new SingleFlight<string, Digest | null>();
  #pruneAt = requestsMax;

  constructor(env: Env, store: Pick<PieceStore, "list" | "find">) {
    this.#env = env;
    this.#store = store;
  }

  /** Records the description of a file that is about to be downloaded. */
  expect(file: FileRequest, { digest: id }: FileCaller): void {
    const digest = parseDigest(file.digest ?? "");
    if (!digest.ok) return;
    this.#ownIds.set(requestKey(file), id);
    this.#entryOf(id).claimed ??= digest.value;
  }

  /** Returns null if the file must be downloaded, or is cached under its own ID. */
  async open(
    file: FileRequest,
    { info, origin }: { readonly info: FileInfo; readonly origin: FileSource },
    signal: AbortSignal,
  ): Promise<HeldFile | null> {
    const digest = parseDigest(file.digest ?? "");
    if (!digest.ok || !info.ranges || info.version === null) return null;
    const key = `${requestKey(file)} ${info.bytes} ${info.version} ${digest.value}`;
    const id = await this.#searches.runUnlessAborted(key, signal, (until) =>
      this.#search({ key, file, info, origin, digest: digest.value }, until),
    );
    const held = id === null ? null : await this.#store.find(id).catch(() => null);
    if (held?.proved) return heldCopy(held);
    held?.release();
    return null;
  }

  async #search(wanted: Wanted, signal: AbortSignal): Promise<Digest | null> {
    const { digest, file, info } = wanted;
    const own = this.#ownIds.get(requestKey(file));
    const sameSize = this.#store.list().filter((blob) => blob.proved && blob.bytes === info.bytes);
    if (sameSize.some((blob) => blob.digest === own)) return null;
    const knownAs = (id: Digest): Digest | null => {
      const entry = this.#entries.get(id);
      return isFileId(id) ? (entry?.verified ?? entry?.claimed ?? null) : id;
    };
    const ids = sameSize.map((blob) => blob.digest).reverse();
    const known = ids.filter((id) => knownAs(id) === digest);
    const unknown = ids.filter((id) => knownAs(id) === null).slice(0, unknownMax);
    try {
      return (
        (await this.#firstCopy(known, wanted, signal)) ??
        (await this.#firstCopy(await this.#resembling(unknown, wanted, signal), wanted, signal))
      );
    } catch (error) {
      if (signal.aborted || !(error instanceof IoError)) throw error;
      return null;
    }
  }

  /**
   * A restart forgets the digests, and the shards of a model have one size. One small range tells them apart.
   * It proves nothing. It is always the same, so that an origin cannot test guesses about the other bytes.
   */
  async #resembling(
    ids: readonly Digest[],
    wanted: Wanted,
    signal: AbortSignal,
  ): Promise<readonly Digest[]> {
    const { file, info, key, origin } = wanted;
    if (ids.length <= 1 || info.bytes === null) return ids;
    const start = Math.floor(info.bytes / 2);
    const end = Math.min(start + fingerprintBytes, info.bytes);
    if (this.#fingerprints.get(key) === undefined) {
      this.#fingerprints.set(key, "unavailable");
      await this.#inTime(file, signal, async (until) => {
        const read = await origin.read(file, info, { start, end }, until);
        if (read.ok) this.#fingerprints.set(key, computeDigest(await buffer(read.value)));
      });
    }
    const fingerprint = this.#fingerprints.get(key);
    if (fingerprint === "unavailable") return [];
    // Opening a file counts as a use, so the oldest goes first.
    for (const id of ids.toReversed()) {
      signal.throwIfAborted();
      const entry = this.#entryOf(id);
      if (entry.fingerprint !== null) continue;
      const held = await this.#store.find(id).catch(() => null);
      if (held === null) continue;
      entry.fingerprint = await held.read(start, end).then(computeDigest, () => null);
      held.release();
    }
    return ids.filter((id) => this.#entryOf(id).fingerprint === fingerprint);
  }

  async #firstCopy(
    ids: readonly Digest[],
    wanted: Wanted,
    signal: AbortSignal,
  ): Promise<Digest | null> {
    for (const id of ids.slice(0, candidatesMax)) {
      const held = await this.#store.find(id).catch(() => null);
      if (held === null) continue;
      try {
        if (await this.#isCopy(held, wanted, signal)) return id;
      } finally {
        held.release();
      }
    }
    return null;
  }

  async #isCopy(held: HeldBlob, wanted: Wanted, signal: AbortSignal): Promise<boolean> {
    const { digest } = wanted;
    const entry = this.#entryOf(held.digest);
    if (entry.failed.has(digest) || entry.failed.size >= failuresMax) return false;
    // The attempt counts from its start, so that neither parallel nor abandoned ones are free.
    entry.failed.add(digest);
    if (!(await this.#prove(held, wanted, signal))) return false;
    entry.failed.delete(digest);
    entry.verified ??= isFileId(held.digest) ? await digestOf(held, digest, signal) : held.digest;
    return entry.verified === digest;
  }

  async #prove(held: HeldBlob, wanted: Wanted, signal: AbortSignal): Promise<boolean> {
    const { digest, file, info, origin } = wanted;
    const comparison: Parameters<typeof givesSameParts>[1] = {
      held,
      caller: { registry: "", repository: "", credential: "", digest },
      source: { read: (_, range, until) => origin.read(file, info, range, until) },
    };
    return await this.#inTime(file, signal, (until) =>
      givesSameParts(this.#env.random, comparison, until),
    );
  }

  /** Throws IoError `stalled` if the reads of the origin take too long. */
  async #inTime<Value>(
    file: FileRequest,
    signal: AbortSignal,
    read: (until: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    const late = new AbortController();
    const limitMs = file.url.includes("?") ? signedProofMs : proofMs;
    const timer = this.#env.clock.timer(limitMs, () => late.abort());
    try {
      return await withAnySignal([signal, late.signal], read);
    } catch (error) {
      if (signal.aborted || !late.signal.aborted) throw error;
      throw new IoError("stalled", "the origin did not send the samples in time");
    } finally {
      timer.cancel();
    }
  }

  #entryOf(id: Digest): Entry {
    if (this.#entries.size >= this.#pruneAt) {
      const cached = new Set(this.#store.list().map((blob) => blob.digest));
      for (const known of this.#entries.keys()) if (!cached.has(known)) this.#entries.delete(known);
      this.#pruneAt = this.#entries.size + requestsMax;
    }
    return this.#entries.getOrInsert(id, {
      claimed: null,
      verified: null,
      fingerprint: null,
      failed: new Set(),
    });
  }
}

interface Wanted {
  readonly key: string;
  readonly file: FileRequest;
  readonly info: FileInfo;
  readonly origin: FileSource;
  readonly digest: Digest;
}

/** Uses the algorithm of `like`. */
async function digestOf(held: HeldBlob, like: Digest, signal: AbortSignal): Promise<Digest> {
  const digester = hasherOf(held).digester(digestAlgorithm(like));
  const run = Buffer.allocUnsafe(hashRunBytes);
  for (let at = 0; at < held.bytes; at += run.length) {
    signal.throwIfAborted();
    await digester.update(await held.read(at, Math.min(at + run.length, held.bytes), run));
  }
  return digester.finish();
}

function heldCopy(held: HeldBlob): HeldFile {
  return {
    held,
    complete: Promise.resolve(true),
    ready: async () => held.bytes,
    isReadable: () => true,
    repair() {
      // The copy is no longer complete, so the next request downloads the file.
      throw new IoError("interrupted", "the cached copy of the file is damaged");
    },
    counts: () => ({ cache: held.bytes, peer: 0, supernode: 0, source: 0 }),
    close: () => held.release(),
  };
}
