// Runs a TiDB on the store, and records the coprocessor requests of statements, the pairs that they read
// and the store's replies.

import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { freePort } from "@sampan/env/testing/ports";
import { coprocessor, type Message, tikvpb } from "@sampan/kv/proto";
import { connectRpc } from "@sampan/kv/rpc/client";
import { root } from "../../../harness/root.ts";
import { type Site, startNode, startTidb } from "../servers.ts";
import type { Session } from "../sql.ts";
import { startRecordingRelay } from "./recording-relay.ts";

export interface Recorder {
  /** TiDB's SQL port. */
  readonly port: number;
  /** Runs a statement in a transaction that is rolled back. The session must have these settings. */
  record(session: Session, settings: string, sql: string): Promise<void>;
  /** Writes what was recorded since the last time. The path is relative to the repository. */
  write(file: string): Promise<void>;
}

export async function startRecorder(site: Site): Promise<Recorder> {
  const storePort = await freePort();
  const relay = await startRecordingRelay(`127.0.0.1:${storePort}`, site);
  const addresses = {
    SAMPAN_STORE_LISTEN: `127.0.0.1:${storePort}`,
    SAMPAN_STORE_ADDRESS: relay.address,
  };
  const { pd } = await startNode(addresses, site);
  const port = await startTidb({ pd, settings: ["tikv-client.max-batch-size = 0"] }, site);
  const connection = connectRpc({ host: "127.0.0.1", port: storePort });
  site.atEnd(async () => connection.close());
  const store = connection.client(tikvpb.Tikv);
  const pairs = new Map<string, string>();
  const calls: { sql: string; request: string; reply: string }[] = [];

  async function keepPairs({ context, ranges, startTs: version }: coprocessor.Request) {
    for (const { start: startKey, end: endKey } of ranges) {
      const scanned = await store.KvScan({ context, startKey, endKey, version, limit: 10_000 });
      assert.equal(scanned.regionError, null);
      for (const { key, value } of scanned.pairs) pairs.set(base64(key), base64(value));
    }
  }

  async function record(session: Session, settings: string, sql: string): Promise<void> {
    const begin = "set tidb_enable_paging = off; begin optimistic; select @@tidb_current_ts";
    const startTs = BigInt((await session.value(begin)) ?? 0);
    relay.take();
    await session.attempt(sql);
    await session.rows("rollback");
    const before = calls.length;
    for (const exchange of relay.take()) {
      const request = decode(coprocessor.Request, exchange.request);
      // The others are TiDB's background work.
      if (request.startTs !== startTs) continue;
      const { data, regionError } = decode(coprocessor.Response, exchange.response);
      if (regionError !== null) continue;
      await keepPairs(request);
      const { tp, ranges } = request;
      const bare = coprocessor.Request.encode({ tp, data: request.data, ranges });
      calls.push({ sql: `${settings}; ${sql}`, request: base64(bare), reply: base64(data) });
    }
    assert.ok(calls.length > before, `no request passed the relay for: ${sql}`);
  }

  async function write(file: string): Promise<void> {
    const path = join(root, file);
    const recording = JSON.stringify({ pairs: [...pairs], calls: calls.splice(0) });
    pairs.clear();
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, gzipSync(recording, { level: 9 }));
  }

  return { port, record, write };
}

function decode<Value>(message: Message<Value>, bytes: Buffer): Value {
  const decoded = message.decode(bytes);
  assert.ok(decoded.ok, `cannot decode a ${message.name}`);
  return decoded.value;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
