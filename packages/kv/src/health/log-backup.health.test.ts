// The findings of log backups and restores appear and clear, and the hold stops every collector.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { bindChecks, runChecks } from "@sampan/env/health";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { abandonRestore, endProgress, openClusterAccess, reportProgress } from "../backup/index.ts";
import { claimCluster } from "../backup/restore-target.ts";
import { createHandlerTransport, openNode } from "../client/testing/index.ts";
import { savedSafePointKey } from "../client/txn-store/safe-point.ts";
import { createSafePointApi } from "../client/txn-store/safe-point-api.ts";
import { progressPrefix } from "../core/backup-progress.ts";
import { encodeTimestamp, type Timestamp } from "../core/index.ts";
import { emptyLogRestoreKey } from "../core/restore-barriers.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { StreamBackupError, StreamBackupTaskInfo } from "../proto/brpb.ts";
import { KV } from "../proto/etcdserverpb.ts";
import { PD } from "../proto/pdpb.ts";
import { clusterChecks } from "./cluster.health.ts";
import { stateRequest } from "./state-reader.ts";

const destination = "/backups/kv";

async function openCluster(env: Env) {
  const { clock } = env;
  const node = await openNode(env, { engine: createMemoryEngine(env, {}) }, { apiVersion: "v1" });
  await node.listenAt("pd:2379", "store:20160");
  const transport = createHandlerTransport((to) => (to === "pd:2379" ? node.pd : node.store));
  const access = await openClusterAccess(env, { transport }, { endpoints: ["pd:2379"] });
  const state = async () => JSON.parse((await node.page(stateRequest)).body);
  const relevant = clusterChecks.filter(({ name }) => /log-backup|restore/.test(name));
  const checks = bindChecks({ clock, state, certificateOf: async () => null }, relevant);
  const etcd = transport.connect("pd:2379").client(KV);
  return {
    env,
    access,
    pd: transport.connect("pd:2379").client(PD),
    header: { clusterId: access.clusterId },
    now: () => access.txn.timestamps.next(),
    passMinutes: (minutes: number) => clock.sleep(minutes * 60_000),
    put: (key: string, value: Uint8Array) => etcd.Put({ key: Buffer.from(key), value }),
    remove: (key: string) => etcd.DeleteRange({ key: Buffer.from(key) }),
    report: (checkpoint: Timestamp, error: string | null = null) =>
      reportProgress(env, access, { checkpoint, destination, error, holdMs: 3_600_000 }),
    /** Returns the text of the findings. */
    async expect(...expected: string[]): Promise<string> {
      const found = await runChecks(clock, checks);
      const names = found.map(({ check, severity }) => `${severity} ${check.split("-").at(-1)}`);
      deepEqual(names, expected);
      return found.map(({ message, remedy }) => `${message} ${remedy}`).join();
    },
  };
}

type Cluster = Awaited<ReturnType<typeof openCluster>>;

function withCluster(body: (cluster: Cluster) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  return world.drive(openCluster(world.env).then(body));
}

test("a continuous backup is reported as stopped, behind or broken until it catches up or is ended", () =>
  withCluster(async ({ access, env, expect, header, now, passMinutes, pd, report }) => {
    const first = await now();
    await report(first);
    await passMinutes(4);
    await expect();
    await passMinutes(11);
    match(
      await expect("error stopped"),
      /`sampan kv backup \/backups\/kv --continuous --pd pd:2379`/,
    );
    await report(first);
    await expect("warning behind");
    await report(first, "no space\nleft");
    match(await expect("error behind"), /15 minutes behind.*no space left.*in 4\d minutes/);
    await report(await now(), "the full backup fails");
    match(await expect("warning behind"), /is failing.*the full backup fails/);
    await report(await now());
    await expect();

    await passMinutes(90);
    await pd.UpdateGCSafePoint({ header, safePoint: await now() });
    match(await expect("error broken"), /--end-continuous/);
    await report(await now());
    await expect();

    await passMinutes(15);
    ok(await endProgress(env, access, destination));
    await expect();
    const safePoint = await now();
    equal((await pd.UpdateGCSafePoint({ header, safePoint })).newSafePoint, safePoint);
    equal(await endProgress(env, access, destination), false);
  }));

test("BR's task is reported as behind, paused or broken until it catches up or is stopped", () =>
  withCluster(async ({ expect, header, now, passMinutes, pd, put, remove }) => {
    const br = "/tidb/br-stream";
    const task = { name: "pitr", startTs: await now(), endTs: 2n ** 62n };
    await put(`${br}/info/pitr`, StreamBackupTaskInfo.encode(task));
    await expect();
    await passMinutes(11);
    await expect("warning behind");
    const checkpoint = await now();
    await put(`${br}/checkpoint/pitr/central_global`, encodeTimestamp(checkpoint));
    await expect();

    await put(`${br}/pause/pitr`, Buffer.alloc(0));
    match(await expect("warning stopped"), /`br log resume --task-name pitr --pd pd:2379`/);
    const error = StreamBackupError.encode({ storeId: 1n, errorMessage: "access denied" });
    await put(`${br}/last-error/pitr/1`, error);
    match(await expect("error stopped"), /store 1: access denied/);
    await remove(`${br}/pause/pitr`);
    await expect();
    await passMinutes(2);
    await expect("error behind");
    await remove(`${br}/last-error/pitr/1`);
    await expect();

    await pd.UpdateGCSafePoint({ header, safePoint: await now() });
    match(await expect("error broken"), /`br log stop --task-name pitr/);
    await remove(`${br}/info/pitr`);
    await expect();
    await put(`${br}/info/pitr`, StreamBackupTaskInfo.encode({ ...task, endTs: checkpoint }));
    await expect();
  }));

test("damaged records do not hide the findings of other backups", () =>
  withCluster(async ({ expect, now, passMinutes, put, report }) => {
    await report(await now());
    await put("/tidb/br-stream/info/bad", Buffer.of(0xff));
    for (const text of ["{", "null", '{"checkpoint":"1"}']) {
      await put(`${progressPrefix}${text}`, Buffer.from(text));
    }
    await passMinutes(6);
    await expect("error stopped");
  }));

const collectors: Record<string, (cluster: Cluster, target: Timestamp) => Promise<unknown>> = {
  "client-go": ({ header, pd }, safePoint) => pd.UpdateGCSafePoint({ header, safePoint }),
  "TiDB's GC worker": async ({ header, pd }, safePoint) => {
    const service = { serviceId: Buffer.from("gc_worker"), ttl: 2n ** 63n - 1n, safePoint };
    const { minSafePoint } = await pd.UpdateServiceGCSafePoint({ header, ...service });
    await pd.UpdateGCSafePoint({ header, safePoint: minSafePoint });
  },
  "a client that saves its safe point in etcd": async ({ header, pd, put }, target) => {
    await put(`${savedSafePointKey}`, Buffer.from(`${target}`));
    await pd.AdvanceGCSafePoint({ header, target });
  },
  "Sampan's client": async ({ access, env }, target) => {
    const api = createSafePointApi(env, access);
    await api.advanceGc((await api.advanceTxn(target)).safePoint);
  },
};

for (const [name, collect] of Object.entries(collectors)) {
  test(`${name} waits for a stuck backup only until its hold ends`, () =>
    withCluster(async (cluster) => {
      const { header, now, passMinutes, pd, report } = cluster;
      const checkpoint = await now();
      const hasPassedAfter = async (minutes: number) => {
        await report(checkpoint);
        await passMinutes(minutes);
        await collect(cluster, await now());
        return (await pd.GetGCSafePoint({ header })).safePoint > checkpoint;
      };
      equal(await hasPassedAfter(55), false);
      equal(await hasPassedAfter(10), true);
    }));
}

test("an unfinished restore is reported until it is abandoned", () =>
  withCluster(async ({ access, env, expect }) => {
    await claimCluster(env, access, "monday");
    match(await expect("error unfinished"), /kv restore SOURCE --backup monday.*--abandon/);
    await abandonRestore(env, access, async () => {});
    await expect();
  }));

test("a log restore that sends the stores no log is reported for 30 days", () =>
  withCluster(async ({ expect, now, passMinutes, put }) => {
    await expect();
    await put(emptyLogRestoreKey, encodeTimestamp(await now()));
    await passMinutes(29 * 24 * 60);
    match(await expect("error empty"), /sampan backup verify/);
    await passMinutes(2 * 24 * 60);
    await expect();
  }));
