// `sampan supernode blocks`: shows and lifts the lists of blocked images that registries have sent.

import type { ApiSupernodeBlocks } from "@sampan/registry/schema";
import type { Command } from "commander";
import { clock } from "../clock.ts";
import { CommandFailure } from "../failure.ts";
import { printable, printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { addSupernodeOptions, findSupernode, type SupernodeOptions } from "./preheat-port.ts";

type Options = SupernodeOptions & { readonly lift?: string; readonly json?: boolean };

const examples = `
Examples:
  sampan supernode blocks
  sampan supernode blocks --lift Zk3v0aQ9xT1mB7cLw2HdYg
  sampan supernode blocks --supernode https://s1:8003 --token-file token`;

export function addSupernodeBlocks(parent: Command, terminal: Terminal): void {
  const blocks = parent
    .command("blocks")
    .summary("list or lift the blocks of each registry")
    .description(
      "List the registries whose blocks a supernode keeps. With --lift, lift all blocks of a " +
        "registry that was reinstalled or removed, also on the agents. Do so on every supernode. " +
        "A registry that still runs sends its blocks again.",
    )
    .option("--lift <ID>", "empty this list; with --supernode, it needs --preheat-manages-nodes")
    .option("--json", "print JSON")
    .action((options: Options) => run(terminal, options));
  addSupernodeOptions(blocks).addHelpText("after", examples);
}

async function run(terminal: Terminal, options: Options): Promise<void> {
  const { caFile, json, lift } = options;
  if (lift !== undefined && !/^[\w-]{1,64}$/.test(lift))
    throw new CommandFailure("invalid --lift: expected an ID from `sampan supernode blocks`", 2);
  const access = await findSupernode(terminal, options);
  const { openJobPort } = await import("../artifact/job-port.ts");
  const action = lift === undefined ? "list the blocks" : "lift the blocks";
  const port = await openJobPort({ clock }, access, { action, caFile });
  let lists: ApiSupernodeBlocks["lists"];
  try {
    if (lift !== undefined) await port.call({ method: "DELETE", path: `/blocks/${lift}` }, "id");
    lists = await port.call({ method: "GET", path: "/blocks" }, "lists");
  } finally {
    port.close();
  }
  const rows = lists.map(({ id, registry = "", blocks }) =>
    [id, registry, String(blocks)].map(printable),
  );
  if (json === true) printJson(terminal, lists);
  else if (lift !== undefined) terminal.out(`lifted the blocks of list ${lift}\n`);
  else if (rows.length === 0) terminal.out("no registry has sent blocks\n");
  else printTable(terminal, ["ID", "REGISTRY", "BLOCKS"], rows);
}
