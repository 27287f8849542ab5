// Starts the origin, a `sampan up` with the blob in one repository, and pulls blobs on nodes with
// curl.

import { join } from "node:path";
import { eventually } from "#harness/wait";
import { adminPassword, type Build, ownBuild } from "../contenders/sampan.ts";
import { type LayeredImage, manifestType } from "./layered-image.ts";
import type { Host } from "./star.ts";
import type { Blob, Ready, Scene, Stage } from "./way.ts";

const repository = "library/bench";
const registryPort = 8080;
const curlOptions = ["-sS", "--fail", "--user", `admin:${adminPassword}`];

/** Starts the registry, pushes all blobs to `repository` and returns its `host:port`. */
export async function startOrigin(scene: Scene): Promise<string> {
  const address = await startRegistry(scene, ownBuild);
  await pushBlobs(scene, [scene.blob, ...scene.warmUps]);
  return address;
}

/** Starts an empty registry and returns its `host:port`. */
export async function startRegistry(stage: Stage, build: Build): Promise<string> {
  const { origin } = stage.star;
  const address = registryOf(stage);
  const settings = {
    ...build.settings,
    SAMPAN_DATA: join(stage.directory, "origin"),
    SAMPAN_LISTEN: address,
    SAMPAN_ADMIN_PASSWORD: adminPassword,
    SAMPAN_LOG_LEVEL: "error",
  };
  stage.start(origin, "origin", [process.execPath, build.program, "up"], settings);
  await untilAnswers(origin, `http://${address}/v2/`);
  return address;
}

/** Returns the image's reference. */
export async function pushImage(stage: Stage, image: LayeredImage): Promise<string> {
  await pushBlobs(stage, image.blobs);
  const url = `http://${registryOf(stage)}/v2/${repository}/manifests/latest`;
  const type = `Content-Type: ${manifestType}`;
  await curl(stage.star.origin, ["--header", type, "--upload-file", image.manifestFile, url]);
  return `${registryOf(stage)}/${repository}:latest`;
}

async function pushBlobs(stage: Stage, blobs: readonly Blob[]): Promise<void> {
  for (const { file, hash } of blobs) {
    const target = `/v2/${repository}/blobs/uploads/?digest=sha256:${hash}`;
    const type = "Content-Type: application/octet-stream";
    // With --data-binary, curl reads the file into memory and refuses one of 1 GiB. With
    // --upload-file, it appends the file's name to this path unless the target is explicit.
    const upload = ["--request", "POST", "--request-target", target, "--upload-file", file];
    await curl(stage.star.origin, ["--header", type, ...upload, `http://${registryOf(stage)}`]);
  }
}

export async function pullToken(stage: Stage): Promise<string> {
  const query = `service=harbor-registry&scope=repository:${repository}:pull`;
  const url = `http://${registryOf(stage)}/service/token?${query}`;
  return JSON.parse(await curl(stage.star.origin, [url])).token;
}

/** `address` is the `host:port` of the registry or of a mirror. */
export function contentUrl(
  stage: Stage,
  address: string,
  kind: "blobs" | "manifests",
  hash: string,
): string {
  return `http://${address}/v2/${repository}/${kind}/sha256:${hash}?ns=${registryOf(stage)}`;
}

function registryOf({ star }: Stage): string {
  return `${star.origin.address}:${registryPort}`;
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

export async function pull(stage: Stage, { node, address, hash, file }: Pull): Promise<void> {
  const url = contentUrl(stage, address, "blobs", hash);
  await curl(node, ["--output", file ?? "/dev/null", url]);
}

/** Reads small ranges from all over a blob, one after the other, as a snapshotter does. */
export async function readRanges(
  stage: Stage,
  node: Host,
  {
    address,
    blob,
    count,
  }: { readonly address: string; readonly blob: Blob; readonly count: number },
): Promise<void> {
  const url = contentUrl(stage, address, "blobs", blob.hash);
  const requests = Array.from({ length: count }, (_, index) => {
    const start = Math.floor((blob.bytes / count) * index);
    const range = `${start}-${start + 9_999}`;
    return ["--next", ...curlOptions, "--output", "/dev/null", "--range", range, url];
  });
  await node.launch("curl", ["--fail-early", ...requests.flat().slice(1)]).succeeded();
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
  return await host.launch("curl", [...curlOptions, ...args]).succeeded();
}
