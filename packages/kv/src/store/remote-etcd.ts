// The store's client for the etcd API of a PD in another process.

import { errorMessage, IoError, withAnySignal } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { Draft } from "../proto/codec.ts";
import type { KV, Watch, WatchRequest } from "../proto/etcdserverpb.ts";
import type { Client } from "../rpc/client.ts";
import type { PlacementEtcd } from "./placement.ts";

export interface EtcdConnection {
  readonly etcd?: Client<typeof KV.methods>;
  readonly watches?: Client<typeof Watch.methods>;
  /** Aborted when the leader stops responding. */
  readonly lost: AbortSignal;
}

interface EtcdCalls {
  reach<Reply>(
    call: (leader: EtcdConnection, signal: AbortSignal) => Promise<Reply>,
  ): Promise<Reply>;
  leader(): Promise<EtcdConnection>;
}

export function createRemoteEtcd(calls: EtcdCalls): PlacementEtcd {
  return {
    txn: (request) =>
      calls.reach(({ etcd = noClient() }, signal) => etcd.Txn(request, { signal })).catch(failed),
    async watch(range, onChange, signal) {
      async function* requests(): AsyncGenerator<Draft<WatchRequest>> {
        yield { type: "create", value: range };
      }
      const { lost, watches = noClient() } = await unlessAborted(calls.leader(), signal).catch(
        failed,
      );
      await withAnySignal([signal, lost], async (until) => {
        for await (const { canceled } of watches.Watch(requests(), { signal: until })) {
          await onChange();
          if (canceled) return;
        }
      }).catch(failed);
    },
  };
}

function noClient(): never {
  throw new IoError("invalid", "the connection has no etcd client");
}

function failed(error: unknown): never {
  throw new IoError("busy", `cannot use PD's etcd keys: ${errorMessage(error)}`, error);
}
