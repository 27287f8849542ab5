// Starts the origin, a `sampan up` with the blob in one repository, and pulls blobs on nodes with
// curl.

import { join } from "node:path";
import { eventually } from "#harness/wait";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import type { Host } from "./star.ts";
import type { Ready, Scene } from "./way.ts";

const repository = "library/bench";
const registryPort = 8080;

/** Starts the registry, pushes all blobs to `repository` and returns its `host:port`. */
export async function startOrigin({
  star,
  directory,
  blob,
  warmUps,
  start,
}: Scene): Promise<string> {
  const { origin } = star;
  const address = `${origin.address}:${registryPort}`;
  const settings = {
    SAMPAN_DATA: join(directory, "origin"),
    SAMPAN_LISTEN: address,
    SAMPAN_ADMIN_PASSWORD: adminPassword,
    SAMPAN_LOG_LEVEL: "error",
  };
  start(origin, "origin", [process.execPath, sampanProgram, "up"], settings);
  await untilAnswers(origin, `http://${address}/v2/`);
  for (const { file, hash } of [blob, ...warmUps]) {
    const upload = `http://${address}/v2/${repository}/blobs/uploads/?digest=sha256:${hash}`;
    const type = "Content-Type: application/octet-stream";
    await curl(origin, ["--header", type, "--data-binary", `@${file}`, upload]);
  }
  return address;
}

export async function untilAnswers(host: Host, url: string): Promise<void> {
  // Each try starts a process, which takes CPU time from the servers that are starting.
  await eventually(url, () => curl(host, ["--max-time", "1", url]), { pollMs: 2_000 });
}

export interface Pull {
  readonly node: Host;
  /** The `host:port` of the registry or of a mirror. */
  readonly address: string;
  readonly hash: string;
  /** If null, the bytes are discarded. */
  readonly file: string | null;
}

export async function pull({ star }: Scene, { node, address, hash, file }: Pull): Promise<void> {
  const registry = `${star.origin.address}:${registryPort}`;
  const url = `http://${address}/v2/${repository}/blobs/sha256:${hash}?ns=${registry}`;
  await curl(node, ["--output", file ?? "/dev/null", url]);
}

/**
 * All nodes pull from `address`. The first and the last save the blob, so that it can be verified.
 */
export function readyToPull(scene: Scene, address: string): Ready {
  const { star, directory, blob } = scene;
  return {
    async fetch(node, index) {
      const isSaved = index === 0 || index === star.links.nodes - 1;
      const file = isSaved ? join(directory, `pulled-${index}`) : null;
      await pull(scene, { node, address, hash: blob.hash, file });
      return file;
    },
  };
}

async function curl(host: Host, args: readonly string[]): Promise<string> {
  const options = ["-sS", "--fail", "--user", `admin:${adminPassword}`];
  return await host.launch("curl", [...options, ...args]).succeeded();
}
