// One kind of keys in a cluster of one store, which may be TiKV or Sampan.
//
// The suite's keys are in three regions, which start at y, yc and ye. That is above the keyspace that
// TiKV's PD splits off even under API V1. Scripts that need only one region use the middle one.

import { inspect } from "node:util";
import type { Clock } from "@sampan/env";
import type { Client, Transport } from "@sampan/kv/client";
import {
  type ApiVersion,
  composeTimestamp,
  encodeRegionKey,
  type KeyMode,
  keyCoding,
  type Timestamp,
} from "@sampan/kv/core";
import { type Draft, type errorpb, kvrpcpb, pdpb, tikvpb } from "@sampan/kv/proto";
import { type MethodName, type RequestOf, type ResponseOf, span } from "./script.ts";

export interface Endpoint {
  readonly transport: Transport;
  readonly clock: Clock;
  /** PD's address. */
  readonly pd: string;
}

export interface KeySpace {
  readonly api: ApiVersion;
  readonly mode: KeyMode;
}

interface Routing {
  readonly regionError?: errorpb.RegionError | null;
  readonly error?: kvrpcpb.KeyError | null;
  readonly status?: number;
}

const attemptsMax = 200;
const retryMs = 50;
const collectionMsMax = 120_000;
const pollMs = 250;
const callMsMax = 120_000;
const unavailable = 14;
/**
 * A store raises max_ts to PD's time by itself, so only timestamps ahead of that time give the same
 * computed commit timestamps on every run. Both stores allow a minute.
 */
const leadsMs = { past: -30_000, future: 20_000 } as const;
const slackMs = 20_000;

/** Returns the key with this name in the space. */
export function keyIn({ api, mode }: KeySpace, name: string): Buffer {
  const keyspace = api === "v2" ? `${mode === "raw" ? "r" : "x"}\0\0\0` : "";
  return Buffer.from(keyspace + name, "latin1");
}

/** Returns the end key with which a client reaches all keys of the space. */
export function endOf({ api, mode }: KeySpace): Buffer {
  return Buffer.from(api === "v2" ? `${mode === "raw" ? "r" : "x"}\0\0\x01` : "");
}

export class Store {
  readonly clock: Clock;
  readonly #space: KeySpace;
  readonly #pd: Client<(typeof pdpb.PD)["methods"]>;
  readonly #tikv: Client<(typeof tikvpb.Tikv)["methods"]>;
  readonly #header: { readonly clusterId: bigint | undefined };
  readonly #reservedMs = { past: 0, future: 0 };
  readonly #contexts = new Map<string, Promise<Draft<kvrpcpb.Context>>>();

  /** Connects, and splits the regions. */
  static async open(endpoint: Endpoint, space: KeySpace): Promise<Store> {
    const pd = endpoint.transport.connect(endpoint.pd).client(pdpb.PD);
    const header = { clusterId: (await pd.GetMembers({})).header?.clusterId };
    const [only] = (await pd.GetAllStores({ header })).stores;
    const tikv = endpoint.transport.connect(only?.address ?? "").client(tikvpb.Tikv);
    const store = new Store(endpoint.clock, space, { pd, tikv, header });
    for (const name of ["y", "yc", "ye"]) await store.#split(keyIn(space, name));
    if (space.api === "v2") await store.#split(endOf(space));
    store.#contexts.clear();
    return store;
  }

  private constructor(
    clock: Clock,
    space: KeySpace,
    clients: {
      readonly pd: Client<(typeof pdpb.PD)["methods"]>;
      readonly tikv: Client<(typeof tikvpb.Tikv)["methods"]>;
      readonly header: { readonly clusterId: bigint | undefined };
    },
  ) {
    this.clock = clock;
    this.#space = space;
    this.#pd = clients.pd;
    this.#tikv = clients.tikv;
    this.#header = clients.header;
  }

  /** Repeats the call while its region is not ready. A failed call returns its gRPC `status`. */
  async call<Name extends MethodName>(
    method: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name>> {
    const { at = keyIn(this.#space, "yd"), context: own } = request as RequestOf<"KvGet">;
    const send = this.#tikv[method] as (request: object, options: object) => Promise<object>;
    const name = Buffer.from(at).toString("latin1");
    for (let attempt = 1; ; attempt++) {
      const located = this.#contexts.get(name) ?? this.#locate(at);
      this.#contexts.set(name, located);
      const context = { ...(await located), ...own };
      const stop = new AbortController();
      const timer = this.clock.timer(callMsMax, () => stop.abort());
      const response: Routing = await send({ ...request, context }, { signal: stop.signal })
        .catch((error: Error & { code?: number }) => {
          if (error.code === undefined || error.code === unavailable || stop.signal.aborted)
            throw new Error(`${method} failed: ${error.message}`, { cause: error });
          return { status: error.code };
        })
        .finally(() => timer.cancel());
      if (!isTemporary(response)) return response as ResponseOf<Name>;
      if (attempt === attemptsMax)
        throw new Error(`${method} is still refused: ${inspect(response)}`);
      this.#contexts.delete(name);
      await this.clock.sleep(retryMs);
    }
  }

  /** Returns the start of `span.ms` milliseconds that follow all those reserved at that time before. */
  async reserve(time: keyof typeof leadsMs): Promise<Timestamp> {
    const earliestMs = Math.floor(this.clock.now()) + leadsMs[time];
    const startMs = Math.max(this.#reservedMs[time], earliestMs);
    this.#reservedMs[time] = startMs + span.ms;
    if (startMs > earliestMs + slackMs) await this.clock.sleep(startMs - earliestMs - slackMs);
    return composeTimestamp(startMs, 0);
  }

  /** Advances the safe point, and waits until a key after those of the scripts has lost its old version. */
  async collect(safePoint: Timestamp): Promise<void> {
    const key = keyIn(this.#space, "yd\xff");
    for (const startVersion of [safePoint - 4n, safePoint - 2n]) {
      const mutations = [{ op: kvrpcpb.Op.put, key, value: key }];
      await this.call("KvPrewrite", { startVersion, mutations, primaryLock: key });
      await this.call("KvCommit", { startVersion, keys: [key], commitVersion: startVersion + 1n });
    }
    await this.#pd.UpdateGCSafePoint({ header: this.#header, safePoint });
    const endMs = this.clock.monotonic() + collectionMsMax;
    while ((await this.call("MvccGetByKey", { key })).info?.writes.length !== 1) {
      if (this.clock.monotonic() > endMs)
        throw new Error("the store does not collect old versions");
      await this.clock.sleep(pollMs);
    }
  }

  /** Deletes all keys of the suite. */
  async clear(): Promise<void> {
    const isRaw = this.#space.mode === "raw";
    for (const names of [
      ["y", "yc"],
      ["yc", "ye"],
      ["ye", "z"],
    ]) {
      const [startKey, endKey] = names.map((name) => keyIn(this.#space, name));
      const range = { at: startKey ?? Buffer.alloc(0), startKey, endKey };
      const { error, regionError } = await this.call(
        isRaw ? "RawDeleteRange" : "KvDeleteRange",
        range,
      );
      if (error || regionError)
        throw new Error(`cannot delete keys: ${error || regionError?.message}`);
    }
  }

  async #split(key: Buffer): Promise<void> {
    const regionKey = this.#regionKey(key);
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const { region } = await this.#pd.GetRegion({ header: this.#header, regionKey });
      if (region !== null && Buffer.compare(region.startKey, regionKey) === 0) return;
      await this.call("SplitRegion", {
        at: key,
        splitKeys: [key],
        isRawKv: this.#space.mode === "raw",
      });
      await this.clock.sleep(retryMs);
    }
    throw new Error(`cannot split the region at ${key.toString("hex")}`);
  }

  async #locate(key: Uint8Array): Promise<Draft<kvrpcpb.Context>> {
    const regionKey = this.#regionKey(key);
    const { region, leader } = await this.#pd.GetRegion({ header: this.#header, regionKey });
    const { v1, v2 } = kvrpcpb.APIVersion;
    return {
      regionId: region?.id,
      regionEpoch: region?.regionEpoch,
      peer: leader ?? region?.peers[0],
      apiVersion: this.#space.api === "v2" ? v2 : v1,
    };
  }

  #regionKey(key: Uint8Array): Uint8Array {
    return encodeRegionKey(keyCoding(this.#space.api, this.#space.mode), key);
  }
}

function isTemporary({ error: keyError, regionError: error }: Routing): boolean {
  // An overloaded Sampan skips a rollback that would release no lock.
  if (!error) return /overloaded/.test(keyError?.retryable ?? "");
  const { epochNotMatch, maxTimestampNotSynced, notLeader, regionNotFound, serverIsBusy } = error;
  const kinds = [epochNotMatch, maxTimestampNotSynced, notLeader, regionNotFound, serverIsBusy];
  return kinds.some(Boolean) || error.storeNotMatch !== null;
}
