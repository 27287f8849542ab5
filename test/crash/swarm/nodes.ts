// Starts the processes of a round: a supernode, and agents that join it with its token.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import {
  type AgentStatus,
  askAdmin,
  type Invitation,
  invite,
  startNode,
} from "../../clients/swarm/cluster.ts";
import type { Daemon } from "../../harness/command.ts";

export interface Node {
  readonly name: string;
  readonly folder: string;
  isAlive(): boolean;
  /** SIGSTOP, SIGCONT. */
  signal(signal: NodeJS.Signals): void;
  /** SIGKILL; resolves when it is gone. */
  kill(): Promise<void>;
  /** Resolves when the process has exited, for any reason. */
  ended(): Promise<void>;
  /** Restarts the node on its existing data. Resolves when it is ready. */
  start(): Promise<void>;
}

export interface Supernode extends Node {
  readonly invitation: Invitation;
}

export interface Agent extends Node {
  /** The `host:port` for container runtimes. */
  readonly mirror: string;
  readonly data: string;
  status(): Promise<AgentStatus>;
}

export interface AgentOptions {
  readonly name: string;
  /** The round's directory. */
  readonly folder: string;
  readonly invitation: Invitation;
  readonly environment: Readonly<Record<string, string>>;
}

/** Slow enough that a fault can hit in the middle of a pull. */
const rateLimit = "2MB";

export async function startSupernode(folder: string): Promise<Supernode> {
  const listen = await freeAddress();
  const adminListen = await freeAddress();
  const own = join(folder, "supernode");
  const data = join(own, "data");
  await mkdir(own);
  const environment = { SAMPAN_DATA: data, SAMPAN_SUPERNODE_LISTEN: listen };
  const options = { adminListen, environment, logFile: `${own}.log` };
  const started = createProcess(() => startNode(["serve", "supernode"], options));
  await started.start();
  return { ...controlsOf("supernode", own, started), invitation: await invite(data, listen) };
}

export async function startAgent(given: AgentOptions): Promise<Agent> {
  const { folder, invitation, name } = given;
  const mirror = await freeAddress();
  const adminListen = await freeAddress();
  const own = join(folder, name);
  await mkdir(own);
  const environment = {
    SAMPAN_DATA: join(own, "data"),
    SAMPAN_LISTEN: mirror,
    SAMPAN_PIECES_LISTEN: "127.0.0.1:0",
    SAMPAN_UPLOAD_LIMIT: rateLimit,
    SAMPAN_DOWNLOAD_LIMIT: rateLimit,
    ...given.environment,
  };
  const options = { adminListen, environment, logFile: `${own}.log` };
  const args = ["agent", "join", invitation.address, "--token", invitation.token];
  const started = createProcess((isFirst) =>
    startNode(isFirst ? args : ["serve", "agent"], options),
  );
  await started.start();
  const status = async () => (await askAdmin(adminListen, "/status")) as AgentStatus;
  return { ...controlsOf(name, own, started), mirror, data: environment.SAMPAN_DATA, status };
}

interface RestartedProcess {
  /** The most recently started process. */
  readonly daemon: Daemon | null;
  start(): Promise<void>;
}

function createProcess(spawn: (isFirst: boolean) => Promise<Daemon>): RestartedProcess {
  let daemon: Daemon | null = null;
  // Clean up even if the round is interrupted or fails.
  process.once("exit", () => daemon?.process.kill("SIGKILL"));
  return {
    get daemon() {
      return daemon;
    },
    start: async () => {
      daemon = await spawn(daemon === null);
    },
  };
}

function controlsOf(name: string, folder: string, started: RestartedProcess) {
  return {
    name,
    folder,
    ended: async () => void (await started.daemon?.ended),
    isAlive: () => started.daemon?.isRunning() ?? false,
    signal: (signal: NodeJS.Signals) => void started.daemon?.process.kill(signal),
    kill: async () => await started.daemon?.kill(),
    start: () => started.start(),
  };
}
