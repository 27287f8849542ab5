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

export class Seeders {
  readonly index = new SeedIndex<Peer, Digest>();
  readonly #clock: Clock;
  readonly #deps: SeedersDeps;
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
      const aim = awakeAim(swarm);
      if (idle.length < aim) this.#wakeSome(swarm, aim - idle.length);
      const surplus = idle.length - aim - awakePerDownloader * (swarm.sessions.size - idle.length);
      if (surplus <= 0 || dismissals === 0) continue;
      idle.sort((a, b) => (a.claim?.have.count ?? 0) - (b.claim?.have.count ?? 0));
      for (const session of idle.slice(0, Math.min(surplus, dismissals))) {
        this.#deps.leave(session);
        dismissals -= 1;
      }
    }
    if (now < this.#parkAt) return;
    this.#parkAt = now + parkEveryMs;
    this.#parkExpired();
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

function awakeAim({ held, isOnDemand }: Swarm): number {
  return held.proved || held.have.isFull || isOnDemand ? awakeMin : awakeWhileFetching;
}
