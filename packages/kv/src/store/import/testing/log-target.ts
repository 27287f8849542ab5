// Plays BR's part of a log restore against three simulated stores.

import assert from "node:assert/strict";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  withReplicatedCluster,
} from "../../../client/testing/replicated-cluster.ts";
import { restoreWriteSpan } from "../../../core/actions/restore.ts";
import {
  dataRange,
  decodeVersionKey,
  decodeWrite,
  encodeWrite,
  newWrite,
  type Timestamp,
  timestampMax,
  versionKey,
} from "../../../core/index.ts";
import type { Draft } from "../../../proto/codec.ts";
import { ApplyRequest, type KVMeta } from "../../../proto/import-sstpb.ts";
import type { Context } from "../../../proto/kvrpcpb.ts";
import { PD } from "../../../proto/pdpb.ts";
import { entryBytes, type LogEntry, sha256Of, writeEntry } from "../../log-backup/log-file.ts";
import type { Store } from "../../store.ts";
import { contextOf, copied } from "../../testing/store-world.ts";
// The simulated world cannot wait for a module to load.
import "../log-restorer.ts";
import "../schema-puts.ts";

export const long = "x".repeat(300);
const call = { signal: new AbortController().signal };
const rule = { oldKeyPrefix: Buffer.from("a"), newKeyPrefix: Buffer.from("b") };

export function entry(key: string, timestamp: Timestamp, value: Uint8Array | string): LogEntry {
  return { key: versionKey(Buffer.from(key), timestamp).subarray(1), value: Buffer.from(value) };
}

/** A long value needs an entry of its own at `startTs`. */
export function commit(
  key: string,
  commitTs: Timestamp,
  value: string | null,
  startTs = commitTs - 1n,
): LogEntry {
  const short = value === null || value.length >= long.length ? null : Buffer.from(value);
  return entry(
    key,
    commitTs,
    encodeWrite(newWrite(value === null ? "delete" : "put", startTs, short)),
  );
}

export class LogTarget {
  readonly cluster: ReplicatedCluster;

  constructor(cluster: ReplicatedCluster) {
    this.cluster = cluster;
  }

  /** Appends a section to the log's only file. */
  section(cf: string, entries: readonly LogEntry[], more: Draft<KVMeta> = {}): Draft<KVMeta> {
    const content = Buffer.alloc(entries.reduce((sum, each) => sum + entryBytes(each), 0));
    entries.reduce((offset, each) => writeEntry(content, offset, each), 0);
    const { files } = this.cluster.backups;
    const name = "v1/1.log";
    const before = files.get(name) ?? Buffer.alloc(0);
    files.set(name, Buffer.concat([before, content]));
    const length = BigInt(content.length);
    const range = { rangeOffset: BigInt(before.length), rangeLength: length };
    return {
      name,
      cf,
      length,
      ...range,
      sha256: sha256Of(content),
      restoreTs: timestampMax,
      ...more,
    };
  }

  /** Sends a request to one store after the other, until `send` returns true. */
  async onLeader(send: (store: Store, context: Draft<Context>) => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < 30; attempt++) {
      for (const { id, running } of this.cluster.stores) {
        if (running === null || id === this.cluster.deaf) continue;
        const peer = { id: BigInt(10 + id), storeId: BigInt(id) };
        if (await send(running.store, { ...contextOf(first, "v1"), peer })) return;
      }
      await this.cluster.world.env.clock.sleep(500);
    }
    assert.fail("no store took the request");
  }

  /** Restores the keys that start with `a` under `b`. */
  apply(...metas: Draft<KVMeta>[]): Promise<void> {
    const files =
      metas.length === 1
        ? { meta: metas[0], rewriteRule: rule }
        : { metas, rewriteRules: metas.map(() => rule) };
    return this.onLeader(async ({ importSst }, context) => {
      const request = copied<ApplyRequest>(ApplyRequest, { ...files, context });
      return (await importSst.Apply?.(request, call))?.error === undefined;
    });
  }

  finish(): Promise<void> {
    return this.onLeader(
      async ({ importSst }) => (await importSst.ClearFiles?.({}, call)) !== undefined,
    );
  }

  /** Tries to move the safe point, by default to the present, and waits for GC. Returns whether it moved. */
  async collect(upTo?: Timestamp): Promise<boolean> {
    const { cluster } = this;
    const { clusterId, restores, timestamp } = cluster.pd ?? assert.fail();
    // Skips the time for which restored deletions are kept.
    await restores?.timestampAfter((await timestamp()) + restoreWriteSpan);
    const safePoint = upTo ?? (await timestamp());
    const pd = cluster.transport().connect("pd.test:2379").client(PD);
    const { newSafePoint } = await pd.UpdateGCSafePoint({ header: { clusterId }, safePoint });
    await cluster.world.env.clock.sleep(25_000);
    return newSafePoint === safePoint;
  }

  /** Asserts that each store has exactly these records, as `key@commitTs=value`, and these unused values. */
  async assertStored(expected: readonly string[], unused: "none" | "any" = "none"): Promise<void> {
    for (const store of this.cluster.stores) {
      const values = await rowsOf(store, "default");
      const records = [...(await rowsOf(store, "write"))].map(([name, record]) => {
        const write = decodeWrite(record);
        assert.ok(write.ok);
        const { shortValue, startTs, type } = write.value;
        if (type !== "put") return `${name} ${type}`;
        const valueName = name.replace(/\d+$/, `${startTs}`);
        const value = shortValue ?? values.get(valueName);
        values.delete(valueName);
        return `${name}=${value}`;
      });
      assert.deepEqual(records, expected, `store ${store.id}`);
      if (unused === "none") assert.deepEqual([...values.keys()], []);
    }
  }
}

async function rowsOf(
  { node }: ReplicatedStore,
  family: "default" | "write",
): Promise<Map<string, Buffer>> {
  const found = new Map<string, Buffer>();
  const rows = node.data.iterate(family, {
    ...dataRange(Buffer.alloc(0), null),
    reverse: false,
    snapshot: null,
  });
  while (await rows.next()) {
    const version = decodeVersionKey(rows.key);
    assert.ok(version.ok);
    found.set(`${version.value.key}@${version.value.timestamp}`, Buffer.from(rows.value));
  }
  rows.close();
  return found;
}

/** The cluster's safe point is far above the small timestamps that the tests restore. */
export function withLogTarget(
  seed: number,
  body: (target: LogTarget) => Promise<void>,
): Promise<void> {
  return withReplicatedCluster(seed, async (cluster) => {
    cluster.network.isCalm = true;
    const target = new LogTarget(cluster);
    await target.collect();
    await body(target);
  });
}
