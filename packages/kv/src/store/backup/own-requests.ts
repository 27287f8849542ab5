// Serves a request that the store makes to itself. It passes the same checks as a client's.

import { assert, IoError } from "@sampan/env";
import { type ApiVersion, peerOnStore, type Region, type StoreId } from "../../core/index.ts";
import { Context } from "../../proto/kvrpcpb.ts";
import { type Rejected, txnChecks } from "../commands.ts";
import type { Dispatcher } from "../dispatch.ts";
import { regionToWire } from "../regions/region-message.ts";

/** A lasting failure. A handler returns it, because a thrown one would become a region error. */
export class Refusal {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

/** Throws the `IoError` `invalid` for a `Refusal`, or if the store holds raw keys. */
export type ServeRegion = <Reply extends object>(
  region: Region,
  run: (context: Context) => Promise<Reply | Refusal>,
) => Promise<Reply | Rejected>;

const checks = txnChecks((reason) => new Refusal(reason));

export function createServeRegion(
  dispatcher: Dispatcher,
  { storeId, apiVersion }: { readonly storeId: StoreId; readonly apiVersion: ApiVersion },
): ServeRegion {
  return async (region, run) => {
    const { id: regionId, regionEpoch } = regionToWire(region);
    const peer = { id: BigInt(peerOnStore(region, storeId)?.id ?? 0), storeId: BigInt(storeId) };
    const draft = { regionId, regionEpoch, peer, apiVersion: apiVersion === "v2" ? 2 : 0 };
    // Decoding fills in the absent fields.
    const decoded = Context.decode(Context.encode(draft));
    assert(decoded.ok, "an encoded context decodes");
    const context = decoded.value;
    const reply = await dispatcher.serve(checks, { context }, () => run(context));
    if (reply instanceof Refusal) throw new IoError("invalid", reply.reason);
    return reply;
  };
}
