// The proof that a log is complete (ADR 0062). The metadata files of each store form a chain: a file's name
// has its own digest and that of the file before it. A checkpoint file names the last file of each chain.

import type { StoreId, Timestamp } from "../../core/index.ts";
import { sha256Of } from "./log-file.ts";

export const metadataFolder = "v1/backupmeta/";
export const checkpointFolder = "v1/global_checkpoint/";

export interface Link {
  readonly digest: string;
  /** The latest commit in the file or in any before it, so that a truncation removes a prefix of a chain. */
  readonly maxTs: Timestamp;
}

export interface ChainFile extends Link {
  readonly storeId: StoreId;
  /** It starts at 1. After a crash, a file that is in no chain can have the number of another. */
  readonly sequence: number;
  /** A restore up to this timestamp needs neither this file nor a later one. */
  readonly floorTs: Timestamp;
  readonly previous: Link;
}

/** The chains that end in `heads` have every commit above `sinceTs`, up to `checkpointTs`. */
export interface Checkpoint {
  readonly sinceTs: Timestamp;
  readonly checkpointTs: Timestamp;
  readonly heads: readonly ChainFile[];
}

export const chainStart: Link = { digest: "0", maxTs: 0n };

const digestLength = 24;
const timestampBytes = 8;
const namePattern = /^v1\/backupmeta\/(\d+)-(\d+)-(\d+)-(\d+)-(\w+)-after-(\d+)-(\w+)\.meta$/;

export function digestOf(content: Uint8Array): string {
  return sha256Of(content).toString("hex").slice(0, digestLength);
}

export function metadataName(file: ChainFile): string {
  const { digest, floorTs, maxTs, previous, sequence, storeId } = file;
  const parts = [
    maxTs,
    floorTs,
    storeId,
    sequence,
    digest,
    "after",
    previous.maxTs,
    previous.digest,
  ];
  return `${metadataFolder}${parts.join("-")}.meta`;
}

/** Returns null for any other name, such as TiKV's. */
export function parseMetadataName(name: string): ChainFile | null {
  const match = namePattern.exec(name);
  if (match === null) return null;
  const part = (index: number): string => match[index] ?? "";
  return {
    maxTs: BigInt(part(1)),
    floorTs: BigInt(part(2)),
    storeId: Number(part(3)),
    sequence: Number(part(4)),
    digest: part(5),
    previous: { maxTs: BigInt(part(6)), digest: part(7) },
  };
}

/** BR reads only the first 8 bytes, which are all that TiKV writes. Lines of text and a digest follow. */
export function encodeCheckpoint({ checkpointTs, heads, sinceTs }: Checkpoint): Buffer {
  const text = ["", sinceTs, ...heads.map(metadataName), ""].join("\n");
  const body = Buffer.concat([Buffer.alloc(timestampBytes), Buffer.from(text)]);
  body.writeBigUInt64LE(checkpointTs);
  return Buffer.concat([body, Buffer.from(digestOf(body))]);
}

/** Returns null if the file is damaged or is TiKV's. */
export function decodeCheckpoint(content: Buffer): Checkpoint | null {
  const body = content.subarray(0, -digestLength);
  if (digestOf(body) !== content.subarray(-digestLength).toString()) return null;
  const [since = "", ...names] = body.subarray(timestampBytes).toString().trim().split("\n");
  const heads = names.flatMap((name) => parseMetadataName(name) ?? []);
  if (!/^\d+$/.test(since) || heads.length < names.length) return null;
  return { checkpointTs: body.readBigUInt64LE(), sinceTs: BigInt(since), heads };
}
