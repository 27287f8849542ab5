// `sampan preheat`: its options.

import { parseDuration } from "@sampan/env/parse";
import { type Command, Option } from "commander";
import type { PreheatOptions } from "../artifact/preheat.ts";
import { expectParsed, invalidValue } from "../input.ts";
import { parsePreheatScope } from "../preheat-scope.ts";
import type { Terminal } from "../terminal.ts";
import { addSupernodeOptions, findSupernode, type SupernodeOptions } from "./preheat-port.ts";

type Options = SupernodeOptions & PreheatOptions;

export function addPreheat(program: Command, terminal: Terminal): void {
  const collect = (value: string, earlier: string[] = []): string[] => [...earlier, value];
  const preheat = program
    .command("preheat")
    .summary("load an image or a file onto P2P nodes in advance")
    .description(
      "Load an image or a file into the caches of P2P nodes before it is needed. By default, " +
        "every connected agent loads it. Ctrl-C cancels the job.",
    )
    .argument("<IMAGE|URL>", "an image reference, or the http(s) or ftp(s) URL of a file")
    .addOption(
      new Option("--scope <SCOPE>", "all (every agent; the default) or supernode")
        .choices(["all", "supernode"])
        .argParser(parsePreheatScope),
    )
    .option("--zone <ZONE>", "load only on the agents in this zone")
    .option("--platform <OS/ARCH>", "platform to load, or all [default: each node's own]", collect)
    .option("--pull", "also load the image into each node's container runtime")
    .option("--startup", "load only what an earlier lazy start of the image read")
    .option("--creds-stdin", "read USER:PASSWORD from standard input")
    .option("-H, --header <HEADER>", "request header, as 'NAME: VALUE'", collect)
    .option("--filtered-query-param <NAME>", "query parameter to ignore in a URL", collect)
    .option("--timeout <DURATION>", "fail after this long [default: 1h]", parseTimeout);
  addSupernodeOptions(preheat)
    .option("-q, --quiet", "show no progress")
    .option("--json", "print JSON")
    .action(async (target: string, options: Options) => {
      const access = await findSupernode(terminal, options);
      const { runPreheat } = await import("../artifact/preheat.ts");
      await runPreheat(terminal, { target, access }, options);
    });
  preheat.addHelpText("after", notes);
}

const notes = `
A private image is read with the login of \`sampan login\` or \`docker login\`.
SAMPAN_PREHEAT_TOKEN can replace --token-file. See \`sampan docs preheat\`.

Examples:
  sampan preheat registry.example.com/team/app:1.0
  sampan preheat nginx:1.27 --zone eu-1 --platform linux/arm64
  sampan preheat registry.example.com/team/app:1.0-esgz --startup
  sampan preheat https://example.com/model.bin --scope supernode
  sampan preheat nginx:1.27 --supernode https://s1:8003 --token-file token`;

function parseTimeout(text: string): number {
  const expected = "a duration such as 10m";
  const ms = expectParsed(text, parseDuration(text, { bareUnit: "s" }), expected);
  if (ms === 0) throw invalidValue(text, "is zero", expected);
  return ms;
}
