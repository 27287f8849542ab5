// Records the coprocessor requests of random queries, the pairs that they read and the store's
// replies, for the test that replays them without TiDB. A query is recorded only if TiDB computes the
// same rows without pushdown.

import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { freePort } from "@sampan/env/testing/ports";
import { coprocessor, type Message, tikvpb } from "@sampan/kv/proto";
import { connectRpc } from "@sampan/kv/rpc/client";
import { root } from "../../../harness/root.ts";
import type { Check } from "../../client.ts";
import { type Site, startNode, startTidb } from "../servers.ts";
import { compare } from "./compare.ts";
import { openTables } from "./queries.ts";
import { pushedSql, randomQuery } from "./query.ts";
import { startRecordingRelay } from "./recording-relay.ts";
import { tables } from "./tables.ts";

const file = "packages/kv/src/store/testdata/tidb-requests.json.gz";
const queryCount = 200;
const recordedTables = tables.filter(({ name }) => /^(int|text|decimal)_handle$/.test(name));
/** A duration becomes a date by way of the current day, so these may not replay. */
const dependsOnToday = /sysdate|\bt[06]\b|as time|maketime/;

export async function recordCheck(seed: number, site: Site): Promise<Check> {
  const port = await freePort();
  const relay = await startRecordingRelay(`127.0.0.1:${port}`, site);
  const addresses = {
    SAMPAN_STORE_LISTEN: `127.0.0.1:${port}`,
    SAMPAN_STORE_ADDRESS: relay.address,
  };
  const { pd } = await startNode(addresses, site);
  const unbatched = await startTidb({ pd, settings: ["tikv-client.max-batch-size = 0"] }, site);
  const session = await openTables(unbatched, { seed, tables: recordedTables }, site);
  await session.rows("set tidb_enable_paging = off");
  const connection = connectRpc({ host: "127.0.0.1", port });
  site.atEnd(async () => connection.close());
  const store = connection.client(tikvpb.Tikv);
  const pairs = new Map<string, string>();
  const keepPairs = async ({ context, ranges, startTs: version }: coprocessor.Request) => {
    for (const { start: startKey, end: endKey } of ranges) {
      const scanned = await store.KvScan({ context, startKey, endKey, version, limit: 10_000 });
      assert.equal(scanned.regionError, null);
      for (const { key, value } of scanned.pairs) pairs.set(base64(key), base64(value));
    }
  };

  const run = async () => {
    const calls: { sql: string; request: string; reply: string }[] = [];
    for (let number = 0, recorded = 0; recorded < queryCount; number += 1) {
      const query = randomQuery(createSimulatedRandom(seed, `query ${number}`));
      const sql = pushedSql(query);
      if (!recordedTables.includes(query.table) || dependsOnToday.test(sql)) continue;
      if ((await compare(query, { tested: session, unistore: session })) !== "same") continue;
      const startTs = BigInt((await session.value("begin; select @@tidb_current_ts")) ?? 0);
      relay.take();
      await session.rows(`${sql}; commit`);
      for (const exchange of relay.take()) {
        const request = decode(coprocessor.Request, exchange.request);
        // The others are TiDB's background work.
        if (request.startTs !== startTs) continue;
        const { data, regionError } = decode(coprocessor.Response, exchange.response);
        if (regionError !== null) continue;
        await keepPairs(request);
        const bare = coprocessor.Request.encode({
          tp: request.tp,
          data: request.data,
          ranges: request.ranges,
        });
        calls.push({
          sql: `${query.settings}; ${sql}`,
          request: base64(bare),
          reply: base64(data),
        });
      }
      recorded += 1;
    }
    assert.ok(calls.length >= queryCount, `only ${calls.length} requests passed the relay`);
    const path = join(root, file);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, gzipSync(JSON.stringify({ pairs: [...pairs], calls }), { level: 9 }));
  };
  return { name: `writes ${file}`, run };
}

function decode<Value>(message: Message<Value>, bytes: Buffer): Value {
  const decoded = message.decode(bytes);
  assert.ok(decoded.ok, `cannot decode a ${message.name}`);
  return decoded.value;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
