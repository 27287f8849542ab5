// Reverse scans by client-go, of raw and transactional keys whose regions merge.

import { join } from "node:path";
import type { KvClient } from "@sampan/kv/client";
import { build, isBuilt, programFolder } from "../../clients/built-programs.ts";
import { kvClientProgram } from "../../clients/kv/kv.ts";
import { launch } from "../../harness/command.ts";
import type { LocalCluster } from "./cluster.ts";

const keys = Array.from({ length: 48 }, (_, at) => `scan/${String(at).padStart(2, "0")}`);

/** Returns the path of the Go program, and builds it if necessary. */
export async function buildScanner(): Promise<string> {
  const program = kvClientProgram("Go");
  if (!isBuilt(program)) await build(program);
  return join(programFolder(program), program.command);
}

/** Writes the keys, each in a region of its own. */
export async function writeScannedKeys(client: KvClient): Promise<void> {
  await client.raw.batchPut(keys.map((key) => [key, key] as const));
  const transaction = await client.begin();
  for (const key of keys) transaction.put(key, key);
  await transaction.commit();
  for (const mode of ["raw", "transactional"] as const) await client.regions(mode).split(keys);
}

/** Scans while `work` runs, and returns a summary. Throws if a scan fails or lacks a key. */
export async function scanDuring(
  scanner: string,
  cluster: LocalCluster,
  work: () => Promise<void>,
): Promise<string> {
  const environment = { KV_API: "v2", KV_PD: cluster.endpoints[0] };
  const child = launch(scanner, ["scan", ...keys], { environment, stdin: "pipe" });
  try {
    await work();
    child.process.stdin?.end();
    return (await child.succeeded()).trim();
  } finally {
    await child.kill();
  }
}
