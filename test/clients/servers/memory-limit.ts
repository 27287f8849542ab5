// A registry on MinIO, in a real cgroup of 256 MiB, under a storm of clients that never retry.

import { deepEqual, equal } from "node:assert/strict";
import { createHash, type Hash, randomBytes } from "node:crypto";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { Readable } from "node:stream";
import { crc32 } from "node:zlib";
import { freeAddress } from "@sampan/env/testing/ports";
import { createMemoryCgroup } from "../../harness/cgroup.ts";
import { startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { administrator, sampanProgram } from "../registry/registry-under-test.ts";
import { blobSettings, minioNeeds, startMinio } from "./minio-server.ts";

export const memoryLimit: Client = {
  name: "memory-limit",
  needs: minioNeeds,
  needsRoot: true,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

const MiB = 1024 * 1024;
const transfers = Number(process.env["MEMORY_TRANSFERS"] ?? 200);
const blobMB = Number(process.env["MEMORY_BLOB_MB"] ?? 50);
const loginEveryMs = 15_000;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const server = await startMinio(bench);
  const cgroup = createMemoryCgroup(256 * MiB);
  bench.atEnd(async () => cgroup.remove());
  const [host, adminHost] = [await freeAddress(), await freeAddress()];
  const registry = startDaemon(
    "sh",
    cgroup.shellArguments([process.execPath, sampanProgram(), "up"]),
    {
      environment: {
        ...blobSettings(server),
        SAMPAN_S3_ENCRYPTION: "sse-s3",
        SAMPAN_DATA: join(bench.folder, "data"),
        SAMPAN_LISTEN: host,
        SAMPAN_ADMIN_LISTEN: adminHost,
        SAMPAN_SUPERNODE_LISTEN: await freeAddress(),
        SAMPAN_ADVISORY_FEED: "off",
        SAMPAN_ADMIN_PASSWORD: administrator.password,
      },
      logFile: join(bench.folder, "sampan.log"),
    },
  );
  bench.atEnd(() => registry.kill());
  await registry.ready(() => returns200(`http://${host}/readyz`));
  const blobs = `http://${host}/v2/library/app/blobs`;

  async function storm(): Promise<void> {
    const prefixes = Array.from({ length: 5 }, createPrefix);
    const first = await push(blobs, createPrefix(), false);
    let peakBytes = 0;
    const sampler = setInterval(() => {
      peakBytes = Math.max(peakBytes, cgroup.anonymousBytes());
    }, 20);
    // Each check of a password takes 33 MB more.
    const logins = setInterval(() => {
      const auth = `guest${Date.now()}:wrong-password`;
      const login = request(`http://${host}/v2/`, { auth, localAddress: "127.0.0.2" });
      login.on("error", () => undefined).end();
    }, loginEveryMs);
    const pushes = Array.from({ length: transfers }, (_, index) =>
      push(blobs, prefixes[index % prefixes.length] as Prefix, index % 2 === 1),
    );
    const results = await Promise.allSettled([...pushes, ...pushes.map(() => pull(blobs, first))]);
    for (const timer of [sampler, logins]) clearInterval(timer);
    process.stdout.write(`peak of anonymous memory: ${Math.round(peakBytes / MiB)} MiB\n`);
    equal(cgroup.kills(), 0, "the kernel has killed the registry");
    const failures = results.flatMap((it) => (it.status === "rejected" ? [String(it.reason)] : []));
    deepEqual([...new Set(failures)], []);
    for (const blob of await Promise.all(pushes.slice(-10))) await pull(blobs, blob);
  }

  async function isBudgetFree(): Promise<boolean> {
    const metrics = await (await fetch(`http://${adminHost}/metrics`)).text();
    const lines = metrics.match(/^sampan_memory_budget_used_bytes.*/gm);
    return lines?.every((line) => line.endsWith(" 0")) === true;
  }

  return [
    { name: `finishes ${transfers} pushes of ${blobMB} MB and as many pulls at once`, run: storm },
    {
      name: "returns all memory to the budget",
      run: async () => void (await waitFor("an unused budget", isBudgetFree)),
    },
  ];
}

interface Blob {
  readonly digest: string;
  /** Checking this costs the client less than checking the digest. */
  readonly crc: number;
}

/** All but the last chunk of a blob. Blobs share a few of these, so that the client hashes little. */
interface Prefix {
  readonly chunks: readonly Buffer[];
  readonly hash: Hash;
  readonly crc: number;
}

function createPrefix(): Prefix {
  const chunks: Buffer[] = Array(blobMB - 1).fill(randomBytes(1_000_000));
  const hash = chunks.reduce((sum, chunk) => sum.update(chunk), createHash("sha256"));
  return { chunks, hash, crc: chunks.reduce((sum, chunk) => crc32(chunk, sum), 0) };
}

/** Pushes a new blob. Docker sends the bytes with a PATCH, and containerd with the PUT. */
async function push(blobs: string, prefix: Prefix, usesPatch: boolean): Promise<Blob> {
  const last = randomBytes(1_000_000);
  const chunks = [...prefix.chunks, last];
  const digest = `sha256:${prefix.hash.copy().update(last).digest("hex")}`;
  const { location = "" } = (await ask("POST", `${blobs}/uploads/`, 202)).resume().headers;
  const url = new URL(location, blobs).href;
  if (usesPatch) (await ask("PATCH", url, 202, chunks.splice(0))).resume();
  (await ask("PUT", `${url}?digest=${digest}`, 201, chunks)).resume();
  return { digest, crc: crc32(last, prefix.crc) };
}

async function pull(blobs: string, blob: Blob): Promise<void> {
  let crc = 0;
  for await (const chunk of await ask("GET", `${blobs}/${blob.digest}`, 200))
    crc = crc32(chunk, crc);
  equal(crc, blob.crc);
}

async function ask(method: string, url: string, status: number, body: Buffer[] = []) {
  const auth = `${administrator.username}:${administrator.password}`;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    Readable.from(body).pipe(request(url, { method, auth }, resolve).on("error", reject));
  });
  equal(response.statusCode, status, `${method} returned ${response.statusCode}`);
  return response;
}
