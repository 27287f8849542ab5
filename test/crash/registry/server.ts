// Starts, pauses, kills and stops a real server process.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "@sampan/env/testing/ports";
import { launch } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { root } from "../../harness/root.ts";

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

const readiness = { pollMs: 20 };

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
  const [file = "", ...rest] = [...(options.through ?? []), process.execPath, program, ...args];
  // Another release must load its own addon.
  const addon = program !== launcher() && { SAMPAN_ROCKSDB_ADDON: undefined };
  const child = launch(file, rest, { environment: { ...addon, ...environment }, logFile });
  return {
    origin,
    ready: () => child.ready(() => returns200(`${origin}/readyz`), readiness),
    hang: async (ms) => {
      child.process.kill("SIGSTOP");
      await sleep(ms);
      child.process.kill("SIGCONT");
    },
    kill: () => child.kill(),
    stop: async () => {
      await child.kill("SIGTERM");
      return child.process.exitCode;
    },
  };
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
