// Serves a request that the store makes to itself. It passes the same checks as a client's.

import { assert, IoError } from "@sampan/env";
import {
  type ApiVersion,
  type KeyMode,
  peerOnStore,
  type Region,
  type StoreId,
} from "../../core/index.ts";
import { APIVersion, Context } from "../../proto/kvrpcpb.ts";
import { defaultChecks, type Rejected, txnChecks } from "../commands.ts";
import type { Dispatcher } from "../dispatch.ts";
import { regionToWire } from "../regions/region-message.ts";

export const wireApiVersions: Readonly<Record<ApiVersion, number>> = {
  v1: APIVersion.v1,
  v1ttl: APIVersion.v1Ttl,
  v2: APIVersion.v2,
};

/** A lasting failure. A handler returns it, because a thrown one would become a region error. */
export class Refusal {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

/**
 * Throws the `IoError` `invalid` for a `Refusal`, or for a transactional request, which is the default,
 * to a store of raw keys. A raw handler checks admission itself.
 */
export type ServeRegion = <Reply extends object>(
  region: Region,
  run: (context: Context) => Promise<Reply | Refusal>,
  mode?: KeyMode,
) => Promise<Reply | Rejected>;

const checks = { transactional: txnChecks((reason) => new Refusal(reason)), raw: defaultChecks };

export function createServeRegion(
  dispatcher: Dispatcher,
  { storeId, apiVersion }: { readonly storeId: StoreId; readonly apiVersion: ApiVersion },
): ServeRegion {
  return async (region, run, mode = "transactional") => {
    const { id: regionId, regionEpoch } = regionToWire(region);
    const peer = { id: BigInt(peerOnStore(region, storeId)?.id ?? 0), storeId: BigInt(storeId) };
    const draft = { regionId, regionEpoch, peer, apiVersion: apiVersion === "v2" ? 2 : 0 };
    // Decoding fills in the absent fields.
    const decoded = Context.decode(Context.encode(draft));
    assert(decoded.ok, "an encoded context decodes");
    const context = decoded.value;
    const reply = await dispatcher.serve(checks[mode], { context }, () => run(context));
    if (reply instanceof Refusal) throw new IoError("invalid", reply.reason);
    return reply;
  };
}
