// `sampan serve ROLE`: runs a single role, for service managers and containers.

import {
  limitHeap,
  planBudgetBytes,
  type SettingsTable,
  settings,
  withMemoryBudget,
} from "@sampan/server/config";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { runAgentProcess } from "../node/agent-process.ts";
import { programName } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { dataPath } from "./data-path.ts";
import { passwordBox } from "./greeting.ts";
import { addServeKv } from "./kv.ts";
import { createProcessEnv, runRegistryProcess } from "./registry-process.ts";
import {
  type AgentSettingsOptions,
  addAgentSettings,
  addBriefSettings,
  addSettings,
  resolveSettings,
  type SettingsOptions,
  settingNames,
} from "./settings-options.ts";

export function addServe(program: Command, terminal: Terminal): void {
  const serve = program
    .command("serve")
    .summary("run a single role, for service managers and containers")
    .description(
      "Run a single role in the foreground until SIGTERM, for service managers and containers.",
    );

  const registry = serve
    .command("registry")
    .summary("run the registry")
    .description("Run the registry until SIGTERM.")
    .addHelpText("after", examples)
    .action((options: SettingsOptions) =>
      runRegistryProcess(terminal, options, {
        withSupernode: false,
        showPassword: (password, data) =>
          terminal.out(passwordBox(password, data, programName(terminal))),
        // A service manager polls /readyz, and readiness is logged too.
        showReady: () => undefined,
      }),
    );
  addSettings(registry, settingNames);

  const supernode = serve
    .command("supernode")
    .summary("run a P2P supernode for any upstream registries")
    .description(
      "Run a P2P supernode until SIGTERM. It downloads each image once from its upstream " +
        "registry, and the agents then share it with each other.",
    )
    .action((options: SettingsOptions) => runSupernodeProcess(terminal, options));
  addBriefSettings(supernode, supernodeSettings);
  supernode.addHelpText("after", supernodeExamples);

  const agent = serve
    .command("agent")
    .summary("run the P2P agent on a node that has joined")
    .description(
      "Run the P2P agent until SIGTERM. The node must first join a cluster with `sampan " +
        "agent join`.",
    )
    .addHelpText("after", agentExamples)
    .action((options: AgentSettingsOptions) =>
      runAgentProcess(terminal, options, {
        join: null,
        joinOnly: false,
        showJoined: () => undefined,
        showReady: () => undefined,
      }),
    );
  addAgentSettings(agent);
  addServeKv(serve, terminal);
}

/** The settings of a standalone supernode, with the most commonly needed first. */
const supernodeSettings = {
  data: { ...settings.data, description: "Directory for the cluster's keys and the cache." },
  supernodeListen: {
    ...settings.supernodeListen,
    description: "Address to listen on for agents, with mutual TLS.",
    default: ":8002",
  },
  supernodeAddress: {
    ...settings.supernodeAddress,
    description: "Address advertised to agents.",
    absent: "this machine's host name",
  },
  supernodes: settings.supernodes,
  peerCompression: settings.peerCompression,
  supernodeCache: { ...settings.supernodeCache, description: "Disk space for cached images." },
  diskReserve: settings.diskReserve,
  sources: settings.sources,
  privateSources: settings.privateSources,
  upstreams: settings.upstreams,
  originLimit: settings.originLimit,
  offlineMaxAge: settings.offlineMaxAge,
  offlineTagMaxAge: settings.offlineTagMaxAge,
  offlineLoginMaxAge: settings.offlineLoginMaxAge,
  plainHttp: settings.plainHttp,
  certsDir: settings.certsDir,
  clusterKeys: settings.clusterKeys,
  preheatListen: settings.preheatListen,
  preheatTokenFile: settings.preheatTokenFile,
  controlTokenFile: settings.controlTokenFile,
  preheatManagesKeys: settings.preheatManagesKeys,
  preheatManagesNodes: settings.preheatManagesNodes,
  tlsCertificate: { ...settings.tlsCertificate, description: "Certificate of the preheat port." },
  tlsKey: settings.tlsKey,
  adminListen: settings.adminListen,
  insecureListen: settings.insecureListen,
  logLevel: settings.logLevel,
  logFormat: settings.logFormat,
} satisfies SettingsTable;

const MiB = 1024 * 1024;
/** By default, V8 lets the heap grow to four times its live size while all agents reconnect. */
const supernodeHeap = { heapGrowthPercent: 50, semiSpaceBytes: 16 * MiB };

async function runSupernodeProcess(terminal: Terminal, options: SettingsOptions): Promise<void> {
  // The buffers of a few reads would otherwise cause a full collection of a small heap.
  limitHeap({ ...supernodeHeap, growthBytesMin: Math.min(planBudgetBytes() / 4, 64 * MiB) });
  const { config, warnings } = await resolveSettings(terminal, options);
  const env = withMemoryBudget(await createProcessEnv(terminal, config, "supernode"));
  for (const warning of warnings) env.log.warn(warning);
  const { runSupernode } = await import("@sampan/server/roles/supernode");
  const data = dataPath(config.data, terminal.environment);
  const role = { config, data, version: readVersion() };
  const ended = await runSupernode(env, role, terminal.stopSignal());
  await env.tracer?.close();
  if (ended.ok) env.log.info("stopped");
  env.flush();
  if (!ended.ok) throw new CommandFailure(ended.error);
}

const supernodeExamples = `
The supernode is ready when GET /readyz on the admin port returns 200. Then run:
  sampan supernode token --data /srv/sampan   print the command to join a node
  sampan swarm status                         show active transfers

A second supernode shares the load and takes over if this one fails.
Copy this supernode's keys to it, then start it:
  mkdir -m 700 /srv/sampan
  scp -rp s1.example.com:/srv/sampan/cluster /srv/sampan/
  sampan serve supernode --data /srv/sampan --supernodes s1.example.com:8002

Examples:
  sampan serve supernode --data /srv/sampan
  sampan serve supernode --data /srv/sampan --sources r.example.com,docker.io`;

const agentExamples = `
The agent is ready when GET /readyz on the admin port returns 200.
Logs go to standard error.

Examples:
  sampan serve agent
  sampan serve agent --data /var/lib/sampan-agent --zone eu-1/rack-7`;

const examples = `
The server is ready when GET /readyz returns 200. Logs go to standard error.
SAMPAN_ADMIN_PASSWORD sets the admin password on the first start; without it,
a password is generated.

Examples:
  sampan serve registry --config /etc/sampan/sampan.yaml
  sampan serve registry --listen :8080 --external-url https://r.example.com`;
