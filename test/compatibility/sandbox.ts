// A temporary directory and the server roles that a test runs in it, in this process and on loopback.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once, setMaxListeners } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { errorCode, type Result } from "@sampan/env";
import { createNodeEnv, type NodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { readFlags, resolveConfig } from "@sampan/server/config";
import { agentSettings, resolveAgentConfig } from "@sampan/server/config/agent";
import { kvSettings, resolveKvConfig } from "@sampan/server/config/kv";
import { type AgentReady, runAgent } from "@sampan/server/roles/agent";
import { type KvReady, runKv } from "@sampan/server/roles/kv";
import { type RegistryReady, runRegistry } from "@sampan/server/roles/registry";
import { runSupernode } from "@sampan/server/roles/supernode";
import { compatibilityDirectory } from "./released-names.ts";

export const anyPort = "127.0.0.1:0";
export const version = "0.0.0";
/** Only ends a wait for work that hangs. */
const waitMsMax = 120_000;
const pollMs = 50;
/** All roles of a test listen to one signal. */
const listenersMax = 100;

type Role<Ready> = (
  showReady: (ready: Ready) => void,
  signal: AbortSignal,
) => Promise<Result<unknown, string>>;

export interface Sandbox {
  readonly directory: string;
  /** Resolves when the role is ready. It runs until the test ends. */
  start<Ready>(role: Role<Ready>): Promise<Ready>;
  /** Unpacks `data/NAME.tar.gz` and returns the path of its top directory. */
  unpack(name: string): Promise<string>;
}

export async function createSandbox(context: TestContext): Promise<Sandbox> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-compatibility-"));
  const stopping = new AbortController();
  setMaxListeners(listenersMax, stopping.signal);
  const running: Promise<unknown>[] = [];
  context.after(async () => {
    stopping.abort();
    await Promise.allSettled(running);
    await rm(directory, { recursive: true });
  });
  return {
    directory,
    start: (role) =>
      new Promise((resolve, reject) => {
        const ended = role(resolve, stopping.signal);
        running.push(ended.then((result) => result.ok || reject(new Error(result.error)), reject));
      }),
    async unpack(name) {
      const archive = join(compatibilityDirectory, "data", `${name}.tar.gz`);
      await promisify(execFile)("tar", ["-xzf", archive, "--no-same-owner", "-C", directory]);
      return join(directory, name);
    },
  };
}

export function createQuietEnv(): NodeEnv {
  const stream = { write: () => undefined };
  return createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
}

/** The data has schedules and grace periods, so a server always runs just after it was written. */
export function createEnvAt(startMs: number): NodeEnv {
  const env = createQuietEnv();
  const offsetMs = startMs - env.clock.now();
  return { ...env, clock: { ...env.clock, now: () => env.clock.now() + offsetMs } };
}

/**
 * Listens until the test ends on an address that released data names. Waits if another test run
 * has it.
 */
export async function listenWhenFree(
  context: TestContext,
  server: Server,
  address: string,
): Promise<void> {
  const { hostname, port } = new URL(`http://${address}`);
  await waitUntil(`${address} is free`, async () => {
    try {
      await once(server.listen(Number(port), hostname), "listening");
    } catch (error) {
      if (errorCode(error) !== "EADDRINUSE") throw error;
    }
    return server.listening;
  });
  context.after(() => server.close());
}

export async function waitUntil(
  what: string,
  isDone: () => Promise<boolean> | boolean,
): Promise<void> {
  const deadlineMs = performance.now() + waitMsMax;
  while (!(await isDone())) {
    assert.ok(performance.now() < deadlineMs, `timed out waiting until ${what}`);
    await sleep(pollMs);
  }
}

export function configOf<Config>(
  resolved: Result<{ readonly config: Config }, readonly string[]>,
): Config {
  if (!resolved.ok) throw new Error(resolved.error.join("\n"));
  return resolved.value.config;
}

/** The role of `sampan up`. */
export function registryRole(
  env: NodeEnv,
  path: string,
  flags: Readonly<Record<string, string>>,
): Role<RegistryReady> {
  const ports = { listen: anyPort, adminListen: anyPort, supernodeListen: anyPort };
  const role = {
    config: configOf(
      resolveConfig([readFlags({ ...ports, drainTimeout: "0s", advisoryFeed: "off", ...flags })]),
    ),
    data: { path, create: "directory" },
    version,
    withSupernode: true,
    showPassword: () => undefined,
    onReload: () => undefined,
  } as const;
  return (showReady, signal) => runRegistry(env, { ...role, showReady }, signal);
}

/** The role of `sampan kv up`. */
export function kvRole(
  path: string,
  flags: Readonly<Record<string, string>>,
  env: NodeEnv = createQuietEnv(),
): Role<KvReady> {
  const ports = { pdListen: anyPort, storeListen: anyPort, statusListen: anyPort };
  const layer = readFlags({ ...ports, drainTimeout: "0s", ...flags }, kvSettings);
  const config = configOf(resolveKvConfig([layer]));
  const data = { path, create: "directory" } as const;
  return (showReady, signal) => runKv(env, { config, data, version, showReady }, signal);
}

/** Returns the origin of the agent's admin port. */
export async function startAgent(
  sandbox: Sandbox,
  { supernode }: RegistryReady,
  env: NodeEnv = createQuietEnv(),
  extraFlags: Readonly<Record<string, string>> = {},
): Promise<string> {
  assert.ok(supernode !== null);
  const adminListen = await freeAddress();
  const flags = { listen: anyPort, piecesListen: anyPort, adminListen, ...extraFlags };
  const role = {
    config: configOf(resolveAgentConfig([readFlags(flags, agentSettings)])),
    data: { path: join(sandbox.directory, "agent"), create: "directory" },
    version,
    join: { addresses: [supernode.address], token: supernode.createToken(600_000) },
  } as const;
  await sandbox.start<AgentReady>((showReady, signal) =>
    runAgent(env, { ...role, showReady }, signal),
  );
  return `http://${adminListen}`;
}

/** Returns the origin of the supernode's admin port. */
export async function startSupernode(
  sandbox: Sandbox,
  env: NodeEnv = createQuietEnv(),
): Promise<string> {
  const adminListen = await freeAddress();
  const role = {
    config: configOf(resolveConfig([readFlags({ supernodeListen: anyPort, adminListen })])),
    data: { path: join(sandbox.directory, "supernode"), create: "directory" },
    version,
  } as const;
  await sandbox.start<void>((showReady, signal) => {
    // This role reports that it is ready only in its log.
    const log = Object.create(env.log, {
      info: { value: (message: string) => message === "ready" && showReady() },
    });
    return runSupernode({ ...env, log }, role, signal);
  });
  return `http://${adminListen}`;
}
