// The in-memory state of uploads between requests: the writer lock and the running hash. None of it
// is required. After a restart, on another process or after eviction, the stored bytes are rehashed
// when the upload finishes.

import { assert, type Env } from "@sampan/env";
import type { Digest, DigestAlgorithm } from "@sampan/oci/model";
import type { BlobLocation } from "../../../base/index.ts";
import type { HashPool, StreamHash } from "./hash-pool.ts";

/** The limit of hashes that wait for an upload's next request. The longest idle is evicted. */
const sessionsMax = 1_024;
/** A session that is idle for longer loses its hash, which also frees the worker's state. */
const idleMs = 5 * 60_000;
/**
 * How long a request waits for the previous one to finish. A client whose connection broke may
 * retry before the broken request has been cleaned up.
 */
const busyWaitMs = 1_000;

export interface UploadSession {
  readonly id: string;
  /** Null if no running hash covers the stored bytes. */
  hash: StreamHash | null;
  /** The revision of the stored bytes (`BlobUpload.revision`) that `hash` covers. */
  revision?: string | undefined;
  /** Set if the stored bytes are durable and have this digest, so only the record is missing. */
  verified: Verified | null;
}

export interface Verified {
  readonly digest: Digest;
  readonly location: BlobLocation;
  readonly bytes: number;
}

interface Remembered extends UploadSession {
  busy: boolean;
  /** The waiting requests. Calling an entry hands it the session. */
  readonly waiting: (() => void)[];
  /** Monotonic milliseconds of the last `leave`. */
  leftMs: number;
}

export class UploadSessions {
  readonly #env: Env;
  readonly #hashes: HashPool;
  /** Idle sessions are in the order of their last `leave`, because a map keeps insertion order. */
  readonly #sessions = new Map<string, Remembered>();

  constructor(env: Env, hashes: HashPool) {
    this.#env = env;
    this.#hashes = hashes;
  }

  get count(): number {
    return this.#sessions.size;
  }

  /** Returns true if `enter` would have to wait. */
  isBusy(id: string): boolean {
    return this.#sessions.get(id)?.busy === true;
  }

  /**
   * Locks the upload's session for one request. Returns null if another request still holds it
   * after a second. The caller must call `leave` afterwards.
   */
  async enter(id: string): Promise<UploadSession | null> {
    const known = this.#sessions.get(id);
    if (known?.busy === true) return await this.#wait(known);
    const session = known ?? {
      id,
      hash: null,
      verified: null,
      busy: false,
      leftMs: 0,
      waiting: [],
    };
    session.busy = true;
    this.#sessions.set(id, session);
    return session;
  }

  #wait(session: Remembered): Promise<UploadSession | null> {
    return new Promise((resolve) => {
      const enter = (): void => {
        late.cancel();
        resolve(session);
      };
      const late = this.#env.clock.timer(busyWaitMs, () => {
        session.waiting.splice(session.waiting.indexOf(enter), 1);
        resolve(null);
      });
      session.waiting.push(enter);
    });
  }

  /**
   * Reconciles the hash with the stored length. A hash that does not match is dropped, for example
   * if another process continued the upload. An empty upload gets a new hash. `wanted` is the
   * digest's algorithm, if it is known.
   */
  align(session: UploadSession, stored: number, wanted: DigestAlgorithm | null): void {
    const algorithm = wanted ?? session.hash?.algorithm ?? "sha256";
    const fits = session.hash?.bytes === stored && session.hash.algorithm === algorithm;
    if (!fits) this.dropHash(session);
    if (session.hash === null && stored === 0) session.hash = this.#hashes.start(algorithm);
  }

  leave(session: UploadSession): void {
    const known = this.#known(session);
    const next = known.waiting.shift();
    if (next !== undefined) {
      next();
      return;
    }
    known.busy = false;
    known.leftMs = this.#env.clock.monotonic();
    this.#sessions.delete(known.id);
    if (known.hash === null && known.verified === null) return;
    this.#sessions.set(known.id, known);
    if (this.#sessions.size > sessionsMax) this.#dropLongestIdle();
  }

  dropHash(session: UploadSession): void {
    session.hash?.abandon();
    session.hash = null;
  }

  /** Drops idle sessions. Call it periodically. */
  dropIdle(): void {
    const oldest = this.#env.clock.monotonic() - idleMs;
    for (const session of this.#sessions.values()) {
      if (!session.busy && session.leftMs < oldest) this.#forget(session);
    }
  }

  #dropLongestIdle(): void {
    for (const session of this.#sessions.values()) {
      if (session.busy) continue;
      this.#forget(session);
      return;
    }
  }

  #forget(session: Remembered): void {
    this.dropHash(session);
    this.#sessions.delete(session.id);
  }

  #known(session: UploadSession): Remembered {
    const known = this.#sessions.get(session.id);
    assert(known === session, "a session that was not entered");
    return known;
  }
}
