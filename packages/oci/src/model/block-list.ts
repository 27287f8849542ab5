// The list of blocked images that a registry sends to its supernodes, and they to their agents.

import { hash } from "node:crypto";
import { type Digest, parseDigest } from "./digest.ts";
import { err, ok, type Result } from "./result.ts";

export const blockListLimits = {
  entriesMax: 3_000,
  /** The manifests and blobs of one entry, beside its own digest. */
  entryDigestsMax: 1_280,
  /** The same for a whole list. */
  digestsMax: 150_000,
  prefixesMax: 256,
  /** Applies to the name of the registry, and to a prefix. */
  nameBytesMax: 255,
  /** The lists that one node keeps. */
  listsMax: 16,
  /** Fits in six bytes. */
  versionMax: 2 ** 48 - 1,
} as const;

/** It has no reason, because a node refuses an image before it knows who asks. */
export interface BlockEntry {
  readonly digest: Digest;
  /** The block applies only to repositories whose names start with one of these. Empty means all. */
  readonly prefixes: readonly string[];
  /** The other manifests that are refused. */
  readonly manifests: readonly Digest[];
  /** What caches drop. No request for a blob is refused. */
  readonly blobs: readonly Digest[];
}

export interface ListVersion {
  readonly id: string;
  /** A list replaces only a lower version. */
  readonly version: number;
}

export interface SwarmBlockList extends ListVersion {
  /** The registry's host, for messages. */
  readonly registry: string;
  readonly entries: readonly BlockEntry[];
}

/** The length of a list's ID and of an entry's key. */
export const blockKeyBytes = 22;

function shortHash(text: string): string {
  return hash("sha256", text, "base64url").slice(0, blockKeyBytes);
}

/** Only a registry that knows the list's secret can change the list, because nodes see just its ID. */
export function blockListId(secret: string): string {
  return shortHash(secret);
}

/** Entries with equal contents have the same key. */
export function blockEntryKey({ digest, prefixes, manifests, blobs }: BlockEntry): string {
  return shortHash(JSON.stringify([digest, prefixes, manifests, blobs]));
}

/** Checks parsed JSON against the limits, and drops unknown fields. */
export function parseBlockList(value: unknown): Result<SwarmBlockList, string> {
  const { entriesMax, entryDigestsMax, digestsMax, nameBytesMax, versionMax } = blockListLimits;
  const { id, version, registry, entries } = fieldsOf(value);
  if (typeof id !== "string" || !/^[\w-]+$/.test(id) || id.length !== blockKeyBytes)
    return err("the list's ID is invalid");
  if (!Number.isInteger(version) || Number(version) < 1 || Number(version) > versionMax)
    return err(`version must be a whole number from 1 to ${versionMax}`);
  if (!isName(registry)) return err(`registry must be a text of at most ${nameBytesMax} bytes`);
  if (!Array.isArray(entries) || entries.length > entriesMax)
    return err(`entries must be a list of at most ${entriesMax} blocks`);
  if (!entries.every(isEntry))
    return err("each entry needs a digest, and lists of prefixes, manifests and blobs");
  const counts = entries.map(({ manifests, blobs }) => manifests.length + blobs.length);
  if (Math.max(...counts) > entryDigestsMax || counts.reduce((a, b) => a + b, 0) > digestsMax)
    return err(`an entry may list ${entryDigestsMax} digests, and all of them ${digestsMax}`);
  return ok({ id, version: Number(version), registry, entries: entries.map(blockEntryOf) });
}

function blockEntryOf({ digest, prefixes, manifests, blobs }: BlockEntry): BlockEntry {
  return { digest, prefixes, manifests, blobs };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object(value);
}

function isEntry(value: unknown): value is BlockEntry {
  const { digest, prefixes, manifests, blobs } = fieldsOf(value);
  const lists = [[digest], manifests, blobs];
  const isDigest = (text: unknown): boolean => typeof text === "string" && parseDigest(text).ok;
  const fits = Array.isArray(prefixes) && prefixes.length <= blockListLimits.prefixesMax;
  return (
    fits && prefixes.every(isName) && lists.every((it) => Array.isArray(it) && it.every(isDigest))
  );
}

function isName(value: unknown): value is string {
  if (typeof value !== "string" || !value.isWellFormed()) return false;
  return Buffer.byteLength(value) <= blockListLimits.nameBytesMax;
}
