// Routes stale reads: to the nearest replicas first, then to the leader as an ordinary read.
//
// A replica checks the read against the GC safe point itself, so a local read needs no request to
// PD. Both steps have a timeout that doubles with each round. A read that waits for an unreachable
// leader therefore returns to the nearest replicas, which may be ready by then.

import { setMaxListeners } from "node:events";
import { type Env, errorCode, IoError } from "@sampan/env";
import { collectedMessage, type Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { Peer } from "../../proto/metapb.ts";
import type { CommandRequest } from "../../proto/tikvpb.ts";
import { withTimeLimit } from "../../rpc/time-limit.ts";
import type { KeySpace } from "../key-space.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { Router } from "../routing/by-region.ts";
import type { Cluster } from "../routing/cluster.ts";
import type { RequestOf, ResponseOf } from "../routing/commands.ts";
import type { KnownRegion } from "../routing/region-cache.ts";
import { TransactionError } from "../txn/transaction-error.ts";
import { attempt } from "./attempt.ts";
import { type NearbyDeps, NearbyStores } from "./nearby-stores.ts";
import { StaleRoutes } from "./stale-routes.ts";

export interface StaleRouterDeps extends NearbyDeps {
  readonly cluster: Cluster;
  /** Asks PD for the safe point. */
  readonly safePoint: (retryTimeoutMs: number) => Promise<Timestamp>;
}

type ReadName = "get" | "batchGet" | "scan";
type Response = ResponseOf<ReadName>;

interface Read {
  readonly space: KeySpace;
  readonly region: KnownRegion;
  readonly command: { readonly type: ReadName; readonly value: RequestOf<ReadName> };
  readonly backoffer: Backoffer;
}

const replicaTimeoutMs = 1_000;
const leaderTimeoutMs = 2_000;
/** TiKV's stores do not check the safe point, so the client also polls it while it reads. */
const safePointIntervalMs = 10_000;

export class StaleRouter implements Router {
  readonly regions: StaleRoutes;
  readonly stores: NearbyStores;
  readonly scans: Router["scans"];
  readonly call: Router["call"];
  readonly #env: Env;
  readonly #deps: StaleRouterDeps;
  readonly #closing = new AbortController();
  /** The operations for which a leader has shown that a route was out of date. */
  readonly #rerouted = new WeakSet<Backoffer>();
  #safePoint: Timestamp = 0n;
  #safePointDueMs = -Infinity;

  constructor(env: Env, deps: StaleRouterDeps) {
    const { cluster, placement } = deps;
    const closed = this.#closing.signal;
    setMaxListeners(0, closed);
    this.#env = env;
    this.#deps = deps;
    this.regions = new StaleRoutes(env, { main: cluster.regions, placement, closed });
    this.stores = new NearbyStores(env, deps, closed);
    this.scans = cluster.scans;
    this.call = cluster.call.bind(cluster);
  }

  close(): void {
    this.#closing.abort(new IoError("closed", "the client is closed"));
    this.stores.close();
  }

  /** Like `Cluster.command`. Only a snapshot's reader calls it, so every command is a read. */
  readonly command = ((space, region, command, backoffer) => {
    return this.#read({ space, region, command, backoffer } as Read);
  }) as Router["command"];

  async #read(read: Read): Promise<Response | null> {
    const { backoffer, region } = read;
    const readTs = read.command.value.version ?? 0n;
    this.#pollSafePoint();
    if (readTs < this.#safePoint) throw tooOld(readTs);
    for (let round = 0; ; round += 1) {
      for (const peer of await this.stores.nearest(region.peers, round > 0)) {
        const response = await this.#askReplica(read, peer, replicaTimeoutMs * 2 ** round);
        if (response === null) continue;
        if (response.error?.abort.startsWith(collectedMessage)) throw tooOld(readTs);
        if (response.regionError === null) return response;
        const current = response.regionError.epochNotMatch?.currentRegions ?? [];
        // A replica that has missed a split can still serve the whole range. If it could not, and
        // the leader has corrected the route, adopting the old one again would never end.
        const isNewer = (current[0]?.regionEpoch?.version ?? 0n) > region.epoch.version;
        if (current.length === 0 || (!isNewer && this.#rerouted.has(backoffer))) continue;
        this.regions.replace(region, current);
        await backoffer.backoff("the region changed");
        return null;
      }
      const response = await this.#askLeader(read, leaderTimeoutMs * 2 ** round);
      if (response !== "unavailable") return response;
    }
  }

  /** Returns null if the store does not respond. */
  async #askReplica(read: Read, peer: Peer, timeoutMs: number): Promise<Response | null> {
    const { backoffer, command, region, space } = read;
    const context = { regionId: region.id, regionEpoch: region.epoch, peer, staleRead: true };
    const value = Object.assign({}, command.value, {
      context: Object.assign(context, space.context),
    });
    const request = { type: command.type, value } as Draft<CommandRequest>;
    const limit = { ms: timeoutMs, outer: backoffer.signal };
    const response = await attempt(this.#env.clock, limit, (signal) => {
      return this.stores.stream(peer.storeId).send(request, signal, timeoutMs);
    });
    backoffer.signal?.throwIfAborted();
    this.#closing.signal.throwIfAborted();
    const answer = (response?.value ?? null) as Response | null;
    if (answer === null || answer.regionError?.storeNotMatch != null) {
      this.stores.failed(peer.storeId);
    }
    return answer;
  }

  /** Returns null if the route has changed. Fails when the operation's deadline has passed. */
  async #askLeader(read: Read, timeoutMs: number): Promise<Response | null | "unavailable"> {
    const { backoffer, command, region, space } = read;
    const forMs = Math.max(Math.min(timeoutMs, backoffer.remainingMs), replicaTimeoutMs);
    const limit = { ms: forMs, outer: backoffer.signal };
    let isLate = (): boolean => false;
    try {
      return await withTimeLimit(this.#env.clock, limit, async (signal) => {
        isLate = () => signal.aborted;
        const inner = new Backoffer(this.#env, { forMs, signal });
        const response = await this.#deps.cluster.command(space, region, command, inner);
        if (response === null) {
          await this.regions.reload(region, inner);
          this.#rerouted.add(backoffer);
          await backoffer.backoff("the region changed");
          return null;
        }
        const readTs = command.value.version ?? 0n;
        if (readTs < (await this.#deps.safePoint(forMs))) throw tooOld(readTs);
        return response;
      });
    } catch (error) {
      backoffer.signal?.throwIfAborted();
      if (!isLate() && errorCode(error) !== "unavailable") throw error;
      const cause = "no nearby replica can serve this timestamp, and the leader does not respond";
      await backoffer.backoff("the store cannot be reached", { cause });
      return "unavailable";
    }
  }

  #pollSafePoint(): void {
    const now = this.#env.clock.monotonic();
    if (now < this.#safePointDueMs) return;
    this.#safePointDueMs = now + safePointIntervalMs;
    const keep = (safePoint: Timestamp): void => {
      this.#safePoint = safePoint;
    };
    // One attempt is enough, and a failure is expected while the site is cut off.
    this.#deps.safePoint(0).then(keep, () => undefined);
  }
}

function tooOld(readTs: Timestamp): TransactionError {
  const why = "the versions it reads have been garbage collected; read at a newer timestamp";
  return new TransactionError("too-old", `the snapshot at ${readTs} is too old: ${why}`);
}
