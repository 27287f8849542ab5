// The startup and shutdown shared by `sampan agent join` and `sampan serve agent`: resolves the
// settings, creates the Env and runs the agent role.

import { setFlagsFromString } from "node:v8";
import { limitHeap, withMemoryBudget } from "@sampan/server/config";
import type { AgentReady } from "@sampan/server/roles/agent";
import { CommandFailure } from "../failure.ts";
import { agentDataPath } from "../host/data-path.ts";
import { createProcessEnv } from "../host/registry-process.ts";
import { type AgentSettingsOptions, resolveAgentSettings } from "../host/settings-options.ts";
import { readJoinToken } from "../secret-source.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";

export interface Joining {
  /** The `host:port` of each supernode. The node joins through the first that responds. */
  readonly addresses: readonly string[];
  /** The value of --token. Without it, the token may be in the environment or in a file. */
  readonly token: string | null;
  /** A directory of join keys, which replace the token. */
  readonly joinKeys?: string | undefined;
}

export interface AgentProcessOptions {
  readonly join: Joining | null;
  /** Exit after joining instead of running the agent. */
  readonly joinOnly: boolean;
  readonly showJoined: (joined: { readonly node: string; readonly dataDirectory: string }) => void;
  readonly showReady: (ready: AgentReady) => void;
}

/** Every node pays for the agent's heap, and few of its objects outlive a piece. */
const heapLimits = { heapGrowthPercent: 100, semiSpaceBytes: 4 * 1024 * 1024 };

/** Runs the agent until the process is told to stop. */
export async function runAgentProcess(
  terminal: Terminal,
  options: AgentSettingsOptions,
  run: AgentProcessOptions,
): Promise<void> {
  limitHeap(heapLimits);
  // Waking other threads costs more than collecting so small a generation.
  setFlagsFromString("--no-parallel-scavenge");
  const { config, warnings } = await resolveAgentSettings(terminal, options);
  const join = run.join === null ? null : await withToken(terminal, run.join, config.joinTokenFile);
  const env = withMemoryBudget(await createProcessEnv(terminal, config, "agent"));
  for (const warning of warnings) env.log.warn(warning);
  const { joinOnly, runAgent } = await import("@sampan/server/roles/agent");
  const data = agentDataPath(config.data, terminal.environment);
  const showReady = (ready: AgentReady): void => {
    run.showReady(ready);
    terminal.releaseMemory?.().catch((error: unknown) => {
      env.log.debug("cannot release the memory used during startup", { error });
    });
  };
  const role = { config, data, version: readVersion(), join, showReady };
  const signal = terminal.stopSignal();
  if (run.joinOnly) {
    const joined = await joinOnly(env, role, signal);
    env.flush();
    if (!joined.ok) throw new CommandFailure(joined.error);
    run.showJoined(joined.value);
    return;
  }
  const ended = await runAgent(env, { ...role, environment: terminal.environment }, signal);
  await env.tracer?.close();
  if (ended.ok) env.log.info("stopped");
  env.flush();
  if (!ended.ok) throw new CommandFailure(ended.error);
}

async function withToken(terminal: Terminal, join: Joining, file: string | null): Promise<Joining> {
  const given = { token: join.token ?? undefined, path: file ?? undefined };
  return { ...join, token: (await readJoinToken(terminal.environment, given)) ?? null };
}
