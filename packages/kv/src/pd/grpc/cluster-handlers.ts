// PD calls for members, stores and timestamps (TSO), which every client makes first.

import { logicalCount, logicalOf, physicalMs, type Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { ErrorType, type Timestamp as TimestampMessage } from "../../proto/pdpb/header.ts";
import { type PD, ServiceMode } from "../../proto/pdpb.ts";
import { CallRefused, type Handlers } from "../../rpc/handlers.ts";
import type { TimestampOracle } from "../../timestamps/timestamp-oracle.ts";
import { timestampAfter } from "../http/reset-timestamp.ts";
import { membersResponse, type PdMembers } from "../pd-members.ts";
import type { StoreMessage, Stores } from "../stores.ts";
import type { Headers } from "./header.ts";

export interface ClusterDeps {
  readonly headers: Headers;
  readonly stores: Stores;
  readonly oracle: TimestampOracle;
  readonly members: () => PdMembers;
  /** The Unix time of the store's last heartbeat, or null if it is not expected to send any. */
  readonly heardAtMs: (store: StoreMessage) => number | null;
}

export function clusterHandlers(deps: ClusterDeps) {
  const { headers, stores, oracle, members, heardAtMs } = deps;
  const shown = (store: StoreMessage): StoreMessage => {
    return { ...store, lastHeartbeat: BigInt(Math.floor(heardAtMs(store) ?? 0)) * 1_000_000n };
  };
  return {
    // Clients call these two before they have the cluster ID.
    GetMembers: () => ({ header: headers.ok, ...membersResponse(members()) }),
    GetClusterInfo: () => ({ header: headers.ok, serviceModes: [ServiceMode.pdSvcMode] }),

    // hot path
    async *Tso(requests) {
      for await (const request of requests) {
        headers.check(request);
        const { count } = request;
        if (count === 0 || count > logicalCount) {
          throw new CallRefused("invalid-argument", `invalid timestamp count: ${count}`);
        }
        const catchingUp = oracle.catchUp();
        if (catchingUp !== null) await catchingUp;
        yield { header: headers.ok, count, timestamp: toTimestampMessage(oracle.nextRun(count)) };
      }
    },
    GetMinTS: headers.checked(async ({ after }) => {
      return { timestamp: toTimestampMessage(await timestampAfter(oracle, after)) };
    }),

    GetStore: headers.checked(({ storeId }) => {
      const store = stores.byId(storeId);
      // client-go matches this text to drop a store from its cache.
      const message = `invalid store ID ${storeId}, not found`;
      if (store === null) return headers.refused(ErrorType.unknown, message);
      const disk = stores.diskOf(storeId);
      return { store: shown(store), stats: disk === null ? null : { storeId, ...disk } };
    }),
    GetAllStores: headers.checked(({ excludeTombstoneStores }) => {
      const told = stores.all().filter(({ id }) => !excludeTombstoneStores || !stores.hasLeft(id));
      return { stores: told.map(shown) };
    }),
  } satisfies Handlers<typeof PD.methods>;
}

function toTimestampMessage(timestamp: Timestamp): Draft<TimestampMessage> {
  return { physical: BigInt(physicalMs(timestamp)), logical: BigInt(logicalOf(timestamp)) };
}
