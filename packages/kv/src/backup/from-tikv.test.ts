// Backups of a cluster that behaves as TiKV does: with API V1, it serves both kinds of request.

import assert from "node:assert/strict";
import { createBackup, openBackup } from "@sampan/backup";
import { createMemoryDestination } from "@sampan/backup/testing";
import type { Env } from "@sampan/env";
import { openClient } from "../client/client.ts";
import { likeTikv, type TikvStorage } from "../client/testing/like-tikv.ts";
import { type Call, withHooks } from "../client/testing/transport-hooks.ts";
import type { KeyMode } from "../core/index.ts";
import { KeyspaceState } from "../proto/keyspacepb.ts";
import { type ClusterAccess, openClusterAccess } from "./cluster-access.ts";
import { type RestoreProgress, restoreCluster } from "./restore.ts";
import { createClusterSource } from "./source.ts";
import {
  dump,
  put,
  scenario,
  signal,
  type TestCluster,
  type World,
} from "./testing/backup-world.ts";

const endpoints = ["pd.test:1"];
/** A value of this size is stored in the column family of raw keys. */
const long = "v".repeat(300);

async function asTikv<Value>(
  env: Env,
  cluster: TestCluster,
  storage: TikvStorage,
  body: (access: ClusterAccess) => Promise<Value>,
): Promise<Value> {
  const { transport, fatal } = likeTikv(cluster.transport, storage);
  const access = await openClusterAccess(env, { transport }, { endpoints });
  try {
    return await body(access);
  } finally {
    await access.close();
    assert.deepEqual(fatal, []);
  }
}

function backUp(env: Env, cluster: TestCluster, storage: TikvStorage, mode?: KeyMode) {
  return asTikv(env, cluster, storage, async (access) => {
    const warnings: string[] = [];
    const onWarning = (text: string) => void warnings.push(text);
    const source = createClusterSource(env, access, { version: "test", mode, onWarning });
    const destination = createMemoryDestination();
    const { backup } = await createBackup(env, { source, destination }, {}, signal);
    const { recordFormat } = backup.origin;
    return { destination, records: backup.records, recordFormat, warnings };
  });
}

scenario("raw keys are backed up from a TiKV without TTL", async ({ env, start }) => {
  const [source, target] = [await start(), await start()];
  await (await source.connect()).raw.put("k", "v");
  await target.restore((await backUp(env, source, "V1")).destination);
  assert.equal(`${await (await target.connect()).raw.get("k")}`, "v");
  await assert.rejects(backUp(env, source, "V1", "transactional"), /holds raw keys/);
  await assert.rejects(backUp(env, source, "unnamed"), /cannot read expiry times/);
});

scenario("expiry times are backed up from a TiKV with TTL", async ({ env, start }) => {
  const [source, target] = [await start("v1ttl"), await start("v1ttl")];
  await (await source.connect()).raw.put("k", "v", { ttlSeconds: 1_000 });
  await target.restore((await backUp(env, source, "V1ttl")).destination);
  assert.ok(((await (await target.connect()).raw.getTtl("k")) ?? 0) > 0);
});

scenario("an API V2 TiKV is scanned with bounds that it accepts", async ({ env, start }) => {
  const [source, target] = [await start("v2"), await start("v2")];
  await put(await source.connect("DEFAULT"), { k: "v" });
  await target.restore((await backUp(env, source, "V2")).destination);
  assert.deepEqual(await dump(await target.connect("DEFAULT")), { k: "v" });
});

scenario("keys outside the keyspaces of an API V2 TiKV are reported", async ({ env, start }) => {
  const source = await start("v2");
  for (const key of [Buffer.from("milk"), Buffer.from("tea")]) {
    let isScanned = false;
    const transport = withHooks(source.transport, {
      onRequest(request) {
        if (request.type === "scan") isScanned = request.value.startKey[0] === key[0];
        return true;
      },
      replace: ({ type }) =>
        type === "scan" && isScanned ? { type, value: { pairs: [{ key }] } } : null,
    });
    const { warnings } = await backUp(env, { ...source, transport }, "V2");
    assert.match(`${warnings}`, /leaves out TiDB's keys/, `${key}`);
  }
});

/** Backs up the keyspaces `disabled`, `archived` and `enabled`, with these states and the IDs 1 to 3. */
async function backUpStates({ env, start }: World) {
  const source = await start("v2");
  const keyspaces = [{ id: 0, name: "DEFAULT", config: [], state: 0 }];
  for (const name of ["disabled", "archived", "enabled"] as const) {
    await source.admin.createKeyspace({ name });
    const client = await source.connect(name);
    await put(client, { k: name });
    await client.raw.put("r", name);
    keyspaces.push({ id: keyspaces.length, name, config: [], state: KeyspaceState[name] });
  }
  const GetAllKeyspaces =
    (call: Call): Call =>
    async (request, options) => ({
      ...((await call(request, options)) as object),
      keyspaces,
    });
  const transport = withHooks(source.transport, { calls: { GetAllKeyspaces } });
  return await backUp(env, { ...source, transport }, "V2");
}

async function namesById({ access }: TestCluster): Promise<string[]> {
  return (await access.keyspaces()).map(({ id, name }) => `${id} ${name}`);
}

scenario("a restore leaves out the keyspaces that a TiKV has closed", async (world) => {
  const { destination, recordFormat, warnings } = await backUpStates(world);
  assert.match(`${warnings}`, /--enable-keyspace disabled,.*--enable-keyspace archived$/);
  assert.equal(recordFormat, 2, "a release that would enable them refuses the backup");
  const target = await world.start("v2");
  const result = await target.restore(destination);
  assert.deepEqual([result.keyspaces, result.leftOutKeys], [["DEFAULT", "enabled"], 4]);
  assert.match(`${result.warnings}`, /disabled, so it was not.*archived, so it was not restored/);
  await target.admin.createKeyspace({ name: "new" });
  const names = ["0 DEFAULT", "1 reserved-1", "2 reserved-2", "3 enabled", "4 new"];
  assert.deepEqual(await namesById(target), names);
  assert.deepEqual(await dump(await target.connect("enabled")), { k: "enabled" });
  const { backup } = await target.backUp();
  assert.deepEqual([backup.records, backup.origin.recordFormat], [2, 1]);
});

scenario("a closed keyspace is restored if it is named", async (world) => {
  const { destination } = await backUpStates(world);
  const target = await world.start("v2");
  await target.admin.createKeyspace({ name: "takes-the-id" });
  await assert.rejects(
    target.restore(destination, { enabledKeyspaces: ["typo"] }),
    /no keyspace typo/,
  );
  await target.admin.createKeyspace({ name: "archived" });
  await assert.rejects(target.restore(destination), /add --enable-keyspace archived/);
  const { leftOutKeys } = await target.restore(destination, { enabledKeyspaces: ["archived"] });
  assert.equal(leftOutKeys, 2);
  const client = await target.connect("archived");
  assert.deepEqual(await dump(client), { k: "archived" });
  assert.equal(`${await client.raw.get("r")}`, "archived");
  assert.deepEqual(await dump(await target.connect("takes-the-id")), {});
});

scenario(
  "a resumed restore does not enable a keyspace whose keys it has skipped",
  async (world) => {
    const { destination } = await backUpStates(world);
    const target = await world.start("v2");
    const onProgress = ({ phase }: RestoreProgress) => assert.notEqual(phase, "writing");
    await assert.rejects(target.restore(destination, { onProgress }));
    await assert.rejects(
      target.restore(destination, { enabledKeyspaces: ["disabled"] }),
      /began without the keyspace disabled/,
    );
    assert.deepEqual((await target.restore(destination)).keyspaces, ["DEFAULT", "enabled"]);
  },
);

scenario("a TiKV's transactional keys are never taken for raw ones", async ({ env, start }) => {
  const [plain, target] = [await start(), await start()];
  const pairs = { a: long, b: "short" };
  await put(await plain.connect(), pairs);
  const source = await start("v1", await plain.mixedCopy("transactional", []));
  await target.restore((await backUp(env, source, "V1")).destination);
  assert.deepEqual(await dump(await target.connect()), pairs);
  await assert.rejects(backUp(env, source, "V1", "raw"), /holds transactional keys/);

  const client = await openClient(env, likeTikv(source.transport, "V1"), { endpoints });
  assert.deepEqual(await client.searchKeyKinds(), { modes: ["transactional"], isComplete: true });
  await assert.rejects(client.regions("raw").split(["m"]), /holds transactional keys/);
  await client.close();
});

scenario("a search finds a raw key that is not the first of its region", async ({ env, start }) => {
  const plain = await start();
  await put(await plain.connect(), { a: long, z: long });
  const stray = ["default", Buffer.from("zm")] as const;
  const source = await start("v1", await plain.mixedCopy("transactional", [stray]));
  const client = await openClient(env, likeTikv(source.transport, "V1"), { endpoints });
  const found = await client.searchKeyKinds().finally(() => client.close());
  assert.deepEqual(found, { modes: ["raw", "transactional"], isComplete: true });
});

scenario("one raw key among a TiKV's transactions is not lost", async ({ env, start }) => {
  const plain = await start();
  await put(await plain.connect(), { a: long, z: long });
  const stray = ["default", Buffer.from("zm")] as const;
  const source = await start("v1", await plain.mixedCopy("transactional", [stray]));
  await assert.rejects(backUp(env, source, "V1"), /both kinds of keys.*--txn.*--raw/);
  for (const [mode, keys] of [
    ["transactional", 2],
    ["raw", 1],
  ] as const) {
    const { records, warnings } = await backUp(env, source, "V1", mode);
    assert.equal(records, keys);
    assert.match(`${warnings}`, /back up the others separately/);
  }
});

scenario("a restore into a TiKV is refused", async ({ env, start }) => {
  const [source, target] = [await start(), await start()];
  await (await source.connect()).raw.put("k", "v");
  const reader = await openBackup(env, (await source.backUp()).destination, {}, signal);
  const restoring = asTikv(env, target, "V1", (access) =>
    restoreCluster(env, { reader, access, admin: target.admin }, {}, signal),
  );
  await assert.rejects(restoring, /its stores are TiKV's/);
  await reader.close();
});
