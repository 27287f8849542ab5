// All blobs that this agent downloads or seeds. Concurrent readers share one download. A download
// without readers stops unless it is nearly done. A complete blob is seeded until its space is
// needed.

import { type Env, errorCode, IoError } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { type Digest, pieceRange } from "@sampan/oci/model";
import type { Exchange, ExchangeDeps, PieceOrigin, SwarmBlob } from "../exchange/exchange.ts";
import { overdraftBytes, segmentBytesMin } from "../files/segments.ts";
import type { HeldBlob, PieceStore } from "../pieces/piece-store.ts";
import { cutIntoPieces } from "../source/piece-cutter.ts";
import { givesSameParts } from "../source/same-parts.ts";
import type { Source } from "../source/source.ts";
import { SourceDenylist } from "../source/source-denylist.ts";
import { isFileId } from "../wire/file-id.ts";
import type { BlobRequest } from "../wire/messages.ts";
import { Download } from "./download.ts";
import type { Permission } from "./permissions.ts";
import { planRead, type RangeRead } from "./range-reads.ts";

export interface DownloadsDeps {
  readonly exchange: Pick<Exchange, "enter">;
  readonly store: PieceStore;
  readonly source: Pick<Source, "read" | "hasProved" | "markProved">;
  /** Returns true if a supernode is responding. */
  readonly hasSupernode: () => boolean;
  /** Also counts an overloaded supernode, because every agent would read a whole file without it. */
  readonly hasFileSupernode?: () => boolean;
  /** Fills a download for which the supernode has only segments. */
  readonly assemble?: (download: Download) => void;
}

/** Maximum number of seeded blobs. The least recently read one is dropped first. */
export const offeredMax = 512;

export class Downloads {
  readonly #env: Env;
  readonly #deps: DownloadsDeps;
  /** Least recently read first. */
  readonly #all = new Map<Digest, Download>();
  readonly #opening = new SingleFlight<Digest, Download>();
  readonly #denylist: SourceDenylist;
  /** Traffic of swarms that this node has left. */
  readonly #past: Record<PieceOrigin, number> = { peer: 0, source: 0, supernode: 0 };

  constructor(env: Env, deps: DownloadsDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#denylist = new SourceDenylist(env.clock);
  }

  [Symbol.iterator](): IterableIterator<Download> {
    return this.#all.values();
  }

  /**
   * Opens the blob for one reader, until `close`. Throws IoError `disk-full` if it does not fit,
   * `spoilt` if the registry is denylisted for this digest, `unproved` if the registry fails the
   * proof of possession, or an error of the piece store or the source.
   */
  async open(wanted: BlobRequest, permission: Permission, part?: RangeRead): Promise<Download> {
    const { digest, registry } = wanted;
    if (this.#denylist.has(registry, digest)) {
      throw new IoError(
        "spoilt",
        `digest mismatch: ${registry} recently served wrong content for ${digest}`,
      );
    }
    const download = this.#all.get(digest) ?? (await this.#begin(wanted, permission, part));
    if (download.bytes !== permission.bytes) {
      throw new IoError(
        "corrupt",
        `size mismatch for ${digest}: ${download.bytes} bytes locally, ${permission.bytes} upstream`,
      );
    }
    download.readers++;
    try {
      await this.#requireProof(download, wanted, permission);
    } catch (error) {
      this.close(download);
      throw error;
    }
    void download.membership.complete.then((isWhole) => {
      const isAccepted = download.verifiedSources.has(wanted.registry.toLowerCase());
      if (isWhole && isAccepted) this.#deps.source.markProved?.(wanted);
    });
    download.wanted = wanted;
    this.takePermission(download, permission);
    const hasTicket = permission.ticket !== null;
    planRead(download.membership, { part: part ?? null, hasTicket, readers: download.readers });
    this.#allowSourceIfAlone(download);
    return download;
  }

  takePermission(download: Download, { ticket, isInSegments }: Permission): void {
    if (ticket !== null) download.takeTicket(ticket);
    else if (isInSegments) this.#deps.assemble?.(download);
  }

  /** Frees the space of a segment that a layer has at `offset`, and seeds it from there. */
  storeIn(layer: Download, segment: Download, offset: number): void {
    const { held } = segment.membership;
    if (!this.#isOpen(layer) || !this.#isOpen(segment) || !segment.isComplete) return;
    if (held.redirect === undefined || segment.storedIn !== null) return;
    segment.storedIn = layer;
    held.redirect((start, end, into) =>
      layer.membership.held.read(offset + start, offset + end, into).catch((error: unknown) => {
        if (this.#isOpen(segment)) this.leave(segment);
        throw error;
      }),
    );
  }

  #isOpen(download: Download): boolean {
    return this.#all.get(download.membership.held.digest) === download;
  }

  /**
   * Requires proof of possession. An attacker can run a registry that authorizes everything, and
   * its clients must not get content from other registries. A ticket shows that the supernode has
   * made this check, unless the supernode knew of no copy to compare with.
   */
  async #requireProof(
    download: Download,
    caller: BlobRequest,
    { ticket }: Permission,
  ): Promise<void> {
    const { verifiedSources, membership } = download;
    const { held } = membership;
    const registry = caller.registry.toLowerCase();
    const isNew = (): boolean =>
      verifiedSources.size === 0 && held.have.count === 0 && !held.proved;
    const isGranted = ticket !== null && membership.isGrantedBy(ticket);
    if (!isGranted && !verifiedSources.has(registry) && !isNew()) {
      const mayCompare = (): boolean => held.proved || verifiedSources.size === 0;
      const mayShow = !download.isLiedAbout && mayCompare();
      const comparison = { caller, held, source: this.#deps.source };
      const { signal } = new AbortController();
      const areSame = mayShow && (await givesSameParts(this.#env.random, comparison, signal));
      // The comparison drops corrupt pieces, and another registry may be accepted meanwhile.
      const isAccepted = verifiedSources.has(registry) || (areSame ? mayCompare() : isNew());
      if (!isAccepted) {
        download.isLiedAbout ||= mayShow && !areSame;
        throw new IoError("unproved", `${registry} did not prove that it has ${held.digest}`);
      }
    }
    // Peers will supply the rest, so registries accepted without proof lose access.
    if (ticket !== null && !held.proved) verifiedSources.clear();
    verifiedSources.add(registry);
  }

  close(download: Download): void {
    download.readers--;
    download.idleSince = this.#env.clock.monotonic();
    const { digest } = download.membership.held;
    if (this.#all.get(digest) !== download) return;
    this.#all.delete(digest);
    this.#all.set(digest, download);
  }

  /** Starts seeding a complete cached blob. Does nothing if it is incomplete or already active. */
  async offer(digest: Digest): Promise<void> {
    if (this.#all.has(digest) || this.#opening.get(digest) !== undefined) return;
    const held = await this.#deps.store.find(digest);
    if (held === null) return;
    if (held.proved && !this.#all.has(digest) && this.#opening.get(digest) === undefined) {
      this.#enter({ held, ticket: null, shared: true }, null);
    } else held.release();
  }

  noteSourceWait(digest: Digest): void {
    this.#all.get(digest)?.noteSourceWait();
  }

  /** With a supernode, back-to-source reads need its grant. Without one, they are unlimited. */
  setHasSupernode(hasSupernode: boolean): void {
    for (const download of this.#all.values()) {
      if (!hasSupernode) this.#allowSourceIfAlone(download);
      else if (!download.isComplete) {
        download.membership.allowSource(0);
        download.renewAt = 0;
      }
    }
  }

  /** Without a supernode, lets the source supply missing pieces, including corrupt ones. */
  #allowSourceIfAlone(download: Download): void {
    if (download.isComplete || this.#deps.hasSupernode()) return;
    if (isFileId(download.membership.held.digest) && this.#deps.hasFileSupernode?.()) return;
    download.membership.allowSource(Number.POSITIVE_INFINITY);
  }

  leave(download: Download): void {
    this.#remove(download);
    download.membership.leave();
  }

  /** Stops an incomplete download and deletes its pieces. */
  discard(download: Download): void {
    const { held } = download.membership;
    if (download.isComplete || this.#all.get(held.digest) !== download) return;
    held.forget();
    this.leave(download);
  }

  /** Leaves the blob's swarm. Returns false if it has readers. */
  release(digest: Digest): boolean {
    const download = this.#all.get(digest);
    if (this.#opening.get(digest) !== undefined || (download?.readers ?? 0) > 0) return false;
    if (download !== undefined) this.leave(download);
    return true;
  }

  /** Returns the bytes received since startup, by origin. */
  received(): Record<PieceOrigin, number> {
    const total = { ...this.#past };
    for (const { membership } of this.#all.values()) addTo(total, membership.traffic);
    return total;
  }

  /** Stops seeding the blobs in excess of `offeredMax`. */
  trim(): void {
    while (this.#all.size > offeredMax && this.#giveUpOffer(() => true));
  }

  readonly readSource: ExchangeDeps["readSource"] = async (
    membership,
    { first, count },
    signal,
  ) => {
    const { bytes, digest } = membership.held;
    if (isFileId(digest))
      throw new IoError("refused", "only a supernode caches a file from its source");
    const download = this.#all.get(digest);
    const wanted = download?.wanted ?? null;
    if (wanted === null)
      throw new IoError("refused", `cannot read ${digest} from upstream: no authorized client`);
    const { start } = pieceRange(bytes, first);
    const { end } = pieceRange(bytes, first + count - 1);
    const read = await this.#deps.source.read(wanted, { start, end }, signal);
    if (!read.ok) throw new IoError("refused", read.error.message);
    download?.readFrom.add(wanted.registry);
    await cutIntoPieces(read.value, { bytes, first, count }, (piece, content) => {
      return membership.fromSource(piece, content);
    });
  };

  #begin(wanted: BlobRequest, permission: Permission, part?: RangeRead): Promise<Download> {
    return this.#opening.run(wanted.digest, async () => {
      // A small layer is its own only segment. A preheat has no `part`, and must fit.
      const isRead = part !== undefined && permission.ticket !== null;
      const isSegment = permission.bytes <= segmentBytesMin && (isRead || isFileId(wanted.digest));
      const held = await this.#hold(wanted.digest, permission.bytes, isSegment);
      // An interrupted copy gets no more pieces until the registry has been compared with it.
      if (!held.proved && held.have.count > 0 && !isFileId(held.digest)) {
        return this.#enter({ held, ticket: null, shared: false }, null);
      }
      return this.#enter({ held, ticket: permission.ticket, shared: held.proved }, wanted);
    });
  }

  /** Seeded blobs are in use and cannot be evicted, so this stops seeding until the blob fits. */
  async #hold(digest: Digest, bytes: number, isSegment: boolean): Promise<HeldBlob> {
    const { store } = this.#deps;
    for (;;) {
      try {
        return await store.open(digest, bytes);
      } catch (error) {
        if (errorCode(error) !== "disk-full") throw error;
        const canFit = isSegment || bytes <= store.usage.bytesMax;
        const borrowed = new Set(
          store.list().flatMap((blob) => (blob.isBorrowed ? blob.digest : [])),
        );
        const takesSpace = ({ membership, storedIn }: Download): boolean =>
          storedIn === null && !borrowed.has(membership.held.digest);
        if (canFit && this.#giveUpOffer(takesSpace)) continue;
        if (!isSegment) throw error;
        return await store.open(digest, bytes, overdraftBytes);
      }
    }
  }

  #giveUpOffer(helps: (download: Download) => boolean): boolean {
    for (const download of this.#all.values()) {
      if (!download.isComplete || download.readers > 0 || !helps(download)) continue;
      this.leave(download);
      return true;
    }
    return false;
  }

  #enter(blob: SwarmBlob, wanted: BlobRequest | null): Download {
    const { digest } = blob.held;
    const membership = this.#deps.exchange.enter(blob);
    const download = new Download(this.#env, membership, (damaged) =>
      this.#allowSourceIfAlone(damaged),
    );
    download.wanted = wanted;
    this.#all.set(digest, download);
    void download.membership.complete.then((isWhole) => {
      if (isWhole || this.#all.get(digest) !== download) return;
      this.#remove(download);
      // A download also ends if the agent stops or its disk fails, with no digest to check yet.
      if (blob.held.have.isFull && !isFileId(digest)) this.#denySources(download);
    });
    return download;
  }

  /** The registries can be blamed only if no other node supplied a piece. */
  #denySources({ membership, readFrom }: Download): void {
    const { digest } = membership.held;
    const { peer, supernode } = membership.traffic;
    const registries = [...readFrom].join(" ");
    this.#env.log.warn("digest mismatch in a downloaded blob", { digest, registries });
    if (peer + supernode === 0) this.#denylist.add(readFrom, digest);
  }

  #remove(download: Download): void {
    this.#all.delete(download.membership.held.digest);
    addTo(this.#past, download.membership.traffic);
    if (isFileId(download.membership.held.digest)) return;
    for (const segment of this.#all.values())
      if (segment.storedIn === download) this.leave(segment);
  }
}

function addTo(
  total: Record<PieceOrigin, number>,
  traffic: Readonly<Record<PieceOrigin, number>>,
): void {
  total.peer += traffic.peer;
  total.source += traffic.source;
  total.supernode += traffic.supernode;
}
