// Ingests one entry of a unique index, as a batch of an index build would.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createGrpcTransport } from "@sampan/kv/client";
import { encodeRegionKey } from "@sampan/kv/core";
import { importSstpb, pdpb } from "@sampan/kv/proto";

/** An entry of the first index of a table, which is on one integer column. */
export interface IndexEntry {
  readonly tableId: bigint;
  readonly indexed: bigint;
  readonly rowId: bigint;
  readonly commitTs: bigint;
}

export async function ingestEntry(pd: string, entry: IndexEntry): Promise<void> {
  const hex = (value: bigint) => value.toString(16).padStart(16, "0");
  const signed = (value: bigint) => hex(value + 2n ** 63n);
  // "t", the table, "_i", the index, and the flag of an integer.
  const key = Buffer.from(
    `74${signed(entry.tableId)}5f69${signed(1n)}03${signed(entry.indexed)}`,
    "hex",
  );
  const pairs = [{ key, value: Buffer.from(hex(entry.rowId), "hex") }];
  const { address, context } = await locate(pd, key);
  async function* requests() {
    const { regionEpoch, regionId } = context;
    yield { meta: { uuid: randomBytes(16), regionEpoch, regionId } };
    yield { batch: { commitTs: entry.commitTs, pairs } };
  }
  const connection = createGrpcTransport().connect(address);
  try {
    const importer = connection.client(importSstpb.ImportSST);
    for await (const { metas: ssts } of importer.Write(requests())) {
      assert.equal((await importer.MultiIngest({ context, ssts })).error, null);
    }
  } finally {
    connection.close();
  }
}

async function locate(pd: string, key: Buffer) {
  const connection = createGrpcTransport().connect(pd);
  try {
    const client = connection.client(pdpb.PD);
    const header = { clusterId: (await client.GetMembers({})).header?.clusterId };
    const regionKey = encodeRegionKey("memcomparable", key);
    const { leader: peer, region } = await client.GetRegion({ header, regionKey });
    const { store } = await client.GetStore({ header, storeId: peer?.storeId });
    const context = { regionId: region?.id, regionEpoch: region?.regionEpoch, peer };
    return { address: store?.address ?? "", context };
  } finally {
    connection.close();
  }
}
