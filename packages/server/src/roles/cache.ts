// Lists and removes the cached items of an agent or supernode through its data directory. The node
// may be running.

import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { err, errorCode, errorMessage, ok, type Result } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { readPulledNames, readSavedPulls } from "@sampan/p2p/agent";
import { readInventory } from "@sampan/p2p/pieces";
import { canonicalName, readPrivateRecords, readPublicRecords } from "@sampan/p2p/source";
import { isFileId, parseDeltaId } from "@sampan/p2p/wire";
import { pendingRemovals, requestRemoval } from "../cache/removals.ts";
import { readFormat } from "../data-directory/data-directory.ts";

export interface CacheLocation {
  readonly role: "agent" | "supernode";
  readonly dataDirectory: string;
}

export interface CacheItem {
  readonly digest: Digest;
  readonly type: "blob" | "manifest" | "file" | "delta";
  readonly bytes: number;
  readonly complete: boolean;
  /** An RFC 3339 time. */
  readonly lastUsed: string;
  /** The repositories and tags that the item is known under, or the two layers of a delta. */
  readonly names: string[];
}

export interface RemovalOptions extends CacheLocation {
  /** Digests or unique prefixes of them. */
  readonly items: readonly string[] | "all";
  readonly waitMs: number;
}

export interface Removal {
  readonly removed: readonly Digest[];
  /** Items that the node has not removed yet. The requests stay in effect. */
  readonly pending: readonly Digest[];
}

const pollMs = 100;

/** Returns the most recently used items first. The error is one line for the operator. */
export function listCache(location: CacheLocation): Promise<Result<CacheItem[], string>> {
  return inCache(location, async (cache) => ok(await readItems(cache)));
}

/** Removes nothing unless every name matches an item. The error is one line for the operator. */
export function removeFromCache(options: RemovalOptions): Promise<Result<Removal, string>> {
  return inCache(options, async (cache) => {
    const cached = (await readItems(cache)).map(({ digest }) => digest);
    const wanted = new Set(options.items === "all" ? cached : []);
    for (const name of options.items === "all" ? [] : options.items) {
      const found = findItem(name, cached);
      if (!found.ok) return found;
      wanted.add(found.value);
    }
    for (const digest of wanted) await requestRemoval(cache, digest);
    let pending = new Set(wanted);
    for (let waitedMs = 0; pending.size > 0 && waitedMs < options.waitMs; waitedMs += pollMs) {
      await sleep(pollMs);
      pending = new Set((await pendingRemovals(cache)).filter((digest) => wanted.has(digest)));
    }
    const removed = [...wanted].filter((digest) => !pending.has(digest));
    return ok({ removed, pending: [...pending] });
  });
}

function findItem(name: string, cached: readonly Digest[]): Result<Digest, string> {
  const [, algorithm = "", hex] = /^(\w+:)?([0-9a-f]+)$/.exec(name.trim().toLowerCase()) ?? [];
  if (hex === undefined) return err(`"${name}" is not a digest or a prefix of one`);
  const [found, ...others] = cached.filter((digest) => {
    return digest.startsWith(algorithm) && digest.includes(`:${hex}`);
  });
  if (found === undefined) return err(`no cached item matches ${name}; see \`cache list\``);
  if (others.length === 0) return ok(found);
  return err(`${name} is ambiguous: it matches ${others.length + 1} items; give more digits`);
}

async function readItems(cache: string): Promise<CacheItem[]> {
  const items = new Map<Digest, CacheItem>();
  for (const entry of await readInventory(cache)) {
    const { storedBytes: bytes, digest, isComplete: complete, usedMs } = entry;
    const lastUsed = new Date(usedMs).toISOString();
    const delta = parseDeltaId(digest);
    const type = delta ? "delta" : isFileId(digest) ? "file" : "blob";
    const names = delta ? [`from ${delta.base} to ${delta.target}`] : [];
    items.set(digest, { digest, type, bytes, complete, lastUsed, names });
  }
  const records = [...(await readPublicRecords(cache)), ...(await readPrivateRecords(cache))];
  for (const { bytes, confirmedMs, content, digest, type } of records) {
    if (content === null || type === "tag" || items.has(digest)) continue;
    const lastUsed = new Date(confirmedMs).toISOString();
    items.set(digest, { digest, type, bytes, complete: true, lastUsed, names: [] });
  }
  const addName = (digest: string, name: string): void => {
    const names = items.get(digest as Digest)?.names;
    if (names?.includes(name) === false) names.push(name);
  };
  for (const { digest, reference, repository, type } of records)
    addName(digest, type === "tag" ? `${repository}:${reference}` : repository);
  // Private images have no records by default, but an agent has the names of its pulls.
  for (const { blobs, ...origin } of await readPulledNames(cache))
    for (const digest of blobs) addName(digest, canonicalName(origin));
  for (const { blobs, image } of await readSavedPulls(dirname(cache))) {
    const name = canonicalName(image) + (image.tag === "" ? "" : `:${image.tag}`);
    for (const { digest } of blobs) addName(digest, name);
  }
  for (const { names } of items.values()) names.sort();
  return [...items.values()].sort((a, b) => Date.parse(b.lastUsed) - Date.parse(a.lastUsed));
}

async function inCache<Value>(
  { dataDirectory, role }: CacheLocation,
  work: (cache: string) => Promise<Result<Value, string>>,
): Promise<Result<Value, string>> {
  try {
    const format = await readFormat(dataDirectory, role === "agent" ? "agent" : "data");
    return format.ok ? await work(join(dataDirectory, "pieces")) : format;
  } catch (error) {
    const cannot = `cannot use the cache in ${dataDirectory}`;
    const code = errorCode(error);
    if (code === "ENOENT") return err(`${cannot}: start the ${role} first, or correct --data`);
    if (code !== "EACCES") return err(`${cannot}: ${errorMessage(error)}`);
    return err(`${cannot}: permission denied; run this as root or as the ${role}'s user`);
  }
}
