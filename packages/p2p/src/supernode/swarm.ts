// One blob on a supernode: its members, its back-to-source fetch, and its accepted registries.

import { setMaxListeners } from "node:events";
import type { Env } from "@sampan/env";
import { type PieceRun, SourceBudget } from "../core/index.ts";
import type { Membership, TrackerMessage } from "../exchange/exchange.ts";
import { type Trust, ticketLifeMs } from "../identity/identity.ts";
import type { Source } from "../source/source.ts";
import { isFileId } from "../wire/file-id.ts";
import type { Link } from "../wire/link.ts";
import type { BlobRequest, NodeId } from "../wire/messages.ts";
import { Callers } from "./callers.ts";
import { Members } from "./members.ts";
import { PossessionCheck } from "./possession-check.ts";
import type { ReadPools } from "./source-fetch.ts";
import { type OriginHooks, SourceFetch } from "./source-fetch.ts";
import { SwarmStatistics } from "./statistics.ts";
import type { ReceivedBytes, SwarmStatus } from "./status.ts";

export interface SwarmDeps {
  readonly source: Source;
  readonly reads: ReadPools;
  /** For a copy of another swarm: returns true if that one is waiting for its source. */
  readonly isWaiting?: (() => boolean) | undefined;
  readonly origin?: OriginHooks | undefined;
  readonly membership: Membership;
  /** Creates the supernode's own ticket, which lets it download pieces from members. */
  readonly createTicket: (trust: Trust) => Uint8Array;
  /** This swarm's random opening ID. See `Trust`. */
  readonly opening: number;
  /** Called with the bytes that a member has received since its previous report. */
  readonly onReceived: (link: Link, added: ReceivedBytes) => void;
}

/** An admitted node enters within this time, unless its client only asked for the size. */
const enterMs = 10_000;

export class Swarm {
  readonly membership: Membership;
  /** True once the blob feeds segments, whose readers are not members. */
  isCopied = false;
  readonly #env: Env;
  readonly #deps: SwarmDeps;
  readonly #callers = new Callers();
  readonly #sourceFetch: SourceFetch;
  readonly #members: Members;
  readonly #budget: SourceBudget;
  readonly #statistics: SwarmStatistics<Link>;
  readonly #ending = new AbortController();
  readonly #possession: PossessionCheck;
  readonly #openedAt: number;
  readonly #startedMs: number;
  #wantedAt: number;
  /** Monotonic times by which the recently admitted nodes should have entered. */
  readonly #expected = new Map<NodeId, number>();
  #repository = "";
  #ticketDueAt = 0;
  /** Counters at the last sweep, and the latest and best upload rates in bytes per millisecond. */
  #seen = { read: 0, sent: 0, at: 0, rate: 0, best: 0 };

  constructor(env: Env, deps: SwarmDeps) {
    const { held } = deps.membership;
    const now = env.clock.monotonic();
    this.membership = deps.membership;
    this.#env = env;
    this.#deps = deps;
    // Every source read listens to this signal.
    setMaxListeners(0, this.#ending.signal);
    this.#sourceFetch = new SourceFetch(env, { ...deps, callers: this.#callers });
    const askMembers = (): void => this.#askMembers();
    this.#possession = new PossessionCheck(env, { ...deps, askMembers }, this.#ending.signal);
    this.#members = new Members(env);
    this.#budget = new SourceBudget(held.have.length, now);
    this.#statistics = new SwarmStatistics(held.bytes);
    this.#openedAt = now;
    this.#startedMs = env.clock.now();
    this.#wantedAt = now;
    this.#seen.at = now;
    this.#sourceFetch.start(this.#ending.signal);
  }

  /** The trust fields for new tickets. */
  get trust(): Trust {
    return { opening: this.#deps.opening, isSure: this.#possession.isSure };
  }

  /** Registries that supplied part of the blob. */
  get readFrom(): ReadonlySet<string> {
    return this.#sourceFetch.readFrom;
  }

  /** True if the missing pieces depend only on a source that has not failed, or on a turn to read it. */
  get isWaiting(): boolean {
    return this.#deps.isWaiting?.() ?? this.#sourceFetch.isWaiting;
  }

  get hasMembers(): boolean {
    return this.#members.count > 0;
  }

  /** Monotonic time of the last admission. Downloaders renew before their tickets expire. */
  get wantedAt(): number {
    return this.#wantedAt;
  }

  /** True if the members have the whole blob, and no admitted node has yet to enter. */
  get isDelivered(): boolean {
    const { held } = this.membership;
    // The digest is being checked, and a mismatch must reach the members.
    if (this.isCopied || (held.have.isFull && !held.proved)) return false;
    const holders = new Set<NodeId>();
    for (const { link, have } of this.membership.neighbours()) {
      // In a large swarm, members do not announce their pieces to a complete supernode.
      if (!have.isFull && !this.#statistics.hasReceivedAll(link)) return false;
      holders.add(link.node);
    }
    const now = this.#env.clock.monotonic();
    for (const [node, until] of this.#expected) if (until > now && !holders.has(node)) return false;
    return holders.size > 0;
  }

  /**
   * Admits a client that the source has authorized. Returns false if its registry fails the proof
   * of possession.
   */
  async admit(caller: BlobRequest, node?: NodeId): Promise<boolean> {
    if (node !== undefined) this.#expected.set(node, this.#env.clock.monotonic() + enterMs);
    const hasBlob = await this.#possession.has(caller);
    if (!hasBlob) return false;
    if (!this.#possession.isSure && this.#ticketDueAt > 0) {
      // Pieces from members would now reach this client, so send them an unproven ticket.
      this.#ticketDueAt = 0;
      this.#askMembers();
    }
    // A rejected client does not keep the swarm open, so it can be reopened for its registry.
    this.#wantedAt = this.#env.clock.monotonic();
    this.#repository = `${caller.registry}/${caller.repository}`;
    this.#callers.add(caller);
    return true;
  }

  handleMessage(link: Link, trackerMessage: TrackerMessage): void {
    const now = this.#env.clock.monotonic();
    if (trackerMessage.type === "seek") {
      const peers = this.#members.introduce(link);
      // Members announce pieces only to ticket holders, so the supernode has no rarity data.
      this.membership.send(link, { type: "peers", peers, rarest: [] });
    } else if (trackerMessage.type === "ask-source") {
      const { fails, isDelayed } = this.#sourceFetch;
      // Agents do not store the pieces of a file that they read from its origin.
      const isBarred = isDelayed || this.isWaiting || isFileId(this.membership.held.digest);
      const pieces = isBarred ? 0 : this.#budget.grant(trackerMessage.pieces, fails, now);
      this.membership.send(link, { type: "grant-source", pieces });
    } else if (trackerMessage.type === "want") {
      this.hurry(trackerMessage);
    } else if (trackerMessage.type === "progress") {
      this.#deps.onReceived(link, this.#statistics.note(link, trackerMessage, now, link.node));
    }
  }

  /** Reads these pieces from the source ahead of the others. */
  hurry(run: PieceRun): void {
    this.#sourceFetch.hurry(run, this.#ending.signal);
  }

  gone(link: Link): void {
    this.#members.remove(link);
    // The node may have left the swarm earlier and still have statistics.
    this.#statistics.forget(link, link.node);
  }

  /** Adds the nodes that only seed, which do not ask for peers, and removes those that have left. */
  refreshMembers(): void {
    this.#members.refresh(this.membership.neighbours());
  }

  /** Runs periodic work. Returns the bytes read from the source and sent since the last call. */
  sweep(): { readonly read: number; readonly sent: number } {
    const { traffic } = this.membership;
    this.refreshMembers();
    this.#sourceFetch.start(this.#ending.signal);
    if (this.hasMembers && (this.#sourceFetch.fails || this.#sourceFetch.isGivenByMembers)) {
      this.#askMembers();
    }
    const now = this.#env.clock.monotonic();
    for (const [node, until] of this.#expected) if (until <= now) this.#expected.delete(node);
    const moved = { read: traffic.source - this.#seen.read, sent: traffic.sent - this.#seen.sent };
    if (moved.read === 0 && this.isWaiting) this.#announceWait();
    const rate = moved.sent / Math.max(now - this.#seen.at, 1);
    const best = Math.max(rate, this.#seen.best);
    this.#seen = { read: traffic.source, sent: traffic.sent, at: now, rate, best };
    return moved;
  }

  /** Leaves the swarm. Stored pieces stay in the cache. */
  end(): void {
    this.#ending.abort();
    this.membership.leave();
  }

  status(): SwarmStatus {
    const { held, traffic } = this.membership;
    const { fromPeers, fromSource, fromSupernode } = this.#statistics.totals;
    const best = this.#seen.best;
    const isFile = isFileId(held.digest);
    const inProgress = this.#statistics.inProgress(this.#env.clock.monotonic());
    return {
      digest: held.digest,
      repository: isFile ? "" : this.#repository,
      url: isFile ? this.#repository : null,
      bytes: held.bytes,
      pieces: held.have.length,
      piecesHeld: held.have.count,
      members: this.#members.count,
      downloading: inProgress.members,
      downloadingBytes: inProgress.bytes,
      startedMs: this.#startedMs,
      openMs: Math.round(this.#env.clock.monotonic() - this.#openedAt),
      sentBytes: traffic.sent,
      sentBytesPerSecond: Math.round(this.#seen.rate * 1000),
      receivedBytes: { fromPeers, fromSupernode, fromSource },
      sourceCopies: held.bytes === 0 ? 0 : (traffic.source + fromSource) / held.bytes,
      sourceFails: this.#sourceFetch.fails,
      ratioToLimit: this.#statistics.ratioToLimit(best),
    };
  }

  #announceWait(): void {
    for (const { link, have } of this.membership.neighbours()) {
      if (!have.isFull && link.supports("source-waits"))
        this.membership.send(link, { type: "swarm-waits" });
    }
  }

  /** Sends members a ticket, because they share pieces only with ticket holders. */
  #askMembers(): void {
    const now = this.#env.clock.monotonic();
    if (now < this.#ticketDueAt) return;
    this.#ticketDueAt = now + (ticketLifeMs * 2) / 3;
    this.membership.renew(this.#deps.createTicket(this.trust));
  }
}
