// The --stale option of `sampan kv get` and `kv scan`.

import { parseDuration } from "@sampan/env/parse";
import type { KvClient } from "@sampan/kv/client";
import { InvalidArgumentError, Option } from "commander";
import { type KeyOptions, type Keys, keyModeOf, withKeys } from "./cluster.ts";

export interface ReadOptions extends KeyOptions {
  /** The staleness bound in milliseconds. */
  readonly stale?: number;
}

export function staleOption(): Option {
  const help = "read from the nearest replica, at most this far in the past; implies --txn";
  return new Option("--stale <DURATION>", help).conflicts("raw").argParser((text) => {
    const parsed = parseDuration(text);
    if (parsed.ok) return parsed.value;
    throw new InvalidArgumentError(`it ${parsed.error}; expected a duration such as 10s`);
  });
}

/** Like `withKeys`, but reads a stale snapshot if the options ask for one. */
export async function withReader<Value>(
  client: KvClient,
  options: ReadOptions,
  body: (keys: Pick<Keys, "get" | "scan">) => Promise<Value>,
): Promise<Value> {
  if (options.stale === undefined)
    return await withKeys(client, await keyModeOf(client, options), body);
  return await body(await client.staleSnapshot({ maxStalenessMs: options.stale }));
}
