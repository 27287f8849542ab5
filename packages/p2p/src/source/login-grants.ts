// Remembers the registry's last verdict on each login for each repository. A verdict that allows the
// login is a grant, which opens the repository's records during an outage. The later verdict wins, so
// nodes can exchange theirs in any order. Only a salted slow hash of a login is stored.

import { createHmac, scrypt } from "node:crypto";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { Semaphore, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { RecordStore } from "./record-files.ts";
import { elapsedSince, mayDelete, needsRestamp } from "./record-times.ts";
import { isWrongLogin } from "./refusals.ts";
import { canonicalName } from "./registry-location.ts";
import { readLogin } from "./registry-tokens.ts";
import type { Caller, Refusal } from "./source.ts";

export interface Verdict {
  readonly isAllowed: boolean;
  readonly atMs: number;
}

export interface StoredVerdict extends Verdict {
  /** `registry/repository`. */
  readonly repository: string;
  /** The same for all verdicts of a node, so that a login is hashed once. */
  readonly salt: string;
  readonly hash: string;
}

export interface LoginGrantsOptions {
  /** How long a verdict lasts. With null, none is kept. */
  readonly maxAgeMs: number | null;
  /** Replaces scrypt, which does not run in simulated time. */
  readonly slowHash?: ((secret: string, salt: string) => Promise<string>) | undefined;
}

/** Beyond this many, the verdicts that were written first are evicted. */
export const verdictsMax = 10_000;
/** As a caller's repository, it makes a refusal apply to the whole registry. */
const everyRepository = "*";
const lagMsMax = 60_000;
/** A smaller step of the wall clock is ignored. */
const stepMsMin = 1_000;
const hashesMax = 4_096;
/** A login that finds this many waiting for their hash has no grant for that request. */
const waitingMax = 64;
/** A grant of which only the time has changed is written once in each period of this length. */
const rewriteMs = 60_000;
/** About 50 ms and 16 MiB, on a thread of Node's pool. */
const scryptCosts = { N: 2 ** 14, r: 8, p: 1 };

export class LoginGrants {
  readonly maxAgeMs: number | null;
  /** How far a grant may lag behind the last pull: a tenth of the maximum age, and at most a minute. */
  readonly lagMs: number;
  readonly #env: Env;
  readonly #store: RecordStore<StoredVerdict> | null;
  readonly #slowHash: (secret: string, salt: string) => Promise<string>;
  readonly #salt: string;
  readonly #fingerprintKey: Uint8Array;
  readonly #verdicts = new Map<string, StoredVerdict>();
  /** The slow hashes, by fingerprint. */
  readonly #hashes = new BoundedCache<string, string>({ max: hashesMax });
  /**
   * The times of refusals. They apply at once, without a slow hash. Only one that ends a grant is also
   * stored, so wrong passwords displace no grant.
   */
  readonly #refusals = new BoundedCache<string, number>({ max: verdictsMax });
  /** The times of the refusals that have ended a grant, by `verdictKey`. */
  readonly #ended = new BoundedCache<string, number>({ max: verdictsMax });
  readonly #hashing = new SingleFlight<string, string>();
  readonly #turns = new Semaphore(1);
  /** The wall clock minus the monotonic clock, as of the last step. */
  #offsetMs: number;
  /** The same when each verdict was stored, which orders it among the refusals after a step. */
  readonly #offsets = new WeakMap<Verdict, number>();

  constructor(env: Env, store: RecordStore<StoredVerdict> | null, options: LoginGrantsOptions) {
    this.#env = env;
    this.#store = store;
    this.maxAgeMs = options.maxAgeMs;
    this.lagMs = Math.min(lagMsMax, (options.maxAgeMs ?? 0) / 10);
    this.#slowHash = options.slowHash ?? runScrypt;
    const loaded = [...(store?.loaded ?? [])].sort((a, b) => a.atMs - b.atMs);
    for (const verdict of loaded) this.#verdicts.set(verdictKey(verdict), verdict);
    this.#salt = loaded.at(-1)?.salt ?? Buffer.from(env.random.bytes(16)).toString("base64");
    this.#fingerprintKey = env.random.bytes(32);
    this.#offsetMs = env.clock.now() - env.clock.monotonic();
    for (const verdict of loaded) {
      this.#offsets.set(verdict, this.#offsetMs);
      if (needsRestamp(env.clock, verdict.atMs)) this.#put({ ...verdict, atMs: env.clock.now() });
    }
    this.#evict();
  }

  /** Returns true if the caller has a login, and verdicts are kept. A bearer token is no login. */
  covers({ credential }: Caller): boolean {
    return this.maxAgeMs !== null && readLogin(credential) !== null;
  }

  /** Names the login and repository without revealing the login. Valid only in this process. */
  keyOf(caller: Caller): string {
    return `${canonicalName(caller)} ${this.#fingerprint(secretOf(caller))}`;
  }

  /** Returns null if there is no verdict, or it has expired. */
  async find(caller: Caller): Promise<Verdict | null> {
    if (!this.covers(caller)) return null;
    const hash = this.#hasVerdicts(caller) ? await this.#hash(caller, waitingMax) : null;
    const verdict = this.#latest(caller, hash);
    if (verdict === null || !this.#isCurrent(verdict)) return null;
    const { clock } = this.#env;
    if (!this.#isAhead(verdict)) return verdict;
    return { ...verdict, atMs: clock.now() - elapsedSince(clock, verdict.atMs) };
  }

  async allows(caller: Caller): Promise<boolean> {
    return (await this.find(caller))?.isAllowed === true;
  }

  /** Returns true if the login has a grant, or had one until `sinceMs` or later. */
  async hasAllowed(caller: Caller, sinceMs: number): Promise<boolean> {
    if (await this.allows(caller)) return true;
    const hash = this.#hashes.get(this.#fingerprint(secretOf(caller)));
    if (hash === undefined) return false;
    return (
      (this.#ended.get(verdictKey({ repository: canonicalName(caller), hash })) ?? -1) >= sinceMs
    );
  }

  /** Returns the time of the login's last refusal in this process, or -1. */
  refusedMs(caller: Caller): number {
    this.#followClock();
    const scopes = [caller, { ...caller, repository: everyRepository }];
    return Math.max(...scopes.map((scope) => this.#refusals.get(this.keyOf(scope)) ?? -1));
  }

  /** Keeps the verdict, unless a later one is known. At the same time, a refusal wins. */
  async note(caller: Caller, { atMs, isAllowed }: Verdict): Promise<void> {
    if (!this.covers(caller) || !this.#isCurrent({ atMs, isAllowed })) return;
    if (!isAllowed) {
      this.#followClock();
      const key = this.keyOf(caller);
      this.#refusals.set(key, Math.max(atMs, this.#refusals.get(key) ?? atMs));
      const hash = this.#hasVerdicts(caller) ? await this.#hash(caller, waitingMax) : null;
      const applies = matcherOf(caller);
      const own = [...this.#verdicts.values()].filter((one) => one.hash === hash && applies(one));
      for (const stored of own) this.#refuse(stored, atMs);
      return;
    }
    // The registry has accepted this login, so it may wait behind a flood of wrong ones.
    const hash = await this.#hash(caller, 2 * waitingMax);
    if (hash === null) return;
    const latest = this.#latest(caller, hash);
    const isMisdated = latest?.isAllowed === true && this.#isAhead(latest);
    if (atMs <= (latest?.atMs ?? -1) && !isMisdated) return;
    this.#put({ repository: canonicalName(caller), salt: this.#salt, hash, atMs, isAllowed });
  }

  /** Also stores a refusal that is later than the stored verdict. */
  #latest(caller: Caller, hash: string | null): Verdict | null {
    const repository = canonicalName(caller);
    const stored = hash === null ? undefined : this.#verdicts.get(verdictKey({ repository, hash }));
    // A refusal in the future would block every new grant.
    const isMisdated = stored?.isAllowed === false && this.#isAhead(stored);
    const atMs = Math.max(this.refusedMs(caller), isMisdated ? this.#env.clock.now() : -1);
    if (atMs < 0 || (stored !== undefined && this.#isLater(stored, atMs))) return stored ?? null;
    if (stored !== undefined) this.#refuse(stored, atMs);
    return { atMs, isAllowed: false };
  }

  /** A verdict in the future is from before the clock went back, so it is older than a new one. */
  #isAhead({ atMs }: Verdict): boolean {
    return atMs > this.#env.clock.now();
  }

  #isLater(verdict: Verdict, thanMs: number): boolean {
    const atMs = verdict.atMs + this.#offsetMs - (this.#offsets.get(verdict) ?? this.#offsetMs);
    return atMs > thanMs && !this.#isAhead({ ...verdict, atMs });
  }

  /** Moves the refusals with each step of the wall clock, so that no older grant overtakes them. */
  #followClock(): void {
    const { clock } = this.#env;
    const stepMs = Math.round(clock.now() - clock.monotonic() - this.#offsetMs);
    if (Math.abs(stepMs) < stepMsMin) return;
    this.#offsetMs += stepMs;
    for (const times of [this.#refusals, this.#ended]) {
      for (const [key, atMs] of [...times.entries()]) times.set(key, atMs + stepMs);
    }
  }

  #refuse(stored: StoredVerdict, atMs: number): void {
    if (this.#isLater(stored, atMs)) return;
    if (stored.isAllowed && this.#isCurrent(stored)) this.#ended.set(verdictKey(stored), atMs);
    this.#put({ ...stored, atMs, isAllowed: false });
  }

  #put(verdict: StoredVerdict): void {
    const key = verdictKey(verdict);
    const known = this.#verdicts.get(key);
    const summaryOf = (one: Verdict): string =>
      `${one.isAllowed} ${Math.floor(one.atMs / rewriteMs)}`;
    this.#verdicts.delete(key);
    this.#verdicts.set(key, verdict);
    this.#offsets.set(verdict, this.#offsetMs);
    if (known === undefined || summaryOf(known) !== summaryOf(verdict))
      this.#store?.save(key, verdict);
    this.#evict();
  }

  #evict(): void {
    for (const [key, oldest] of this.#verdicts) {
      const isOld = mayDelete(this.#env.clock, oldest.atMs, this.maxAgeMs);
      if (this.#verdicts.size <= verdictsMax && !isOld) return;
      this.#verdicts.delete(key);
      this.#store?.save(key, null);
    }
  }

  #isCurrent({ atMs }: Verdict): boolean {
    return this.maxAgeMs !== null && elapsedSince(this.#env.clock, atMs) < this.maxAgeMs;
  }

  /** Returns false if a slow hash would be wasted, because the repository has no verdict. */
  #hasVerdicts(caller: Caller): boolean {
    if (this.#hashes.has(this.#fingerprint(secretOf(caller)))) return true;
    const applies = matcherOf(caller);
    for (const verdict of this.#verdicts.values()) if (applies(verdict)) return true;
    return false;
  }

  /** Returns null if `queueMax` other logins are waiting, or if hashing fails. */
  async #hash(caller: Caller, queueMax: number): Promise<string | null> {
    const secret = secretOf(caller);
    const fingerprint = this.#fingerprint(secret);
    const known = this.#hashes.get(fingerprint);
    if (known !== undefined) return known;
    if (this.#hashing.size >= queueMax && this.#hashing.get(fingerprint) === undefined) return null;
    try {
      const hash = await this.#hashing.run(fingerprint, () => {
        return this.#turns.run(1, () => this.#slowHash(secret, this.#salt));
      });
      this.#hashes.set(fingerprint, hash);
      return hash;
    } catch (error) {
      this.#env.log.warn("cannot hash a login", { reason: errorMessage(error) });
      return null;
    }
  }

  #fingerprint(secret: string): string {
    return createHmac("sha256", this.#fingerprintKey).update(secret).digest("base64");
  }
}

/** Returns what a denial applies to. A wrong login is refused for all repositories of its registry. */
export function deniedScope(caller: Caller, denial: Refusal): Caller {
  return isWrongLogin(denial) ? { ...caller, repository: everyRepository } : caller;
}

/** Returns a test for the verdicts on the caller's repository, or on all of its registry. */
function matcherOf(caller: Caller): (verdict: StoredVerdict) => boolean {
  const name = canonicalName(caller);
  if (caller.repository !== everyRepository) return ({ repository }) => repository === name;
  const prefix = name.slice(0, name.indexOf("/") + 1);
  return ({ repository }) => repository.startsWith(prefix);
}

export function verdictKey({
  hash,
  repository,
}: Pick<StoredVerdict, "hash" | "repository">): string {
  return `${repository} ${hash}`;
}

/** The same for every spelling of the header. */
function secretOf({ credential }: Caller): string {
  const login = readLogin(credential);
  return JSON.stringify([login?.username, login?.identityToken ?? login?.password]);
}

function runScrypt(secret: string, salt: string): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(secret, salt, 32, scryptCosts, (error, hash) => {
      if (error === null) resolve(hash.toString("base64"));
      else reject(new IoError("io", error.message, error));
    });
  });
}
