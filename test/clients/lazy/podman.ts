// podman 5 updates a zstd:chunked image in which two files changed, with the configuration that
// `agent setup podman --partial-pulls` writes.

import { equal } from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Bench, Check, Client } from "../client.ts";
import {
  containersEnvironment,
  containersNeeds,
  credentials,
} from "../registry/containers-tools.ts";
import { condaNeed } from "../scan/installers.ts";
import { sampan } from "../swarm/cluster.ts";
import { expectBytes, fileBytes, startCountedSwarm, writeFileImage } from "./fixture.ts";

const podmanNeed = condaNeed("podman", "5.8.2");

export const lazyPodman: Client = {
  name: "lazy-podman",
  group: "lazy",
  needs: [podmanNeed, ...containersNeeds],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  prepare,
};

const changedFiles = 2;
const changedBytes = changedFiles * fileBytes;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const swarm = await startCountedSwarm(bench);
  const registry = swarm.registry.address;
  const repository = `${registry}/${bench.registry.publicProject}/chunked`;
  const createPodman = async (name: string) => {
    const folder = join(bench.folder, name);
    const bin = join(programFolder(podmanNeed), "bin");
    const own = await containersEnvironment({ folder });
    const environment = { ...own, PATH: `${bin}:${process.env["PATH"]}` };
    const podman = (...args: string[]) => run("podman", args, { environment });
    bench.atEnd(async () => void (await podman("system", "reset", "--force")));
    const agent = (command: string, ...args: string[]) =>
      sampan(["agent", command, "podman", "--user", ...args], environment);
    return { podman, agent, storageFile: join(folder, "storage.conf") };
  };

  const builder = await createPodman("builder");
  const images = await Promise.all(
    [0, changedFiles].map((n) => writeFileImage(bench.folder, 4, n)),
  );
  for (const [index, { path, tag }] of images.entries()) {
    const id = (await builder.podman("pull", "--quiet", `oci:${path}:${tag}`)).trim();
    const options = ["--tls-verify=false", "--creds", credentials(bench)];
    const format = ["--compression-format", "zstd:chunked", "--force-compression"];
    await builder.podman("push", ...options, ...format, id, `${repository}:${index}`);
  }

  const update = async ({ podman }: typeof builder) => {
    const pull = (tag: number) => podman("pull", "--tls-verify=false", `${repository}:${tag}`);
    await pull(0);
    const traffic = await swarm.measure(() => pull(1));
    const command = [`${repository}:1`, "busybox", "sha256sum", "/data/3", "/data/4"];
    const output = await podman("run", "--rm", "--network", "none", ...command);
    equal(output, [3, 4].map((index) => images[1]?.sumOf(index)).join(""));
    return traffic;
  };
  const flags = ["--mirror", swarm.mirror.address, "--registry", registry];
  const node = await createPodman("node");
  const original = await readFile(node.storageFile, "utf8");
  return [
    {
      name: "updates an image through the agent for about the size of the changed files",
      run: async () => {
        await node.agent("setup", ...flags, "--partial-pulls");
        await node.agent("doctor", ...flags, "--admin", swarm.agent.adminListen);
        for (const [name, bytes] of Object.entries(await update(node))) {
          expectBytes(name, bytes, changedBytes, 2 * changedBytes);
        }
      },
    },
    {
      name: "does so from the registry",
      run: async () => {
        const direct = await createPodman("direct");
        const text = await readFile(node.storageFile, "utf8");
        const folder = (name: string) => join(bench.folder, name);
        await writeFile(direct.storageFile, text.replaceAll(folder("node"), folder("direct")));
        const traffic = await update(direct);
        equal(traffic.served, 0);
        expectBytes("registry", traffic.registry, changedBytes, 1.2 * changedBytes);
      },
    },
    {
      name: "gets its storage.conf back from the undo",
      run: async () => {
        await node.agent("setup", "--undo");
        equal(await readFile(node.storageFile, "utf8"), original);
      },
    },
  ];
}
