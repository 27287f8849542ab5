// Runs the P2P agent of a node:
//
//   data directory → identity, piece cache → agent → pieces port (other nodes, mutual TLS)
//                                              ├───→ mirror port (local container runtimes)
//                                              └───→ admin port
//
// The parts open in this order and close in reverse. The registry and its store are not loaded.
// During a restart, the mirror port listens before the rest exists (agent/restart).

import { cp, mkdir, rm } from "node:fs/promises";
import { join as joinPath } from "node:path";
import { err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { NodeEnv } from "@sampan/env/node";
import { type ClusterMember, type JoinOptions, joinCluster } from "@sampan/p2p/identity";
import { createAdminServer } from "../admin/admin-server.ts";
import { createAgentGauges } from "../agent/agent-gauges.ts";
import { statusOf } from "../agent/agent-status.ts";
import { describeAgent } from "../agent/describe-agent.ts";
import { clientStallMs, createMirrorServer } from "../agent/mirror-server.ts";
import { openAgent, openRuntimeListing, type RunningAgent } from "../agent/open-agent.ts";
import { ClientPorts, passedDescriptors } from "../agent/restart/client-ports.ts";
import {
  awaitPorts,
  createStatusFiles,
  firstTaken,
  isHeld,
  openSuccessors,
  standBy,
} from "../agent/restart/handover.ts";
import {
  knownNodesFile,
  mountKeyFile,
  openSavedState,
  upstreamListsFile,
} from "../agent/saved-state.ts";
import { readSupernodeList, saveSupernodeList } from "../agent/supernode-list.ts";
import { viewOfAgent } from "../agent/swarm-view.ts";
import { runWatchdog, watchdogDefaults } from "../agent/watchdog.ts";
import { blocksFile } from "../cache/blocks-file.ts";
import { Closers } from "../closers.ts";
import type { AgentConfig } from "../config/agent-config.ts";
import { type Address, formatAddress, isLoopback, localUrl } from "../config/config.ts";
import { keepClockHistory } from "../data-directory/clock-file.ts";
import {
  type DataDirectory,
  type DataDirectoryOptions,
  openDataDirectory,
  readFormat,
} from "../data-directory/data-directory.ts";
import { listen } from "../http/listener.ts";
import { traceRequests } from "../tracing/requests.ts";
import { createBackground, createLife, type Life, untilAborted } from "./life.ts";
import { describeProcess } from "./registry-debug.ts";
import { createSwarmMonitor, type SwarmMonitor } from "./swarm-monitor.ts";

export { type CacheLocation, listCache, removeFromCache } from "./cache.ts";

export interface AgentRole {
  readonly config: AgentConfig;
  readonly data: Pick<DataDirectoryOptions, "path" | "create">;
  /** The version of Sampan. */
  readonly version: string;
  /** The supernodes to try in order. Null rejoins the cluster recorded in the data directory. */
  readonly join:
    | (Pick<JoinOptions, "token" | "joinKeys"> & { readonly addresses: readonly string[] })
    | null;
  /** True for a peer that lasts only as long as one `dfget`. */
  readonly isTemporary?: boolean;
  /** The variables by which systemd passes listening sockets. Without them, none are taken. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly showReady: (ready: AgentReady) => void;
}

export interface AgentReady {
  readonly version: string;
  readonly listen: Address;
  readonly adminListen: Address | null;
  readonly supernodes: readonly string[];
  readonly dataDirectory: string;
}

/** Runs until the signal is aborted. The error is one line for the operator. */
export async function runAgent(
  env: NodeEnv,
  role: AgentRole,
  signal: AbortSignal,
): Promise<Result<null, string>> {
  const { isTemporary = false, config, version } = role;
  const closers = new Closers(env.log);
  const { drainTimeout, handover } = config;
  const clientPorts = new ClientPorts(env, { drainTimeoutMs: drainTimeout });
  const status = handover === null ? null : createStatusFiles(handover);
  try {
    closers.add("ports that were not served", () => clientPorts.close());
    const addressesOfClients = [config.listen, config.proxyListen].filter((it) => it !== null);
    const passed = passedDescriptors(role.environment ?? {}, process);
    const adopted = await clientPorts.adopt(passed, addressesOfClients);
    if (!adopted.ok) return adopted;
    await status?.set("ready", false);
    closers.add("status file", async () => await status?.set("ready", false));
    if (handover !== null) {
      const waited = await awaitTurn(
        env,
        role,
        { handover, clientPorts, addressesOfClients },
        signal,
      );
      if (!waited.ok || signal.aborted) return waited;
    }

    const joined = await joinHere(env, role, closers, signal);
    if (!joined.ok) return joined;
    const { directory, member } = joined.value;
    const supernodes = config.supernodes?.map(formatAddress) ?? joined.value.supernodes;
    const keepSupernodes =
      config.supernodes === null ? supernodeListSaver(env, directory.path) : null;
    const parts = { config, member, supernodes, keepSupernodes, directory: directory.pieces };
    const upstreamLists = await openSavedState(env, directory.path, upstreamListsFile, closers);
    const knownNodes = await openSavedState(env, directory.path, knownNodesFile, closers);
    const mountKey = await openSavedState(env, directory.path, mountKeyFile, closers);
    const blockStore = await openSavedState(env, directory.path, blocksFile, closers);
    const listRuntime = isTemporary
      ? undefined
      : await openRuntimeListing(env, config, directory.path, closers);
    const running = await openAgent(
      env,
      {
        ...parts,
        upstreamLists,
        knownNodes,
        mountKey,
        blockStore,
        listRuntime,
        isTemporary,
        version,
      },
      closers,
    );

    const life = createLife({ stats: () => ({ hasFailed: false }) });
    const background = createBackground(env, life);
    closers.add("background tasks", () => background.stop());
    const monitor = createSwarmMonitor(env, () => viewOfAgent(env.clock, running), version);
    const ports = await openPorts(env, { life, role, monitor, running, clientPorts }, closers);
    if (!ports.ok) return ports;
    background.start("agent", (until) => running.agent.run(until));
    background.start("health checks", monitor.run);
    background.start("cache removals", (until) =>
      running.cache.followRemovals(running.agent, until),
    );
    const addresses = () => running.agent.supernodes.map(({ address }) => address);
    background.start("certificate renewal", (until) => member.run(addresses, until));
    const guarded = { pid: process.pid, ...watchdogDefaults };
    background.start("watchdog", (until) => runWatchdog(env, guarded, until));
    const predecessor = { directory: directory.path, descriptors: () => clientPorts.descriptors() };
    const successors = handover === null ? null : await openSuccessors(env, predecessor, closers);
    await status?.set("active", true);
    await status?.set("ready", true);
    life.state = "ready";
    const ready = { version, ...ports.value, supernodes, dataDirectory: directory.path };
    role.showReady(ready);
    env.log.info("ready", {
      version,
      mirror: localUrl(ready.listen),
      pieces: running.piecesListen,
      supernodes: supernodes.join(" "),
      data: directory.path,
    });
    await untilAborted(signal);
    life.state = "stopping";
    env.log.info("stopping", { reason: errorMessage(signal.reason), drainMs: drainTimeout });
    if (clientPorts.hasPassedSocket || successors?.exist()) await clientPorts.serveUntilIdle();
    return ok(null);
  } catch (error) {
    return err(errorMessage(error));
  } finally {
    await closers.close();
  }
}

interface Turn {
  readonly handover: string;
  readonly clientPorts: ClientPorts;
  readonly addressesOfClients: readonly Address[];
}

/** Stands by while another agent has the data directory or the ports, or until the signal aborts. */
async function awaitTurn(
  env: NodeEnv,
  role: AgentRole,
  { handover, clientPorts, addressesOfClients }: Turn,
  signal: AbortSignal,
): Promise<Result<null, string>> {
  const { adminListen, drainTimeout, piecesListen } = role.config;
  const directory = role.data.path;
  const toBind = addressesOfClients.filter((address) => !clientPorts.isPassed(address));
  const addresses = [piecesListen, adminListen, ...toBind].filter((it) => it !== null);
  const isShared = await isHeld(directory);
  const taken = isShared ? null : await firstTaken(addresses);
  if (!isShared && taken === null) return ok(null);
  const rehearsed = await rehearse(env, role, joinPath(handover, "rehearsal"), signal);
  if (!rehearsed.ok) return rehearsed;
  const held = taken === null ? { data: directory } : { address: formatAddress(taken) };
  const onReady = async (): Promise<void> => {
    await createStatusFiles(handover).set("ready", true);
    env.log.info("standing by until the running agent stops", held);
  };
  const waiting = isShared
    ? standBy(env, { directory, onReady }, signal).then((handles) =>
        clientPorts.inherit(handles, addressesOfClients),
      )
    : onReady().then(() => awaitPorts(env, { addresses, drainMs: drainTimeout }, signal));
  await waiting.catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  return ok(null);
}

/**
 * Opens and closes an agent on a copy of the node's identity, with an empty cache and on free ports.
 * An agent that stands by causes the running one to be stopped, so it must first show that it works.
 */
async function rehearse(
  env: NodeEnv,
  role: AgentRole,
  path: string,
  signal: AbortSignal,
): Promise<Result<null, string>> {
  const format = await readFormat(role.data.path, "agent");
  if (!format.ok) return format;
  const closers = new Closers(env.log);
  const remove = () => rm(path, { recursive: true, force: true });
  try {
    await remove();
    closers.add("rehearsal's directory", remove);
    await mkdir(path, { mode: 0o700 });
    // If the running agent has not joined yet, the rehearsal joins by itself.
    await cp(joinPath(role.data.path, "cluster"), joinPath(path, "cluster"), {
      recursive: true,
      // A file that the running agent renames meanwhile would end the copy.
      filter: (file) => !file.endsWith(".new"),
    }).catch(() => undefined);
    const join = role.join ?? { addresses: await readSupernodeList(role.data.path), token: null };
    const joined = await joinHere(
      env,
      { ...role, join, data: { path, create: "directory" } },
      closers,
      signal,
    );
    if (!joined.ok) return joined;
    const { directory, member } = joined.value;
    const free = { host: "127.0.0.1", port: 0 };
    const proxyListen = role.config.proxyListen === null ? null : free;
    const config = {
      ...role.config,
      listen: free,
      piecesListen: free,
      adminListen: null,
      proxyListen,
    };
    const parts = {
      config,
      member,
      version: role.version,
      supernodes: [],
      keepSupernodes: null,
      directory: directory.pieces,
    };
    const running = await openAgent(env, { ...parts, isTemporary: true }, closers);
    const life = createLife({ stats: () => ({ hasFailed: false }) });
    const clientPorts = new ClientPorts(env, { drainTimeoutMs: adminDrainMs });
    const ports = await openPorts(
      env,
      { life, role: { ...role, config }, running, clientPorts },
      closers,
    );
    return ports.ok ? ok(null) : ports;
  } finally {
    await closers.close();
  }
}

/** Joins the cluster without starting the agent. */
export async function joinOnly(
  env: NodeEnv,
  role: Pick<AgentRole, "data" | "join" | "version">,
  signal: AbortSignal,
): Promise<Result<{ readonly node: string; readonly dataDirectory: string }, string>> {
  const closers = new Closers(env.log);
  try {
    const joined = await joinHere(env, role, closers, signal);
    if (!joined.ok) return joined;
    const { directory, member } = joined.value;
    return ok({ node: member.identity().node, dataDirectory: directory.path });
  } catch (error) {
    return err(errorMessage(error));
  } finally {
    await closers.close();
  }
}

interface Joined {
  readonly directory: DataDirectory;
  readonly member: ClusterMember;
  /** The `host:port` of each known supernode. Never empty. */
  readonly supernodes: readonly string[];
}

async function joinHere(
  env: NodeEnv,
  { data, join: asked, version }: Pick<AgentRole, "data" | "join" | "version">,
  closers: Closers,
  signal: AbortSignal,
): Promise<Result<Joined, string>> {
  const opened = await openDataDirectory(env.log, { ...data, version, holds: "agent" });
  if (!opened.ok) return opened;
  const directory = opened.value;
  closers.add("data directory", () => directory.release());
  closers.add("clock history", await keepClockHistory(env, directory.path));
  const known = await readSupernodeList(directory.path);
  const supernodes = [...new Set([...(asked?.addresses ?? []), ...known])];
  if (supernodes.length === 0) {
    return err(
      `${directory.path} belongs to no cluster yet: join one with the command that ` +
        "`sampan supernode token` prints on the supernode's machine",
    );
  }
  const joinKeys = asked?.joinKeys;
  const options = { token: asked?.token ?? null, joinKeys, directory: directory.cluster };
  const join = joinKeys === undefined ? joinAtFirst : joinWhenReachable;
  const member = await join(env, asked?.addresses ?? known, options, signal);
  if (asked !== null) await saveSupernodeList(directory.path, supernodes);
  return ok({ directory, member, supernodes });
}

/**
 * Joins through the first reachable supernode. Throws its rejection, or the last connection error.
 */
async function joinAtFirst(
  env: NodeEnv,
  [address = "", ...others]: readonly string[],
  options: Omit<JoinOptions, "address">,
  signal: AbortSignal,
): Promise<ClusterMember> {
  try {
    return await joinCluster(env, { ...options, address }, signal);
  } catch (error) {
    if (others.length === 0) throw refused(error) ? notThere(error) : error;
    if (errorCode(error) !== "unreachable") throw error;
    env.log.warn("cannot reach the supernode to join; trying the next one", {
      reason: errorMessage(error),
    });
    return await joinAtFirst(env, others, options, signal);
  }
}

const joinRetryMs = 2_000;

/**
 * Retries until a supernode of the cluster responds. A node with join keys starts unattended, often
 * before its supernodes, or while those of an earlier installation still run.
 */
async function joinWhenReachable(
  env: NodeEnv,
  addresses: readonly string[],
  options: Omit<JoinOptions, "address">,
  signal: AbortSignal,
): Promise<ClusterMember> {
  const logged = new Map<string, string>();
  for (;;) {
    for (const address of addresses) {
      try {
        return await joinCluster(env, { ...options, address }, signal);
      } catch (error) {
        const code = errorCode(error);
        if (signal.aborted || (code !== "unreachable" && code !== "untrusted")) throw error;
        const reason = errorMessage(error);
        if (logged.get(address) !== reason) env.log.warn("cannot join yet; will retry", { reason });
        logged.set(address, reason);
      }
    }
    await env.clock.sleep(joinRetryMs, signal);
  }
}

function refused(error: unknown): error is IoError {
  return error instanceof IoError && errorCode(error.cause) === "ECONNREFUSED";
}

/** The usual cause is a supernode that listens only on loopback. */
function notThere(error: IoError): IoError {
  const next = "start the supernode; `sampan up` accepts other machines only with --listen :8080";
  return new IoError(error.code, `${error.message}; ${next}`, error);
}

/** Serializes the writes, so that the file ends up with the latest list. */
function supernodeListSaver(
  env: NodeEnv,
  directory: string,
): (addresses: readonly string[]) => void {
  const writes = new Mutex();
  return (addresses) => {
    env.log.info("the list of supernodes changed", { supernodes: addresses.join(" ") });
    writes
      .run(() => saveSupernodeList(directory, addresses))
      .catch((error: unknown) => {
        env.log.warn("cannot save the list of supernodes", { reason: errorMessage(error) });
      });
  };
}

interface PortDeps {
  readonly life: Life;
  /** A rehearsal has none. */
  readonly monitor?: SwarmMonitor;
  readonly role: AgentRole;
  readonly running: RunningAgent;
  readonly clientPorts: ClientPorts;
}

/** Requests to this port are short. */
const adminDrainMs = 1_000;

/** The admin port opens first and closes last, so that it can report startup and shutdown. */
async function openPorts(
  env: NodeEnv,
  parts: PortDeps,
  closers: Closers,
): Promise<Result<Pick<AgentReady, "listen" | "adminListen">, string>> {
  const { config } = parts.role;
  let adminListen: Address | null = null;
  if (config.adminListen !== null) {
    const options = { address: config.adminListen, flag: "--admin-listen" };
    const admin = await listen(env, adminServer(env, parts, config.adminListen), options);
    if (!admin.ok) return admin;
    closers.add("admin port", () => admin.value.drain(adminDrainMs));
    adminListen = admin.value.address;
  }
  const { agent, probes } = parts.running;
  const handle = probes.intercept(traceRequests(env, agent.handle));
  const server = createMirrorServer(handle, { stallMs: clientStallMs });
  const { clientPorts: ports } = parts;
  const mirror = await ports.serve(server, { address: config.listen, flag: "--listen" });
  if (!mirror.ok) return mirror;
  closers.add("mirror port", () => ports.close());
  if (config.proxyListen !== null) {
    const { openProxyPort } = await import("../agent/proxy-port.ts");
    const { files, filesFromSwarm } = agent;
    const deps = { config, address: config.proxyListen, ports, files, filesFromSwarm };
    const proxy = await openProxyPort(env, deps, closers);
    if (!proxy.ok) return proxy;
  }
  return ok({ listen: mirror.value, adminListen });
}

function adminServer(env: NodeEnv, { life, monitor, role, running }: PortDeps, address: Address) {
  const gauges = createAgentGauges(env.metrics, { running, version: role.version });
  return createAdminServer(
    env,
    {
      health: life,
      debug: () => [
        describeProcess({ clock: env.clock, health: life, role }),
        ...describeAgent(running),
      ],
      pages: { "/status": () => statusOf(running), "/findings": () => monitor?.report() ?? null },
      refresh: async () => gauges.refresh(),
    },
    { title: "sampan agent", loopbackOnly: isLoopback(address.host) },
  );
}
