// `sampan agent join`: joins this machine to a P2P cluster and runs its agent.

import { localUrl } from "@sampan/server/config";
import type { AgentReady } from "@sampan/server/roles/agent";
import type { Command } from "commander";
import { type AgentSettingsOptions, addAgentSettings } from "../host/settings-options.ts";
import { parseHostPort, rejectUnused } from "../input.ts";
import { programName } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";
import { runAgentProcess } from "./agent-process.ts";

type JoinOptions = AgentSettingsOptions & {
  readonly token?: string;
  readonly joinKeys?: string;
  readonly joinOnly?: boolean;
};

export function addJoin(agent: Command, terminal: Terminal): void {
  const join = agent
    .command("join")
    .argument(
      "<SUPERNODE...>",
      "HOST:PORT, such as s1.example.com:8002; the first that responds is used",
      (text, before: readonly string[] = []) => [...before, parseSupernode(text)],
    )
    .summary("join a P2P cluster and run the agent")
    .description(
      "Join a supernode's cluster, unless this node has already joined, and run the agent " +
        "in the foreground until Ctrl-C or SIGTERM. `sampan supernode token` prints the " +
        "complete command.",
    )
    .option("--token <TOKEN>", "join token; needed only the first time")
    .option(
      "--join-keys <DIR>",
      "join with the cluster's authority.crt and join.key, which never expire, instead of a " +
        "token; waits for a supernode",
    )
    .option("--join-only", "exit after joining; start the agent later with sampan serve agent")
    .addHelpText("after", examples)
    .action((addresses: readonly string[], options: JoinOptions) => {
      const program = programName(terminal);
      const { joinKeys } = options;
      if (joinKeys !== undefined) rejectUnused({ "--token": options.token }, "with --join-keys");
      return runAgentProcess(terminal, options, {
        join: { addresses, token: options.token ?? null, joinKeys },
        joinOnly: options.joinOnly === true,
        showJoined: ({ dataDirectory, node }) => {
          const next = `start the agent with: ${program} serve agent --data ${dataDirectory}`;
          terminal.out(`joined the cluster of ${addresses.join(", ")} as node ${node}\n${next}\n`);
        },
        showReady: (ready) => terminal.out(welcomeNode(ready, program)),
      });
    });
  addAgentSettings(join);
}

const examples = `
Use SAMPAN_JOIN_TOKEN or --join-token-file to hide the token from other users.

Examples:
  sampan agent join s1.example.com:8002 --token join_…
  sampan agent join s1.example.com:8002 s2.example.com:8002 --token join_…
  sampan agent join s1.example.com:8002 --token join_… --join-only`;

function parseSupernode(text: string): string {
  return parseHostPort(text, "s1.example.com:8002", []);
}

/** Returns the agent's startup message. `program` is the command name to use in the examples. */
export function welcomeNode(ready: AgentReady, program: string): string {
  const mirror = localUrl(ready.listen).slice("http://".length);
  const admin = ready.adminListen === null ? null : localUrl(ready.adminListen);
  const facts = [
    ["mirror", `http://${mirror}`],
    ["supernode", ready.supernodes.join(", ")],
    ["admin port", admin === null ? "off" : `${admin}/debug`],
    ["data", ready.dataDirectory],
  ];
  const where = ready.listen.port === 4001 ? "" : ` --mirror ${mirror}`;
  const isAdminUsual = admin === null || ready.adminListen?.port === 4002;
  const whereAdmin = isAdminUsual ? "" : ` --admin ${admin.slice("http://".length)}`;
  return [
    "",
    `This node has joined the cluster, and its agent (Sampan ${ready.version}) is running.`,
    "",
    ...facts.map(([name, value]) => `  ${name?.padEnd(12)}${value}`),
    "",
    "Configure a container runtime (containerd, podman or docker) to pull through it:",
    "",
    `  sudo ${program} agent setup containerd${where}`,
    "",
    "Test it without changing any configuration:",
    "",
    `  skopeo copy --src-tls-verify=false docker://${mirror}/docker.io/library/alpine:3 dir:/tmp/alpine`,
    `  ${program} agent doctor${where}${whereAdmin}`,
    "",
    "Stop with Ctrl-C. To restart, run the same command; the token is no longer needed.",
    "",
    "",
  ].join("\n");
}
