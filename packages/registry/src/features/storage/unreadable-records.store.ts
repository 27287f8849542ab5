// Finds the records of the metadata store that cannot be decoded, and names what each belongs to.

import { errorMessage } from "@sampan/env";
import type { Entry, Key, Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { decodeBlob, decodeBlobLink } from "../../content/blobs/blob-records.ts";
import { decodeLocation } from "../../content/blobs/locations.ts";
import { decodeContent, decodeOutline } from "../../content/manifests/content-records.ts";
import { orderPrefixes } from "../../content/manifests/list-rows.ts";
import { decodeManifest, decodeTag } from "../../content/manifests/manifest-records.ts";
import { decodeRepush } from "../../content/manifests/repeated-pushes.ts";
import { parseRepository } from "../../content/repositories/repositories.ts";
import { decodeTagTimes } from "../../content/tags/tag-times.ts";
import { KeyReader } from "../../meta/key-segments.ts";
import { featurePrefix, keyAfter, keyPrefixes, referencesRange, under } from "../../meta/keys.ts";
import { decodeJson, isUnreadable } from "../../meta/record-bytes.ts";
import { findLostRows } from "../artifacts/list-index/repair.store.ts";
import { rewritableKinds } from "../damaged-records/owners.store.ts";
import { parseNumber } from "../pulls/pull-records.store.ts";
import { scanPrefix } from "../scanning/records/scan-keys.store.ts";
import { holderOf } from "../trash/entries/keys.store.ts";

export interface UnreadableRecord {
  /** Absent for a missing row of an index. */
  readonly key?: Key;
  /** Null if the record does not belong to a blob or manifest. */
  readonly digest: Digest | null;
  /** A sentence for the operator. */
  readonly detail: string;
}

interface Owner {
  readonly name: string;
  readonly digest?: Digest;
  readonly remedy?: string;
}

interface RecordKind {
  readonly prefix: string;
  readonly decode: (value: Uint8Array) => unknown;
  /** Reads the key after the prefix. Returns null if nothing uses the record. */
  readonly owner: (key: KeyReader, reader: Reader) => Owner | Promise<Owner | null>;
  readonly remedy?: string;
}

/** Only a record's own decoder knows its newest version. */
const json = (value: Uint8Array) => decodeJson(value, Number.POSITIVE_INFINITY);

const named = (what: string) => (key: KeyReader) => ({ name: `${what} ${key.text()}` });
const numbered = (what: string) => (key: KeyReader) => ({ name: `${what} ${key.u32()}` });

const inRepository = (what: string) => (key: KeyReader) => {
  const repository = key.text();
  const digest = key.digest();
  return { name: `${what} ${repository}@${digest}`, digest };
};

const usersShownMax = 8;

/** A record that all repositories share is named by its users. A push replaces one that has none. */
const shared =
  (what: string, kind: "blob" | "content") => async (key: KeyReader, reader: Reader) => {
    const digest = key.digest();
    const range = referencesRange(digest, kind, null);
    const rows = await reader.scan(range, { limit: usersShownMax, keysOnly: true });
    const users = rows.map((row) => {
      const segments = new KeyReader(row.key, range.start.length);
      const repository = segments.text();
      if (holderOf(repository) !== null) return "the recycle bin";
      return `${repository}@${kind === "blob" ? segments.digest() : digest}`;
    });
    return users.length === 0
      ? null
      : { name: `${what} ${[...new Set(users)].join(", ")}`, digest };
  };

const inBin = (key: KeyReader) => {
  const projectId = key.u32();
  return { name: `the entry ${key.text()} in the recycle bin of project ${projectId}` };
};

const pushOrDelete = "push the image again, or delete it";
const deleteIt = "delete the image, and push it again if it is needed";

const kinds: readonly RecordKind[] = [
  {
    prefix: keyPrefixes.blob,
    decode: decodeBlob,
    owner: shared("a blob of", "blob"),
    remedy: pushOrDelete,
  },
  {
    prefix: keyPrefixes.content,
    decode: decodeContent,
    owner: shared("the content of", "content"),
    remedy: pushOrDelete,
  },
  {
    prefix: keyPrefixes.outline,
    decode: decodeOutline,
    owner: shared("the references of", "content"),
    remedy: pushOrDelete,
  },
  {
    prefix: keyPrefixes.manifest,
    decode: decodeManifest,
    owner: inRepository("the manifest"),
    remedy: deleteIt,
  },
  {
    prefix: keyPrefixes.manifestPull,
    decode: parseNumber,
    owner: inRepository("the pull time of"),
    remedy: "pull the image",
  },
  {
    prefix: featurePrefix("gc", 2),
    decode: decodeRepush,
    owner: inRepository("the last push of"),
    remedy: deleteIt,
  },
  {
    prefix: scanPrefix("record"),
    decode: json,
    owner: inRepository("the scan of"),
    remedy: "scan the image again",
  },
  {
    prefix: keyPrefixes.blobLink,
    decode: decodeBlobLink,
    owner: inRepository("the blob"),
    remedy: "upload the blob again, or delete the repository",
  },
  {
    prefix: keyPrefixes.tag,
    decode: decodeTag,
    owner: (key) => ({ name: `the tag ${key.text()}:${key.text()}` }),
    remedy: "push the tag again, or delete it",
  },
  {
    prefix: keyPrefixes.manifestTag,
    decode: decodeTagTimes,
    owner(key) {
      const [repository, digest, tag] = [key.text(), key.digest(), key.text()];
      return { name: `the times of the tag ${repository}:${tag}`, digest };
    },
    remedy: "pull the tag, or delete it",
  },
  {
    prefix: keyPrefixes.referrer,
    decode: json,
    owner(key) {
      const [repository, , digest] = [key.text(), key.digest(), key.digest()];
      return { name: `the referrer ${repository}@${digest}`, digest };
    },
    remedy: deleteIt,
  },
  {
    prefix: keyPrefixes.repository,
    decode: parseRepository,
    owner: named("the repository"),
    remedy: "it is still served, and can be deleted",
  },
  {
    prefix: keyPrefixes.location,
    decode: decodeLocation,
    owner: named("the owner of the data at"),
  },
  { prefix: keyPrefixes.upload, decode: json, owner: named("the upload") },
  ...rewritableKinds.map((kind) => ({ ...kind, decode: json })),
  { prefix: featurePrefix("trash", 32), decode: json, owner: numbered("the deleted project") },
  ...[1, 3, 4].map((kind) => ({
    prefix: featurePrefix("trash", kind),
    decode: json,
    owner: inBin,
    remedy: "purge the entry",
  })),
];

/** Any other record that begins as JSON must be JSON. */
function otherKind({ key, value }: Entry): RecordKind | undefined {
  const start = Buffer.from(value.subarray(0, 5)).toString("latin1");
  if (start.length < 2 || !'{"v":'.startsWith(start)) return undefined;
  return {
    prefix: "",
    decode: json,
    owner: () => ({ name: `the key ${Buffer.from(key).toString("hex")}` }),
  };
}

/** A value can be a manifest of 256 KiB. */
const recordsPage = 128;
/** These rows have no values to check, and there are many. */
const skipped: readonly string[] = [
  keyPrefixes.eventTerm,
  keyPrefixes.projectPushTime,
  ...Object.values(orderPrefixes),
];

/** Checks one page of all records, from the key `from`. `next` is null after the last page. */
export async function findUnreadable(
  reader: Reader,
  from: Key | null,
  limit = recordsPage,
): Promise<{ readonly found: UnreadableRecord[]; readonly next: Key | null }> {
  const all = under("S");
  const start = from !== null && Buffer.compare(from, all.start) > 0 ? from : all.start;
  if (all.end !== null && Buffer.compare(start, all.end) >= 0) return { found: [], next: null };
  const entries = await reader.scan({ ...all, start }, { limit });
  const found: UnreadableRecord[] = [];
  const pushTimes: Key[] = [];
  let next = entries.length === limit ? keyAfter((entries.at(-1) as Entry).key) : null;
  for (const entry of entries) {
    const text = Buffer.from(entry.key).toString("latin1");
    const passed = skipped.find((prefix) => text.startsWith(prefix));
    if (passed !== undefined) {
      next = under(passed).end;
      break;
    }
    if (text.startsWith(keyPrefixes.pushTime)) pushTimes.push(entry.key);
    const kind = kinds.find(({ prefix }) => text.startsWith(prefix)) ?? otherKind(entry);
    if (kind === undefined) continue;
    try {
      kind.decode(entry.value);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      const owner = await kind.owner(new KeyReader(entry.key, kind.prefix.length), reader);
      if (owner === null) continue;
      const advice = owner.remedy ?? kind.remedy;
      const remedy = advice === undefined ? "" : `; ${advice}`;
      const detail = `cannot read the record of ${owner.name} (${errorMessage(error)})${remedy}`;
      found.push({ key: entry.key, digest: owner.digest ?? null, detail });
    }
  }
  for (const { repository, digest } of await findLostRows(reader, pushTimes)) {
    const remedy = "list its repository by pull time, which rebuilds the index";
    found.push({ digest, detail: `the list index lacks ${repository}@${digest}; ${remedy}` });
  }
  return { found, next };
}
