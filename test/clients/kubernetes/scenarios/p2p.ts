// Supernodes and agents: first with the chart's own registry, then alone in front of another one.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ApiP2pStatus } from "@sampan/registry/schema";
import { pushImage } from "../images.ts";
import { isReady } from "../kubectl.ts";
import type { Cluster, ClusterNode, Login, Pod, Scenario } from "../scenario.ts";
import { waitFor } from "../wait.ts";

const release = "sampan";
const nodePort = 30444;
const layerBytes = 16 * 1024 * 1024;
const agents = "app.kubernetes.io/component=agent";
const configFile = "/etc/containerd/config.toml";
const hostsFolder = "/etc/containerd/certs.d";
const contentStore = "/var/lib/containerd/io.containerd.content.v1.content";
const outbound = { caBundle: { configMap: "ca" } };

interface AgentStatus {
  readonly node: string;
  readonly certificateUntil: string;
  readonly supernodes: readonly { readonly reachable: boolean }[];
  readonly receivedBytes: Readonly<Record<"fromPeers" | "fromSupernode" | "fromSource", number>>;
  readonly contentStore: { readonly layers: number; readonly failure: string | null } | null;
}

export const scenario: Scenario = async (cluster) => {
  const { check, nodes } = cluster;
  await cluster.enforce("privileged");
  await cluster.kubectl("create", "configmap", "ca", `--from-file=ca.crt=${cluster.authority}`);
  // One node has no directory of mirrors yet, and the other has a file that setup must edit.
  const ownFile = `${hostsFolder}/_default/hosts.toml`;
  await nodes[0].run("rm", "-rf", hostsFolder);
  await nodes[1].run("mkdir", "-p", `${hostsFolder}/_default`);
  await nodes[1].run("sh", "-ec", `printf '# Ours.\\n[host]' >${ownFile}; chmod 640 ${ownFile}`);
  const before = await Promise.all(nodes.map(describeContainerd));
  const uninstall = async () => {
    assert.notDeepEqual(await Promise.all(nodes.map(describeContainerd)), before);
    await cluster.helm("uninstall", release, "--wait");
    await waitFor("the pods to end", async () => (await cluster.pods()).length === 0);
    assert.deepEqual(await Promise.all(nodes.map(describeContainerd)), before);
  };

  await withOwnRegistry(cluster);
  const ids = (await linkedAgents(cluster)).map((agent) => agent.node);
  await check("helm uninstall leaves containerd's configuration as it was", uninstall);
  await alone(cluster, ids);
  await check("so does uninstalling the P2P part alone", uninstall);
};

async function withOwnRegistry(cluster: Cluster): Promise<void> {
  const { check, nodes } = cluster;
  const host = `${nodes[0].address}:${nodePort}`;
  const values = {
    outbound,
    expose: {
      type: "nodePort",
      host: nodes[0].address,
      service: { nodePort },
      tls: { existingSecret: "tls" },
    },
    p2p: { enabled: true, diskReserve: "64MiB", supernode: { replicas: 2 } },
  };
  await check("the agents join two supernodes with no manual step", async () => {
    await cluster.createTlsSecret("tls", [nodes[0].address]);
    await cluster.installChart(release, values);
    for (const agent of await linkedAgents(cluster)) assert.equal(agent.supernodes.length, 2);
  });
  await check("only the agents fall short of the restricted standard", async () => {
    const label = "pod-security.kubernetes.io/enforce=restricted";
    const args = [
      "label",
      "--overwrite",
      "--dry-run=server",
      "namespace",
      cluster.namespace,
      label,
    ];
    const { stderr } = await cluster.tryKubectl(args);
    assert.match(stderr, /sampan-agent-/);
    assert.doesNotMatch(stderr, /sampan-(supernode|registry)/);
  });
  await check("helm upgrade keeps the keys, and agents get only two of them", async () => {
    const keys = await cluster.readSecret("sampan-p2p-keys");
    await cluster.installChart(release, values);
    assert.deepEqual(await cluster.readSecret("sampan-p2p-keys"), keys);
    const list = 'fs.readdirSync("/etc/sampan/join-keys").filter((name) => name[0] !== ".").join()';
    const names = await cluster.kubectl("exec", "daemonset/sampan-agent", "--", "node", "-p", list);
    assert.equal(names.trim(), "authority.crt,join.key");
  });

  await checkRestarts(cluster, values);

  const { "admin-password": password = "" } = await cluster.readSecret("sampan-registry");
  const admin = { url: `https://${host}`, username: "admin", password };
  const image = await cluster.createImage({ randomBytes: layerBytes });
  const pull = { image: `${host}/team-a/app:v1`, pullSecret: "team-a" };
  await check(
    "pods on both nodes run a private image, and one copy leaves the registry",
    async () => {
      await createProject(cluster, admin, "team-a");
      await pushImage(image.source, pull.image, admin);
      await expectOneCopy(cluster, metricsUrlOf(cluster), pull, image.id);
    },
  );
  await check("the registry reads both supernodes for the portal's P2P page", async () => {
    const { supernodes } = await waitFor("both nodes in the overview", async () => {
      const status: ApiP2pStatus = JSON.parse(
        await cluster.sampan(admin, "swarm", "overview", "--json"),
      );
      return status.totals?.connected_nodes === 2 && status;
    });
    assert.deepEqual(
      supernodes?.map(({ state }) => state),
      ["up", "up"],
    );
  });
  await check("a pod without the pull secret does not get the cached image", async () => {
    const { status, output } = await cluster.runPod({ image: pull.image, node: nodes[0].name });
    assert.equal(status, "not pulled");
    assert.match(output, /401|unauthorized|access denied|authorization failed/i);
  });
  await check("an image that a pull gate refuses does not start on either node", async () => {
    await cluster.sampan(admin, "project", "policy", "team-a", "--require-cosign");
    for (const { name } of nodes) {
      // An agent reuses the registry's answer for a few seconds.
      const { output } = await waitFor(
        "the refusal",
        async () => {
          const outcome = await cluster.runPod({ ...pull, node: name });
          return outcome.status === "not pulled" && outcome;
        },
        60_000,
      );
      assert.match(output, /412/);
    }
  });
  await check("a node whose certificate has expired joins again", () => expireCertificate(cluster));
  await checkStoreAndOutage(cluster, values, admin);
}

/** Returns the name of the new private project's robot. Its pull secret is named after the project. */
async function createProject(cluster: Cluster, admin: Login, project: string): Promise<string> {
  await waitFor("the registry", () => cluster.sampan(admin, "project", "create", project));
  const args = ["robot", "create", "ci", `--project=${project}`, "--json"];
  const robot: { name: string; secret: string } = JSON.parse(await cluster.sampan(admin, ...args));
  await cluster.createPullSecret(project, new URL(admin.url).host, robot.name, robot.secret);
  return robot.name;
}

/** Turns on containerd's content store and offline logins, and leaves the registry stopped. */
async function checkStoreAndOutage(
  cluster: Cluster,
  values: { readonly p2p: object },
  admin: Login,
): Promise<void> {
  const { check, kubectl } = cluster;
  const [first, second] = cluster.nodes;
  const { host } = new URL(admin.url);
  const robot = await createProject(cluster, admin, "team-b");
  const expectRun = async ({ name }: ClusterNode, { image, id }: { image: string; id: string }) => {
    const outcome = await cluster.runPod({ image, node: name, pullSecret: "team-b" });
    assert.deepEqual(outcome, { status: "succeeded", output: id });
  };
  const runNewImageOnFirst = async (repository: string) => {
    const { source, id } = await cluster.createImage({ randomBytes: layerBytes });
    const image = `${host}/team-b/${repository}:v1`;
    await pushImage(source, image, admin);
    await expectRun(first, { image, id });
    return { image, id };
  };
  const keptBytes = async () =>
    Number.parseInt(await first.run("du", "-sb", "/var/lib/sampan-agent/data/pieces"), 10);
  const copiesDropped = () =>
    waitFor("the agent to drop its copies", async () => (await keptBytes()) < 0.05 * layerBytes);

  const earlier = await check(
    "an agent reads containerd's store, and drops its copies",
    async () => {
      const pulled = await runNewImageOnFirst("earlier");
      assert.ok((await keptBytes()) >= layerBytes);
      const p2p = {
        ...values.p2p,
        settings: { offlineLoginMaxAge: "1d" },
        agent: { contentStore },
      };
      const supernodes = (await cluster.pods("app.kubernetes.io/component=supernode")).map(uidOf);
      await cluster.installChart(release, { ...values, p2p });
      // The new setting replaces the supernodes' pods, and with them their caches.
      await kubectl("rollout", "status", "statefulset/sampan-supernode", "--timeout=10m");
      const kept = (await cluster.pods()).filter((pod) => supernodes.includes(uidOf(pod)));
      assert.deepEqual([supernodes.length, kept.length], [2, 0]);
      for (const { contentStore: store } of await rolledOutAgents(cluster)) {
        assert.ok(store?.failure === null && store.layers > 0, JSON.stringify(store));
      }
      await copiesDropped();
      return pulled;
    },
  );
  await check("the other node gets a layer that only that store has", async () => {
    const before = await sentBytes(metricsUrlOf(cluster));
    await expectRun(second, earlier);
    const sent = (await sentBytes(metricsUrlOf(cluster))) - before;
    assert.ok(sent < 0.05 * layerBytes, `the registry sent ${sent} bytes`);
  });
  const later = await check("the agent keeps under 5% of an image that it pulls", async () => {
    const [before] = await linkedAgents(cluster);
    const pulled = await runNewImageOnFirst("later");
    const [after] = await linkedAgents(cluster);
    assert.ok(fromSwarm(after) - fromSwarm(before) >= layerBytes, "the pull bypassed the agent");
    await copiesDropped();
    return pulled;
  });
  await check("with the registry stopped, a wrong pull secret starts no pod", async () => {
    await kubectl("scale", "deployment/sampan-registry", "--replicas=0");
    await waitFor(
      "the registry to stop",
      async () => (await cluster.pods("app.kubernetes.io/component=registry")).length === 0,
    );
    await assert.rejects(fetch(`${admin.url}/v2/`));
    await cluster.createPullSecret("wrong", host, robot, "wrong");
    for (const { name } of [second, first]) {
      const outcome = await cluster.runPod({ image: later.image, node: name, pullSecret: "wrong" });
      assert.equal(outcome.status, "not pulled");
    }
  });
  await check("the right one starts a private image that only the other node has pulled", () =>
    expectRun(second, later),
  );
}

async function checkRestarts(cluster: Cluster, values: { readonly p2p: object }): Promise<void> {
  const { check, helm, kubectl } = cluster;
  const uids = async () => (await cluster.pods(agents)).map(uidOf).sort();
  const upgrade = (settings: object, ...flags: string[]) =>
    cluster.installChart(
      release,
      { ...values, p2p: { ...values.p2p, agent: { settings } } },
      ...flags,
    );
  const replaceBy = (change: () => Promise<unknown>) =>
    expectNoRefusal(cluster, async () => {
      const before = await uids();
      await change();
      await rolledOutAgents(cluster);
      for (const uid of await uids()) assert.ok(!before.includes(uid), "an agent was not replaced");
    });

  await check("rollout restart refuses no connection to the mirror, and keeps hosts.toml", () =>
    replaceBy(() => kubectl("rollout", "restart", "daemonset/sampan-agent")),
  );
  await check("nor does helm upgrade", () => replaceBy(() => upgrade({ zone: "upgraded" })));
  await check("a new agent that cannot start leaves the old ones serving", () =>
    expectNoRefusal(cluster, async () => {
      const before = await uids();
      await upgrade({ uploadLimit: "fast" }, "--wait=hookOnly");
      await waitFor("the new agent to fail", async () => {
        const statuses = (await cluster.pods(agents)).flatMap(
          ({ status }) => status.containerStatuses ?? [],
        );
        return statuses.some(({ restartCount }) => restartCount > 0);
      });
      await helm("rollback", release);
      await rolledOutAgents(cluster);
      assert.deepEqual(await uids(), before);
    }),
  );
}

/** Runs until the file in its argument exists, and prints how often each outcome occurred. */
const mirrorClient = `
const counts = {};
const count = (outcome) => (counts[outcome] = (counts[outcome] ?? 0) + 1);
const next = () => {
  if (fs.existsSync(process.argv[1])) return console.log(JSON.stringify(counts));
  fs.writeFileSync(process.argv[1] + ".started", "");
  const hosts = "${hostsFolder}/_default/hosts.toml";
  if (!fs.existsSync(hosts) || !fs.readFileSync(hosts, "utf8").includes(":4001")) count("no mirror");
  http
    .get("http://127.0.0.1:4001/v2/", { agent: false }, (response) => count("answered", response.resume()))
    .on("error", (error) => count(error.code))
    .on("close", () => setTimeout(next, 25));
};
next();`;

/** A client on each node connects to the mirror in a loop, and reads hosts.toml, during `change`. */
async function expectNoRefusal(cluster: Cluster, change: () => Promise<void>): Promise<void> {
  const stopFile = `/run/stop-${randomUUID()}`;
  const onNodes = (command: string, ...args: string[]) =>
    Promise.all(cluster.nodes.map((node) => node.run(command, ...args)));
  const [outputs] = await Promise.all([
    onNodes(process.execPath, "--eval", mirrorClient, stopFile),
    waitFor("the clients", () => onNodes("test", "-e", `${stopFile}.started`))
      .then(change)
      .finally(() => onNodes("touch", stopFile)),
  ]);
  for (const output of outputs) {
    // The kernel may reset a connection that arrives while the old agent's socket closes.
    const { answered = 0, ECONNRESET = 0, ...failures } = JSON.parse(output);
    assert.ok(answered > 0 && ECONNRESET <= 1, output);
    assert.deepEqual(failures, {});
  }
}

/** `ids` are the node IDs from the earlier installation, whose data is still on the nodes. */
async function alone(cluster: Cluster, ids: readonly string[]): Promise<void> {
  const { bootstrap, check, nodes } = cluster;
  const keys = join(cluster.folder, "keys");
  await cluster.sampan(bootstrap, "supernode", "keys", keys);
  await cluster.kubectl("create", "secret", "generic", "own-keys", `--from-file=${keys}`);
  const p2p = {
    enabled: true,
    existingSecret: "own-keys",
    supernode: { persistence: { enabled: true }, settings: { privateSources: bootstrap.host } },
  };

  await check(
    "a node without config_path is left alone, and its pod gives the remedy",
    async () => {
      // containerd is not restarted, so only the file changes.
      await nodes[1].run("sed", "-i", "s/ config_path/ #config_path/", configFile);
      const restore = () => nodes[1].run("sed", "-i", "s/#config_path/config_path/", configFile);
      cluster.atEnd(restore);
      const before = await describeContainerd(nodes[1]);
      await cluster.installChart(
        release,
        { outbound, p2p, registry: { enabled: false } },
        "--wait=hookOnly",
      );
      const log = await waitFor("the check's log", async () => {
        const { metadata } = await agentOn(cluster, nodes[1]);
        const text = await cluster.kubectl("logs", metadata.name, "--container=check-containerd");
        return text.includes("nothing was written") && text;
      });
      assert.match(log, /config_path is not set[\s\S]*restart containerd/);
      assert.ok(!isReady(await agentOn(cluster, nodes[1])));
      assert.equal(await describeContainerd(nodes[1]), before);
      await restore();
    },
  );
  await check("the same nodes join a new installation with other keys", async () => {
    assert.deepEqual(
      (await linkedAgents(cluster)).map((agent) => agent.node),
      ids,
    );
  });
  await check("installed alone, the agents take one copy from another registry", async () => {
    const image = await cluster.createImage({ randomBytes: layerBytes });
    const reference = `${bootstrap.host}/library/${cluster.namespace}:v1`;
    await pushImage(image.source, reference, bootstrap);
    await expectOneCopy(cluster, bootstrap.metricsUrl, { image: reference }, image.id);
  });
}

/** Runs the image on both nodes at once. Its random layer must reach each through the swarm. */
async function expectOneCopy(
  cluster: Cluster,
  metricsUrl: string,
  pull: { readonly image: string; readonly pullSecret?: string },
  output: string,
): Promise<void> {
  const agentsBefore = await linkedAgents(cluster);
  const sentBefore = await sentBytes(metricsUrl);
  const runs = cluster.nodes.map(({ name }) => cluster.runPod({ ...pull, node: name }));
  for (const outcome of await Promise.all(runs)) {
    assert.deepEqual(outcome, { status: "succeeded", output });
  }
  const copies = ((await sentBytes(metricsUrl)) - sentBefore) / layerBytes;
  assert.ok(copies >= 1 && copies < 1.25, `${copies.toFixed(2)} copies left the registry`);
  for (const [index, agent] of (await linkedAgents(cluster)).entries()) {
    const bytes = fromSwarm(agent) - fromSwarm(agentsBefore[index]);
    assert.ok(bytes >= layerBytes, `an agent received only ${bytes} bytes from the swarm`);
  }
}

function uidOf({ metadata }: Pod): string {
  return metadata.uid;
}

function fromSwarm(agent: AgentStatus | undefined): number {
  assert.ok(agent !== undefined);
  return agent.receivedBytes.fromPeers + agent.receivedBytes.fromSupernode;
}

function metricsUrlOf({ namespace }: Cluster): string {
  return `http://sampan-registry-metrics.${namespace}.svc.cluster.local:8081/metrics`;
}

async function sentBytes(metricsUrl: string): Promise<number> {
  const response = await fetch(metricsUrl);
  assert.equal(response.status, 200);
  return Number(
    /^sampan_registry_sent_bytes_total\S* (\S+)/m.exec(await response.text())?.[1] ?? 0,
  );
}

/** Signs the first node's certificate again with no lifetime, and restarts its agent. */
async function expireCertificate(cluster: Cluster): Promise<void> {
  const [node] = cluster.nodes;
  const keys = await cluster.readSecret("sampan-p2p-keys");
  const authority = join(cluster.folder, "authority.pem");
  await writeFile(authority, `${keys["authority.crt"]}${keys["authority.key"]}`);
  const [before] = await linkedAgents(cluster);
  const script = `cd /var/lib/sampan-agent/data/cluster
openssl req -new -key node.key -subj /O=Sampan/OU=agent/CN=${before?.node} |
  openssl x509 -req -CA "$0" -days 0 -out node.crt`;
  await node.run("sh", "-ec", script, authority);
  await cluster.kubectl("delete", "pod", (await agentOn(cluster, node)).metadata.name);
  const [agent] = await linkedAgents(cluster);
  assert.ok(Date.parse(agent?.certificateUntil ?? "") > Date.now());
  assert.match(
    await cluster.kubectl("logs", (await agentOn(cluster, node)).metadata.name),
    /joined the cluster/,
  );
}

async function agentOn(cluster: Cluster, { name }: ClusterNode): Promise<Pod> {
  const pod = (await cluster.pods(agents)).find(({ spec }) => spec.nodeName === name);
  assert.ok(pod !== undefined, `${name} has no agent`);
  return pod;
}

/** Like `linkedAgents`, once the pods of the previous revision have ended. */
async function rolledOutAgents(cluster: Cluster): Promise<AgentStatus[]> {
  await cluster.kubectl("rollout", "status", "daemonset/sampan-agent", "--timeout=10m");
  await waitFor(
    "one agent on each node",
    async () => (await cluster.pods(agents)).length === cluster.nodes.length,
  );
  return await linkedAgents(cluster);
}

/** Waits until each node's agent is containerd's mirror and is connected to all supernodes. */
async function linkedAgents(cluster: Cluster): Promise<AgentStatus[]> {
  const read = 'fetch("http://127.0.0.1:4002/status").then((r) => r.text()).then(console.log)';
  const linked = (node: ClusterNode) =>
    waitFor(`the agent of ${node.name}`, async () => {
      if (!isReady(await agentOn(cluster, node))) return null;
      await node.run("grep", "127.0.0.1:4001", `${hostsFolder}/_default/hosts.toml`);
      const status: AgentStatus = JSON.parse(await node.run(process.execPath, "--eval", read));
      return status.supernodes.every(({ reachable }) => reachable) && status;
    });
  return await Promise.all(cluster.nodes.map(linked));
}

/** Lists every entry of /etc/containerd with its type, mode and owner, and each file's hash. */
async function describeContainerd(node: ClusterNode): Promise<string> {
  const find = "find /etc/containerd -printf '%p %y %m %U:%G\\n' -type f -exec sha256sum {} +";
  return await node.run("sh", "-ec", `${find} | sort`);
}
