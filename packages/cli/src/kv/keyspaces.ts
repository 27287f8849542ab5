// `sampan kv keyspace create|list`. They work with Sampan's PD and with upstream PD.

import type { Command } from "commander";
import { printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import type { ClusterOptions } from "./cluster.ts";
import { addPdOptions, callPd, required } from "./pd-api.ts";

export function addKeyspaces(kv: Command, terminal: Terminal): void {
  const keyspace = kv
    .command("keyspace")
    .summary("create and list keyspaces")
    .description(
      "Create and list keyspaces. In an API V2 cluster, each keyspace has its own raw and " +
        "transactional keys, so that several applications can share the cluster.",
    );
  addPdOptions(keyspace.command("create").argument("<NAME>", "1 to 20 letters, digits, - or _"))
    .summary("create a keyspace")
    .description(
      "Create a keyspace. It cannot be renamed or deleted. Clients can use it only if the " +
        "cluster was started with --api-version v2.",
    )
    .addHelpText("after", "\nExamples:\n  sampan kv keyspace create orders")
    .action((name: string, options: ClusterOptions) => create(terminal, name, options));
  addPdOptions(keyspace.command("list"))
    .summary("list keyspaces")
    .description("List keyspaces with their IDs.")
    .addHelpText("after", "\nExamples:\n  sampan kv keyspace list")
    .action((options: ClusterOptions) => list(terminal, options));
}

interface KeyspacePage {
  readonly id: number;
  readonly name: string;
  readonly state: string;
}

const keyspaces = { api: "v2", path: "keyspaces" } as const;

async function create(terminal: Terminal, name: string, options: ClusterOptions): Promise<void> {
  const body = JSON.stringify({ name });
  const response = await callPd(terminal, options, { ...keyspaces, method: "POST", body });
  const created = JSON.parse(required(response).text) as KeyspacePage;
  if (options.json === true) return printJson(terminal, created);
  const use = "select it with --keyspace if the cluster runs API V2";
  terminal.out(`created keyspace ${name} with ID ${created.id}; ${use}\n`);
}

async function list(terminal: Terminal, options: ClusterOptions): Promise<void> {
  const response = await callPd(terminal, options, { ...keyspaces, method: "GET" });
  const page = JSON.parse(required(response).text) as {
    readonly keyspaces: readonly KeyspacePage[] | null;
  };
  const all = page.keyspaces ?? [];
  if (options.json === true) return printJson(terminal, all);
  const rows = all.map(({ id, name, state }) => [`${id}`, name, state]);
  printTable(terminal, ["ID", "NAME", "STATE"], rows);
}
