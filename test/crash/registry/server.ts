// Starts, pauses, kills and stops a real server process.

import { type ChildProcess, spawn } from "node:child_process";
import { createWriteStream, existsSync, readFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "@sampan/env/testing/ports";
import { root } from "../../clients/root.ts";

export interface ServerOptions {
  readonly data: string;
  readonly password: string;
  /** Defaults to a free port. */
  readonly port?: number;
  /** The server's output is appended to this file. */
  readonly logFile: string;
  readonly environment: Readonly<Record<string, string>>;
}

export interface Server {
  readonly origin: string;
  /** Resolves when `/readyz` returns 200. Throws if the process exits first or times out. */
  ready(): Promise<void>;
  /** Sends SIGSTOP, and SIGCONT after `ms`. */
  hang(ms: number): Promise<void>;
  /** SIGKILL; resolves when the process is gone. */
  kill(): Promise<void>;
  /** SIGTERM; resolves with the exit code. */
  stop(): Promise<number | null>;
}

const readyMsMax = 60_000;
const readyPollMs = 20;

export async function startServer(options: ServerOptions): Promise<Server> {
  const port = options.port ?? (await freePort());
  const environment = {
    ...options.environment,
    SAMPAN_DATA: options.data,
    SAMPAN_LISTEN: `127.0.0.1:${port}`,
    SAMPAN_ADMIN_LISTEN: "off",
    SAMPAN_ADVISORY_FEED: "off",
    // P2P has its own suite.
    SAMPAN_SUPERNODE_LISTEN: "off",
    // Small enough that many blobs bypass the page cache.
    SAMPAN_BLOB_PAGE_CACHE: "256KiB",
    SAMPAN_ADMIN_PASSWORD: options.password,
  };
  const { logFile } = options;
  return startProgram({ args: ["up"], environment, logFile, origin: `http://127.0.0.1:${port}` });
}

export interface ProgramOptions {
  /** The launcher of another release. Defaults to this tree's. */
  readonly program?: string;
  /** The arguments of `sampan`. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly logFile: string;
  /** A command prefix that execs the program, such as `ip netns exec NAME`. */
  readonly through?: readonly string[];
  /** The origin that serves `/readyz`. */
  readonly origin: string;
}

export function startProgram(options: ProgramOptions): Server {
  const { args, environment, logFile, origin, program = launcher() } = options;
  const log = createWriteStream(logFile, { flags: "a" });
  const [file = "", ...rest] = [...(options.through ?? []), process.execPath, program, ...args];
  const child = spawn(file, rest, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment },
  });
  child.stdout.pipe(log, { end: false });
  child.stderr.pipe(log, { end: false });
  const exited = new Promise<number | null>((resolve) => {
    child.on("exit", (code) => {
      log.end();
      resolve(code);
    });
  });
  return {
    origin,
    ready: () => untilReady(child, origin, logFile),
    hang: async (ms) => {
      child.kill("SIGSTOP");
      await sleep(ms);
      child.kill("SIGCONT");
    },
    kill: async () => {
      child.kill("SIGKILL");
      await exited;
    },
    stop: async () => {
      child.kill("SIGTERM");
      return await exited;
    },
  };
}

async function untilReady(child: ChildProcess, origin: string, logFile: string): Promise<void> {
  for (let waited = 0; waited < readyMsMax; waited += readyPollMs) {
    if (child.exitCode !== null) {
      throw new Error(`the server failed to start (exit ${child.exitCode}):\n${tailOf(logFile)}`);
    }
    if ((await statusOf(`${origin}/readyz`)) === 200) return;
    await sleep(readyPollMs);
  }
  throw new Error(`the server is not ready after ${readyMsMax} ms:\n${tailOf(logFile)}`);
}

function statusOf(url: string): Promise<number> {
  return new Promise((resolve) => {
    get(url, { agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    }).on("error", () => resolve(0));
  });
}

/** Sums the bytes that garbage collection has freed, according to a server's log. */
export function freedBytesIn(logFile: string): number {
  if (!existsSync(logFile)) return 0;
  const lines = readFileSync(logFile, "utf8").matchAll(
    /"bytes":(\d+).*garbage collection deleted unreferenced content/g,
  );
  return [...lines].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

export function tailOf(logFile: string): string {
  return readFileSync(logFile, "utf8").split("\n").slice(-20).join("\n");
}

export function launcher(): string {
  return join(root, "packages", "cli", "bin", "sampan.cjs");
}
