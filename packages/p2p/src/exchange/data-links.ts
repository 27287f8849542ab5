// Opens a data link to each peer that sends much data quickly, and starts and stops the worker
// threads that own those links. Without a data link, pieces arrive on the peer's control link.

import { availableParallelism } from "node:os";
import { type Env, errorMessage } from "@sampan/env";
import { type DataLink, TransferThread } from "../transfer/thread.ts";
import { allFeatures } from "../wire/features.ts";
import type { ThreadOptions } from "./exchange.ts";
import type { Peer } from "./peer-session.ts";

const MiB = 1024 * 1024;

/** A thread loads and compiles its own code, which is not worth it for an ordinary image. */
const defaultThresholds = { bytesPerMs: 25_000, downloadBytes: 512 * MiB, peerBytes: 4 * MiB };
/** One more thread is allowed for each such speed, which is about half of what one can handle. */
const threadBytesPerMs = 200_000;
const threadsMax = 3;
/** The links that a node opens in all. Data links get the places that control links leave. */
const dialedMax = 64;
/** A data link that delivers no piece for this long is idle or broken, and is closed. */
export const dataLinkIdleMs = 10_000;
/** The delay before a peer whose data link failed is dialed again. */
const redialMs = 60_000;

export interface DataLinksDeps {
  readonly threads: ThreadOptions;
  /** Returns the number of control links that this node has opened. */
  readonly controlLinks: () => number;
  readonly ban: (peer: Peer, reason: string) => void;
  readonly onClosed: (link: DataLink) => void;
}

/** The node's load when a piece arrives. */
export interface Load {
  readonly bytesPerMs: number;
  /** The bytes received since the node was last idle, and those that the blob still lacks. */
  readonly downloadBytes: number;
}

interface OpenLink {
  readonly link: DataLink;
  isConnected: boolean;
  /** True once the peer has confirmed the link, which shows that the dial reached the same process. */
  isAccepted: boolean;
  /** True if the link has delivered a piece since the last request. */
  isHealthy: boolean;
  /** The time of the last piece, or of the first request after it. */
  activeMs: number;
}

export class DataLinks {
  readonly #env: Env;
  readonly #deps: DataLinksDeps;
  readonly #threads = new Set<TransferThread>();
  readonly #links = new Map<Peer, OpenLink>();
  readonly #redialAtMs = new WeakMap<Peer, number>();

  constructor(env: Env, deps: DataLinksDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** Returns the data link for a request to the peer, or null if none is ready. */
  forRequest(peer: Peer): DataLink | null {
    const open = this.#links.get(peer);
    if (open === undefined || !open.isConnected || !open.isAccepted) return null;
    if (open.isHealthy) open.activeMs = this.#env.clock.monotonic();
    open.isHealthy = false;
    return open.link;
  }

  onAccepted(peer: Peer): void {
    const open = this.#links.get(peer);
    if (open !== undefined) open.isAccepted = true;
  }

  /** Dials the peer if the load is worth a thread's start and a TLS handshake. */
  onPiece(peer: Peer, load: Load): void {
    const nowMs = this.#env.clock.monotonic();
    const open = this.#links.get(peer);
    if (open !== undefined) {
      if (!open.isAccepted) return;
      open.isHealthy = true;
      open.activeMs = nowMs;
      return;
    }
    const { thresholds: least = defaultThresholds } = this.#deps.threads;
    if (load.bytesPerMs < least.bytesPerMs || load.downloadBytes < least.downloadBytes) return;
    if (peer.receivedBytes < least.peerBytes || !peer.link.supports("requests")) return;
    if (peer.link.address === "" || nowMs < (this.#redialAtMs.get(peer) ?? 0)) return;
    if (this.#links.size + this.#deps.controlLinks() >= dialedMax) return;
    this.#redialAtMs.set(peer, nowMs + redialMs);
    try {
      this.#dial(peer, this.#pickThread(load));
    } catch (error) {
      this.#env.log.warn("cannot start a transfer thread", { reason: errorMessage(error) });
    }
  }

  sweep(): void {
    const oldestMs = this.#env.clock.monotonic() - dataLinkIdleMs;
    let places = dialedMax - this.#deps.controlLinks();
    for (const [peer, { link, activeMs, isHealthy }] of this.#links) {
      if (!peer.gone && activeMs >= oldestMs && places > 0) {
        places -= 1;
        continue;
      }
      link.close("idle");
      if (isHealthy) this.#redialAtMs.delete(peer);
    }
    this.#stopUnused();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#threads].map((thread) => thread.stop()));
  }

  #dial(peer: Peer, thread: TransferThread): void {
    const { clock, log } = this.#env;
    const { address, node } = peer.link;
    const { certificate, key, authority } = this.#deps.threads.identity();
    const features = allFeatures.filter((feature) => peer.link.supports(feature));
    const target = { address, node, features, identity: { certificate, key, authority } };
    const link = thread.dial(target, {
      onConnected: () => {
        open.isConnected = true;
        open.activeMs = clock.monotonic();
      },
      onViolation: (reason) => this.#deps.ban(peer, reason),
      onClosed: (reason) => {
        if (open.isAccepted) log.debug("a data link closed", { address, reason });
        else log.info("cannot open a data link; using the control link", { address, reason });
        this.#links.delete(peer);
        this.#redialAtMs.set(peer, clock.monotonic() + redialMs);
        this.#deps.onClosed(link);
      },
    });
    // The dial has its own timeouts.
    const activeMs = Number.POSITIVE_INFINITY;
    const open = { link, isConnected: false, isAccepted: false, isHealthy: false, activeMs };
    this.#links.set(peer, open);
  }

  #pickThread({ bytesPerMs }: Load): TransferThread {
    this.#stopUnused();
    const wanted = Math.min(bytesPerMs / threadBytesPerMs, availableParallelism() - 1, threadsMax);
    const [leastUsed] = [...this.#threads].sort((a, b) => a.links - b.links);
    if (leastUsed !== undefined && this.#threads.size >= wanted) return leastUsed;
    const thread = new TransferThread(this.#env.log);
    this.#threads.add(thread);
    return thread;
  }

  #stopUnused(): void {
    for (const thread of this.#threads) {
      if (!thread.isUnused) continue;
      this.#threads.delete(thread);
      void thread.stop();
    }
  }
}
