// A private containerd on one node of the network, and pulls with ctr.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "#harness/wait";
import { adminPassword } from "../contenders/sampan.ts";
import type { Host } from "./star.ts";
import type { Stage } from "./way.ts";

export interface Runtime {
  readonly socket: string;
  /** Downloads the image into the content store, which verifies every digest. */
  download(image: string): Promise<void>;
  /** Deletes a blob from the content store. */
  remove(digest: string): Promise<void>;
  /** Downloads and unpacks the image, and calls back between the two. */
  pull(image: string, onDownloaded: () => void): Promise<void>;
}

export interface RuntimeOptions {
  readonly name: string;
  /** The `host:port` in image references. */
  readonly registry: string;
  /** The only `host:port` that it contacts, so that a failing mirror fails the pull. */
  readonly server: string;
}

export async function startContainerd(
  stage: Stage,
  node: Host,
  { name, registry, server }: RuntimeOptions,
): Promise<Runtime> {
  const at = (...names: string[]) => join(stage.directory, name, ...names);
  mkdirSync(at("hosts", registry), { recursive: true });
  writeFileSync(at("hosts", registry, "hosts.toml"), `server = "http://${server}"\n[host]\n`);
  const configuration = [
    "version = 2",
    `root = "${at("root")}"`,
    `state = "${at("state")}"`,
    'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
    `grpc.address = "${at("socket")}"`,
  ];
  writeFileSync(at("config.toml"), configuration.join("\n"));
  stage.start(node, name, ["containerd", "--config", at("config.toml")]);
  await waitFor(`the socket of ${name}`, async () => existsSync(at("socket")));
  const options = ["--hosts-dir", at("hosts"), "--user", `admin:${adminPassword}`];
  const ctr = (command: readonly string[], image: string) =>
    node.launch("ctr", ["--address", at("socket"), ...command, ...options, image]);
  return {
    socket: at("socket"),
    download: async (image) => void (await ctr(["content", "fetch"], image).succeeded()),
    async remove(digest) {
      await node
        .launch("ctr", ["--address", at("socket"), "content", "delete", digest])
        .succeeded();
    },
    async pull(image, onDownloaded) {
      const child = ctr(["images", "pull"], image);
      child.process.stdout?.on("data", (chunk) => {
        if (String(chunk).includes("unpacking ")) onDownloaded();
      });
      await child.succeeded();
    },
  };
}
