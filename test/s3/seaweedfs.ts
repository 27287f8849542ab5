// Installs and starts SeaweedFS: a real S3 server with one empty bucket, on loopback only.

import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { freePort } from "@sampan/env/testing/ports";
import type { OpenS3Options } from "@sampan/registry/blobs/s3";
import { isInstalled, run, startDaemon } from "../harness/command.ts";

export const weedVersion = "4.18";
const installTimeoutMs = 600_000;
const bucket = "blobs";
const credentials = { accessKeyId: "sampan-test", secretAccessKey: "sampan-test-secret" };

export interface SeaweedFs {
  readonly place: OpenS3Options["place"];
  stop(): Promise<void>;
}

/**
 * Returns the `weed` program: the pinned version in the user's cache, installed with micromamba if
 * necessary, or else the one on the PATH. Returns null if there is neither micromamba nor `weed`.
 */
export async function findWeed(): Promise<string | null> {
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const prefix = join(cache, "sampan", `seaweedfs-${weedVersion}`);
  const program = join(prefix, "bin", "weed");
  const marker = join(prefix, "installed");
  if (existsSync(marker)) return program;
  if (!isInstalled("micromamba")) return isInstalled("weed") ? "weed" : null;
  console.log(`installing SeaweedFS ${weedVersion} into ${prefix}`);
  const channel = ["--override-channels", "--channel", "conda-forge"];
  const args = ["create", "--yes", "--prefix", prefix, ...channel, `seaweedfs==${weedVersion}`];
  await run("micromamba", args, { timeoutMs: installTimeoutMs });
  await writeFile(marker, "");
  return program;
}

/** Keeps its data, sockets and log in `folder`. */
export async function startSeaweedFs(weed: string, folder: string): Promise<SeaweedFs> {
  const data = join(folder, "data");
  await mkdir(data);
  const identity = {
    name: "sampan",
    credentials: [{ accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey }],
    actions: ["Admin", "Read", "Write", "List"],
  };
  await writeFile(join(folder, "s3.json"), JSON.stringify({ identities: [identity] }));
  const ports = new Map<string, number>();
  for (const role of ["master", "volume", "filer", "s3"]) {
    ports.set(`${role}.port`, await freePort());
    ports.set(`${role}.port.grpc`, await freePort());
  }
  const args = [
    "server",
    `-dir=${data}`,
    "-ip=127.0.0.1",
    "-ip.bind=127.0.0.1",
    ...[...ports].map(([flag, port]) => `-${flag}=${port}`),
    "-master.telemetry=false",
    "-master.electionTimeout=1s",
    "-master.volumeSizeLimitMB=1024",
    "-volume.max=32",
    "-volume.minFreeSpace=0",
    "-filer",
    `-filer.localSocket=${join(folder, "filer.sock")}`,
    "-s3",
    "-s3.iam=false",
    "-s3.port.iceberg=0",
    `-s3.config=${join(folder, "s3.json")}`,
    `-s3.localSocket=${join(folder, "s3.sock")}`,
  ];
  const logFile = join(folder, "weed.log");
  const daemon = startDaemon(weed, args, {
    directory: folder,
    environment: { HOME: folder },
    logFile,
  });
  // The data is thrown away, and a graceful shutdown takes more than ten seconds.
  const stop = () => daemon.kill();
  const endpoint = `http://127.0.0.1:${ports.get("s3.port")}`;
  const bucketUrl = `http://127.0.0.1:${ports.get("filer.port")}/buckets/${bucket}/`;
  // A bucket is a directory of the filer.
  await daemon.ready(
    async () =>
      (await succeeds("GET", `${endpoint}/status`)) && (await succeeds("POST", bucketUrl)),
  );
  return { place: { bucket, region: "us-east-1", endpoint, pathStyle: true, credentials }, stop };
}

async function succeeds(method: string, url: string): Promise<boolean> {
  try {
    const response = await fetch(url, { method, signal: AbortSignal.timeout(10_000) });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}
