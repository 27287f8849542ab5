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

/** The raw or the transactional part of a keyspace. Its name is absent if PD does not know it. */
export interface KeyspacePart {
  readonly id: number;
  readonly name?: string;
  readonly raw: boolean;
}

export interface Scan {
  /** Undefined in a cluster without keyspaces. */
  readonly part: KeyspacePart | undefined;
  readonly command: string;
}

function partOf({
  keyspace_id: id,
  keyspace: name,
  raw = false,
}: ApiKvKey): KeyspacePart | undefined {
  return id === undefined ? undefined : { id, name, raw };
}

const isSame = (a?: KeyspacePart, b?: KeyspacePart): boolean =>
  a?.id === b?.id && a?.raw === b?.raw;

/**
 * Returns a scan for each part of a keyspace that the range overlaps, and none if the keys are hidden. If a
 * key is cut, the scans cover more than the range.
 */
export function scansOf(pdUrl: string, range: ApiKvHeatRange): Scan[] {
  const { start_key: start, end_key: end, keyspaces = [] } = range;
  if (start === undefined || end === undefined) return [];
  const [first, last] = [partOf(start), partOf(end)];
  // PD lists only the keyspaces that it knows. A range excludes the keyspace at whose start it ends.
  const parts = [first, ...keyspaces, end.text === "" ? undefined : last]
    .filter((part) => part !== undefined)
    .filter((part, at, all) => all.findIndex((other) => isSame(part, other)) === at);
  return (parts.length === 0 ? [undefined] : parts).map((part) => {
    const words = ["sampan", "kv", "scan", "--pd", addressOf(pdUrl)];
    if (part) words.push("--keyspace", part.name ?? "KEYSPACE", part.raw ? "--raw" : "--txn");
    if (start.text !== "" && isSame(part, first))
      words.push("--start", start.text.replace(/…$/, ""));
    if (end.text !== "" && isSame(part, last) && !end.text.endsWith("…"))
      words.push("--end", end.text);
    return { part, command: words.map(quoted).join(" ") };
  });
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
