// The real stargz-snapshotter with its FUSE manager, through restarts and reboots. The checks start it as
// systemd would, and a small server stands in for the Kubernetes API.

import { equal, match, rejects } from "node:assert/strict";
import { once } from "node:events";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { type CriAuth, connectImageService } from "../registry/cri-service.ts";
import { sampan } from "../swarm/cluster.ts";
import { type Pushed, pushConverted, startCountedSwarm } from "./fixture.ts";
import { lazyStargz } from "./stargz.ts";
import { type Container, stargzProgram, startStargzNode } from "./stargz-node.ts";

const program = stargzProgram("stargz-fuse-manager");

export const lazyManager: Client = {
  ...lazyStargz,
  name: "lazy-manager",
  needs: [...lazyStargz.needs, { command: program, advice: "put it in the folder STARGZ_BIN" }],
  prepare,
};

const podLabels = ["namespace", "name"].map((key) => `--label=io.kubernetes.pod.${key}=app`);

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const swarm = await startCountedSwarm(bench);
  const registry = swarm.registry.address;
  const folder = join(bench.folder, "node");
  const socket = join(folder, "fuse.sock");
  const route = { mirror: swarm.mirror.address };
  // Every check of a layer asks for it.
  const settings = `[blob]
check_always = true
[fuse_manager]
address = "${socket}"
path = "${program}"
`;
  const node = await startStargzNode({ folder, registry, route, settings, backgroundFetch: false });
  bench.atEnd(() => node.stop().finally(() => endManager(socket, "SIGKILL")));
  const { containerd, snapshotter } = node;
  const { host, password } = bench.registry;
  const admin = (...args: string[]) =>
    sampan(args, { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: password });
  const doctor = () =>
    node.agent("doctor", "--mirror", route.mirror, "--admin", swarm.agent.adminListen);
  const login = { username: "robot$closed+node", password: "" };
  const issueSecret = async (...args: string[]) => {
    login.password = JSON.parse(await admin("robot", ...args, "--json")).secret;
  };
  const kubeconfig = await servePullSecret(bench, { [registry]: login });

  let closed: Pushed;
  let open: Pushed;
  let pod: Container;
  let cleanup = "";
  let unread = 0;
  const restart = async () => {
    await snapshotter.stop();
    await node.enter("sh", "-c", cleanup);
    await snapshotter.start();
  };
  const pull = async (image: Pushed, auth: CriAuth | null, through = join(folder, "cri.sock")) => {
    const service = connectImageService(through);
    await waitFor("the pull", () => service.pull(image.lazy, auth).then(() => true)).finally(() =>
      service.close(),
    );
  };
  const start = async (image: Pushed) => {
    const container = node.run(image.lazy, ["busybox", "sha256sum", "/data/0"]);
    equal(await container.succeeded(), image.sumOf(0));
  };
  const readNewFile = async () => {
    unread += 8;
    const command = ["busybox", "sha256sum", `/data/${unread}`];
    const reader = node.ctr("tasks", "exec", "--exec-id", `read-${unread}`, pod.id, ...command);
    equal(await reader.succeeded(), closed.sumOf(unread));
  };
  const watchUntil = async (logged: RegExp) => {
    const watcher = node.watch("--kubeconfig", kubeconfig);
    await watcher
      .waitFor(String(logged), () => logged.test(watcher.output()))
      .finally(watcher.stop);
  };
  const mounts = async () =>
    (await node.enter("cat", "/proc/mounts")).match(/(?<=^stargz )\S+/gm) ?? [];
  /** The snapshotter fails at the private image, which the kubelet would then pull again. */
  const boot = async () => {
    await rejects(restart(), /failed to restore remote snapshot/);
    await restart();
    await containerd.start();
    await watchUntil(/removed an unusable image.*closed\/app/);
    equal((await mounts()).length, 2);
    await start(open);
    await pull(closed, login);
    await start(closed);
    equal((await mounts()).length, 4);
  };

  return [
    {
      name: "is reported as missing on a node with a private and a public image",
      run: async () => {
        await admin("project", "create", "closed", "--lazy-pull", "estargz");
        await admin("project", "create", "open", "--public", "--lazy-pull", "estargz");
        await issueSecret("create", "node", "--project=closed");
        closed = await pushConverted(bench, swarm, "closed/app", 11);
        open = await pushConverted(bench, swarm, "open/app", 12);
        // The snapshotter mounts the first of these first.
        await pull(closed, login, snapshotter.socket);
        await pull(open, null, snapshotter.socket);
        match(await doctor(), /has no FUSE manager/);
      },
    },
    {
      name: "is set up there, and the watcher mounts the public image",
      run: async () => {
        const notes = await node.agent(
          "setup",
          "--fuse-manager",
          "--mirror",
          route.mirror,
          "--registry",
          registry,
        );
        cleanup = /before each start:\n(.*)/.exec(notes)?.[1] ?? "false";
        await boot();
      },
    },
    {
      name: "serves a running container while the snapshotter is down, and after its restart",
      run: async () => {
        const command = ["busybox", "sh", "-c", "echo up; exec busybox sleep 3600"];
        pod = node.run(closed.lazy, command, "stargz", podLabels);
        await pod.waitFor("the container", () => pod.output().includes("up\n"));
        await snapshotter.stop();
        await readNewFile();
        await restart();
        await readNewFile();
      },
    },
    {
      name: "then reads and starts that image after the rotation of its secret",
      run: async () => {
        await issueSecret("refresh", "closed+node");
        // These forget their tokens.
        await swarm.supernode.restart();
        await swarm.agent.restart();
        const watcher = node.watch("--kubeconfig", kubeconfig);
        await readNewFile()
          .then(() => start(closed))
          .finally(watcher.stop);
        match(watcher.output(), /reconnected a lazy layer/);
        await node.ctr("tasks", "kill", "--signal", "KILL", pod.id).succeeded();
        await pod.ended;
      },
    },
    {
      name: "starts both images after its crash, which the watcher reports",
      run: async () => {
        await endManager(socket, "SIGKILL");
        await watchUntil(/the FUSE manager has crashed/);
        await boot();
      },
    },
    ...(["SIGTERM", "SIGKILL"] as const).map((signal) => ({
      name: `starts both images after a ${signal === "SIGTERM" ? "reboot" : "power failure"}`,
      run: async () => {
        await containerd.stop();
        await snapshotter.stop();
        await endManager(socket, signal);
        await node.enter("umount", ...(await mounts()));
        await boot();
      },
    })),
  ];
}

/** The manager detaches itself from the snapshotter, so only its socket identifies it. */
async function endManager(socket: string, signal: NodeJS.Signals): Promise<void> {
  for (const pid of await readdir("/proc")) {
    const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
    if (line.includes(`\0-address\0${socket}\0`)) process.kill(Number(pid), signal);
  }
  const isClosed = async () => !(await readFile("/proc/net/unix", "utf8")).includes(socket);
  await waitFor("the manager to end", isClosed);
}

/** Every pod has a pull secret with the current `auths`. Returns the path of a kubeconfig. */
async function servePullSecret(bench: Bench, auths: object): Promise<string> {
  const server = createServer(({ url }, response) => {
    const pod = { spec: { imagePullSecrets: [{ name: "login" }] } };
    const secret = { data: { ".dockerconfigjson": btoa(JSON.stringify({ auths })) } };
    response.end(JSON.stringify(url?.includes("/pods/") ? pod : secret));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  bench.atEnd(async () => void server.close());
  const path = join(bench.folder, "kubeconfig");
  const text = `current-context: node
clusters: [{name: test, cluster: {server: "http://127.0.0.1:${(server.address() as AddressInfo).port}"}}]
users: [{name: node, user: {}}]
contexts: [{name: node, context: {cluster: test, user: node}}]
`;
  await writeFile(path, text);
  return path;
}
