// All swarms of a supernode. One opens at the first authorized request and closes when unused.
//
// A blob is in one of three states:
//
//   closed    It is in neither map. Its pieces may still be cached.
//   opening   It is in `#opening` only, while it waits for space or for its members. Callers share the wait.
//   open      It is in `#opening` and `#open`, and holds its cache entry until `close`.
//
// A swarm can close during any `await`, and a new one can open for the same digest. Code that resumes
// therefore compares the swarm with the one in `#open` before it changes shared state.

import {
  assert,
  type Env,
  err,
  errorCode,
  errorMessage,
  IoError,
  ok,
  type Result,
} from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import type { Exchange, Membership, TrackerMessage } from "../../exchange/exchange.ts";
import type { FileSource } from "../../files/file-source.ts";
import type { Signer, Trust } from "../../identity/identity.ts";
import type { HeldBlob, PieceStore } from "../../pieces/piece-store.ts";
import type { FoundBlob, Refusal, Source } from "../../source/source.ts";
import { SourceDenylist } from "../../source/source-denylist.ts";
import { isFileId } from "../../wire/file-id.ts";
import type { Link } from "../../wire/link.ts";
import type { BlobRequest, Message, NodeId } from "../../wire/messages.ts";
import { createReadPools, type ReadPools } from "../fetch/source-fetch.ts";
import { createFileReads } from "../files/file-reads.ts";
import type { SwarmStatus } from "../status/status.ts";
import { clientRules, clientStateOf } from "./admission.ts";
import { BlobSpace, type Holding, type PartReader } from "./blob-space.ts";
import type { HeldLayers } from "./held-layers.ts";
import type { Holders } from "./holders.ts";
import { isAtRest, isNeeded, isStarting, isWanted } from "./idleness.ts";
import { noteSource, PartOpenings } from "./part-openings.ts";
import type { SeederSearch } from "./seeder-search.ts";
import { type CheckDeps, type PartDeps, Swarm, type SwarmDeps } from "./swarm.ts";

/** If this many are active, further ones are rejected and their pulls go to the registry. */
const swarmsMax = 2_048;
/** Files get only a part of them, so that a large directory of files cannot displace images. */
const fileSwarmsMax = 1_024;
const sweepMs = 2_000;
/** Idle swarms are checked for deleted files at every such number of sweeps. */
const unlinkedSweeps = 30;
/** Members enter a swarm again within this time after the supernode has left it. */
const reenterMs = 1_250;

/** `isFull` is set if the client cannot get the blob whole now, as when it does not fit in the cache. */
export type Admission = Result<Trust, Refusal & { readonly isFull?: boolean }>;

export interface SwarmsDeps extends Pick<SwarmDeps, "onNamed" | "onReceived" | "origin"> {
  readonly source: Source;
  readonly signer: Pick<Signer, "keyedHash">;
  readonly files?: FileSource;
  readonly pieces: PieceStore;
  readonly exchange: Pick<Exchange, "enter" | "isClaimed" | "idleSeeders" | "announcements">;
  readonly search: Pick<SeederSearch, "find">;
  readonly holders: Pick<Holders, "has" | "copy" | "invite" | "size">;
  readonly heldLayers: Pick<HeldLayers, "behind">;
  readonly createTicket: (digest: Digest, trust: Trust) => Uint8Array;
}

export interface AdmitOptions {
  readonly node?: NodeId;
  /** The source's answer, if the client reads only a part. Nothing is then read until it is wanted. */
  readonly part?: FoundBlob | undefined;
}

interface OpenOptions {
  readonly segment?: SegmentOptions | undefined;
  readonly reader?: PartReader | undefined;
}

/** What sets the swarm of a segment apart. */
export interface SegmentOptions {
  source(onChanged: () => void): Source;
  /** True if the source is another swarm. */
  readonly isCopy: boolean;
  readonly isWaiting?: SwarmDeps["isWaiting"];
  /** A segment that no reader needs is closed as soon as its space is. */
  isNeeded(): boolean;
  readonly overdraftBytes: number;
}

export class Swarms {
  readonly #env: Env;
  readonly #deps: SwarmsDeps;
  readonly #reads: ReadPools;
  readonly #opening = new Map<Digest, Promise<Swarm>>();
  readonly #open = new Map<Digest, Swarm>();
  readonly #segments = new WeakMap<Swarm, SegmentOptions>();
  readonly #denylist: SourceDenylist;
  readonly #parts: PartOpenings;
  readonly #space: BlobSpace;
  /** Swarms that have just made room for others, and the monotonic time when members are back. */
  readonly #displaced: BoundedCache<Digest, number>;

  constructor(env: Env, deps: SwarmsDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#reads = createReadPools(env.clock);
    this.#denylist = new SourceDenylist(env.clock);
    this.#parts = new PartOpenings(deps.signer);
    this.#space = new BlobSpace(env, {
      pieces: deps.pieces,
      holders: deps.holders,
      parts: this.#parts,
      closeUnwanted: (mayClose) => this.#closeUnwanted(mayClose),
      isClaimed: (digest) => this.isClaimed(digest),
    });
    this.#displaced = new BoundedCache({ clock: env.clock, max: swarmsMax });
  }

  /** Admits a client that the source has authorized. Any error comes from the supernode itself. */
  async admit(caller: BlobRequest, bytes: number, options: AdmitOptions = {}): Promise<Admission> {
    const { node, part } = options;
    const { digest, registry } = caller;
    if (this.#denylist.has(registry, digest)) {
      return err(
        refusal(502, `digest mismatch: ${registry} recently served wrong content for ${digest}`),
      );
    }
    // Nodes that already have the blob are found first, so that it is not read from the source again.
    await this.#deps.search.find(digest);
    const open = this.#open.get(digest);
    if (open?.membership.held.isStale !== undefined) await this.#closeIfStale(open);
    let swarm: Swarm;
    try {
      swarm = await this.#opened(digest, bytes, { reader: part && { caller, found: part } });
    } catch (error) {
      if (errorCode(error) === null) throw error;
      const isFull = errorCode(error) === "disk-full";
      const fields = { digest, error: errorMessage(error) };
      if (isFull) this.#env.log.info("a blob does not fit in the cache", fields);
      else this.#env.log.warn("cannot open a swarm", fields);
      return err({ ...refusal(503, errorMessage(error)), isFull });
    }
    const { held } = swarm.membership;
    const isAccepted = held.bytes === bytes && (await swarm.admit(caller, node));
    const facts = {
      readsPart: part !== undefined,
      isVerified: held.proved,
      isSparse: swarm.isSparse,
    };
    const rule = clientRules[clientStateOf({ isAccepted, ...facts })];
    swarm.isContested ||= rule.contests;
    if (rule.readsAll && !(await swarm.readAll()))
      return full(`${digest} does not fit in the cache`);
    switch (rule.response) {
      case "ticket":
        return await this.#grant(swarm, caller, part);
      case "segments":
        // The read has only just begun, so this registry's clients get segments of their own meanwhile.
        return full(`${digest} is being verified for another registry`);
      case "refusal":
        this.#env.log.warn("a registry failed the proof of possession for a blob", {
          digest,
          registry,
        });
        return err(refusal(502, `${registry} did not prove that it has ${digest}`));
    }
  }

  /** Prepares the swarm for an accepted client, and returns the trust fields of its ticket. */
  async #grant(swarm: Swarm, caller: BlobRequest, part: FoundBlob | undefined): Promise<Admission> {
    const { membership } = swarm;
    if (part !== undefined) {
      // Without the note, the pieces are only read again after a restart.
      if (!swarm.trust.isSure) noteSource(membership.held, caller).catch(() => undefined);
      swarm.addCheck(this.#checkOf({ caller, found: part }, () => swarm));
    }
    // A blob that is read only in parts never completes, and has no room for its holders' pieces.
    if (swarm.isPartial) return ok(swarm.trust);
    void membership.complete.then((isWhole) => {
      if (isWhole) this.#deps.source.markProved?.(caller);
    });
    if (this.#deps.holders.has(caller.digest)) {
      const invited = this.#deps.holders.invite(membership);
      if (part === undefined) await invited;
    }
    return ok(swarm.trust);
  }

  /** Like `admit`, but returns null if that could open the swarm, or read or prove anything. */
  async admitIfOpen(caller: BlobRequest, bytes: number, node: NodeId): Promise<Trust | null> {
    const swarm = this.#open.get(caller.digest);
    if (swarm?.membership.held.bytes !== bytes || !swarm.isWholeFor(caller)) return null;
    const admitted = await this.admit(caller, bytes, { node });
    return admitted.ok ? admitted.value : null;
  }

  /** Opens a swarm and admits no client. Returns null if the cache has no space for it. */
  async open(digest: Digest, bytes: number, segment?: SegmentOptions): Promise<Swarm | null> {
    try {
      const swarm = await this.#opened(digest, bytes, { segment });
      if (segment !== undefined) this.#segments.set(swarm, segment);
      return swarm;
    } catch (error) {
      if (errorCode(error) === "disk-full") return null;
      throw error;
    }
  }

  /** Opens a cache entry without a swarm. Idle swarms give way to it. Throws IoError `disk-full`. */
  hold(id: Digest, bytes: number): Promise<HeldBlob> {
    return this.#space.makeRoom(id, () => this.#deps.pieces.open(id, bytes));
  }

  /** Returns true if `admit` would probably read the whole blob from its source at once. */
  wouldRead({ digest, registry }: BlobRequest, bytes: number): boolean {
    const { holders, pieces } = this.#deps;
    if (this.has(digest) || this.isClaimed(digest) || holders.has(digest)) return false;
    if (this.#denylist.has(registry, digest) || bytes > pieces.usage.bytesMax) return false;
    if (!this.#reads.bulk.hasRoomForParallel(registry.toLowerCase())) return false;
    return !pieces.list().some((blob) => blob.digest === digest && blob.proved);
  }

  /** Returns true if the swarm is open or opening. */
  has(digest: Digest): boolean {
    return this.#opening.has(digest);
  }

  get(digest: Digest): Swarm | undefined {
    return this.#open.get(digest);
  }

  /** Returns true if a node has or downloads the blob, even if its swarm is closed here. */
  isClaimed(digest: Digest): boolean {
    return this.#deps.exchange.isClaimed(digest) || this.#displaced.peek(digest) !== undefined;
  }

  get announcements(): number {
    return (this.#deps.exchange.announcements ?? 0) + this.#deps.holders.size;
  }

  /** Called when a node's session in a swarm starts or ends. */
  onMember({ held }: Membership, link: Link, isMember: boolean): void {
    this.#open.get(held.digest)?.onMember(link, isMember);
  }

  handleMessage(membership: Membership, link: Link, trackerMessage: TrackerMessage): void {
    this.#open.get(membership.held.digest)?.handleMessage(link, trackerMessage);
  }

  /** Handles a message. Returns false if it is not a report of bytes that were passed through. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "passed-through") return false;
    const { bytes, digest } = message;
    this.#open.get(digest)?.notePassed(bytes);
    this.#deps.onReceived(link, { fromPeers: 0, fromSupernode: 0, fromSource: bytes });
    return true;
  }

  /** Closes the blob's swarm. Returns false if it is opening or a member is downloading. */
  release(digest: Digest): boolean {
    const swarm = this.#open.get(digest);
    if (swarm === undefined) return !this.#opening.has(digest);
    if (swarm.status().downloading > 0) return false;
    this.close(swarm);
    return true;
  }

  /** Like `release`, for a full disk. It also spares a swarm that a node is about to read. */
  releaseIdle(digest: Digest): boolean {
    const swarm = this.#open.get(digest);
    if (swarm === undefined || this.#segments.get(swarm)?.isNeeded()) return false;
    return !isStarting(swarm, this.#env.clock.monotonic()) && this.release(digest);
  }

  gone(link: Link): void {
    for (const swarm of this.#open.values()) swarm.gone(link);
  }

  /** Sweeps the swarms until the signal aborts, and then closes them all. */
  async run(signal: AbortSignal): Promise<void> {
    const { metrics } = this.#env;
    const swarms = metrics.gauge("sampan_supernode_swarms", {
      help: "Open swarms, one for each blob being distributed.",
    });
    const announcements = metrics.gauge("sampan_supernode_announcements", {
      help: "Blobs that nodes have announced to this supernode, counted once for each node.",
    });
    const moved = metrics.counter("sampan_supernode_bytes_total", {
      help: "Blob bytes by direction: read from upstream registries, or sent to nodes.",
      labels: ["way"],
    });
    for (let sweeps = 1; !signal.aborted; sweeps++) {
      await this.#env.clock.sleep(sweepMs, signal).catch(() => undefined);
      for (const swarm of this.#open.values()) {
        const { read, sent } = swarm.sweep();
        moved.add(read, { way: "read" });
        moved.add(sent, { way: "sent" });
        // An idle swarm is checked at its next admission.
        if (sent > 0 || this.#isWanted(swarm)) void this.#closeIfStale(swarm);
        else if (sweeps % unlinkedSweeps === 0) void this.#closeIfUnlinked(swarm);
      }
      for (const swarm of [...this.#open.values()]) {
        // Idle members must not reserve a layer for a registry that has proved nothing.
        const isBlocking = swarm.isContested && !swarm.membership.held.proved;
        const isInUse = !isBlocking && (swarm.hasMembers || swarm.isVerifying);
        if (isInUse || this.#isWanted(swarm)) continue;
        if (!this.#segments.get(swarm)?.isNeeded()) this.close(swarm);
      }
      this.#freeDescriptors();
      swarms.set(this.#open.size);
      announcements.set(this.announcements);
    }
    for (const swarm of [...this.#open.values()]) this.close(swarm);
  }

  status(): SwarmStatus[] {
    const swarms = [...this.#open.values()].map((swarm) => swarm.status());
    return swarms.sort((a, b) => b.members - a.members || b.bytes - a.bytes);
  }

  /** Concurrent callers share one open operation. */
  #opened(digest: Digest, bytes: number, options: OpenOptions): Promise<Swarm> {
    const known = this.#opening.get(digest);
    if (known !== undefined) return known;
    this.#freeDescriptors();
    const closeFile = (): boolean =>
      this.#closeOldest((swarm) => isFileId(swarm.membership.held.digest) && this.#isIdle(swarm));
    if (this.#opening.size >= swarmsMax && !this.#closeUnwanted() && !closeFile()) {
      return Promise.reject(new IoError("busy", `too many swarms: the limit is ${swarmsMax}`));
    }
    if (isFileId(digest) && this.#fileSwarms >= fileSwarmsMax && !closeFile()) {
      return Promise.reject(new IoError("busy", `too many files: the limit is ${fileSwarmsMax}`));
    }
    const opening = this.#enter(digest, bytes, options);
    this.#opening.set(digest, opening);
    opening.catch(() => this.#opening.delete(digest));
    return opening;
  }

  get #fileSwarms(): number {
    return [...this.#opening.keys()].filter(isFileId).length;
  }

  /** Takes the blob's cache entry, joins its mesh, and closes the swarm if the blob turns out wrong. */
  async #enter(digest: Digest, bytes: number, options: OpenOptions): Promise<Swarm> {
    const { reader, segment } = options;
    // Without its members, the blob would be read from the source again.
    const waitMs = (this.#displaced.peek(digest) ?? 0) - this.#env.clock.monotonic();
    if (waitMs > 0) await this.#env.clock.sleep(waitMs);
    const holding = await (reader === undefined
      ? this.#space.holdWhole(digest, bytes, segment?.overdraftBytes ?? 0)
      : this.#space.holdForPart(reader));
    const { held } = holding;
    const { createTicket, exchange, onNamed, onReceived } = this.#deps;
    assert(!holding.isSparse || holding.isSoleSource === true, "a sparse layer has one source");
    // Unproven tickets are valid only within their opening. A layer that is read in parts may never be
    // verified, so its opening depends only on its registry, and outlasts this swarm. Any other is random.
    const lasting = reader && holding.isSoleSource ? this.#parts.openingOf(reader.caller) : null;
    const provenOpening = 1 + this.#env.random.int(2 ** 32 - 1);
    const opening = lasting ?? provenOpening;
    const membership = exchange.enter({ held, ticket: null, opening, shared: true });
    const onChanged = (): void => this.#discard(swarm);
    const swarm: Swarm = new Swarm(this.#env, {
      source: segment?.source(onChanged) ?? this.#sourceOf(held, onChanged),
      part: reader === undefined ? null : this.#partOf(reader, holding, () => swarm),
      membership,
      opening,
      provenOpening,
      onNamed,
      onReceived,
      idleSeeders: () => exchange.idleSeeders?.(digest) ?? 0,
      origin: this.#deps.origin,
      // A copy waits for the read of its source, so it must not take that read's slot.
      reads: segment?.isCopy ? createReadPools(this.#env.clock) : this.#reads,
      isWaiting: segment?.isWaiting,
      createTicket: (trust) => createTicket(digest, trust),
    });
    assert(!this.#open.has(digest), "a blob has at most one open swarm");
    this.#open.set(digest, swarm);
    void membership.complete.then((isProved) => {
      // The file of a complete blob may still turn out to be damaged.
      if (isProved) membership.ended?.addEventListener("abort", () => this.close(swarm));
      if (isProved || this.#open.get(digest) !== swarm) return;
      // If every piece is there, the digest did not match. Otherwise the blob could not be stored.
      if (held.have.isFull) {
        this.#denySources(swarm.readFrom, digest);
        this.#parts.revoke(opening);
      }
      // The next client starts a new swarm.
      this.close(swarm);
    });
    return swarm;
  }

  #checkOf({ caller, found }: PartReader, swarm: () => Swarm): CheckDeps {
    return {
      isOffered: found.hasPieceHashes === true,
      known: this.#parts.findList(caller),
      registry: caller.registry.toLowerCase(),
      onVerified: (verified) => this.#parts.addList(caller, verified),
      onWrong: (isServed) => this.#revoke(swarm(), isServed ? caller.registry : null),
    };
  }

  #partOf(reader: PartReader, holding: Holding, swarm: () => Swarm): PartDeps {
    const { held, isSoleSource, isSparse } = holding;
    const { caller, found } = reader;
    const sparse: PartDeps["sparse"] = {
      reserve: (piece) => this.#reservePiece(swarm(), found, piece),
      reserveAll: () => this.#space.reserveAll(held),
    };
    return {
      hasRanges: found.ranges,
      soleSource: isSoleSource ? caller.registry : undefined,
      check: isSparse ? this.#checkOf(reader, swarm) : null,
      sparse: isSparse ? sparse : null,
    };
  }

  /** Deletes a partly read layer here and on its members. `registry` has served it wrong as a whole. */
  #revoke(swarm: Swarm, registry: string | null): void {
    const { digest } = swarm.membership.held;
    if (registry !== null) this.#denySources(new Set([registry]), digest);
    else this.#env.log.warn("pieces read from upstream do not belong to their layer", { digest });
    this.#parts.revoke(swarm.trust.opening);
    swarm.membership.revoke();
    this.close(swarm);
  }

  /** Members drop their unverified pieces too, whose hashes may have been computed from damaged bytes. */
  async #closeIfStale(swarm: Swarm): Promise<void> {
    const { held } = swarm.membership;
    if (!(await held.isStale?.()) || this.#open.get(held.digest) !== swarm) return;
    const reason = "the registry has replaced the blob's file, or found it damaged";
    this.#env.log.info("closing a swarm", { digest: held.digest, reason });
    swarm.membership.revoke(new IoError("left", reason));
    this.close(swarm);
  }

  /** Seeders keep a swarm open for days, and its open file would keep a collected blob's disk space. */
  async #closeIfUnlinked(swarm: Swarm): Promise<void> {
    if (!(await swarm.membership.held.isUnlinked?.())) return;
    await this.#closeIfStale(swarm);
    if (!this.#isWanted(swarm)) this.close(swarm);
  }

  #sourceOf({ bytes, digest }: HeldBlob, onChanged: () => void): Source {
    const { files, heldLayers, source } = this.#deps;
    if (!isFileId(digest)) return heldLayers.behind(source, bytes);
    return files !== undefined ? createFileReads(files, onChanged) : source;
  }

  /** Deletes a file that changed at its origin before it was complete. */
  #discard(swarm: Swarm): void {
    const { held } = swarm.membership;
    this.#env.log.info("a file changed at its source during the download", { id: held.digest });
    held.forget();
    this.close(swarm);
  }

  /** Handles a complete blob that does not match its digest. */
  #denySources(registries: ReadonlySet<string>, digest: Digest): void {
    const given = { digest, registries: [...registries].join(" ") };
    this.#env.log.warn("digest mismatch in a blob read from upstream", given);
    this.#denylist.add(registries, digest);
  }

  /** A layer whose parts have filled the cache starts again without them. Its tickets stay valid. */
  async #reservePiece(swarm: Swarm, part: FoundBlob, piece: number): Promise<void> {
    const { held } = swarm.membership;
    const { bytes, digest } = held;
    if (this.#open.get(digest) !== swarm) throw new IoError("left", "the swarm has closed");
    const open = () => this.#deps.pieces.openPart(digest, bytes, [piece]);
    try {
      (await this.#space.makeRoom(digest, open)).release();
    } catch (error) {
      const { caller } = swarm;
      const isFull = errorCode(error) === "disk-full" && held.have.count > 0;
      if (isFull && caller !== null && this.#open.get(digest) === swarm) {
        held.forget();
        this.close(swarm);
        this.admit(caller, bytes, { part }).catch((cause: unknown) => {
          this.#env.log.warn("cannot open a swarm", { digest, error: errorMessage(cause) });
        });
      }
      throw error;
    }
  }

  /** Closes the swarm that has been idle longest. Returns false if all are active. */
  #closeUnwanted(mayClose: (digest: Digest) => boolean = () => true): boolean {
    return this.#closeOldest(
      (swarm) => mayClose(swarm.membership.held.digest) && !this.#isNeeded(swarm),
    );
  }

  /** Closes idle swarms while the open ones take too many file descriptors. Their blobs stay cached. */
  #freeDescriptors(): void {
    const { openBlobsMax = Infinity } = this.#deps.pieces;
    while (this.#opening.size > openBlobsMax && this.#closeOldest((swarm) => this.#isIdle(swarm)));
  }

  /** Returns true if no node would notice that the swarm closes, as long as its blob stays cached. */
  #isIdle(swarm: Swarm): boolean {
    if (!this.#isNeeded(swarm)) return true;
    return !this.#segments.has(swarm) && isAtRest(swarm, this.#env.clock.monotonic());
  }

  #closeOldest(mayClose: (swarm: Swarm) => boolean): boolean {
    let oldest: Swarm | null = null;
    for (const swarm of this.#open.values()) {
      if (oldest !== null && swarm.wantedAt >= oldest.wantedAt) continue;
      if (mayClose(swarm)) oldest = swarm;
    }
    if (oldest === null) return false;
    const { digest } = oldest.membership.held;
    // The members still have the blob, and need a moment to enter its next swarm.
    if ([...oldest.membership.neighbours()].length > 0) {
      this.#displaced.set(digest, this.#env.clock.monotonic() + reenterMs, reenterMs);
    }
    this.close(oldest);
    return true;
  }

  #isNeeded(swarm: Swarm): boolean {
    return this.#segments.get(swarm)?.isNeeded() ?? isNeeded(swarm, this.#env.clock.monotonic());
  }

  #isWanted(swarm: Swarm): boolean {
    return isWanted(swarm, this.#env.clock.monotonic());
  }

  /** Does nothing if the swarm has closed, even if the blob has a new one. */
  close(swarm: Swarm): void {
    const { digest } = swarm.membership.held;
    if (this.#open.get(digest) !== swarm) return;
    assert(this.#opening.has(digest), "an open swarm counts towards the limit on swarms");
    this.#open.delete(digest);
    this.#opening.delete(digest);
    swarm.end();
  }
}

function full(message: string): Admission {
  return err({ ...refusal(503, message), isFull: true });
}

export function refusal(status: number, message: string): Refusal {
  return { status, challenge: null, message };
}
