// `sampan store check`: verifies every stored blob and manifest against its digest, a page at a time,
// and then that every record can be read.
// It marks what is damaged, so that the next push repairs it (damage.store.ts), and changes no content.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import type { Digest, DigestAlgorithm } from "@sampan/oci/model";
import { computeDigest, digestAlgorithm } from "@sampan/oci/model";
import type { BlobBody, BlobLocation, BlobStore } from "../../blobs/blobs.ts";
import { ignoreUnreadable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { findProjectById } from "../projects/projects.store.ts";
import { findEntry, repositoryOf } from "../trash/entries/records.store.ts";
import { findSoleHolder } from "../trash/space/usage.store.ts";
import { markDamage } from "./damage.store.ts";
import { findIncompleteIndexes } from "./missing-children.store.ts";
import { listStored, type StoredRecord } from "./stored.store.ts";
import { changeSuspects, type Suspect, suspectAt } from "./suspects.store.ts";
import { findUnreadable } from "./unreadable-records.store.ts";

export type Damage =
  /** There is no data at the record's location. */
  | "missing"
  /** The size differs from the size in the record. */
  | "wrong-size"
  | "wrong-digest"
  /** Reading the data failed. */
  | "unreadable";

export interface Finding {
  readonly kind: "blob" | "manifest" | "record";
  /** Empty for a record that belongs to no blob or manifest. */
  readonly digest: Digest | "";
  readonly damage: Damage;
  /** A sentence for the operator. */
  readonly detail: string;
}

export interface CheckPage {
  /** The number of records checked; `bytes` is their total size. */
  readonly checked: number;
  readonly bytes: number;
  readonly findings: readonly Finding[];
  /** Where the next page begins, or null after the last page. */
  readonly next: string | null;
}

export interface StoreCheck {
  /**
   * Checks the records after `after` (null: from the start) for about `checkMsMax`; at least one.
   */
  page(after: string | null): Promise<CheckPage>;
}

export interface StoreCheckDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** Computes the digest of stored bytes. Throws the blob store's read errors. */
  readonly hash: (body: BlobBody, algorithm: DigestAlgorithm) => Promise<Digest>;
}

/** A page ends after the record that exceeds this time, because the client is waiting. */
const checkMsMax = 5_000;
const recordsPage = 256;
/** Starts a position in the second phase. It is not a character of base64url. */
const recordsPhase = ".";

export interface StoreCheckOptions {
  /** If true, an index with missing child manifests is not reported. */
  readonly sparseIndexes?: boolean;
}

export function createStoreCheck(
  env: Env,
  deps: StoreCheckDeps,
  { sparseIndexes = false }: StoreCheckOptions = {},
): StoreCheck {
  async function checkPage(
    after: string | null,
    suspects: { add: Suspect[]; remove: string[] },
  ): Promise<CheckPage> {
    const until = env.clock.monotonic() + checkMsMax;
    const findings: Finding[] = [];
    let checked = 0;
    let bytes = 0;
    let at = after;
    while (!at?.startsWith(recordsPhase)) {
      const records = await readRecords(deps.store, at);
      for (const record of records) {
        const finding = await checkRecord(deps, record);
        const { position } = record;
        if (finding === null) suspects.remove.push(position);
        else {
          findings.push(finding);
          suspects.add.push({ position });
        }
        if (record.kind === "manifest" && !sparseIndexes) {
          const missing = await missingChildren(deps.store, record.digest);
          findings.push(...missing);
          if (missing.length > 0) suspects.add.push({ position, isIncomplete: true });
        }
        checked += 1;
        bytes += record.bytes;
        at = position;
        if (env.clock.monotonic() >= until) return { checked, bytes, findings, next: at };
      }
      if (records.length < recordsPage) at = recordsPhase;
    }
    let from: Key | null = Buffer.from(at.slice(recordsPhase.length), "base64url");
    do {
      const start: Key = from;
      const { found, next } = await withSnapshot(deps.store, (reader) =>
        findUnreadable(reader, start),
      );
      for (const { key, digest, detail } of found) {
        if (key !== undefined) suspects.add.push(suspectAt(key));
        findings.push({ kind: "record", digest: digest ?? "", damage: "unreadable", detail });
      }
      from = next;
    } while (from !== null && env.clock.monotonic() < until);
    return {
      checked,
      bytes,
      findings,
      next: from && recordsPhase + Buffer.from(from).toString("base64url"),
    };
  }

  return {
    async page(after) {
      const suspects = { add: [], remove: [] };
      const page = await checkPage(after, suspects);
      await changeSuspects(env, deps.store, suspects);
      return page;
    },
  };
}

async function readRecords(store: Store, after: string | null): Promise<readonly StoredRecord[]> {
  return withSnapshot(store, (snapshot) => listStored(snapshot, { after, limit: recordsPage }));
}

async function missingChildren(store: Store, index: Digest): Promise<Finding[]> {
  return (await findIncompleteIndexes(store, index)).map(({ repository, child, missing }) => {
    const count = missing === 1 ? "" : ` (${missing} of its manifests are missing)`;
    const detail = `referenced by the index ${repository}@${index}, but not in that repository${count}`;
    return { kind: "manifest", digest: child, damage: "missing", detail };
  });
}

async function checkRecord(deps: StoreCheckDeps, record: StoredRecord): Promise<Finding | null> {
  const { kind, digest } = record;
  const found = await damageOf(deps, record);
  // Content that was deleted or repaired while it was read is no finding.
  if (found !== null && (await isForgotten(deps.store, record))) return null;
  const isDamaged = needsMark(record, found);
  if (isDamaged !== record.isDamaged) {
    const marked = await markDamage(deps.store, record, isDamaged);
    if (!marked.ok) throw new IoError("unavailable", `cannot record the result for ${digest}`);
  }
  if (found === null) return null;
  const note = await withSnapshot(deps.store, (reader) =>
    trashNote(reader, record).catch(ignoreUnreadable),
  );
  return { kind, digest, damage: found.damage, detail: found.detail + (note ?? "") };
}

/** The operator would otherwise look in vain for an image that has the damaged content. */
async function trashNote(reader: Reader, { kind, digest }: StoredRecord): Promise<string> {
  const holder = await findSoleHolder(reader, digest, kind === "blob" ? "blob" : "content");
  const entry = holder && (await findEntry(reader, holder));
  if (entry === null) return "";
  const project = await findProjectById(reader, entry.projectId);
  const name = project && `${repositoryOf(project, entry)}@${entry.digest}`;
  return `; only the recycle bin uses it, for ${name ?? `the deleted project ${entry.projectId}`}`;
}

type Found =
  | (Pick<Finding, "damage" | "detail"> & {
      /** The blob store was unavailable, so the content may be intact. */
      readonly isTransient?: boolean;
    })
  | null;

/**
 * A missing or truncated blob needs no mark, because HEAD and mounts check its size themselves. It is
 * then usable again as soon as its file is back, for example when a volume is mounted again.
 */
function needsMark(record: StoredRecord, found: Found): boolean {
  if (found === null) return false;
  const isSeenByStat = found.damage === "missing" || found.damage === "wrong-size";
  if (found.isTransient === true || (record.kind === "blob" && isSeenByStat))
    return record.isDamaged;
  return true;
}

async function damageOf(deps: StoreCheckDeps, record: StoredRecord): Promise<Found> {
  const { content, digest } = record;
  if (content.type === "location") return await damageAt(deps, record, content.location);
  const actual = computeDigest(content.bytes, digestAlgorithm(digest));
  return actual === digest ? null : wrongDigest(actual);
}

async function damageAt(
  { blobs, hash }: StoreCheckDeps,
  { kind, digest, bytes }: StoredRecord,
  location: BlobLocation,
): Promise<Found> {
  try {
    const stat = await blobs.stat(location);
    if (stat === null) return { damage: "missing", detail: `no data found at ${location}` };
    if (kind === "blob" && stat.bytes !== bytes) {
      const detail = `expected ${bytes} bytes at ${location}, but found ${stat.bytes}`;
      return { damage: "wrong-size", detail };
    }
    const body = blobs.body(location, { start: 0, end: stat.bytes });
    const actual = await hash(body, digestAlgorithm(digest));
    return actual === digest ? null : wrongDigest(actual, location);
  } catch (error) {
    const damage = errorCode(error) === "not-found" ? "missing" : "unreadable";
    return { damage, detail: errorMessage(error), isTransient: errorCode(error) === "unavailable" };
  }
}

function wrongDigest(actual: Digest, location: BlobLocation | null = null): Found {
  const where = location === null ? "in the metadata store" : `at ${location}`;
  return { damage: "wrong-digest", detail: `the content ${where} has the digest ${actual}` };
}

/** Returns true if the record was deleted or now has another location. */
async function isForgotten(store: Store, record: StoredRecord): Promise<boolean> {
  const { content, digest } = record;
  return withSnapshot(store, async (snapshot) => {
    const [now] = await listStored(snapshot, { at: record.position, limit: 1 });
    if (now === undefined || now.digest !== digest || now.kind !== record.kind) return true;
    const before = content.type === "location" ? content.location : null;
    return (now.content.type === "location" ? now.content.location : null) !== before;
  });
}
