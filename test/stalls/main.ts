// Measures the built server with 1,000 stalled clients, half in an upload body and half not reading
// their download: its memory use, and whether it still serves other clients.
//
//   npm run stalls -- [CLIENTS | logins]
//
// `logins` measures pulls during a login storm instead (logins.ts).

import { equal } from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "@sampan/env/testing/ports";
import { timed } from "../clients/suite.ts";
import { type Child, launch } from "../harness/command.ts";
import { returns200 } from "../harness/probes.ts";
import { root } from "../harness/root.ts";
import { measureLogins } from "./logins.ts";

const MiB = 1024 * 1024;
const blobBytes = 16 * MiB;
/** The bytes that an upload sends before it stalls: enough to fill every server buffer. */
const sentBytes = 2 * MiB;
const probesCount = 200;
/** Uploads are limited per address. This many addresses exhaust the total limit. */
const addressesCount = 8;
const repository = "library/stalls";

interface Server {
  readonly child: Child;
  readonly port: number;
}

async function measureStalls(clientsCount: number): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-stalls-"));
  const server = await startServer(directory);
  const sockets: Socket[] = [];
  try {
    const digest = await pushBlob(server, blobBytes);
    const before = { rss: residentMiB(server), probe: await probe(server) };
    const uploads = Array.from({ length: clientsCount / 2 }, (_, n) => stallUpload(server, n));
    const downloads = Array.from({ length: clientsCount / 2 }, (_, n) =>
      stallDownload(server, { digest, n }),
    );
    const stalled = await Promise.all([...uploads, ...downloads]);
    sockets.push(...stalled.map(({ socket }) => socket));
    await sleep(3_000);
    const during = { rss: residentMiB(server), probe: await probe(server) };
    const pushMs = await durationMs(() => pushBlob(server, MiB));
    const refused = stalled.filter(({ refusedWith }) => refusedWith() === 429).length;
    process.stdout.write(
      [
        `clients              ${clientsCount}: ${clientsCount / 2} in uploads, as many in downloads`,
        `uploads refused      ${refused} (429)`,
        `resident before      ${before.rss.toFixed(1)} MiB`,
        `resident with them   ${during.rss.toFixed(1)} MiB`,
        `each                 ${(((during.rss - before.rss) * 1024) / clientsCount).toFixed(0)} KiB`,
        `blob HEAD before     ${before.probe}`,
        `blob HEAD with them  ${during.probe}`,
        `push of 1 MiB        ${pushMs.toFixed(0)} ms`,
        "",
      ].join("\n"),
    );
  } finally {
    for (const socket of sockets) socket.destroy();
    await server.child.kill("SIGTERM");
    await rm(directory, { recursive: true });
  }
}

async function startServer(directory: string): Promise<Server> {
  const port = await freePort();
  const adminPort = await freePort();
  const bin = join(root, "packages/cli/bin/sampan.cjs");
  const listen = ["--listen", `127.0.0.1:${port}`, "--admin-listen", `127.0.0.1:${adminPort}`];
  const flags = ["--data", join(directory, "data"), "--auth", "none", "--drain-timeout", "1s"];
  // No proxy is trusted, so each loopback address counts as a separate client.
  const args = [bin, "up", ...flags, ...listen, "--trusted-proxies", "none"];
  const environment = { SAMPAN_ADVISORY_FEED: "off", SAMPAN_SUPERNODE_LISTEN: "off" };
  const child = launch(process.execPath, args, { environment, stderr: "inherit" });
  await child.ready(() => returns200(`http://127.0.0.1:${port}/readyz`));
  return { child, port };
}

/** Pushes a new blob and returns its digest. */
async function pushBlob({ port }: Server, bytes: number): Promise<string> {
  const body = Buffer.alloc(bytes, String(performance.now()));
  const digest = `sha256:${createHash("sha256").update(body).digest("hex")}`;
  const url = `http://127.0.0.1:${port}/v2/${repository}/blobs/uploads/?digest=${digest}`;
  const { status } = await fetch(url, { method: "POST", body });
  if (status !== 201) throw new Error(`push: ${status}`);
  return digest;
}

interface Stalled {
  readonly socket: Socket;
  /** Returns the status of the response, or 0 if there is none. */
  readonly refusedWith: () => number;
}

async function dial({ port }: Server, n: number): Promise<Socket> {
  const localAddress = `127.0.1.${1 + (n % addressesCount)}`;
  const socket = connect({ host: "127.0.0.1", port, localAddress });
  socket.on("error", () => undefined);
  await new Promise((resolve) => socket.once("connect", resolve).once("close", resolve));
  return socket;
}

async function stallUpload(server: Server, n: number): Promise<Stalled> {
  const socket = await dial(server, n);
  let answer = "";
  socket.on("data", (part) => {
    answer += part;
  });
  const digest = `sha256:${"0".repeat(64)}`;
  const target = `/v2/${repository}/blobs/uploads/?digest=${digest}`;
  const head = `POST ${target} HTTP/1.1\r\nHost: x\r\nContent-Length: ${blobBytes}\r\n\r\n`;
  socket.write(head);
  socket.write(Buffer.alloc(sentBytes, n));
  return { socket, refusedWith: () => Number(/^HTTP\/1\.1 (\d+)/.exec(answer)?.[1] ?? 0) };
}

async function stallDownload(
  server: Server,
  { digest, n }: { readonly digest: string; readonly n: number },
): Promise<Stalled> {
  const socket = await dial(server, n);
  socket.pause();
  socket.write(`GET /v2/${repository}/blobs/${digest} HTTP/1.1\r\nHost: x\r\n\r\n`);
  return { socket, refusedWith: () => 0 };
}

/** Sends sequential HEAD requests and returns their median and 99th percentile. */
async function probe({ port }: Server): Promise<string> {
  const digest = `sha256:${"1".repeat(64)}`;
  const times: number[] = [];
  for (let n = 0; n < probesCount; n += 1) {
    const url = `http://127.0.0.1:${port}/v2/${repository}/blobs/${digest}`;
    times.push(
      await durationMs(async () => equal((await fetch(url, { method: "HEAD" })).status, 404)),
    );
  }
  times.sort((a, b) => a - b);
  const at = (share: number) => (times[Math.floor(share * (probesCount - 1))] ?? 0).toFixed(1);
  return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms`;
}

async function durationMs(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

function residentMiB({ child }: Server): number {
  const status = readFileSync(`/proc/${child.process.pid}/status`, "utf8");
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) / 1024;
}

const [, , what = "1000"] = process.argv;
const passed =
  what === "logins"
    ? await timed("pulls stay fast during a login storm", measureLogins)
    : await timed(`the server works with ${what} stalled clients`, () =>
        measureStalls(Number(what)),
      );
console.log(`${Number(passed)} passed, ${Number(!passed)} failed, 0 skipped`);
process.exitCode = passed ? 0 : 1;
