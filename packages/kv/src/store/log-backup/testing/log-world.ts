// Two stores that share PD's etcd keys and a storage in memory, and the steps that BR and TiDB take.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  decodeVersionKey,
  decodeWrite,
  earliest,
  encodeTimestamp,
  latest,
  type Region,
  type Timestamp,
} from "../../../core/index.ts";
import { createMemoryEngine } from "../../../engine/memory.ts";
import { createPlacementDriver, type LocalPlacementDriver } from "../../../pd/pd.ts";
import {
  BackupMeta,
  type CipherInfo,
  Metadata,
  StreamBackupError,
  StreamBackupTaskInfo,
} from "../../../proto/brpb.ts";
import type { Draft, Message } from "../../../proto/codec.ts";
import { Op } from "../../../proto/kvrpcpb.ts";
import { type LogStorage, noBackups } from "../../backup/storage.ts";
import { createMemoryStorage } from "../../backup/testing/memory-backups.ts";
import type { PlacementEtcd } from "../../placement.ts";
import { createStore, type Store } from "../../store.ts";
import { call, contextOf } from "../../testing/store-world.ts";
import { checkLog } from "../check-log.ts";
import { tablePrefix } from "../log-batch.ts";
import { truncationName } from "../log-bounds.ts";
import { checkpointFolder, parseMetadataName } from "../log-chain.ts";
import { decodeEntries, readSection } from "../log-file.ts";
import { brPrefix, keysUnder } from "../task-keys.ts";
// Simulated time would pass while a store loads this from disk.
import "../run-task.ts";

export interface LogNode {
  readonly store: Store;
  readonly region: Region;
  /** Tests replace its methods. */
  readonly storage: LogStorage;
}

export const rowKey = (tableId: bigint, name: string): Buffer =>
  Buffer.concat([tablePrefix(tableId), Buffer.from(`_r${name}`)]);

export function decoded<Value>(message: Message<Value>, bytes: Uint8Array | undefined): Value {
  const result = message.decode(bytes ?? assert.fail("no such record"));
  assert.ok(result.ok);
  return result.value;
}

type Commit = readonly [commitTs: Timestamp, key: string, value: string | null];

export class LogWorld {
  readonly files = new Map<string, Buffer>();
  readonly storage = createMemoryStorage(this.files);
  readonly nodes: LogNode[] = [];
  readonly env: Env;
  readonly pd: LocalPlacementDriver;
  readonly #etcd: PlacementEtcd;
  readonly #commits: Commit[] = [];
  safePoint = 0n;
  /** The etcd requests of the stores. */
  requestCount = 0;

  constructor(env: Env, pd: LocalPlacementDriver) {
    this.env = env;
    this.pd = pd;
    this.#etcd = pd.etcd ?? assert.fail();
  }

  async addNode(env: Env): Promise<Store> {
    const regions: Region[] = [];
    const storage = createMemoryStorage(this.files);
    const { allocateIds, clusterId, timestamp, unfinishedRestore } = this.pd;
    const txn: PlacementEtcd["txn"] = (request) => {
      this.requestCount += 1;
      return this.#etcd.txn(request);
    };
    const placement = {
      allocateIds,
      clusterId,
      timestamp,
      unfinishedRestore,
      etcd: { ...this.#etcd, txn },
      safePoint: async () => this.safePoint,
      report: async (reported: readonly Region[]) => void regions.push(...reported),
    };
    const backups = { ...noBackups, openLogStorage: async () => storage };
    const engine = createMemoryEngine(env, { delayMsMax: 1 });
    const store = await createStore(env, { engine, placement }, { apiVersion: "v1", backups });
    await this.pd.register({
      id: store.id,
      address: `s${store.id}:1`,
      statusAddress: "",
      labels: {},
    });
    this.nodes.push({ store, storage, region: regions[0] ?? assert.fail() });
    return store;
  }

  node(index: number): LogNode {
    return this.nodes[index] ?? assert.fail();
  }

  async commit(
    index: number,
    key: Buffer,
    value: string | null,
    startTs?: Timestamp,
  ): Promise<Timestamp> {
    const { region, store } = this.node(index);
    const request = {
      context: contextOf(region, "v1"),
      startVersion: startTs ?? (await this.pd.timestamp()),
    };
    const mutations = [
      { op: value === null ? Op.del : Op.put, key, value: Buffer.from(value ?? "") },
    ];
    await call(store, "KvPrewrite", { ...request, primaryLock: key, mutations });
    const commitVersion = await this.pd.timestamp();
    const { error, regionError } = await call(store, "KvCommit", {
      ...request,
      keys: [key],
      commitVersion,
    });
    assert.deepEqual([error, regionError], [null, null]);
    if (/^[mt]/.test(key.toString()))
      this.#commits.push([commitVersion, key.toString("hex"), value]);
    return commitVersion;
  }

  async put(name: string, value: Uint8Array = Buffer.alloc(0)): Promise<void> {
    await this.#etcd.txn({
      success: [{ type: "put", value: { key: Buffer.from(brPrefix + name), value } }],
    });
  }

  async list(folder: string): Promise<readonly Uint8Array[]> {
    const { responses } = await this.#etcd.txn({
      success: [{ type: "range", value: keysUnder(brPrefix + folder) }],
    });
    return responses[0]?.type === "range" ? responses[0].value.kvs.map(({ value }) => value) : [];
  }

  async delete(folder: string): Promise<void> {
    await this.#etcd.txn({
      success: [{ type: "deleteRange", value: keysUnder(brPrefix + folder) }],
    });
  }

  async errors(): Promise<string> {
    const records = await this.list("last-error/");
    return records.map((record) => decoded(StreamBackupError, record).errorMessage).join("\n");
  }

  /** Like `br log start`, it continues an existing log. Returns the task's start. */
  async start(task: Draft<StreamBackupTaskInfo> = {}): Promise<Timestamp> {
    const startTs = this.checkpointTs || (await this.pd.timestamp());
    const meta = BackupMeta.encode({ clusterId: this.pd.clusterId, startVersion: startTs });
    if (!this.files.has("backupmeta")) this.files.set("backupmeta", Buffer.from(meta));
    await this.put("ranges/t/m", Buffer.from("n"));
    await this.put("ranges/t/t", Buffer.from("u"));
    const storage = { local: { path: "/log" } };
    await this.put("info/t", StreamBackupTaskInfo.encode({ name: "t", startTs, storage, ...task }));
    return startTs;
  }

  /** Runs rounds of TiDB's advancer. */
  async advance(rounds = 2): Promise<void> {
    const { signal } = new AbortController();
    for (let round = 0; round < rounds; round++) {
      await this.env.clock.sleep(11_000);
      const flushed = this.nodes.map(async ({ region, store }) => {
        const regions = [{ id: BigInt(region.id), epochVersion: BigInt(region.epoch.version) }];
        const response = await store.logBackup?.GetLastFlushTSOfRegion?.({ regions }, { signal });
        return response?.checkpoints?.[0]?.checkpoint ?? 0n;
      });
      const least = (await Promise.all(flushed)).reduce(earliest);
      if (least > 0n) await this.put("checkpoint/t/central_global", encodeTimestamp(least));
      await this.env.clock.sleep(1_000);
    }
  }

  get checkpointTs(): Timestamp {
    const files = [...this.files].filter(([name]) => name.startsWith(checkpointFolder));
    return latest(0n, ...files.map(([, content]) => content.readBigUInt64LE()));
  }

  get chainNames(): string[] {
    return [...this.files.keys()].filter((name) => parseMetadataName(name) !== null);
  }

  truncate(untilTs: Timestamp): void {
    this.files.set(truncationName, Buffer.from(`${untilTs}`));
    for (const [name, content] of this.files) {
      const [group] = name.endsWith(".meta") ? decoded(Metadata, content).fileGroups : [];
      if (group === undefined || group.maxTs >= untilTs) continue;
      this.files.delete(group.path);
      this.files.delete(name);
    }
  }

  /** Returns the sections that BR selects for a restore. */
  select(startTs: Timestamp, restoreTs: Timestamp) {
    const from = (fromTs: Timestamp) => (file: Pick<Metadata, "maxTs" | "minTs">) =>
      file.minTs <= restoreTs && file.maxTs >= fromTs;
    const sectionsFrom = (fromTs: Timestamp) =>
      [...this.files]
        .flatMap(([name, content]) => (name.endsWith(".meta") ? decoded(Metadata, content) : []))
        .filter(from(fromTs))
        .flatMap(({ fileGroups }) => fileGroups)
        .flatMap(({ dataFilesInfo, path }) =>
          dataFilesInfo.map((info) => ({ ...info, name: path })),
        );
    const starts = sectionsFrom(startTs)
      .filter((section) => section.cf === "write" && from(startTs)(section))
      .flatMap((section) => section.minBeginTsInDefaultCf || []);
    const shiftTs = starts.length === 0 ? startTs : starts.reduce(earliest);
    return sectionsFrom(shiftTs).filter((section) =>
      from(section.cf === "write" ? startTs : shiftTs)(section),
    );
  }

  /** Asserts that the log passes its check, and has exactly the commits of the span. */
  async assertRestores(
    startTs: Timestamp,
    restoreTs: Timestamp,
    cipher: CipherInfo | null = null,
  ): Promise<void> {
    await checkLog(this.storage, { startTs, restoreTs });
    const entries = new Map<string, Uint8Array>();
    for (const section of this.select(startTs, restoreTs)) {
      for (const { key, value } of decodeEntries(
        await readSection(this.storage, section, cipher),
      )) {
        assert.ok(key.compare(section.startKey) >= 0 && key.compare(section.endKey) <= 0);
        const version = decodeVersionKey(Buffer.concat([Buffer.from("z"), key]));
        assert.ok(version.ok);
        assert.equal(
          version.value.key.indexOf(section.isMeta ? "m" : tablePrefix(section.tableId)),
          0,
        );
        entries.set(
          `${section.cf} ${version.value.timestamp} ${version.value.key.toString("hex")}`,
          value,
        );
      }
    }
    const commits = [...entries].flatMap(([id, record]): Commit[] => {
      const [family, commitTs = "", key = ""] = id.split(" ");
      const write = decodeWrite(record);
      if (family !== "write" || !write.ok) return [];
      const value = write.value.shortValue ?? entries.get(`default ${write.value.startTs} ${key}`);
      return [[BigInt(commitTs), key, write.value.type === "delete" ? null : String(value)]];
    });
    const inSpan = (all: readonly Commit[]) =>
      all.filter(([ts]) => ts > startTs && ts <= restoreTs).sort();
    assert.deepEqual(inSpan(commits), inSpan(this.#commits));
  }
}

export async function withLog(body: (log: LogWorld) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const run = async (): Promise<void> => {
    const engine = createMemoryEngine(env, { delayMsMax: 1 });
    const options = { engine, clientUrls: ["http://pd.test:2379"], persistFeatures: false };
    const log = new LogWorld(env, await createPlacementDriver(env, options));
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const running: Promise<void>[] = [];
    for (const name of ["a", "b"])
      running.push((await log.addNode(world.process(name).env)).run(stop.signal));
    for (const index of [0, 1]) await log.commit(index, rowKey(1n, "before"), "the log");
    await body(log).finally(() => stop.abort());
    await Promise.all(running);
  };
  await world.drive(run());
}
