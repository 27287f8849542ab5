// A temporary directory and the server roles that a test runs in it, in this process and on loopback.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { errorCode, type Result } from "@sampan/env";
import { createNodeEnv, type NodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { readFlags, resolveConfig } from "@sampan/server/config";
import { agentSettings, resolveAgentConfig } from "@sampan/server/config/agent";
import { kvSettings, resolveKvConfig } from "@sampan/server/config/kv";
import { type AgentReady, type AgentRole, runAgent } from "@sampan/server/roles/agent";
import { type KvReady, runKv } from "@sampan/server/roles/kv";
import { type RegistryReady, runRegistry } from "@sampan/server/roles/registry";
import { runSupernode } from "@sampan/server/roles/supernode";
import { waitFor } from "../harness/wait.ts";

export const anyPort = "127.0.0.1:0";
export const version = "0.0.0";
/** Another run of the same test may hold an address for this long on a busy machine. */
const addressWaitMsMax = 600_000;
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
  /**
   * Listens until the test ends on an address that released data names. Waits if another test run
   * has it.
   */
  listen(server: Server, address: string): Promise<void>;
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
    async listen(server, address) {
      const { hostname, port } = new URL(`http://${address}`);
      const tryListening = async (): Promise<boolean> => {
        try {
          await once(server.listen(Number(port), hostname), "listening");
        } catch (error) {
          if (errorCode(error) !== "EADDRINUSE") throw error;
        }
        return server.listening;
      };
      await waitFor(`${address} to be free`, tryListening, { timeoutMs: addressWaitMsMax });
      context.after(() => server.close());
    },
  };
}

export function createQuietEnv(): NodeEnv {
  const stream = { write: () => undefined };
  return createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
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

/** The role of `sampan agent join`, or without an invitation that of `sampan serve agent`. */
export function agentRole(
  env: NodeEnv,
  path: string,
  flags: Readonly<Record<string, string>>,
  invitation: AgentRole["join"],
): Role<AgentReady> {
  const ports = { listen: anyPort, piecesListen: anyPort, adminListen: anyPort };
  const config = configOf(resolveAgentConfig([readFlags({ ...ports, ...flags }, agentSettings)]));
  const role = { config, data: { path, create: "directory" }, version, join: invitation } as const;
  return (showReady, signal) => runAgent(env, { ...role, showReady }, signal);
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
  const invitation = { addresses: [supernode.address], token: supernode.createToken(600_000) };
  const path = join(sandbox.directory, "agent");
  await sandbox.start(agentRole(env, path, { adminListen, ...extraFlags }, invitation));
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
