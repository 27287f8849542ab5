// Prefixes and ranges of keys. Every key of the registry starts with `S`, which separates it from other
// data in a shared cluster (TiDB's keys start with `m` and `t`). Each kind of key has a table (table.ts).

import type { Key, Range } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { u8Segment } from "./key-segments.ts";

/** The byte after `SV`. These numbers are stored: add new ones, never change or reuse one. */
export const featureBytes = {
  gc: 1,
  quotas: 2,
  storage: 3,
  users: 4,
  consumers: 5,
  scanning: 6,
  advisories: 7,
  scanners: 8,
  vulnerabilityPolicy: 9,
  securityHub: 10,
  sbom: 11,
  signing: 12,
  replication: 13,
  proxyCache: 14,
  tagVersions: 15,
  preheat: 16,
  backup: 17,
  externalUsers: 18,
  groups: 19,
  oidc: 20,
  workloadIdentity: 21,
  retention: 22,
  webhooks: 23,
  pulls: 24,
  importLedger: 25,
  importedContent: 26,
  importedIds: 40,
  trash: 27,
  tagHistory: 28,
  roles: 30,
  routing: 29,
  pieceHashes: 50,
  repositories: 60,
  health: 61,
  epoch: 62,
  journal: 63,
  history: 64,
  clocks: 70,
  keys: 80,
  lists: 41,
  lazyPull: 45,
  migrations: 90,
  running: 91,
  blocks: 92,
} as const;

export type FeatureName = keyof typeof featureBytes;

/** All two-letter prefixes are taken, so new keys start with this. Each feature numbers its own kinds. */
export function featurePrefix(feature: FeatureName, kind: number): string {
  return `SV${u8Segment(featureBytes[feature])}${u8Segment(kind)}`;
}

/** Converts concatenated segments to a key. */
export function bytes(text: string): Key {
  return Buffer.from(text, "latin1");
}

/** All keys that start with `prefix`. */
export function under(prefix: string): Range {
  return { start: bytes(prefix), end: bytes(successor(prefix)) };
}

/** Like `under`, but starts after the text `after`, which is client input and may be anything. */
export function underAfter(prefix: string, after: string | null): Range {
  if (after === null) return under(prefix);
  // A text in a key ends with a zero byte, so every key that continues with 01 or more sorts after
  // it.
  const text = Buffer.from(after.slice(0, afterCharsMax), "utf8").toString("latin1");
  return { start: bytes(`${prefix}${text}\x01`), end: bytes(successor(prefix)) };
}

/** Longer than any name or tag, so truncating here does not change the order. */
const afterCharsMax = 512;

/** Returns the smallest byte string that sorts after all strings that start with `prefix`. */
function successor(prefix: string): string {
  let end = prefix.length;
  while (prefix.charCodeAt(end - 1) === 0xff) end -= 1;
  return prefix.slice(0, end - 1) + String.fromCharCode(prefix.charCodeAt(end - 1) + 1);
}

/** The records of a project that follow `after`, in a table whose keys start with a repository. */
export function inProject<Id>(
  table: { readonly prefix: string; key(id: Id): Key },
  project: ProjectName,
  after: NoInfer<Id> | null = null,
): Range {
  const all = under(`${table.prefix}${project}/`);
  return after === null ? all : { start: keyAfter(table.key(after)), end: all.end };
}

/** Returns the smallest key after `key`, from which a scan continues. */
export function keyAfter(key: Uint8Array): Key {
  return Buffer.concat([key, Uint8Array.of(0)]);
}
