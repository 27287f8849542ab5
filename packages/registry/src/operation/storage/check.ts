// `sampan store check`: verifies every stored blob and manifest against its digest, a page at a time,
// and then that every record can be read.
// It marks what is damaged, so that the next push repairs it (damage.store.ts), and changes no content.

import type { Env } from "@sampan/env";
import type { Key, Store } from "@sampan/kv/txn";
import type { Digest, DigestAlgorithm } from "@sampan/oci/model";
import { type BlobBody, type BlobStore, withSnapshot } from "../../base/index.ts";
import {
  addSuspects,
  type Damage,
  describeUses,
  findIncompleteIndexes,
  isUsed,
  listStored,
  type StoredRecord,
  type Suspect,
  suspectAt,
  verifyStored,
} from "../../content/index.ts";
import { findUnreadable } from "./unreadable-records.store.ts";

export interface Finding {
  readonly kind: "blob" | "manifest" | "record";
  /** Empty for a record that belongs to no blob or manifest. */
  readonly digest: Digest | "";
  readonly damage: Damage;
  /** A sentence for the operator. */
  readonly detail: string;
  /** No image has the content, so it needs no repair. */
  readonly unused?: true;
  /** The blob store is unavailable, refuses access or is empty, so the content may be intact. */
  readonly transient?: boolean;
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
const namedImagesMax = 100;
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
  async function checkPage(after: string | null, suspects: Suspect[]): Promise<CheckPage> {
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
        if (finding !== null) {
          findings.push(finding);
          suspects.push({ position });
        }
        if (record.kind === "manifest" && !sparseIndexes) {
          const missing = await missingChildren(deps.store, record.digest);
          for (const each of missing) findings.push(each);
          if (missing.length > 0) suspects.push({ position, isIncomplete: true });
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
        if (key !== undefined) suspects.push(suspectAt(key));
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
      const suspects: Suspect[] = [];
      const page = await checkPage(after, suspects);
      await addSuspects(env, deps.store, suspects);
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
  const fault = await verifyStored(deps, record, "digest");
  if (fault === null) return null;
  const [uses, isNeeded] = await withSnapshot(deps.store, (reader) =>
    Promise.all([describeUses(reader, record, namedImagesMax), isUsed(reader, record)]),
  );
  const advice = fault.isDenied ? "; restore access to it, since a push would skip it" : "";
  const detail = `${fault.detail}${advice}; ${uses}`;
  const finding = {
    kind,
    digest,
    damage: fault.damage,
    detail,
    ...(fault.isTransient && { transient: true }),
  };
  return isNeeded || fault.isDenied ? finding : { ...finding, unused: true };
}
