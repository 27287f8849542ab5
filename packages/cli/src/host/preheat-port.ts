// The options that choose between the preheat port of a local and of a remote supernode.

import { readLocalAccess, type SettingsTable, settings } from "@sampan/server/config";
import type { Command } from "commander";
import type { SupernodeAccess } from "../artifact/job-port.ts";
import { CommandFailure } from "../failure.ts";
import { invalidValue, rejectUnused } from "../input.ts";
import { rejectSecretFlag } from "../secret-flag.ts";
import { readSecret } from "../secret-source.ts";
import type { Terminal } from "../terminal.ts";
import { dataPath } from "./data-path.ts";
import { addBriefSettings, resolveSettings, type SettingsOptions } from "./settings-options.ts";

export type SupernodeOptions = SettingsOptions & {
  readonly supernode?: string;
  readonly tokenFile?: string;
  readonly caFile?: string;
};

const localSettings = {
  data: { ...settings.data, description: "The local supernode's data directory." },
} satisfies SettingsTable;

export function addSupernodeOptions(command: Command): Command {
  command
    .option("--supernode <URL>", "URL of a remote supernode's preheat port", parseSupernode)
    .option("--token-file <FILE>", "file with the remote supernode's preheat token")
    .option("--ca-file <FILE>", "CA certificate of the remote supernode");
  rejectSecretFlag(command, "--token", "in SAMPAN_PREHEAT_TOKEN or with --token-file");
  addBriefSettings(command, localSettings);
  return command;
}

function parseSupernode(text: string): string {
  if (/^https?:\/\//i.test(text.trim()) && URL.canParse(text)) return text.trim();
  throw invalidValue(text, "is not an http or https URL", "a URL such as https://s1:8003");
}

export async function findSupernode(
  terminal: Terminal,
  options: SupernodeOptions,
): Promise<SupernodeAccess> {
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
