// The container runtimes of one node, which `sampan agent setup` points at the node's agent.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import type { Bench } from "../client.ts";
import { expectEqual, expectSameBlobs } from "../registry/comparison.ts";
import { type Containerd, startContainerd } from "../registry/containerd.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { type CriAuth, connectImageService } from "../registry/cri-service.ts";
import type { Layout } from "../registry/images.ts";
import { type AgentNode, sampan } from "./cluster.ts";

export interface NodeRuntimes {
  readonly containerd: Containerd;
  /**
   * Pulls the image, compares it and deletes it again, so that each pull starts without a cache.
   */
  readonly pull: Readonly<Record<RuntimeName, (image: string, layout: Layout) => Promise<void>>>;
  /** Pulls as the kubelet does, with or without the credentials of a pull secret. */
  pullAs(image: string, auth: CriAuth | null): Promise<string>;
  podman(...args: string[]): Promise<string>;
  /** Runs `sampan agent` with these arguments. */
  agent(...args: string[]): Promise<string>;
}

export type RuntimeName = "ctr" | "cri" | "podman" | "skopeo";

const pullTimeoutMs = 120_000;

/** `registry` is the host for the runtimes that need each registry listed. */
export async function startRuntimes(
  { atEnd, images, registry: known }: Bench,
  node: AgentNode,
  registry: string,
): Promise<NodeRuntimes> {
  const folder = join(node.folder, "engines");
  await mkdir(folder);
  const bench: Bench = { atEnd, images, folder, registry: { ...known, host: registry } };
  const containerd = await startContainerd(bench, false);
  const service = connectImageService(containerd.socket);
  atEnd(async () => service.close());
  const environment = await ownEnvironment(bench);
  const podman = (...args: string[]) =>
    run("podman", args, { environment, timeoutMs: pullTimeoutMs });
  atEnd(async () => void (await podman("system", "reset", "--force")));
  const ctr = (...args: string[]) =>
    run("ctr", ["-a", containerd.socket, ...args], { timeoutMs: pullTimeoutMs });

  return {
    containerd,
    pull: {
      ctr: async (image, layout) => {
        await ctr("images", "pull", "--hosts-dir", containerd.hostsFolder, image);
        const rows = (await ctr("images", "list", `name==${image}`)).trim().split("\n");
        expectEqual(rows[1]?.split(/\s+/)[2] ?? "", layout.digest, "digest by ctr");
        await ctr("images", "rm", "--sync", image);
      },
      cri: async (image, layout) => {
        await service.pull(image, null);
        const status = await service.status(image);
        const digest = status?.repoDigests[0]?.split("@")[1] ?? "nothing";
        expectEqual(digest, layout.digest, "digest by CRI");
        await service.remove(image);
      },
      podman: async (image, layout) => {
        await podman("pull", "--quiet", "--tls-verify=false", image);
        const digest = await podman("image", "inspect", "-f", "{{.Digest}}", image);
        expectEqual(digest.trim(), layout.digest, "digest by podman");
        await podman("rmi", "--force", image);
      },
      skopeo: async (image, layout) => {
        const target = join(folder, `pulled-${Date.now()}`);
        const args = ["copy", "--src-tls-verify=false", `docker://${image}`, `oci:${target}:v1`];
        await run("skopeo", args, { environment, timeoutMs: pullTimeoutMs });
        await expectSameBlobs(layout, target);
        await run("rm", ["-r", target]);
      },
    },
    podman,
    pullAs: (image, auth) => service.pull(image, auth),
    agent: (...args) => sampan(["agent", ...args], environment),
  };
}

/**
 * Uses a per-user registries.conf, so that only this user's drop-in files apply and not the
 * machine's.
 */
async function ownEnvironment(bench: Bench): Promise<Record<string, string>> {
  const { CONTAINERS_REGISTRIES_CONF: _, ...environment } = await containersEnvironment(bench);
  const folder = join(bench.folder, "home", ".config", "containers");
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "registries.conf"), "unqualified-search-registries = []\n");
  return environment;
}
