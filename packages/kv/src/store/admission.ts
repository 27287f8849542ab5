// Admission control: decides whether the store serves a kind of request, by its API version and,
// before API V2, by the kind of data that it holds. Without V2's key prefixes, raw and
// transactional keys would be mixed in one key space.

import { errorMessage, IoError } from "@sampan/env";
import type { ApiVersion } from "../core/index.ts";
import type { Maybe } from "../engine/engine.ts";
import type { Draft } from "../proto/codec.ts";
import type { RegionError } from "../proto/errorpb.ts";
import { APIVersion, type Context } from "../proto/kvrpcpb.ts";
import type { Rejected } from "./commands.ts";
import type { KeyUse, StoreMode } from "./key-mode/store-mode.ts";
import type { KeyMode } from "./regions/region-guard.ts";

type VersionedContext = Partial<Pick<Context, "apiVersion" | "regionId">> | null;

export class Admission {
  readonly #mode: StoreMode;
  #hasFailed = false;

  constructor(mode: StoreMode) {
    this.#mode = mode;
  }

  /** True if a write has failed. The engine then rejects writes until it is reopened. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /**
   * Runs the request, or returns `reject(reason)` if the store does not serve it. An engine failure
   * becomes a region error, because clients must not need a gRPC status to decide what to do.
   */
  admit<Reply>(
    use: KeyUse,
    context: VersionedContext,
    reject: (reason: string) => Reply,
    run: () => Maybe<Reply>,
  ): Maybe<Reply | Rejected> {
    const reason = versionError(this.#mode.apiVersion, use.mode, context);
    if (reason !== null) return reject(reason);
    if (this.#mode.serves(use.mode)) return this.#run(context, run);
    return this.#askAndRun(use, context, reject, run).catch((error) => this.#fault(context, error));
  }

  /** Returns synchronously if the request does. */
  #run<Reply>(context: VersionedContext, run: () => Maybe<Reply>): Maybe<Reply | Rejected> {
    this.#mode.inFlight += 1;
    let isWaiting = false;
    try {
      const response = run();
      if (!(response instanceof Promise)) return response;
      isWaiting = true;
      return response.then(
        (later) => {
          this.#mode.inFlight -= 1;
          return later;
        },
        (error: unknown) => {
          this.#mode.inFlight -= 1;
          return this.#fault(context, error);
        },
      );
    } catch (error) {
      return this.#fault(context, error);
    } finally {
      if (!isWaiting) this.#mode.inFlight -= 1;
    }
  }

  #fault(context: VersionedContext, error: unknown): Rejected {
    if (!(error instanceof IoError)) throw error;
    this.#hasFailed ||= error.code === "io" || error.code === "disk-full";
    return { regionError: faultOf(error, context?.regionId) };
  }

  async #askAndRun<Reply>(
    use: KeyUse,
    context: VersionedContext,
    reject: (reason: string) => Reply,
    run: () => Maybe<Reply>,
  ): Promise<Reply | Rejected> {
    const { isWrite, mode } = use;
    // A write starts in the same tick as its last check, because an empty store may give its kind up.
    do {
      if (!(await this.#mode.request(use))) return reject(mixedModeError(mode));
    } while (isWrite && !this.#mode.serves(mode));
    const response = await this.#run(context, run);
    // A read of an empty cluster may have met the first write, of the other kind.
    return !isWrite && this.#mode.excludes(mode) ? reject(mixedModeError(mode)) : response;
  }
}

/** Follows TiKV's check_api_version (src/storage/mod.rs), but a V2 store rejects TiDB's keys. */
export function versionError(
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

export function mixedModeError(mode: KeyMode): string {
  const other = mode === "raw" ? "transactional" : "raw";
  return `this cluster keeps ${other} data: ${mode} keys need a cluster of their own, or API V2`;
}

function faultOf(error: IoError, regionId: bigint | undefined): Draft<RegionError> {
  const message = errorMessage(error);
  switch (error.code) {
    case "busy":
    case "closed":
      return { message, serverIsBusy: { reason: message } };
    // Nothing was written, so the client refreshes its region cache and retries.
    case "not-leader":
    case "superseded":
      // BR looks the region up by this ID, and crashes if there is none.
      return { message, notLeader: { regionId } };
    case "stale-region":
      return { message, epochNotMatch: {} };
  }
  // A failed batch may or may not be present after a restart.
  return { message, undeterminedResult: { message } };
}
