// The names and bytes of the journal's files (docs/development/journal-format.md).

import { gunzipSync, gzipSync } from "node:zlib";
import { IoError } from "@sampan/env";
import { computeDigest, digestHex } from "@sampan/oci/model";
import type { Row, StoredEntry } from "./entries.core.ts";
import type { Run } from "./state.core.ts";

const formatVersion = 1;
/** A part ends with the row that brings it to this size, before compression. */
export const partChars = 256 * 1024;
const fileBytesMax = 16 * 1024 * 1024;

const filePattern = /^\d{10}-[0-9a-f]{8}-[0-9a-f]{8}\.(?:index|\d{10}-[0-9a-f]{8}\.\d{10})\.gz$/;

const padded = (number: number) => String(number).padStart(10, "0");

export const isJournalFile = (name: string): boolean => filePattern.test(name);
export const indexName = (branch: string): string => `${branch}.index.gz`;
export const partName = (run: string, part: number): string => `${run}.${padded(part)}.gz`;
export const branchOf = (name: string): string => name.slice(0, name.indexOf("."));
export const runOf = (part: string): string => part.split(".", 2).join(".");
/** Identifies the installation that has this claim on the blob store. */
export const installationFor = (
  claim: { readonly fingerprint: string } | null | undefined,
): string => digestHex(computeDigest(Buffer.from(claim?.fingerprint ?? ""))).slice(0, 8);
export const installationOf = (branch: string): string => branch.slice(11, 19);

/** Returns the name of a branch that sorts after `last`. */
export function branchName(last: string | undefined, installation: string, uuid: string): string {
  return `${padded(Number.parseInt(last ?? "0", 10) + 1)}-${installation}-${uuid.slice(0, 8)}`;
}

export function runName(branch: string, number: number, uuid: string): string {
  return `${branch}.${padded(number)}-${uuid.slice(0, 8)}`;
}

export function runNumberOf(name: string): number {
  return Number.parseInt(name.slice(name.indexOf(".") + 1), 10);
}

export function partsOf({ name, parts }: Run): string[] {
  return Array.from({ length: parts }, (_, part) => partName(name, part));
}

export function partsIn(files: readonly string[], branch: string): string[] {
  return files.filter((name) => branchOf(name) === branch && name !== indexName(branch));
}

/** A row as it is in a file. */
export interface Line {
  readonly run: number;
  readonly entry: StoredEntry & { readonly holds?: StoredEntry };
}

export function encodeRow({ run, entry }: Row): string {
  return JSON.stringify({ run, entry });
}

/** Release 0.6.0 stores an entry about a label or a rule in `holds` of a deletion. */
export function decodeRow({ run, entry }: Line): Row {
  return { run, entry: entry.holds ?? entry };
}

export interface Header {
  /** In the last part of a run of changes. See `BranchIndex`. */
  readonly coveredTs?: string | null;
}

/** Each line is a JSON value. */
export function encodeFile(name: string, lines: readonly string[], more: Header = {}): Uint8Array {
  const header = JSON.stringify({ version: formatVersion, name, ...more });
  return gzipSync(`${[header, ...lines].join("\n")}\n`, { level: 1 });
}

/** Returns null if the file is torn or altered. Throws if a later release wrote it. */
export function decodeFile<Value>(
  name: string,
  bytes: Uint8Array,
): { readonly header: Header; readonly lines: Value[] } | null {
  const [first, ...lines] = parseLines(bytes);
  const header = first as
    | (Header & { readonly version?: unknown; readonly name?: unknown })
    | undefined;
  if (header?.name !== name) return null;
  if (header.version === formatVersion) return { header, lines: lines as Value[] };
  throw new IoError("io", `journal file ${name} has format ${header.version}; upgrade Sampan`);
}

function parseLines(bytes: Uint8Array): unknown[] {
  try {
    const text = gunzipSync(bytes, { maxOutputLength: fileBytesMax }).toString();
    return text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
  } catch {
    return [];
  }
}
