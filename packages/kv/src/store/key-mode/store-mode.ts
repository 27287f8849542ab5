// The kind of keys that a store serves with API V1. PD decides it (pd/cluster-facts.ts), and the store
// keeps a copy, so that only the first write and requests of the other kind have to ask.

import { type Clock, IoError } from "@sampan/env";
import { Mutex, runPeriodically, sleepUnlessAborted } from "@sampan/env/async";
import {
  type ApiVersion,
  decodeRegionKey,
  type FactsReply,
  type FactsReport,
  type KeyMode,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { PlacementDriver } from "../placement.ts";
import type { RegionBackend } from "../regions/region-backend.ts";
import type { RegionChanges } from "../regions/region-changes.ts";
import { putStoreRecord, type StoreRecord } from "../store-records.ts";
import type { StoreRegions } from "../store-regions.ts";
import { sampleRows } from "./sample-rows.ts";
import { hasStrayRows } from "./stray-rows.ts";

export interface StoreModeDeps {
  /** The local engine; its writes are not replicated. */
  readonly engine: Engine;
  readonly placement: Pick<PlacementDriver, "exchangeFacts">;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly backend: Pick<RegionBackend, "isReplicated" | "memoryLocks" | "untilCaughtUp">;
}

/** What a request does. Only a write decides the kind of an empty cluster. */
export interface KeyUse {
  readonly mode: KeyMode;
  readonly isWrite: boolean;
}

const intervalMs = 2_000;
const sampleRowsMax = 256;
/** How long a request waits before it gets a response that the client retries. */
const retryMs = 250;
/** The pause after a search for stray rows, as a multiple of the time that it took. */
const searchPauseShare = 10;

export class StoreMode {
  /** The number of admitted requests that have not finished. */
  inFlight = 0;
  readonly #clock: Clock;
  readonly #deps: StoreModeDeps;
  readonly #mutex = new Mutex();
  #record: StoreRecord;
  /** The cluster's kind, as last heard. */
  #known: KeyMode | null = null;
  /** The kind that is served without asking. It is null during a vote, if the store is empty. */
  #served: KeyMode | null = null;
  /** True while the cluster has rows of both kinds, which must all stay within reach. */
  #isMixed = false;
  #hadRowsAtStart = false;
  /** The kind of the last request that had to ask. In an empty cluster, every request does. */
  #lastAsked: KeyMode | null = null;

  constructor(clock: Clock, deps: StoreModeDeps, record: StoreRecord) {
    this.#clock = clock;
    this.#deps = deps;
    this.#record = record;
  }

  get apiVersion(): ApiVersion {
    return this.#record.apiVersion;
  }

  /** True if PD and the store's own rows agree that they are versions, which GC may then delete. */
  get hasVersions(): boolean {
    return (
      this.apiVersion === "v2" ||
      (this.#known === "transactional" && this.#record.mode === this.#known)
    );
  }

  get isMixed(): boolean {
    return this.#isMixed;
  }

  /** Also true until the store has searched the rows that it started with. */
  get mayBeMixed(): boolean {
    return this.#isMixed || (this.#hadRowsAtStart && this.#mayHaveStrays());
  }

  serves(mode: KeyMode): boolean {
    if (this.#served === mode || this.#record.apiVersion !== "v1") return true;
    return this.#isMixed && this.#served !== null;
  }

  excludes(mode: KeyMode): boolean {
    return this.#known !== null && this.#known !== mode && !this.#isMixed;
  }

  /** Returns the kind by which keys are encoded. An empty cluster counts as transactional. */
  async current(): Promise<KeyMode> {
    if (this.apiVersion !== "v1") return this.apiVersion === "v2" ? "transactional" : "raw";
    return this.#known ?? (await this.#stored()) ?? "transactional";
  }

  /** Returns those of the region keys at which a region may start. */
  async boundaries(keys: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    const encoded = keys.filter((key) => decodeRegionKey("memcomparable", key).ok);
    if (encoded.length === keys.length) return keys;
    // Another store may just have taken the first write.
    if (this.#known === null) await this.#refresh(0).catch(ignoreIoError);
    // Raw clients split an empty cluster before they load it. PD undoes that if no raw key follows.
    const isEmpty = this.apiVersion === "v1" && (this.#known ?? (await this.#stored())) === null;
    const isUnused = isEmpty && this.#lastAsked !== "transactional";
    return isUnused || (await this.current()) === "raw" ? keys : encoded;
  }

  /** Must be awaited before the first request. Fails with `api-version` in the wrong cluster. */
  async open(): Promise<void> {
    // PD acts on the first report, so that must already show the strays that are quick to find.
    const stored = this.#mayHaveStrays() ? await this.#stored() : null;
    this.#hadRowsAtStart = stored !== null;
    if (stored !== null && (await hasStrayRows(this.#deps.engine, stored, null))) {
      await this.#write({ strays: "some" });
    }
    const { apiVersion } = await this.#exchange(null, 0);
    const isNew = this.#deps.regions.held.size === 0;
    if (!isNew || apiVersion === null || apiVersion === this.apiVersion) return;
    const way = `start this store with --api-version ${apiVersion} and an empty data directory`;
    throw new IoError(
      "api-version",
      `the cluster uses API ${apiVersion}, not ${this.apiVersion}: ${way}`,
    );
  }

  /** Reports to PD and searches for stray rows, until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const repeat = (work: () => Promise<void>) =>
      runPeriodically(this.#clock, { intervalMs, run: () => work().catch(ignoreIoError) }, signal);
    await Promise.all([repeat(() => this.#report(signal)), repeat(() => this.#search(signal))]);
  }

  /**
   * Decides on a request of a kind that the store does not serve yet. Returns false if the cluster has
   * the other kind. Fails with the `IoError` `stale-region` while that is being found out.
   */
  async request(use: KeyUse): Promise<boolean> {
    const { backend, changes, regions } = this.#deps;
    const { isWrite, mode } = use;
    this.#lastAsked = mode;
    const stored = await this.#stored();
    if (stored !== null && this.excludes(mode)) return false;
    const isHarmless = !isWrite && !this.excludes(mode) && (stored ?? mode) === mode;
    const mustJoin = () => !backend.isReplicated && !regions.areReadableAs(mode);
    if (isHarmless && !mustJoin()) return true;
    const isServed = await this.#mutex.run(async () => {
      if (this.serves(mode)) return true;
      let reply = await this.#exchange(use, 0);
      if (reply.vote !== 0 && !backend.isReplicated) reply = await this.#exchange(use, reply.vote);
      if (reply.vote !== 0 || (isWrite && reply.mode === null)) return null;
      if (this.excludes(mode)) return false;
      if (mustJoin()) await changes.join();
      return true;
    });
    if (isServed !== null) return isServed;
    // client-rust gives up on a busy store. It retries after this error, but without a pause.
    await this.#clock.sleep(retryMs);
    throw new IoError("stale-region", "the stores are checking which kind of keys the cluster has");
  }

  async #report(signal: AbortSignal): Promise<void> {
    const { vote } = await this.#refresh(0);
    if (vote === 0) return;
    // A replica may still have to apply the first write, or the last delete.
    await this.#deps.backend.untilCaughtUp(signal);
    if (!signal.aborted) await this.#refresh(vote);
  }

  #mayHaveStrays(): boolean {
    const { apiVersion, strays } = this.#record;
    return apiVersion === "v1" && this.#deps.backend.isReplicated && strays !== "none";
  }

  async #search(signal: AbortSignal): Promise<void> {
    const mode = this.#served;
    if (mode === null || !this.#mayHaveStrays()) return;
    const clock = this.#clock;
    const startMs = clock.monotonic();
    const wasMixed = this.#isMixed;
    const isFound = await hasStrayRows(this.#deps.engine, mode, { clock, signal });
    const pauseMs = (clock.monotonic() - startMs) * searchPauseShare;
    await this.#mutex.run(async () => {
      if (signal.aborted || this.#served !== mode) return;
      // In a mixed cluster, a write or a new replica can bring strays behind the search.
      const without = wasMixed || this.#isMixed ? undefined : "none";
      await this.#write({ strays: isFound ? "some" : without });
    });
    await sleepUnlessAborted(clock, pauseMs, signal);
  }

  #refresh(vote: number): Promise<FactsReply> {
    return this.#mutex.run(() => this.#exchange(null, vote));
  }

  async #exchange(use: KeyUse | null, vote: number): Promise<FactsReply> {
    const { apiVersion, id: storeId, isModeAgreed } = this.#record;
    const wish = { wanted: use?.mode ?? null, isWrite: use?.isWrite ?? false };
    // Without a record in PD, there is no vote, and an empty store changes its kind by itself.
    if (vote !== 0 || (use !== null && !isModeAgreed)) await this.#releaseIfEmpty();
    const hasStrays = this.#record.strays === "some";
    const report = { ...wish, storeId, apiVersion, vote, hasStrays, held: await this.#held() };
    const reply = (await this.#deps.placement.exchangeFacts?.(report)) ?? decideAlone(report);
    if (apiVersion === "v1") await this.#follow(reply);
    return reply;
  }

  async #follow({ isMixed, isRecorded, mode, vote }: FactsReply): Promise<void> {
    if (isMixed && this.#record.strays === "none") await this.#write({ strays: undefined });
    this.#isMixed = isMixed;
    this.#known = mode;
    if (this.#served !== mode) this.#served = null;
    if (mode === null || vote !== 0) return;
    const { isModeAgreed = false, mode: before } = this.#record;
    if (before !== mode || isModeAgreed !== isRecorded) {
      // Rows of the other kind stay in the reports, so that PD can correct its record.
      const stored = (await this.#stored()) ?? mode;
      await this.#write({ mode: stored, isModeAgreed: isRecorded && stored === mode });
    }
    this.#served = mode;
  }

  async #held(): Promise<KeyMode | null> {
    const { apiVersion, isModeAgreed, mode } = this.#record;
    if (apiVersion !== "v1") return null;
    if (isModeAgreed || (this.#served !== null && !this.#deps.backend.isReplicated)) return mode;
    return (await this.#stored()) ?? this.#served;
  }

  async #releaseIfEmpty(): Promise<void> {
    if (this.inFlight > 0) return;
    const served = this.#served;
    // Requests that arrive during the check have to ask, and so wait for its end.
    this.#served = null;
    if ((await this.#stored()) === null) await this.#write({ mode: null, isModeAgreed: false });
    else this.#served = served;
  }

  /** Returns the kind of the store's rows and locks, or null if it has none. */
  async #stored(): Promise<KeyMode | null> {
    const { backend, engine } = this.#deps;
    if (!backend.memoryLocks.areNone) return "transactional";
    const { isModeAgreed, mode } = this.#record;
    // A replica also gets rows from other stores, so a kind that it chose alone may be wrong.
    const certain = isModeAgreed || !backend.isReplicated ? mode : null;
    const sampled = await sampleRows(engine, certain === null ? sampleRowsMax : 1);
    return sampled === null ? null : (certain ?? sampled);
  }

  async #write(changes: Partial<StoreRecord>): Promise<void> {
    const { isModeAgreed = false, mode, strays } = this.#record;
    const record = { isModeAgreed, ...this.#record, ...changes };
    const isSameMode = record.mode === mode && record.isModeAgreed === isModeAgreed;
    if (isSameMode && record.strays === strays) return;
    const batch = createWriteBatch();
    putStoreRecord(batch, record);
    await this.#deps.engine.write(batch, { sync: true });
    this.#record = record;
  }
}

function ignoreIoError(error: unknown): void {
  if (!(error instanceof IoError)) throw error;
}

/** Stands in for a PD that keeps no record. */
function decideAlone({ hasStrays, held, isWrite, wanted }: FactsReport): FactsReply {
  const mode = held ?? (isWrite ? wanted : null);
  return { apiVersion: null, mode, isMixed: hasStrays, isRecorded: false, vote: 0 };
}
