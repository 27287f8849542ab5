// Upgrades from the previous release's chart and image: one pod with a volume and P2P, and then
// several registries on S3 and the key-value store.

import assert from "node:assert/strict";
import type { ApiP2pStatus } from "@sampan/registry/schema";
import { previousVersion } from "../../swarm/released.ts";
import { pushImage } from "../images.ts";
import { storeOf, untilRolledOut } from "../kv-store.ts";
import { releasedChart, releasedImage } from "../released-image.ts";
import type { Cluster, Login, Scenario } from "../scenario.ts";
import { startTraffic } from "../traffic.ts";
import { waitFor } from "../wait.ts";

const release = "sampan";
const nodePort = 30445;
const wait = ["--wait", "--timeout=15m"];

export const scenario: Scenario = async (cluster) => {
  await pushImage(
    releasedImage,
    `${cluster.image.repository}:${previousVersion}`,
    cluster.bootstrap,
  );
  await cluster.enforce("privileged");
  await withVolume(cluster);
  await cluster.helm("uninstall", release, "--wait");
  await waitFor("the pods to end", async () => (await cluster.pods()).length === 0);
  await cluster.kubectl("delete", "secrets,persistentvolumeclaims", "--all");
  await withStore(cluster);
};

async function withVolume(cluster: Cluster): Promise<void> {
  const { check, nodes } = cluster;
  const host = `${nodes[0].address}:${nodePort}`;
  const image = await cluster.createImage();
  const pull = { image: `${host}/team-a/app:v1`, pullSecret: "robot" };
  const expectRun = async (node: string) =>
    assert.deepEqual(await cluster.runPod({ ...pull, node }), {
      status: "succeeded",
      output: image.id,
    });
  const secrets = () => Promise.all(["sampan-registry", "sampan-p2p-keys"].map(cluster.readSecret));

  const admin = await check("the old chart serves a pod, with a volume and P2P", async () => {
    await cluster.kubectl("create", "configmap", "ca", `--from-file=ca.crt=${cluster.authority}`);
    await cluster.createTlsSecret("tls", [nodes[0].address]);
    await installReleased(cluster, {
      outbound: { caBundle: { configMap: "ca" } },
      expose: { type: "nodePort", service: { nodePort }, tls: { existingSecret: "tls" } },
      p2p: { enabled: true },
    });
    const login = await adminAt(cluster, `https://${host}`);
    const sampan = (...args: string[]) => cluster.sampan(login, ...args);
    await waitFor("the registry", () => sampan("project", "create", "team-a"));
    const robot = JSON.parse(await sampan("robot", "create", "ci", "--project=team-a", "--json"));
    await cluster.createPullSecret("robot", host, robot.name, robot.secret);
    await pushImage(image.source, pull.image, login);
    await expectRun(nodes[0].name);
    return login;
  });
  await check("helm upgrade --reuse-values replaces every pod, and keeps the secrets", async () => {
    const before = await secrets();
    await cluster.helm("upgrade", release, cluster.chart, "--reuse-values", ...wait);
    await expectVersion(cluster, cluster.image.tag);
    assert.deepEqual(await secrets(), before);
  });
  await check("the old password shows both nodes in the P2P overview", () =>
    waitFor("both nodes in the overview", async () => {
      const status: ApiP2pStatus = JSON.parse(
        await cluster.sampan(admin, "swarm", "overview", "--json"),
      );
      return status.totals?.connected_nodes === 2;
    }),
  );
  await check("the old robot runs the old image on the other node", () => expectRun(nodes[1].name));
}

async function withStore(cluster: Cluster): Promise<void> {
  const { accessKeyId, bucket, endpoint, region, secretAccessKey } = await cluster.startS3();
  const s3 = { bucket, endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey };
  const values = {
    registry: { replicas: 2 },
    kv: { enabled: true, minReadySeconds: 3 },
    store: { type: "kv" },
    blobs: { type: "s3", s3 },
  };
  await cluster.check(
    "the old chart installs with two registries, S3 and the key-value store",
    async () => {
      await installReleased(cluster, values);
      await storeOf(cluster).untilReplicated(3);
    },
  );
  const url = `http://sampan-registry.${cluster.namespace}.svc.cluster.local`;
  const traffic = startTraffic(await adminAt(cluster, url));
  cluster.atEnd(() => traffic.stop());
  const counts = await cluster.check("pushes and pulls continue through helm upgrade", async () => {
    await traffic.progress();
    await cluster.installChart(release, values, ...wait);
    await untilRolledOut(cluster);
    await expectVersion(cluster, cluster.image.tag);
    return await traffic.progress();
  });
  console.log(`       ${counts}`);
  await cluster.check("every push that either release acknowledged can be pulled", traffic.verify);
}

/** Leaves the image's tag to the chart, as the guide does. */
async function installReleased(cluster: Cluster, values: object): Promise<void> {
  const flags = [
    `--set-json=${JSON.stringify(values)}`,
    `--set=image.repository=${cluster.image.repository},registry.settings.advisoryFeed=off`,
  ];
  await cluster.helm("install", release, releasedChart, ...flags, ...wait);
  await expectVersion(cluster, previousVersion);
}

async function expectVersion(cluster: Cluster, version: string): Promise<void> {
  await waitFor(`every pod to have the image of ${version}`, async () => {
    const images = await cluster.kubectl(
      "get",
      "pods",
      "--output=jsonpath={..spec.containers[*].image}",
    );
    return images.split(" ").every((image) => image.endsWith(`:${version}`));
  });
  const printed = await cluster.kubectl(
    "exec",
    "deployment/sampan-registry",
    "--",
    "sampan",
    "--version",
  );
  assert.ok(printed.includes(version), `the registry runs ${printed}`);
}

async function adminAt(cluster: Cluster, url: string): Promise<Login> {
  const { "admin-password": password = "" } = await cluster.readSecret("sampan-registry");
  return { url, username: "admin", password };
}
