// The etcd calls of a store that runs in PD's process (`PlacementEtcd` in store/placement.ts).

import { assert, IoError } from "@sampan/env";
import type { Draft, Message } from "../../proto/codec.ts";
import {
  TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
  WatchRequest,
} from "../../proto/etcdserverpb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import type { EtcdParts } from "./handlers.ts";

export type LocalEtcdClient = ReturnType<typeof createLocalClient>;

export function createLocalClient({ keys, watches }: Pick<EtcdParts, "keys" | "watches">) {
  return {
    txn: (request: Draft<TxnRequest>): Promise<TxnResponse> =>
      keys.txn(withDefaults<TxnRequest>(TxnRequest, request)).catch(rethrowRefusal),
    async watch(
      range: Draft<WatchCreateRequest>,
      onChange: () => Promise<void>,
      signal: AbortSignal,
    ): Promise<void> {
      const request = withDefaults(WatchRequest, { type: "create", value: range });
      try {
        for await (const { canceled } of watches.serve([request], signal)) {
          await onChange();
          if (canceled) return;
        }
      } catch (error) {
        rethrowRefusal(error);
      }
    },
  };
}

function withDefaults<Value>(message: Message<Value>, draft: Draft<Value>): Value {
  const decoded = message.decode(message.encode(draft));
  assert(decoded.ok, "an encoded message can be decoded");
  return decoded.value;
}

function rethrowRefusal(error: unknown): never {
  throw error instanceof CallRefused ? new IoError("busy", error.message, error) : error;
}
