// Reads a cluster's time, and moves its GC safe point.

import { createGrpcTransport } from "@sampan/kv/client";
import { pdpb } from "@sampan/kv/proto";
import type { Session } from "./sql.ts";

export async function timestampOf(session: Session): Promise<bigint> {
  const timestamp = await session.value("begin; select @@tidb_current_ts");
  await session.rows("rollback");
  return BigInt(timestamp ?? "");
}

export async function advanceSafePoint(pd: string, safePoint: bigint): Promise<void> {
  const connection = createGrpcTransport().connect(pd);
  try {
    const client = connection.client(pdpb.PD);
    const { header } = await client.GetMembers({});
    await client.UpdateGCSafePoint({ header: { clusterId: header?.clusterId }, safePoint });
  } finally {
    connection.close();
  }
}
