// The reporter: retention spares an image while a pod runs it, and the CVE search names its node.

import assert from "node:assert/strict";
import { join } from "node:path";
import { filesLayer, osRelease, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { createImage, pushImage } from "../images.ts";
import { isReady, restrictedPod } from "../kubectl.ts";
import type { Cluster, Login, Scenario } from "../scenario.ts";
import { waitFor } from "../wait.ts";

const nodePort = 30444;
const cve = "CVE-2026-0001";
const advisory = osvRecord({ id: cve, ecosystem: "Alpine:v3.99", name: "busybox", fixed: "2-r0" });
const vulnerable = filesLayer({
  "etc/os-release": osRelease("alpine", "3.99.0"),
  "lib/apk/db/installed": "P:busybox\nV:1.37.0-r0\n",
});

export const scenario: Scenario = async (cluster) => {
  const { check, kubectl, nodes, namespace, bootstrap } = cluster;
  const host = `${nodes[0].address}:${nodePort}`;
  const admin = await check("the chart installs with a reporter, beside a registry with TLS", () =>
    install(cluster, `https://${host}`),
  );
  const sampan = (...args: string[]) => cluster.sampan(admin, ...args);
  const search = () => sampan("scan", "affected", cve, "--running");
  const retain = async (): Promise<string[]> => {
    await sampan("retention", "run", "team-a", "--yes");
    return ((await sampan("tag", "list", "team-a/app", "-q")).match(/v\d$/gm) ?? []).toSorted();
  };
  const push = async (tag: string) => {
    const { source } = await createImage(cluster.folder, { base: [vulnerable] });
    await pushImage(source, `${host}/team-a/app:${tag}`, admin);
    await sampan("scan", "run", `team-a/app:${tag}`);
  };
  const runV1 = async (name: string, node: string, ...command: string[]) => {
    const pod = restrictedPod(name, { image: `${host}/team-a/app:v1`, node, command }, "Always");
    await cluster.apply(pod);
    await waitFor(`the search to name ${node}`, async () => (await search()).includes(node));
  };
  const scale = async (component: string, replicas: number) => {
    await kubectl("scale", `deployment/sampan-${component}`, `--replicas=${replicas}`);
    await waitFor(`${replicas} ready pods of the ${component}`, async () => {
      const pods = await cluster.pods(`app.kubernetes.io/component=${component}`);
      return pods.length === replicas && pods.every(isReady);
    });
  };

  await check("the reporter may only read pods", async () => {
    const account = `--as=system:serviceaccount:${namespace}:sampan-reporter`;
    const answers: string[] = [];
    for (const right of ["watch pods", "delete pods", "get secrets"]) {
      const { stdout } = await cluster.tryKubectl(["auth", "can-i", ...right.split(" "), account]);
      answers.push(stdout.trim());
    }
    assert.deepEqual(answers, ["yes", "no", "no"]);
  });
  await check("the CVE search names the node that runs v1", async () => {
    await sampan("project", "create", "team-a", "--public");
    await push("v1");
    await runV1("app", nodes[1].name, "sleep", "3600");
    assert.ok(!(await search()).includes(nodes[0].name));
  });
  await check("retaining one of three versions deletes v2, and spares v1", async () => {
    for (const tag of ["v2", "v3"]) await push(tag);
    await sampan("retention", "add", "team-a", "--last-pushed=1");
    assert.deepEqual(await retain(), ["v1", "v3"]);
  });
  await check("v1 stays when the registry restarts while no reporter runs", async () => {
    await scale("reporter", 0);
    await scale("registry", 0);
    await scale("registry", 1);
    await waitFor("the registry's port", search);
    assert.deepEqual(await retain(), ["v1", "v3"]);
    assert.ok((await search()).includes(nodes[1].name));
  });
  await check("a restarted reporter reports the pods that came and went meanwhile", async () => {
    await kubectl("delete", "pod", "app");
    await scale("reporter", 1);
    await runV1("crashing", nodes[0].name, "false");
    assert.ok(!(await search()).includes(nodes[1].name));
  });
  await check("a container in CrashLoopBackOff keeps v1", async () => {
    await waitFor("the pod to back off", async () =>
      (await kubectl("get", "pod", "crashing")).includes("CrashLoopBackOff"),
    );
    assert.deepEqual(await retain(), ["v1", "v3"]);
  });
  await check("v1 goes after its pod has stopped while the registry was down", async () => {
    await scale("registry", 0);
    await kubectl("delete", "pod", "crashing");
    await scale("registry", 1);
    await waitFor("the search to lose v1", async () => !(await search()).includes(nodes[0].name));
    assert.deepEqual(await retain(), ["v3"]);
    await cluster.helm("uninstall", "sampan");
  });

  await check("a reporter alone reports to a registry elsewhere, as a robot", async () => {
    const create = ["robot", "create", namespace, "--allow-system=running:create", "--json"];
    const { name, secret } = JSON.parse(await cluster.sampan(bootstrap, ...create));
    const login = [`--from-literal=username=${name}`, `--from-literal=password=${secret}`];
    await kubectl("create", "secret", "generic", "robot", ...login);
    await kubectl("create", "configmap", "ca", `--from-file=ca.crt=${cluster.authority}`);
    await cluster.installChart("alone", {
      registry: { enabled: false },
      reporter: { enabled: true, url: bootstrap.url, loginSecret: "robot" },
      outbound: { caBundle: { configMap: "ca" } },
    });
    const repository = cluster.image.repository.slice(bootstrap.host.length + 1);
    await waitFor("the reporter's own image to be listed", async () =>
      (await cluster.sampan(bootstrap, "running", "list")).includes(repository),
    );
    await cluster.helm("uninstall", "alone");
  });
};

/** The certificate is for a node's address, so the reporter cannot verify the Service's name. */
async function install(cluster: Cluster, url: string): Promise<Login> {
  await writeFeed(cluster.folder, { Alpine: [advisory] }, ["archive"]);
  const archive = join(cluster.folder, "Alpine/all.zip");
  await cluster.kubectl("create", "configmap", "feed", `--from-file=${archive}`);
  await cluster.createTlsSecret("tls", [new URL(url).hostname]);
  await cluster.installChart("sampan", {
    reporter: { enabled: true },
    expose: { type: "nodePort", service: { nodePort }, tls: { existingSecret: "tls" } },
    registry: {
      settings: { advisoryFeed: "/osv" },
      extraVolumes: [{ name: "feed", configMap: { name: "feed" } }],
      extraVolumeMounts: [{ name: "feed", mountPath: "/osv/Alpine/all.zip", subPath: "all.zip" }],
    },
  });
  const password = (await cluster.readSecret("sampan-registry"))["admin-password"] ?? "";
  return { url, username: "admin", password };
}
