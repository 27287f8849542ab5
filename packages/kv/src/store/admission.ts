// Admission control: decides whether the store serves a kind of request, by its API version and,
// before API V2, by the kind of data that it holds. Without V2's key prefixes, raw and
// transactional keys would be mixed in one key space.

import { errorMessage, IoError } from "@sampan/env";
import { type ApiVersion, decodeRegionKey } from "../core/index.ts";
import { type Engine, type Family, families, type Maybe } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Draft } from "../proto/codec.ts";
import type { RegionError } from "../proto/errorpb.ts";
import { APIVersion, type Context } from "../proto/kvrpcpb.ts";
import type { Rejected } from "./commands.ts";
import { Latches } from "./latches.ts";
import type { RegionChanges } from "./regions/region-changes.ts";
import type { KeyMode } from "./regions/region-guard.ts";
import { putStoreRecord, type StoreRecord } from "./store-records.ts";
import type { StoreRegions } from "./store-regions.ts";
import type { MemoryLocks } from "./transactional/memory-locks.ts";

type VersionedContext = Pick<Context, "apiVersion"> | null;

export interface AdmissionDeps {
  /** The local engine; its writes are not replicated. */
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly isReplicated: boolean;
  readonly memoryLocks: Pick<MemoryLocks, "areNone">;
}

const dataFamilies: readonly Family[] = families.filter((family) => family !== "raft");
/** All data keys start with `z` (core/data-key.ts). */
const dataStart = Buffer.from("z");
const dataEnd = Buffer.from("{");
const claims = [Buffer.alloc(0)];

export class Admission {
  readonly #engine: Engine;
  readonly #regions: StoreRegions;
  readonly #changes: RegionChanges;
  readonly #isReplicated: boolean;
  readonly #memoryLocks: AdmissionDeps["memoryLocks"];
  readonly #latches = new Latches();
  #record: StoreRecord;
  #hasFailed = false;
  /** The number of requests in flight. All of them have the mode in the store record. */
  #open = 0;

  constructor(deps: AdmissionDeps, record: StoreRecord) {
    this.#engine = deps.engine;
    this.#regions = deps.regions;
    this.#changes = deps.changes;
    this.#isReplicated = deps.isReplicated;
    this.#memoryLocks = deps.memoryLocks;
    this.#record = record;
  }

  /** True if a write has failed. The engine then rejects writes until it is reopened. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** The kind of data that the store currently holds. It is irrelevant with API V2. */
  get mode(): KeyMode {
    return this.#record.mode ?? "transactional";
  }

  /** Like `mode`, but also right on a replica that has served no request yet. */
  async modeOfData(): Promise<KeyMode> {
    const { apiVersion, mode } = this.#record;
    if (mode !== null || apiVersion === "v2" || !this.#isReplicated) return this.mode;
    return (await this.#hasRows(["lock", "write"])) ? "transactional" : "raw";
  }

  /**
   * Returns whether a region may start at this region key, which must not fall inside an encoded
   * user key. A store without data accepts any key.
   */
  isBoundary(key: Uint8Array): boolean {
    const { apiVersion, mode } = this.#record;
    if (apiVersion !== "v2" && mode === null) return true;
    return decodeRegionKey(this.#regions.coding(this.mode), key).ok;
  }

  /**
   * Runs the request, or returns `reject(reason)` if the store does not serve it. An engine failure
   * becomes a region error, because clients must not need a gRPC status to decide what to do.
   */
  admit<Reply>(
    mode: KeyMode,
    context: VersionedContext,
    reject: (reason: string) => Reply,
    run: () => Maybe<Reply>,
  ): Maybe<Reply | Rejected> {
    const reason = versionError(this.#record.apiVersion, mode, context);
    if (reason !== null) return reject(reason);
    if (this.#isOf(mode)) return this.#run(run);
    return this.#claimAndRun(mode, reject, run).catch((error) => this.#fault(error));
  }

  #isOf(mode: KeyMode): boolean {
    return this.#record.apiVersion === "v2" || this.#record.mode === mode;
  }

  /** Returns synchronously if the request does. */
  #run<Reply>(run: () => Maybe<Reply>): Maybe<Reply | Rejected> {
    this.#open += 1;
    let isWaiting = false;
    try {
      const response = run();
      if (!(response instanceof Promise)) return response;
      isWaiting = true;
      return response.then(
        (later) => {
          this.#open -= 1;
          return later;
        },
        (error: unknown) => {
          this.#open -= 1;
          return this.#fault(error);
        },
      );
    } catch (error) {
      return this.#fault(error);
    } finally {
      if (!isWaiting) this.#open -= 1;
    }
  }

  #fault(error: unknown): Rejected {
    if (!(error instanceof IoError)) throw error;
    this.#hasFailed ||= error.code === "io" || error.code === "disk-full";
    return { regionError: faultOf(error) };
  }

  async #claimAndRun<Reply>(
    mode: KeyMode,
    reject: (reason: string) => Reply,
    run: () => Maybe<Reply>,
  ): Promise<Reply | Rejected> {
    while (!this.#isOf(mode)) {
      if (!(await this.#claim(mode))) return reject(mixedModeError(mode));
    }
    // Run in the same tick as the last mode check, because an empty store may switch modes again.
    return this.#run(run);
  }

  /** Switches the store to this mode. An empty store may switch any number of times. */
  #claim(mode: KeyMode): Maybe<boolean> {
    return this.#latches.hold(claims, async () => {
      const before = this.#record;
      if (before.mode === mode) return true;
      if (this.#open > 0) return false;
      // With a null mode, requests that arrive meanwhile queue behind this claim.
      this.#record = { ...before, mode: null };
      try {
        if (!(await this.#isFree(mode))) return false;
        if (!this.#regions.areReadableAs(mode)) {
          if (this.#isReplicated) return false;
          await this.#changes.join();
        }
        const batch = createWriteBatch();
        putStoreRecord(batch, { ...before, mode });
        await this.#engine.write(batch, { sync: true });
        this.#record = { ...before, mode };
        return true;
      } finally {
        if (this.#record.mode === null) this.#record = before;
      }
    });
  }

  /** Returns true if the store holds no key of the other mode. */
  async #isFree(mode: KeyMode): Promise<boolean> {
    if (mode === "raw" && !this.#memoryLocks.areNone) return false;
    if (!(await this.#hasRows(dataFamilies))) return true;
    if (!this.#isReplicated) return false;
    // Other stores have led the regions so far. Their transactional writes left locks or versions.
    return (await this.#hasRows(["lock", "write"])) === (mode === "transactional");
  }

  async #hasRows(among: readonly Family[]): Promise<boolean> {
    for (const family of among) {
      const rows = this.#engine.iterate(family, {
        lower: dataStart,
        upper: dataEnd,
        reverse: false,
        snapshot: null,
        keysOnly: true,
      });
      try {
        if (await rows.next()) return true;
      } finally {
        rows.close();
      }
    }
    return false;
  }
}

/** Follows TiKV's check_api_version (src/storage/mod.rs), but a V2 store rejects TiDB's keys. */
function versionError(
  apiVersion: ApiVersion,
  mode: KeyMode,
  context: VersionedContext,
): string | null {
  const requested = context?.apiVersion ?? APIVersion.v1;
  const served = apiVersion === "v2" ? APIVersion.v2 : APIVersion.v1;
  if (requested !== served) {
    return `the request has API version ${requested}, but this cluster serves ${served}`;
  }
  if (apiVersion === "v1ttl" && mode === "transactional") {
    return "this cluster runs API V1TTL, which has raw keys only";
  }
  return null;
}

function mixedModeError(mode: KeyMode): string {
  const other = mode === "raw" ? "transactional" : "raw";
  return `this cluster keeps ${other} data: ${mode} keys need a cluster of their own, or API V2`;
}

function faultOf(error: IoError): Draft<RegionError> {
  const message = errorMessage(error);
  switch (error.code) {
    case "busy":
    case "closed":
      return { message, serverIsBusy: { reason: message } };
    // Nothing was written, so the client refreshes its region cache and retries.
    case "not-leader":
    case "superseded":
      return { message, notLeader: {} };
    case "stale-region":
      return { message, epochNotMatch: {} };
  }
  // A failed batch may or may not be present after a restart.
  return { message, undeterminedResult: { message } };
}
