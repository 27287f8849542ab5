// A supernode's idle seeders. An `enter` without a current ticket is parked: it is recorded in the seed
// index and not answered, so it costs no claim, no session and no neighbour in the mesh. An open swarm
// wakes only as many seeders as it can use, and leaves the sessions of further ones, which then enter
// again and are parked. Agents of every release wait for the answer to an `enter`, so none notices.

import type { Clock } from "@sampan/env";
import { type Digest, pieceCount } from "@sampan/oci/model";
import { PieceSet } from "../core/index.ts";
import { type Seed, SeedIndex } from "../core/seed-index.ts";
import { ticketExpiresMs } from "../identity/signing.ts";
import type { Channel, MessageOf } from "../wire/messages.ts";
import type { Claims } from "./claims.ts";
import type { Swarm } from "./membership.ts";
import type { Claim, Peer, PeerSession } from "./peer-session.ts";
import { ticketLeftMs } from "./ticket-time.ts";

/** The seeders with a session in an open swarm. They fill one list of peers. */
const awakeMin = 24;
/** The same while the supernode lacks pieces, because many seeders may have only parts. */
const awakeWhileFetching = 256;
/** Each downloader wakes this many more, the nearest first. */
const awakePerDownloader = 2;
/** A sweep wakes this many more if the supernode has got no piece since the last one. */
const triedPerSweep = 64;
/** The sessions that one sweep ends. The tickets of a roll-out expire together. */
const dismissalsMax = 2_000;
/** The interval between searches for claims to park, in swarms that are closed here. */
const parkEveryMs = 10_000;

export interface SeedersDeps {
  readonly swarms: ReadonlyMap<Digest, Swarm>;
  readonly claims: Claims;
  readonly isRevoked: (opening: number) => boolean;
  readonly join: (swarm: Swarm, claim: Claim) => void;
  readonly leave: (session: PeerSession) => void;
}

/** A swarm whose downloaders are waiting for pieces that the supernode lacks. */
interface Fetch {
  /** The supernode's pieces at the last sweep. */
  readonly pieces: number;
  /** The parked seeders that have yet to be woken. Null before the first stall. */
  untried: Peer[] | null;
}

export class Seeders {
  readonly index = new SeedIndex<Peer, Digest>();
  readonly #clock: Clock;
  readonly #deps: SeedersDeps;
  readonly #fetches = new WeakMap<Swarm, Fetch>();
  #parkAt = 0;

  constructor(clock: Clock, deps: SeedersDeps) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /** Returns false if the `enter`, whose bitfield is empty, needs a claim. */
  park(
    peer: Peer,
    { bytes, channel, digest, ticket }: MessageOf<"enter">,
    opening: number,
  ): boolean {
    const swarm = this.#deps.swarms.get(digest);
    const isNeeded = swarm !== undefined && swarm.sessions.size < awakeAim(swarm);
    if (isNeeded || this.#isCurrent(ticket) || this.#deps.isRevoked(opening)) return false;
    this.index.add(peer, peer.link.hello.zone, { bytes, channel, digest, opening });
    return true;
  }

  /** Restores the claim of a seeder that has sent a message, such as a new ticket. */
  wakeChannel(peer: Peer, channel: Channel): void {
    this.#wake(peer, this.index.takeByChannel(peer, channel));
  }

  opened(swarm: Swarm): void {
    this.#wakeSome(swarm, awakeAim(swarm));
  }

  downloaderJoined(swarm: Swarm, { link }: Peer): void {
    this.#wakeSome(swarm, awakePerDownloader, link.hello.zone);
  }

  /** Wakes the nodes that have pieces from the swarm's revoked opening, so that they get `void`. */
  revoked({ held: { digest }, opening }: Swarm): void {
    for (const peer of this.index.admittedUnder(digest, opening)) {
      this.#wake(peer, this.index.takeByBlob(peer, digest));
    }
  }

  sweep(): void {
    const now = this.#clock.monotonic();
    let dismissals = dismissalsMax;
    for (const swarm of this.#deps.swarms.values()) {
      const idle = [...swarm.sessions.values()].filter(
        ({ claim }) => claim !== null && claim.right.endsMs <= now,
      );
      const downloaders = swarm.sessions.size - idle.length;
      const aim = awakeAim(swarm);
      if (idle.length < aim) this.#wakeSome(swarm, aim - idle.length);
      const surplus = Math.min(idle.length - aim - awakePerDownloader * downloaders, dismissals);
      if (surplus > 0) {
        for (const session of leastUsefulFirst(idle).slice(0, surplus)) this.#deps.leave(session);
        dismissals -= surplus;
      }
      if (downloaders > 0 && isFetching(swarm)) this.#tryOthersIfStalled(swarm);
      else this.#fetches.delete(swarm);
    }
    if (now < this.#parkAt) return;
    this.#parkAt = now + parkEveryMs;
    this.#parkExpired();
  }

  /** A parked seeder may have the only copy of a piece, and shows its pieces only in a session. */
  #tryOthersIfStalled(swarm: Swarm): void {
    const { digest, have } = swarm.held;
    const fetch = this.#fetches.get(swarm);
    if (fetch?.pieces !== have.count) {
      this.#fetches.set(swarm, { pieces: have.count, untried: fetch?.untried ?? null });
      return;
    }
    if (this.index.seederCount(digest) === 0) return;
    fetch.untried ??= this.index.seeders(digest, Number.POSITIVE_INFINITY);
    for (const peer of fetch.untried.splice(0, triedPerSweep)) {
      this.#wake(peer, this.index.takeByBlob(peer, digest));
    }
  }

  #parkExpired(): void {
    const { claims, isRevoked } = this.#deps;
    for (const claim of claims) {
      const { have, peer, right, session, uncheckedTicket } = claim;
      if (session !== null || have.count > 0 || isRevoked(right.opening)) continue;
      if (uncheckedTicket !== null && this.#isCurrent(uncheckedTicket)) continue;
      claims.forget(claim);
      this.index.add(peer, peer.link.hello.zone, { ...claim, opening: right.opening });
    }
  }

  /** This grants nothing, so the signature does not matter. */
  #isCurrent(ticket: Uint8Array): boolean {
    const expiresMs = ticketExpiresMs(ticket);
    return expiresMs !== null && ticketLeftMs(expiresMs - this.#clock.now(), [0]) > 0;
  }

  #wakeSome({ held: { digest } }: Swarm, count: number, zone = ""): void {
    for (const peer of this.index.seeders(digest, count, zone)) {
      this.#wake(peer, this.index.takeByBlob(peer, digest));
    }
  }

  #wake(peer: Peer, seed: Seed<Digest> | null): void {
    if (seed === null) return;
    const { claims, join, swarms } = this.#deps;
    const swarm = swarms.get(seed.digest);
    // Two nodes that were given different sizes cannot exchange pieces.
    if (swarm !== undefined && swarm.held.bytes !== seed.bytes) return;
    const have = new PieceSet(pieceCount(seed.bytes));
    if (!claims.hasRoom(peer, have)) return;
    const claim = claims.keep(peer, seed, have, seed.opening);
    if (swarm !== undefined) join(swarm, claim);
  }
}

function isFetching({ held, isOnDemand }: Swarm): boolean {
  return !held.proved && !held.have.isFull && !isOnDemand;
}

function awakeAim(swarm: Swarm): number {
  return isFetching(swarm) ? awakeWhileFetching : awakeMin;
}

/** One piece that the supernode lacks is worth more than all those that it has. */
function leastUsefulFirst(sessions: readonly PeerSession[]): PeerSession[] {
  const worth = ({ claim, swarm: { held } }: PeerSession): number => {
    if (claim === null) return 0;
    return claim.have.count + (claim.have.hasMoreThan(held.have) ? held.have.length : 0);
  };
  return sessions.toSorted((a, b) => worth(a) - worth(b));
}
