// All blobs that this agent downloads or seeds. Concurrent readers share one download. A download
// without readers stops unless it is nearly done. A complete blob, or a layer that is read in
// ranges, is seeded until its space is needed.

import type { Scratch } from "@sampan/delta";
import { type Env, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { type ByteRange, type Digest, pieceBytes, pieceRange } from "@sampan/oci/model";
import { isCopyingSegments, type StoredState } from "../../core/blob-state.ts";
import type { PieceIndex, PieceRun } from "../../core/index.ts";
import { piecesOf } from "../../core/runs.ts";
import type {
  Exchange,
  ExchangeDeps,
  PieceOrigin,
  SwarmBlob,
  TrackerMessage,
} from "../../exchange/exchange.ts";
import { overdraftBytes, segmentBytesMin } from "../../files/segments.ts";
import type { HeldBlob, PieceStore } from "../../pieces/piece-store.ts";
import { storeWhole } from "../../pieces/whole-blobs.ts";
import { cutIntoPieces } from "../../source/piece-cutter.ts";
import type { Refusal, Source } from "../../source/source.ts";
import { SourceDenylist } from "../../source/source-denylist.ts";
import { formatFileId, isFileId } from "../../wire/file-id.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Permission } from "../access/permissions.ts";
import { PartialNotes, type PartialState, parseNotes } from "../ranges/partial-notes.ts";
import { PieceLists } from "../ranges/piece-lists.ts";
import { isMostlyNeeded, lazyRun, planRead, type RangeRead } from "../ranges/range-reads.ts";
import { Admissions } from "./admissions.ts";
import { Download, type DownloadOwner } from "./download.ts";

export interface DownloadsDeps {
  readonly exchange: Pick<Exchange, "enter">;
  readonly store: PieceStore;
  readonly source: Pick<Source, "find" | "read" | "pieceHashes" | "hasProved" | "markProved">;
  /** Returns true if a supernode is responding. */
  readonly hasSupernode: () => boolean;
  /** Also counts an overloaded supernode, because every agent would read a whole file without it. */
  readonly hasFileSupernode?: () => boolean;
  /** Returns true if neighbours finish a download that began without a supernode. */
  readonly staysWithNeighbours: (download: Download) => boolean;
  /** Fills a download for which the supernode has only segments. */
  readonly assemble: (download: Download, signal: AbortSignal) => void;
}

type Pieces = "all" | readonly PieceIndex[];

/** Maximum number of seeded blobs. The least recently read one is dropped first. */
const offeredMax = 512;
/** A partly read layer that is unused for this long gives way to the ranges of another registry. */
const yieldAfterMs = 600_000;

export class Downloads {
  readonly lists: PieceLists;
  readonly #env: Env;
  readonly #deps: DownloadsDeps;
  /** Least recently read first. */
  readonly #all = new Map<Digest, Download>();
  readonly #opening = new SingleFlight<Digest, Download>();
  readonly #denylist: SourceDenylist;
  readonly #admissions: Admissions;
  /** The layer that now stores each segment's bytes. */
  readonly #storedIn = new WeakMap<Download, Download>();
  readonly #owner: DownloadOwner = {
    hasSupernode: () => this.#deps.hasSupernode(),
    damaged: (download) => this.#allowSourceIfAlone(download),
    saveNotes: (download) => this.#note(download),
    copySegments: (download, signal) => this.#deps.assemble(download, signal),
  };
  /** Traffic of swarms that this node has left. */
  readonly #past: Record<PieceOrigin, number> = { peer: 0, source: 0, supernode: 0 };

  constructor(env: Env, deps: DownloadsDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#denylist = new SourceDenylist(env.clock);
    this.#admissions = new Admissions(env, deps.source);
    this.lists = new PieceLists(env.clock, deps.source, deps.store.hasher);
  }

  [Symbol.iterator](): IterableIterator<Download> {
    return this.#all.values();
  }

  find(digest: Digest): Download | undefined {
    return this.#all.get(digest);
  }

  /** Opens a cache entry that no request can name. Throws IoError `disk-full`. */
  openScratch(bytes: number): Promise<HeldBlob> {
    return this.#hold({ digest: formatFileId(this.#env.random.bytes(32)), bytes }, "all");
  }

  /**
   * Opens the blob for one reader, until `close`. Throws IoError `disk-full` if it does not fit,
   * `digest-mismatch` if the registry is denylisted for this digest, `unproved` if the registry fails the
   * proof of possession, or an error of the piece store or the source.
   */
  async open(wanted: BlobRequest, permission: Permission, part?: RangeRead): Promise<Download> {
    const { digest, registry } = wanted;
    if (this.#denylist.has(registry, digest)) {
      throw new IoError(
        "digest-mismatch",
        `digest mismatch: ${registry} recently served wrong content for ${digest}`,
      );
    }
    let download = this.#all.get(digest) ?? (await this.#begin(wanted, permission, part));
    if (this.#isInTheWay(download, wanted, permission, part)) {
      this.discard(download);
      download = this.#all.get(digest) ?? (await this.#begin(wanted, permission, part));
    }
    if (download.bytes !== permission.bytes) {
      throw new IoError(
        "corrupt",
        `size mismatch for ${digest}: ${download.bytes} bytes locally, ${permission.bytes} upstream`,
      );
    }
    download.dispatch({ type: "opened" });
    try {
      await this.#admissions.admit(download, wanted, permission);
      download.useRequest(wanted);
      // A ticket for a part does not mean that the supernode has room for the whole.
      const isAssembling = isCopyingSegments(download.state);
      if (!(wanted.isPart && isAssembling)) this.takePermission(download, permission);
      await this.#plan(download, permission, part);
    } catch (error) {
      this.close(download);
      throw error;
    }
    this.#allowSourceIfAlone(download);
    return download;
  }

  /** Returns true for unused parts of another registry, which would keep this one out of the swarm. */
  #isInTheWay(
    download: Download,
    wanted: BlobRequest,
    { ticket }: Permission,
    part?: RangeRead,
  ): boolean {
    const { idleSince, isPartial, membership, readers, verifiedSources } = download;
    if (!isPartial || readers > 0 || verifiedSources.size === 0) return false;
    if (verifiedSources.has(wanted.registry.toLowerCase())) return false;
    if (ticket !== null && membership.isGrantedBy(ticket)) return false;
    const idleMs = this.#env.clock.monotonic() - idleSince;
    return lazyRun(membership.held, part) === null || idleMs > yieldAfterMs;
  }

  /**
   * Downloads more pieces of a partly read layer that the caller has open. Throws IoError `disk-full` if
   * they do not fit.
   */
  async want(download: Download, runs: readonly PieceRun[]): Promise<void> {
    if (!download.isPartial) return;
    const { membership } = download;
    const missing = runs.flatMap(piecesOf).filter((piece) => !membership.held.have.has(piece));
    if (missing.length > 0) await this.#reserve(download, missing);
    if (!download.isPartial) return;
    for (const run of runs) membership.wantOnly(run);
    if (membership.isOnDemand) return;
    // The supernode can send only whole layers.
    await this.#reserve(download, "all").catch((error: unknown) => {
      if (this.#isOpen(download)) this.leave(download);
      throw error;
    });
  }

  async #plan(download: Download, permission: Permission, part?: RangeRead): Promise<void> {
    const { membership } = download;
    const hasTicket = permission.ticket !== null;
    const run = lazyRun(membership.held, part);
    if (run === null && download.isPartial) {
      await this.#reserve(download, "all");
      download.dispatch({ type: "all-wanted" });
      if (permission.isInSegments) download.dispatch({ type: "segments-offered" });
    }
    if (run === null || !download.isPartial) {
      planRead(membership, { part: part ?? null, hasTicket, readers: download.readers });
      return;
    }
    if (!hasTicket) download.dispatch({ type: "range-without-ticket" });
    await this.want(download, [run]).catch((error: unknown) => {
      // A layer that has filled the cache starts again, or no further range of it would be cached.
      const storedBytes = membership.held.have.count * pieceBytes(download.bytes);
      const isCrowding = storedBytes > this.#deps.store.usage.bytesMax / 2;
      if (errorCode(error) === "disk-full" && isCrowding && download.readers === 1)
        this.discard(download);
      throw error;
    });
    if (hasTicket && download.isPartial && isMostlyNeeded(membership))
      await this.#completeIfRoom(download);
  }

  /** No reader needs the rest, so no seeded blob makes room for it. */
  async #completeIfRoom(download: Download): Promise<void> {
    const { bytes, digest } = download.membership.held;
    const { store } = this.#deps;
    if (store.usage.bytes + download.missingBytes > store.usage.bytesMax) return;
    const held = await store.open(digest, bytes).catch(() => null);
    held?.release();
    if (held !== null) download.dispatch({ type: "all-wanted" });
  }

  async #reserve(download: Download, pieces: Pieces): Promise<void> {
    (await this.#hold(download.membership.held, pieces)).release();
  }

  takePermission(download: Download, { ticket, isInSegments, issuedAt }: Permission): void {
    // Another client has made the supernode read the layer after all.
    if (ticket !== null && this.#deps.hasSupernode() && this.#deps.staysWithNeighbours(download))
      download.dispatch({ type: "supernode-returned" });
    if (ticket !== null) download.takeTicket(ticket, issuedAt);
    else if (isInSegments) download.dispatch({ type: "segments-offered" });
  }

  /** Frees the space of a segment that a layer has at `offset`, and seeds it from there. */
  storeIn(layer: Download, segment: Download, offset: number): void {
    const { held } = segment.membership;
    if (!this.#isOpen(layer) || !this.#isOpen(segment) || !segment.isComplete) return;
    if (held.redirect === undefined || this.#storedIn.has(segment)) return;
    this.#storedIn.set(segment, layer);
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

  close(download: Download): void {
    download.dispatch({ type: "closed", nowMs: this.#env.clock.monotonic() });
    if (!this.#isOpen(download)) return;
    const { digest } = download.membership.held;
    this.#all.delete(digest);
    this.#all.set(digest, download);
  }

  /** Starts seeding a cached blob that is complete or was read in ranges, unless it is active. */
  async offer(digest: Digest): Promise<void> {
    const isActive = (): boolean =>
      this.#all.has(digest) || this.#opening.get(digest) !== undefined;
    const held = isActive() ? null : await this.#deps.store.find(digest);
    if (held === null) return;
    const restored = held.proved || held.have.count === 0 ? null : parseNotes(held.notes ?? []);
    if (isActive() || (!held.proved && restored === null)) held.release();
    else if (restored !== null) this.#enterPartial(held, restored);
    else this.#enter({ held, ticket: null, shared: true }, {});
  }

  /**
   * Stores and seeds a blob whose digest is verified. Returns false if the blob is active. No registry is
   * accepted for it yet. Throws like `open`.
   */
  async adopt(digest: Digest, content: Scratch): Promise<boolean> {
    if (this.#all.has(digest) || this.#opening.get(digest) !== undefined) return false;
    // Readers wait, because they would take the pieces so far for an interrupted download.
    await this.#opening.run(digest, async () => {
      this.trim();
      const held = await this.#hold({ digest, bytes: content.size }, "all");
      if (!held.proved) await storeWhole(held, content);
      return this.#enter({ held, ticket: null, shared: true }, {});
    });
    return true;
  }

  /** Returns true if this node has pieces of a partly read layer that this registry's clients may read. */
  async hasPartFor({ digest, registry }: BlobRequest): Promise<boolean> {
    await this.offer(digest);
    const download = this.#all.get(digest);
    if (download === undefined || download.notes === null) return false;
    return (
      download.membership.held.have.count > 0 &&
      download.verifiedSources.has(registry.toLowerCase())
    );
  }

  /** Applies a supernode's message about a download. */
  handleMessage(digest: Digest, message: TrackerMessage): void {
    const download = this.#all.get(digest);
    if (message.type === "swarm-waits") download?.noteSourceWait();
    else if (message.type === "list-pending") download?.noteListStep();
    else if (message.type === "piece-list") download?.takeListPart(message);
  }

  /** Returns the hashes of all pieces that this node or the client's registry has, or null. */
  async findList(
    wanted: BlobRequest,
    bytes: number,
    signal: AbortSignal,
  ): Promise<Result<Uint8Array | null, Refusal>> {
    const open = this.#all.get(wanted.digest);
    const download = open?.bytes === bytes ? open : undefined;
    const known = download?.listFor(wanted);
    if (known?.length) return ok(known);
    const found = await this.lists.find(wanted, bytes, signal);
    const registry = wanted.registry.toLowerCase();
    if (found.ok && found.value !== null && download?.verifiedSources.has(registry)) {
      download.setList({ hashes: found.value, registry });
    }
    return found;
  }

  /** Downloads the whole layer, so that its digest verifies a range. Throws IoError `disk-full`. */
  async verifyWhole(download: Download): Promise<void> {
    // A small layer is its own only segment, so it may exceed the cache's size like one.
    const isSegment = download.bytes <= segmentBytesMin && this.#deps.hasSupernode();
    if (download.isPartial)
      (await this.#hold(download.membership.held, "all", isSegment)).release();
    download.dispatch({ type: "digest-needed", nowMs: this.#env.clock.monotonic() });
  }

  /** With a supernode, back-to-source reads need its grant. Without one, they are unlimited. */
  setHasSupernode(hasSupernode: boolean): void {
    for (const download of this.#all.values()) {
      if (!hasSupernode) this.#allowSourceIfAlone(download);
      else if (!this.#deps.staysWithNeighbours(download))
        download.dispatch({ type: "supernode-returned" });
    }
  }

  /** Without a supernode, lets the source supply missing pieces, including corrupt ones. */
  #allowSourceIfAlone(download: Download): void {
    if (this.#deps.hasSupernode()) return;
    if (isFileId(download.membership.held.digest) && this.#deps.hasFileSupernode?.()) return;
    download.dispatch({ type: "supernode-lost" });
  }

  /** A layer whose notes are lost could be served to the wrong clients after a restart. */
  #note(download: Download): void {
    const { isComplete, notes, state } = download;
    const { accepted, isMixed } = state.registries;
    if (isComplete || !this.#isOpen(download)) return;
    notes?.update({ isMixed, registries: [...accepted] }, state.list).catch((error: unknown) => {
      const fields = { digest: download.membership.held.digest, reason: errorMessage(error) };
      this.#env.log.warn("cannot record a partly read layer; deleting it", fields);
      this.discard(download);
    });
  }

  leave(download: Download): void {
    this.#remove(download);
    download.membership.leave();
  }

  /** Stops an incomplete download and deletes its pieces. */
  discard(download: Download): void {
    if (download.isComplete || !this.#isOpen(download)) return;
    download.membership.held.forget();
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

  /** The number of blobs that may be seeded now. Each keeps files open. */
  get offeredMax(): number {
    return Math.min(offeredMax, this.#deps.store.openBlobsMax ?? Infinity);
  }

  /** Stops seeding the blobs in excess of `offeredMax`. */
  trim(): void {
    while (this.#all.size > this.offeredMax && this.#giveUpOffer(() => true));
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
    const { source } = this.#deps;
    const caller = wanted;
    async function* read(range: ByteRange): AsyncGenerator<Uint8Array> {
      const response = await source.read(caller, range, signal);
      if (!response.ok) throw new IoError("refused", response.error.message);
      download?.dispatch({ type: "source-read", registry: caller.registry });
      yield* response.value;
    }
    // The digest verifies a whole download, so it does not wait for the registry's list.
    const list = download?.isPartial
      ? await this.findList(wanted, bytes, signal)
      : ok(download?.listFor(wanted));
    if (!list.ok) throw new IoError("refused", list.error.message);
    const range = { start, end };
    const hashes = list.value;
    const chunks = hashes?.length
      ? this.lists.read({ wanted, bytes, read }, { hashes, range }, signal)
      : read(range);
    await cutIntoPieces(chunks, { bytes, first, count }, (piece, content) =>
      membership.fromSource(piece, content),
    );
  };

  #begin(wanted: BlobRequest, permission: Permission, part?: RangeRead): Promise<Download> {
    return this.#opening.run(wanted.digest, async () => {
      // Many small blobs could use up the file descriptors between two periodic calls.
      this.trim();
      const blob = { digest: wanted.digest, bytes: permission.bytes };
      const isLazy = lazyRun(blob, part) !== null;
      // A small layer is its own only segment. A preheat has no `part`, and must fit.
      const isRead = part !== undefined && permission.ticket !== null;
      const isSegment = blob.bytes <= segmentBytesMin && (isRead || isFileId(wanted.digest));
      const held = await this.#hold(blob, isLazy ? [] : "all", isSegment);
      const restored = held.proved ? null : parseNotes(held.notes ?? []);
      if (restored !== null) return this.#enterPartial(held, restored);
      // An interrupted copy gets no more pieces until the registry has been compared with it.
      const isInterrupted = !held.proved && held.have.count > 0 && !isFileId(held.digest);
      const ticket = isInterrupted ? null : permission.ticket;
      if (isLazy && !held.proved) return this.#enterPartial(held, null, ticket);
      const download = this.#enter(
        { held, ticket, shared: held.proved },
        { isMixed: isInterrupted },
      );
      if (!isInterrupted) download.useRequest(wanted);
      return download;
    });
  }

  #enterPartial(
    held: HeldBlob,
    restored: PartialState | null,
    ticket = restored?.ticket ?? null,
  ): Download {
    const signedHashes = restored?.signedHashes ?? [];
    const blob = { held, ticket, shared: false, isOnDemand: true, signedHashes };
    return this.#enter(blob, { isMixed: held.have.count > 0, ...restored }, restored);
  }

  /** Seeded blobs are in use and cannot be evicted, so this stops seeding until the pieces fit. */
  async #hold(
    { bytes, digest }: Pick<HeldBlob, "bytes" | "digest">,
    pieces: Pieces,
    isSegment = false,
  ): Promise<HeldBlob> {
    const { store } = this.#deps;
    const neededBytes = pieces === "all" ? bytes : Math.max(pieces.length, 1) * pieceBytes(bytes);
    for (;;) {
      try {
        return await (pieces === "all"
          ? store.open(digest, bytes)
          : store.openPart(digest, bytes, pieces));
      } catch (error) {
        if (errorCode(error) !== "disk-full") throw error;
        const canFit = isSegment || neededBytes <= store.usage.bytesMax;
        const borrowed = new Set(
          store.list().flatMap((blob) => (blob.isBorrowed ? blob.digest : [])),
        );
        const takesSpace = (download: Download): boolean =>
          !this.#storedIn.has(download) && !borrowed.has(download.membership.held.digest);
        if (canFit && this.#giveUpOffer(takesSpace)) continue;
        if (!isSegment) throw error;
        return await store.open(digest, bytes, overdraftBytes);
      }
    }
  }

  #giveUpOffer(helps: (download: Download) => boolean): boolean {
    for (const download of this.#all.values()) {
      const isSeeded = download.isComplete || download.isPartial;
      if (!isSeeded || download.readers > 0 || !helps(download)) continue;
      this.leave(download);
      return true;
    }
    return false;
  }

  #enter(blob: SwarmBlob, stored: StoredState, noted: PartialState | null = null): Download {
    const { digest } = blob.held;
    const onAllWanted = (): void => download.dispatch({ type: "all-wanted" });
    const membership = this.#deps.exchange.enter({ ...blob, onAllWanted });
    const notes = blob.isOnDemand ? new PartialNotes(membership, noted) : null;
    const download = new Download(this.#env, this.#owner, { membership, notes, stored });
    this.#all.set(digest, download);
    void download.membership.complete.then((isWhole) => {
      if (isWhole || !this.#isOpen(download)) return;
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
    const { wanted } = download;
    const hashes = wanted && !download.isComplete ? download.listFor(wanted) : null;
    // A running container goes on reading a layer that has lost its place in the cache.
    if (wanted && hashes?.length && download.state.list?.registry === "")
      this.lists.add(wanted, hashes);
    this.#all.delete(download.membership.held.digest);
    addTo(this.#past, download.membership.traffic);
    if (isFileId(download.membership.held.digest)) return;
    for (const segment of this.#all.values())
      if (this.#storedIn.get(segment) === download) this.leave(segment);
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
