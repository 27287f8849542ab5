// Builds the commands that the store's pages offer for copying. Keys and names are quoted.

import type { ApiKvBackup, ApiKvCluster, ApiKvHeatRange, ApiKvKey } from "@sampan/registry/schema";
import { quoted } from "../browse/commands.ts";

/** Returns the URL of a PD member, or a placeholder while none is known. */
export function pdUrlOf(cluster: ApiKvCluster | undefined): string {
  const members = cluster?.members ?? [];
  const member = members.find(({ leader }) => leader) ?? members[0];
  return member?.urls[0] ?? "http://PD_ADDRESS";
}

function addressOf(pdUrl: string): string {
  return pdUrl.replace(/^https?:\/\//, "");
}

/** The key whose keyspace a scan of the range reads. An open start is in no keyspace. */
export function scannedKey({ start_key, end_key }: ApiKvHeatRange): ApiKvKey | undefined {
  return start_key?.text === "" && start_key.keyspace_id === undefined ? end_key : start_key;
}

/** Returns null if the keys are hidden. If a key is cut, the scan covers more than the range. */
export function scanCommand(pdUrl: string, range: ApiKvHeatRange): string | null {
  const { start_key: start, end_key: end } = range;
  if (start === undefined || end === undefined) return null;
  const { keyspace_id, keyspace = "KEYSPACE", raw } = scannedKey(range) ?? start;
  const words = ["sampan", "kv", "scan", "--pd", addressOf(pdUrl)];
  if (keyspace_id !== undefined) words.push("--keyspace", keyspace, raw ? "--raw" : "--txn");
  if (start.text !== "") words.push("--start", start.text.replace(/…$/, ""));
  const isInKeyspace = end.keyspace_id === keyspace_id && end.raw === raw;
  if (end.text !== "" && isInKeyspace && !end.text.endsWith("…")) words.push("--end", end.text);
  return words.map(quoted).join(" ");
}

export function regionCommand(pdUrl: string, regionId: number): string {
  return `curl ${quoted(`${pdUrl}/pd/api/v1/region/id/${regionId}`)}`;
}

/** Unlike `sampan kv region split`, PD's operator finds the middle key by itself. */
export function splitCommand(pdUrl: string, regionId: number): string {
  const operator = { name: "split-region", region_id: regionId, policy: "scan" };
  return `curl ${quoted(`${pdUrl}/pd/api/v1/operators`)} -d ${quoted(JSON.stringify(operator))}`;
}

export function backupCommand(pdUrl: string): string {
  return `sampan kv backup DESTINATION --continuous --pd ${quoted(addressOf(pdUrl))}`;
}

/** Restores the latest time if `timeMs` is null. The target is another cluster, so it is left open. */
export function restoreCommand({ kind, name, ranges }: ApiKvBackup, timeMs: number | null): string {
  const time = timeMs === null ? null : new Date(timeMs).toISOString();
  if (kind === "br") {
    const command = "br restore point --pd NEW_PD --storage LOG_URL --full-backup-storage FULL_URL";
    if (time === null) return command;
    return `${command} --restored-ts '${time.replace("T", " ").replace("Z", "+0000")}'`;
  }
  const to = ranges.length === 0 ? "" : ` --to ${time ?? "latest"}`;
  return `sampan kv restore ${quoted(name ?? "SOURCE")}${to} --pd NEW_PD`;
}
