// `sampan supernode`: creates join tokens for new nodes, and the keys of a new cluster.

import { errorMessage } from "@sampan/env";
import { parseDuration } from "@sampan/env/parse";
import { type SettingsTable, settings } from "@sampan/server/config";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { expectParsed } from "../input.ts";
import { addCache } from "../node/cache.ts";
import { printJson } from "../output.ts";
import { commandToJoin, programName } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";
import { dataPath } from "./data-path.ts";
import { addBriefSettings, resolveSettings, type SettingsOptions } from "./settings-options.ts";
import { addSupernodeBlocks } from "./supernode-blocks.ts";

export function addSupernode(program: Command, terminal: Terminal): void {
  const supernode = program
    .command("supernode")
    .summary("create join tokens and manage a supernode's cache")
    .description(
      "Manage a P2P supernode. A supernode downloads each image once from its registry and " +
        "coordinates the nodes, which share it with each other.",
    )
    .addHelpText("after", steps);
  const token = supernode
    .command("token")
    .summary("create a join token")
    .description(
      "Create a join token and print the command that joins a node. Any number of nodes can " +
        "use the token until it expires. Run this on the supernode's machine; the supernode " +
        "can keep running.",
    )
    .option("--expires <DURATION>", "lifetime of the token, such as 12h or 7d (default: 24h)")
    .option("--json", "print JSON")
    .action((options: TokenOptions) => printToken(terminal, options));
  addBriefSettings(token, tokenSettings);
  token.addHelpText("after", examples);
  supernode
    .command("keys")
    .summary("create or rotate the keys of a P2P cluster")
    .description(
      "Create the keys of a new P2P cluster. Give the directory to every supernode with " +
        "--cluster-keys. Nodes that have its authority.crt and join.key can join at any time " +
        "with --join-keys.",
    )
    .argument("<DIR>", "a new or empty directory, or with --rotate the one that has the keys")
    .option("--rotate", "replace the keys; supernodes that get the files switch without a restart")
    .option(
      "--revoke",
      "with --rotate, end the old keys, tokens and join keys at once, after a leak",
    )
    .addHelpText(
      "after",
      "\nExamples:\n  sampan supernode keys ./p2p-keys\n  sampan supernode keys ./p2p-keys --rotate",
    )
    .action((directory: string, options: KeysOptions) => writeKeys(terminal, directory, options));
  addCache(supernode, terminal, "supernode");
  addSupernodeBlocks(supernode, terminal);
}

const steps = `
Getting started:
  sampan serve supernode    run a supernode (\`sampan up\` includes one)
  sampan supernode token    print the command to join a node
  sampan swarm status       show active transfers

For production setups and multiple supernodes, see \`sampan docs peers\`.`;

const tokenSettings = {
  data: { ...settings.data, description: "The supernode's data directory." },
  clusterKeys: settings.clusterKeys,
  supernodeAddress: {
    ...settings.supernodeAddress,
    description: "Address at which nodes reach the supernode.",
    absent: "the address that it last advertised",
  },
} satisfies SettingsTable;

const hoursMax = 24 * 365;

const examples = `
Examples:
  sampan supernode token
  sampan supernode token --expires 1h --supernode-address s1.example.com:8002`;

type TokenOptions = SettingsOptions & {
  readonly expires?: string;
  readonly json?: boolean;
};

interface KeysOptions {
  readonly rotate?: boolean;
  readonly revoke?: boolean;
}

async function writeKeys(
  terminal: Terminal,
  directory: string,
  { rotate, revoke = false }: KeysOptions,
): Promise<void> {
  if (revoke && !rotate) throw new CommandFailure("--revoke needs --rotate", 2);
  const { createNodeEnv } = await import("@sampan/env/node");
  const { createClusterKeys, rotateClusterKeys } = await import("@sampan/server/roles/join-token");
  const env = createNodeEnv({ service: "supernode", log: { level: "error", format: "pretty" } });
  const fail = (error: unknown): never => {
    throw new CommandFailure(errorMessage(error));
  };
  if (rotate) {
    const id = await rotateClusterKeys(env, directory, revoke).catch(fail);
    terminal.out(
      `wrote the new swarm CA ${id} to ${directory}; give all its files to each supernode\n`,
    );
    return;
  }
  const isCreated = await createClusterKeys(env, directory).catch(fail);
  if (!isCreated) {
    throw new CommandFailure(`cannot create keys in ${directory}: it is not empty; choose another`);
  }
  terminal.out(`created the keys of a new P2P cluster in ${directory}; keep them secret\n`);
}

/** A bare number is refused, because it counts days in other commands' --expires. */
function lifetimeHours({ expires = "24h" }: TokenOptions): number {
  const ms = expectParsed(expires, parseDuration(expires), "a duration such as 12h or 7d");
  const count = ms / 3_600_000;
  if (Number.isInteger(count) && count >= 1 && count <= hoursMax) return count;
  throw new CommandFailure(`invalid --expires: expected whole hours from 1 to ${hoursMax}`, 2);
}

async function printToken(terminal: Terminal, options: TokenOptions): Promise<void> {
  const hours = lifetimeHours(options);
  const { config } = await resolveSettings(terminal, options);
  const { createNodeEnv } = await import("@sampan/env/node");
  const { createJoinToken } = await import("@sampan/server/roles/join-token");
  const env = createNodeEnv({ service: "supernode", log: { level: "error", format: "pretty" } });
  const made = await createJoinToken(env, {
    config,
    dataDirectory: dataPath(config.data, terminal.environment).path,
    lifeMs: hours * 3_600_000,
  });
  if (!made.ok) throw new CommandFailure(made.error);
  const { address, token } = made.value;
  if (options.json === true) printJson(terminal, { address, token });
  else terminal.out(`${commandToJoin(programName(terminal), { address, token })}\n`);
}
