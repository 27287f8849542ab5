// Several registry pods on S3 and the chart's key-value store keep serving while pods are deleted
// and while an upgrade restarts all of them.

import assert from "node:assert/strict";
import { installStore, releasePods, storeOf, untilRolledOut } from "../kv-store.ts";
import type { Scenario } from "../scenario.ts";
import { startTraffic } from "../traffic.ts";

export const scenario: Scenario = async (cluster) => {
  const { accessKeyId, bucket, endpoint, region, secretAccessKey } = await cluster.startS3();
  const s3 = { bucket, endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey };
  const values = {
    registry: { replicas: 2, settings: { advisoryFeed: "off" } },
    store: { type: "kv" },
    blobs: { type: "s3", s3 },
  };
  const store = storeOf(cluster);

  await cluster.check("two registries, three PD members and three stores start", async () => {
    await installStore(cluster, values);
    await store.untilReplicated(3);
    for (const { metadata, status } of await releasePods(cluster)) {
      assert.equal(status.containerStatuses?.[0]?.restartCount, 0, `${metadata.name} restarted`);
    }
  });

  const password = (await cluster.readSecret("sampan-registry"))["admin-password"] ?? "";
  const url = `http://sampan-registry.${cluster.namespace}.svc.cluster.local`;
  const traffic = startTraffic({ url, username: "admin", password });
  cluster.atEnd(() => traffic.stop());
  const survive = async (event: string, cause: () => Promise<unknown>): Promise<void> => {
    const counts = await cluster.check(`pushes and pulls continue through ${event}`, async () => {
      await traffic.progress();
      await cause();
      await untilRolledOut(cluster);
      return await traffic.progress();
    });
    console.log(`       ${counts}`);
  };
  const remove = (pod: string) => cluster.kubectl("delete", "pod", pod);

  await survive("the deletion of a registry pod", async () => {
    const [pod] = await cluster.pods("app.kubernetes.io/component=registry");
    await remove(pod?.metadata.name ?? "");
  });
  await survive("the deletion of the PD leader", async () => remove(await store.pdLeader()));
  await survive("the deletion of the leading store", async () => remove(await store.leadingPod()));
  await survive("an upgrade that restarts every pod", async () => {
    const before = new Set((await releasePods(cluster)).map(({ metadata }) => metadata.uid));
    const certificate = await cluster.readSecret("sampan-kv-tls");
    await installStore(cluster, { ...values, logLevel: "warn" });
    const kept = (await releasePods(cluster)).filter(({ metadata }) => before.has(metadata.uid));
    assert.deepEqual(
      kept.map(({ metadata }) => metadata.name),
      [],
    );
    assert.ok((await cluster.readSecret("sampan-kv-tls"))["tls.crt"] === certificate["tls.crt"]);
  });

  const pushes = await cluster.check("every acknowledged push can be pulled", traffic.verify);
  console.log(`       ${pushes} pushes`);
};
