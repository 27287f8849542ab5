// An agent reports the containers of a real containerd, and the registry keeps their images.

import { deepEqual, equal, ok } from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage } from "@sampan/oci/testing";
import type { ApiRunningImages, ApiRunningNodes } from "@sampan/registry/schema";
import { npmLayer, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { run, tryRun } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { containerdNeeds, pauseImage, startContainerd } from "../registry/containerd.ts";
import { pushWithSkopeo } from "../registry/containers-tools.ts";
import { connectImageService, connectRuntimeService } from "../registry/cri-service.ts";
import { busyboxLayer, writeImage } from "../registry/images.ts";
import { administrator, startSampanDaemon } from "../registry/registry-under-test.ts";
import { createApi } from "../scan/api.ts";
import {
  type AgentNode,
  end,
  type Invitation,
  invite,
  sampan,
  startAgent,
  startSupernode,
} from "./cluster.ts";

export const running: Client = {
  name: "running",
  needs: [...containerdNeeds, { command: "skopeo", packages: ["skopeo"] }],
  needsRoot: true,
  onlyWay: "http",
  prepare,
};

const cve = "CVE-2099-0001";
const patience = { timeoutMs: 60_000 };
/** runc keeps its state by namespace, in a folder that all containerd processes share. */
const namespace = `running-${process.pid}`;

/** Starts a registry that follows a supernode through its job port, and an agent beside containerd. */
async function startSite(given: Bench) {
  const at = (name: string): string => join(given.folder, name);
  const [host, jobPort, builtIn] = [await freeAddress(), await freeAddress(), await freeAddress()];
  const token = {
    SAMPAN_PREHEAT_TOKEN: "a-token-for-the-running-test",
    SAMPAN_CONTROL_TOKEN: "another-token-for-the-running-test",
  };
  const supernode = await startSupernode(at("supernode"), {
    ...token,
    SAMPAN_PREHEAT_LISTEN: jobPort,
  });
  given.atEnd(() => end(supernode.daemon));
  const advisory = osvRecord({ id: cve, ecosystem: "npm", name: "app", fixed: "2.0.0" });
  await writeFeed(at("feed"), { npm: [advisory] });
  const environment = {
    ...token,
    SAMPAN_SUPERNODE_LISTEN: builtIn,
    SAMPAN_SUPERNODE_URLS: `http://${jobPort}`,
    SAMPAN_ADVISORY_FEED: at("feed"),
    SAMPAN_ADVISORY_MAX_AGE: "36500d",
  };
  await mkdir(at("registry"));
  const start = () =>
    startSampanDaemon(at("registry"), { listen: host, host, authority: null, environment });
  let registry = await start();
  given.atEnd(() => registry.stop());
  const bench = { ...given, registry: { ...given.registry, ...administrator, host } };
  const containerd = await startContainerd(bench);
  const addAgent = async (name: string, invitation: Invitation): Promise<AgentNode> => {
    const settings = { SAMPAN_RUNTIME_SOCKET: containerd.socket };
    const added = await startAgent({ folder: at(name), invitation, environment: settings });
    given.atEnd(added.stop);
    return added;
  };
  const agent = await addAgent("agent", supernode.invitation);
  const joinBuiltIn = async () => addAgent("second", await invite(at("registry/data"), builtIn));
  const restartAll = async (): Promise<void> => {
    await agent.stop();
    // Retention waits for a minute after a registry's start.
    if (given.isShortRun) return await supernode.restart();
    await registry.stop();
    await supernode.restart();
    registry = await start();
  };
  return { agent, bench, containerd, host, joinBuiltIn, restartAll };
}

type Site = Awaited<ReturnType<typeof openSite>>;

/** Adds the steps that the checks share. */
async function openSite(given: Bench) {
  const { agent, bench, containerd, host, joinBuiltIn, restartAll } = await startSite(given);
  const api = createApi(host, administrator.password);
  const login = { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: administrator.password };
  const base = ["-a", containerd.socket, "-n", namespace];
  const kubelet = ["-a", containerd.socket, "-n", "k8s.io"];
  const ctr = (...args: string[]) => run("ctr", [...base, ...args]);
  const images = connectImageService(containerd.socket);
  const pods = connectRuntimeService(containerd.socket);
  for (const service of [images, pods]) bench.atEnd(async () => service.close());

  const busybox = await busyboxLayer();
  const nameOf = (reference: string): string => `${host}/library/${reference}`;
  const push = async (reference: string, version: number, seconds = "600"): Promise<string> => {
    const layers = [busybox, npmLayer("app", `${version}.0.0`)];
    const image = buildImage(layers, { command: ["/bin/busybox", "sleep", seconds] });
    const layout = await writeImage(bench.folder, `image-${version}-${seconds}`, image);
    await pushWithSkopeo(bench, layout, { image: nameOf(reference) });
    return layout.digest;
  };
  const pull = (reference: string) => ctr("images", "pull", "--plain-http", nameOf(reference));
  const stop = async (id: string): Promise<void> => {
    await tryRun("ctr", [...base, "tasks", "delete", "--force", id]);
    await tryRun("ctr", [...base, "containers", "delete", id]);
  };
  const start = async (reference: string, id: string): Promise<void> => {
    bench.atEnd(() => stop(id));
    await pull(reference);
    await ctr("run", "--detach", "--null-io", nameOf(reference), id);
  };
  const containersOf = async (digest: string): Promise<string[]> => {
    const { items = [] } = await api.send<ApiRunningNodes>("GET", `running/images/${digest}`);
    ok(items.every(({ name, source }) => name === hostname() && source === "agents"));
    return items.flatMap((node) => node.container_names);
  };
  const runsIn = (digest: string, ...containers: string[]) =>
    eventually(
      "the inventory",
      async () => deepEqual(await containersOf(digest), containers),
      patience,
    );
  const retain = async (): Promise<string[]> => {
    await sampan(["retention", "run", "library", "--yes"], login);
    const path = "projects/library/repositories/app/artifacts";
    const artifacts = await api.send<{ tags: { name: string }[] }[]>("GET", path);
    return artifacts.flatMap(({ tags }) => tags.map(({ name }) => name)).sort();
  };

  const steps = { containersOf, ctr, nameOf, pull, push, retain, runsIn, start, stop };
  return { ...steps, agent, api, bench, images, joinBuiltIn, kubelet, login, pods, restartAll };
}

async function prepare(given: Bench): Promise<readonly Check[]> {
  const site = await openSite(given);
  const { agent, api, bench, images, joinBuiltIn, kubelet, login, pods, restartAll } = site;
  const { containersOf, ctr, nameOf, pull, push, retain, runsIn, start, stop } = site;
  await api.send("PUT", "projects/library", { metadata: { auto_scan: "true" } });
  const v1 = await push("app:v1", 1);
  return [
    {
      name: "shows a container of ctr, whose image outlasts a retention rule",
      run: async () => {
        await start("app:v1", "web");
        await push("app:v2", 2);
        await push("app:v3", 3);
        await runsIn(v1, "web");
        await sampan(["retention", "add", "library", "--last-pushed", "1"], login);
        deepEqual(await retain(), ["v1", "v3"]);
      },
    },
    {
      name: "names the node in the search for a CVE",
      run: async () => {
        await api.waitForReport("projects/library/repositories/app/artifacts/v1");
        type Item = { digest: string; running?: { node_names?: string[] } };
        const found = await api.send<Item[]>("GET", `security/affected?cve_id=${cve}&running=true`);
        deepEqual(
          found.map((item) => [item.digest, item.running?.node_names]),
          [[v1, [hostname()]]],
        );
      },
    },
    {
      name: "keeps the image after restarts, though the node has removed it",
      run: async () => {
        await ctr("images", "remove", "--sync", nameOf("app:v1"));
        await restartAll();
        deepEqual(await retain(), ["v1", "v3"]);
        // Meanwhile, the tag of another container moves on the node.
        const first = await push("moved:latest", 4);
        await start("moved:latest", "old");
        await ctr("images", "tag", nameOf("moved:latest"), nameOf("moved:earlier"));
        const second = await push("moved:latest", 5);
        await pull("moved:latest");
        await agent.restart();
        await runsIn(first, "old");
        deepEqual([await containersOf(v1), await containersOf(second)], [["web"], []]);
        deepEqual(await retain(), ["v1", "v3"]);
      },
    },
    {
      name: "deletes the image once its container has stopped",
      run: async () => {
        await stop("web");
        await runsIn(v1);
        deepEqual(await retain(), ["v3"]);
      },
    },
    {
      name: "shows the container of a pod until the pod is removed",
      run: async () => {
        const [pause, digest] = [await push("pause:1", 6), await push("pod:1", 7)];
        for (const reference of ["pause:1", "pod:1"]) await images.pull(nameOf(reference), null);
        await run("ctr", [...kubelet, "images", "tag", nameOf("pause:1"), pauseImage]);
        await eventually("the pause image", async () => ok(await images.status(pauseImage)));
        const remove = await pods.runPod({ namespace: "shop", name: "cart" }, nameOf("pod:1"));
        bench.atEnd(remove);
        await runsIn(digest, "shop/cart/app");
        await images.remove(nameOf("pod:1"));
        await agent.restart();
        // Without the kubelet's labels, the pause container has only its ID.
        const hasPause = async () => equal((await containersOf(pause)).length, 1);
        await eventually("the pause container", hasPause, patience);
        await runsIn(digest, "shop/cart/app");
        await remove();
        await runsIn(digest);
      },
    },
    {
      name: "finds the digest of a pod's image that ctr has pulled",
      run: async () => {
        const [digest, name] = [await push("pod:2", 9), nameOf("pod:2")];
        await run("ctr", [...kubelet, "images", "pull", "--plain-http", name]);
        await eventually("the image", async () => ok(await images.status(name)));
        bench.atEnd(await pods.runPod({ namespace: "shop", name: "till" }, name));
        await runsIn(digest, "shop/till/app");
      },
    },
    ...lostImageChecks(site),
    {
      name: "adds the agents of the registry's built-in supernode",
      run: async () => {
        const digest = await push("shared:1", 8);
        await start("shared:1", "twice");
        await joinBuiltIn();
        await runsIn(digest, "twice", "twice");
      },
    },
  ];
}

/** They need the retention rule, and the image `app:v3`. */
function lostImageChecks(site: Site): Check[] {
  const { agent, api, bench, images, pods } = site;
  const { ctr, nameOf, pull, push, retain, runsIn, start, stop } = site;
  return [
    {
      name: "keeps what a container could run if the node lost its image before the agent saw it",
      run: async () => {
        await agent.stop();
        await start("app:v3", "lost");
        await ctr("images", "remove", "--sync", nameOf("app:v3"));
        await agent.restart();
        const unknown = async () => {
          const listed = await api.send<ApiRunningImages>("GET", "running/images?status=unknown");
          ok(listed.items.some(({ name }) => name === nameOf("app:v3")));
        };
        await eventually("the unknown image", unknown, patience);
        await push("app:v4", 10);
        await push("app:v5", 11);
        deepEqual(await retain(), ["v3", "v5"]);
        await stop("lost");
        await eventually("the deletion", async () => deepEqual(await retain(), ["v5"]), patience);
      },
    },
    {
      name: "finds a pod's image by its configuration if the node lost it before the agent saw the pod",
      run: async () => {
        const name = nameOf("app:v6");
        await push("app:v6", 12);
        await agent.stop();
        await images.pull(name, null);
        bench.atEnd(await pods.runPod({ namespace: "shop", name: "shelf" }, name));
        await images.remove(name);
        await agent.restart();
        await push("app:v7", 13);
        const path = "projects/library/repositories/app/artifacts/v6/running";
        const isShown = async () => {
          const { items = [] } = await api.send<ApiRunningNodes>("GET", path);
          deepEqual(items[0]?.container_names, ["shop/shelf/app"]);
        };
        await eventually("the container", isShown, patience);
        deepEqual(await retain(), ["v6", "v7"]);
      },
    },
    {
      name: "tells an image that was pulled again from a new one with the same layers",
      run: async () => {
        await agent.stop();
        const [same, old] = [await push("again:1", 14), await push("rebuilt:1", 15)];
        for (const name of ["again", "rebuilt"]) await start(`${name}:1`, name);
        await push("rebuilt:1", 15, "601");
        for (const name of ["again", "rebuilt"]) await pull(`${name}:1`);
        await agent.restart();
        await runsIn(same, "again");
        const { items } = await api.send<ApiRunningImages>("GET", "running/images?status=unknown");
        const isUnknown = (reference: string) =>
          items.some(({ name }) => name === nameOf(reference));
        deepEqual([isUnknown("again:1"), isUnknown("rebuilt:1")], [false, true]);
        await push("rebuilt:2", 16);
        await retain();
        await api.send("GET", `projects/library/repositories/rebuilt/artifacts/${old}`);
      },
    },
  ];
}
