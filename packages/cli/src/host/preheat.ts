// `sampan preheat`: its options, and the choice between a local and a remote supernode.

import { parseDuration } from "@sampan/env/parse";
import { readLocalAccess, type SettingsTable, settings } from "@sampan/server/config";
import { type Command, Option } from "commander";
import type { PreheatOptions, SupernodeAccess } from "../artifact/preheat.ts";
import { CommandFailure } from "../failure.ts";
import { expectParsed, invalidValue, rejectUnused } from "../input.ts";
import { parsePreheatScope } from "../preheat-scope.ts";
import { rejectSecretFlag } from "../secret-flag.ts";
import { readSecret } from "../secret-source.ts";
import type { Terminal } from "../terminal.ts";
import { dataPath } from "./data-path.ts";
import { addBriefSettings, resolveSettings, type SettingsOptions } from "./settings-options.ts";

type Options = SettingsOptions &
  PreheatOptions & { readonly supernode?: string; readonly tokenFile?: string };

const preheatSettings = {
  data: { ...settings.data, description: "The local supernode's data directory." },
} satisfies SettingsTable;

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
    .option("--timeout <DURATION>", "fail after this long [default: 1h]", parseTimeout)
    .option("--supernode <URL>", "URL of a remote supernode's preheat port", parseSupernode)
    .option("--token-file <FILE>", "file with the remote supernode's preheat token")
    .option("--ca-file <FILE>", "CA certificate of the remote supernode")
    .option("-q, --quiet", "show no progress")
    .option("--json", "print JSON")
    .action(async (target: string, options: Options) => {
      const access = await findSupernode(terminal, options);
      const { runPreheat } = await import("../artifact/preheat.ts");
      await runPreheat(terminal, { target, access }, options);
    });
  rejectSecretFlag(preheat, "--token", "in SAMPAN_PREHEAT_TOKEN or with --token-file");
  addBriefSettings(preheat, preheatSettings);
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

function parseSupernode(text: string): string {
  if (/^https?:\/\//i.test(text.trim()) && URL.canParse(text)) return text.trim();
  throw invalidValue(text, "is not an http or https URL", "a URL such as https://s1:8003");
}

async function findSupernode(terminal: Terminal, options: Options): Promise<SupernodeAccess> {
  const { caFile, config, data, supernode: url, tokenFile } = options;
  if (url === undefined) {
    rejectUnused({ "--token-file": tokenFile, "--ca-file": caFile }, "without --supernode");
    const resolved = await resolveSettings(terminal, options);
    const local = await readLocalAccess(dataPath(resolved.config.data, terminal.environment).path);
    if (!local.ok) throw new CommandFailure(local.error);
    return { ...local.value, isLocal: true };
  }
  rejectUnused({ "--data": data, "--config": config }, "with --supernode");
  const { environment } = terminal;
  const given = await readSecret({
    noun: "preheat token",
    // The flag takes precedence over both variables.
    text: tokenFile === undefined ? environment["SAMPAN_PREHEAT_TOKEN"] : undefined,
    origin: "SAMPAN_PREHEAT_TOKEN",
    path: tokenFile ?? environment["SAMPAN_PREHEAT_TOKEN_FILE"],
  });
  const token = given?.trim() ?? "";
  if (/^[\x20-\x7e]+$/.test(token)) return { url, token, isLocal: false };
  const remedy = "set SAMPAN_PREHEAT_TOKEN or --token-file";
  throw new CommandFailure(`--supernode needs a token of one ASCII line; ${remedy}`, 2);
}
