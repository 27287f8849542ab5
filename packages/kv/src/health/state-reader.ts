// Reads a cluster's state from PD's leader. It has its own connections, so that a timeout does not
// disturb a client's requests.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { type ClusterHealth, readClusterHealth } from "../client/cluster-health.ts";
import { Backoffer } from "../client/routing/backoffer.ts";
import { type Leader, Placement } from "../client/routing/placement.ts";
import { statusOf, type Transport, unimplemented } from "../client/transport.ts";
import { Driver } from "../proto/driverpb.ts";
import { withTimeLimit } from "../rpc/time-limit.ts";
import type { ClusterState } from "./cluster-state.ts";

export const stateRequest = { method: "GET", path: "/pd/api/v1/health/state" } as const;

/** This outlasts an election. */
const retryTimeoutMs = 3_000;
const responseMsMax = 4_000;

export interface StateReader {
  /** Concurrent calls share one request. */
  readonly read: () => Promise<ClusterState>;
  close(): void;
}

export function createStateReader(
  env: Env,
  transport: Transport,
  endpoints: readonly string[],
): StateReader {
  const placement = new Placement(env, transport, endpoints);
  let inFlight: Promise<ClusterState> | null = null;

  /** Returns null if PD lacks the endpoint, as upstream PD and earlier releases do. */
  async function request({ address }: Leader, signal: AbortSignal): Promise<ClusterState | null> {
    const connection = transport.connect(address);
    try {
      const { body, status } = await connection.client(Driver).Page(stateRequest, { signal });
      if (status === 404) return null;
      const text = Buffer.from(body).toString();
      if (status !== 200) throw new Error(`${address} responded with ${status} ${text}`);
      return JSON.parse(text) as ClusterState;
    } catch (error) {
      if (statusOf(error) === unimplemented) return null;
      throw error;
    } finally {
      connection.close();
    }
  }

  async function read(): Promise<ClusterState> {
    const limit = { ms: responseMsMax, outer: undefined };
    const state = await withTimeLimit(env.clock, limit, (signal) => {
      const backoffer = new Backoffer(env, { forMs: retryTimeoutMs, signal });
      return unlessAborted(placement.reach(backoffer, request), signal).catch((error: unknown) => {
        const cause = signal.aborted ? `${endpoints.join(", ")}: timed out` : errorMessage(error);
        throw new IoError("unavailable", cause);
      });
    });
    if (state !== null) return state;
    const health = await readClusterHealth(env, { transport, placement, retryTimeoutMs });
    return partialState(health, env.clock.now());
  }

  return {
    read() {
      inFlight ??= read().finally(() => {
        inFlight = null;
      });
      return inFlight;
    },
    close: () => placement.close(),
  };
}

function partialState({ members, regions, stores }: ClusterHealth, nowMs: number): ClusterState {
  return {
    nowMs,
    members: members.map(({ isLeader, isReachable, name, urls }) => {
      return { name, url: urls[0] ?? "", isLeader, isDown: !isReachable, isSlow: false };
    }),
    stores: stores.map(({ address, disk, id, lastHeartbeatMs, state }) => ({
      id: Number(id),
      address,
      downMs: state === "disconnected" ? nowMs - (lastHeartbeatMs ?? nowMs) : null,
      isLeaving: state === "offline",
      isSlow: false,
      disk: disk && { ...disk, isFull: disk.available === 0 },
    })),
    regions: {
      count: regions.count,
      withoutLeader: { count: regions.withoutQuorum, ids: [] },
      shortOfReplicas: { count: 0, ids: [] },
    },
    gc: null,
    mutes: [],
    isPartial: true,
  };
}
