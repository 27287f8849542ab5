// `sampan kv get|put|scan|delete` and `kv region`. They work with Sampan and with upstream TiKV.

import { type Command, InvalidArgumentError } from "commander";
import { CommandFailure } from "../failure.ts";
import { numberOf } from "../input.ts";
import { printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import {
  addKeyOptions,
  type KeyOptions,
  keyModeOf,
  withClient,
  withKeys,
  writeModeOf,
} from "./cluster.ts";
import { openEntryList } from "./entry-list.ts";
import { type ReadOptions, staleOption, withReader } from "./stale.ts";
import {
  parseBytes,
  parseKey,
  parseRange,
  parseValue,
  type RangeOptions,
  showBytes,
  valueText,
} from "./text.ts";
import { addWatch } from "./watch.ts";

const keyHelp = "the key; write arbitrary bytes as \\xNN";

export function addKeyVerbs(kv: Command, terminal: Terminal): void {
  addKeyOptions(kv.command("get").argument("<KEY>", keyHelp))
    .summary("print the value of a key")
    .description(
      "Print the value of a key. The exit code is 1 if the key does not exist, and 3 if the " +
        "cluster is unreachable.",
    )
    .addOption(staleOption())
    .addHelpText("after", "\nExamples:\n  sampan kv get hello\n  sampan kv get 68656c6c6f --hex")
    .action((key: string, options: ReadOptions) => get(terminal, key, options));
  addKeyOptions(
    kv.command("put").argument("<KEY>", keyHelp).argument("<VALUE>", "the value, taken literally"),
  )
    .summary("set the value of a key")
    .description("Set the value of a key, replacing any existing value.")
    .addHelpText("after", "\nExamples:\n  sampan kv put hello world")
    .action((key: string, value: string, options: KeyOptions) =>
      put(terminal, { key, value }, options),
    );
  addKeyOptions(kv.command("delete").argument("<KEY>", keyHelp))
    .summary("delete a key")
    .description("Delete a key. Deleting a key that does not exist is not an error.")
    .addHelpText("after", "\nExamples:\n  sampan kv delete hello")
    .action((key: string, options: KeyOptions) => remove(terminal, key, options));
  addKeyOptions(kv.command("scan").argument("[PREFIX]", "list only keys with this prefix"))
    .summary("list keys and values")
    .description("List keys and values in the byte order of the keys.")
    .option("--start <KEY>", "start key (inclusive)")
    .option("--end <KEY>", "end key (exclusive)")
    .option("--limit <N>", "maximum number of keys", parseLimit, 100)
    .option("--reverse", "list in descending order")
    .addOption(staleOption())
    .addHelpText("after", "\nExamples:\n  sampan kv scan user/\n  sampan kv scan --start b --end d")
    .action((prefix: string | undefined, options: ScanOptions) => scan(terminal, prefix, options));
  addWatch(kv, terminal);
  addRegionVerbs(kv, terminal);
}

function addRegionVerbs(kv: Command, terminal: Terminal): void {
  const region = kv
    .command("region")
    .summary("list and split regions")
    .description(
      "List and split regions. A region is a range of keys that the cluster replicates as a " +
        "unit.",
    );
  addKeyOptions(region.command("list"))
    .summary("list regions")
    .description("List regions with their start and end keys.")
    .addHelpText("after", "\nExamples:\n  sampan kv region list")
    .action((options: KeyOptions) => listRegions(terminal, options));
  addKeyOptions(region.command("split").argument("<KEYS...>", "the start keys of the new regions"))
    .summary("split regions at keys")
    .description("Split regions at the given keys. A key that already starts a region is skipped.")
    .addHelpText("after", "\nExamples:\n  sampan kv region split g n t")
    .action((keys: string[], options: KeyOptions) => splitRegions(terminal, keys, options));
}

interface ScanOptions extends ReadOptions, RangeOptions {
  readonly limit: number;
  readonly reverse?: boolean;
}

const scanLimitMax = 1_000_000;

function parseLimit(text: string): number {
  const limit = numberOf(text, "--limit");
  if (Number.isInteger(limit) && limit > 0 && limit <= scanLimitMax) return limit;
  throw new InvalidArgumentError(`expected a number from 1 to ${scanLimitMax}`);
}

async function get(terminal: Terminal, text: string, options: ReadOptions): Promise<void> {
  const key = parseKey(text, options);
  const value = await withClient(terminal, options, (client) =>
    withReader(client, options, (keys) => keys.get(key)),
  );
  if (value === null) throw new CommandFailure(`key ${text} not found`);
  const shown = valueText(value, options);
  if (shown === null) throw new CommandFailure(`the value of ${text} is not UTF-8 text; use --hex`);
  if (options.json === true) printJson(terminal, { key: showBytes(key, options), value: shown });
  else if (terminal.outputIsTerminal === true) terminal.out(`${shown}\n`);
  // A pipe or file gets the exact value.
  else (terminal.unescaped ?? terminal).out(`${shown}\n`);
}

async function put(
  terminal: Terminal,
  given: { readonly key: string; readonly value: string },
  options: KeyOptions,
): Promise<void> {
  const key = parseKey(given.key, options);
  const value = parseValue(given.value, options);
  await withClient(terminal, options, async (client) =>
    withKeys(
      client,
      await writeModeOf(client, options),
      async (keys) => await keys.put(key, value),
    ),
  );
  if (options.json === true) printJson(terminal, given);
}

async function remove(terminal: Terminal, text: string, options: KeyOptions): Promise<void> {
  const key = parseKey(text, options);
  await withClient(terminal, options, async (client) =>
    withKeys(client, await writeModeOf(client, options), async (keys) => await keys.delete(key)),
  );
  if (options.json === true) printJson(terminal, { key: text });
}

async function scan(
  terminal: Terminal,
  prefix: string | undefined,
  options: ScanOptions,
): Promise<void> {
  const { limit, reverse = false } = options;
  const range = parseRange(prefix, options);
  const list = openEntryList(terminal, options);
  let count = 0;
  await withClient(terminal, options, (client) =>
    withReader(client, options, async (keys) => {
      const pageEntries = Math.min(limit + 1, 256);
      for await (const entry of keys.scan(range, { reverse, pageEntries })) {
        if (++count > limit) break;
        await list.add(entry);
      }
    }),
  );
  list.end();
  if (count > limit) {
    terminal.err(`sampan: showing the first ${limit} keys; use --limit to show more\n`);
  }
}

async function listRegions(terminal: Terminal, options: KeyOptions): Promise<void> {
  const regions = await withClient(terminal, options, async (client) =>
    client.regions(await keyModeOf(client, options)).list(),
  );
  const shown = regions.map(({ id, start, end, leaderStoreId, peerStoreIds }) => ({
    id: `${id}`,
    start: showBytes(start, options),
    end: end === null ? null : showBytes(end, options),
    leaderStore: `${leaderStoreId}`,
    stores: peerStoreIds.map(String),
  }));
  if (options.json === true) return printJson(terminal, shown);
  const head = ["REGION", "FROM", "TO", "LEADER ON STORE"];
  const rows = shown.map(({ id, start, end, leaderStore }) => [
    id,
    start === "" ? "(first)" : start,
    end ?? "(last)",
    leaderStore,
  ]);
  printTable(terminal, head, rows);
}

async function splitRegions(
  terminal: Terminal,
  texts: readonly string[],
  options: KeyOptions,
): Promise<void> {
  const keys = texts.map((text) => parseBytes(text, options));
  await withClient(terminal, options, async (client) =>
    client.regions(await writeModeOf(client, options)).split(keys),
  );
  if (options.json === true) printJson(terminal, { keys: texts });
}
