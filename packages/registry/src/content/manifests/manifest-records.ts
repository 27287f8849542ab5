// The records that a manifest pull reads: the tag and the manifest link. A cluster stores a value
// of less than 255 bytes inline in its commit record, so reading it takes one seek.
//
//   tag             version ‖ digest ‖ media ‖ size:varint ‖ pushedMs:varint ‖
//                   tagVersion:varint (only in version 2; version 1 is a user's write, whose
//                   tagVersion equals pushedMs)
//   manifest link   version ‖ media ‖ size:varint ‖ pushedMs:varint ‖ totalBytes:varint ‖
//                   artifactType:text (may be empty) ‖ presence:varint… (only if it is not just pushedMs)

import type { Range } from "@sampan/kv/txn";
import type { Annotations, Digest, RepositoryName } from "@sampan/oci/model";
import {
  byManifest,
  digest,
  fields,
  json,
  RecordReader,
  RecordWriter,
  readable,
  repository,
  table,
  tag,
  underAfter,
} from "../../base/index.ts";
import type { WriteStamp } from "../tags/tag-ages.core.ts";

const plainTagVersion = 1;
const versionedTagVersion = 2;
const manifestVersion = 1;

export interface ManifestOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

export interface TagRecord {
  readonly digest: Digest;
  readonly mediaType: string;
  readonly bytes: number;
  readonly pushedMs: number;
  /** Orders the writes to the tag across registries (tag-versions.ts). */
  readonly tagVersion: number;
  /** True if replication wrote it, or if its version had to be ahead of the clock. */
  readonly isReplicated?: boolean;
  /** Follows the other fields. */
  readonly stamp?: WriteStamp | undefined;
}

export interface ManifestRecord {
  readonly mediaType: string;
  readonly bytes: number;
  readonly pushedMs: number;
  /**
   * The size of the manifest plus its config and layers, or plus the total sizes of its children.
   */
  readonly totalBytes: number;
  /** The manifest's artifact type, or else its config media type. Null for an index without one. */
  readonly artifactType: string | null;
  /** When the repository had the manifest, if not simply since `pushedMs` (presence.ts). */
  readonly presence?: readonly number[] | undefined;
}

export const tagRecords = table({
  prefix: "St",
  key: fields({ repository, tag }),
  value: { encode: encodeTag, decode: decodeTag },
  name: (id) => `the tag ${id.repository}:${id.tag}`,
  repair: { advice: "push the tag again, or delete it" },
});

/** The repository's tags that follow `after`, which may be any text. */
export function tagsRange(name: RepositoryName, after: string | null): Range {
  return underAfter(tagRecords.prefix + repository.encode(name), after);
}

const deleteIt = { advice: "delete the image, and push it again if it is needed" };

export const manifestLinks = table({
  prefix: "Sm",
  key: byManifest,
  value: { encode: encodeManifest, decode: decodeManifest },
  name: "the manifest",
  repair: deleteIt,
});

/** The descriptor that the referrers list shows, without its digest. */
export interface ReferrerRecord {
  readonly mediaType: string;
  /** Bytes. */
  readonly size: number;
  readonly artifactType: string | null;
  readonly annotations: Annotations;
}

export const referrerRecords = table({
  prefix: "SR",
  key: fields({ repository, subject: digest, digest }),
  value: json<ReferrerRecord>(),
  name: (id) => `the referrer ${id.repository}@${id.digest}`,
  repair: deleteIt,
});

function encodeTag(record: TagRecord): Uint8Array {
  const isPlain = record.tagVersion === record.pushedMs && record.isReplicated !== true;
  const writer = new RecordWriter(isPlain ? plainTagVersion : versionedTagVersion);
  writer.digest(record.digest);
  writer.media(record.mediaType);
  writer.varint(record.bytes);
  writer.varint(record.pushedMs);
  if (!isPlain) writer.varint(record.tagVersion);
  const { stamp } = record;
  for (const ms of stamp ? [stamp.latestMs, stamp.ownMs, stamp.correctedMs] : []) writer.varint(ms);
  return writer.finish();
}

/** Hot path. */
function decodeTag(bytes: Uint8Array): TagRecord {
  const reader = new RecordReader(bytes, versionedTagVersion);
  const digest = reader.digest();
  const mediaType = reader.media();
  const size = reader.varint();
  const pushedMs = reader.varint();
  const isReplicated = reader.version !== plainTagVersion;
  const tagVersion = isReplicated ? reader.varint() : pushedMs;
  if (reader.isAtEnd) return { digest, mediaType, bytes: size, pushedMs, tagVersion, isReplicated };
  const stamp = { latestMs: reader.varint(), ownMs: reader.varint(), correctedMs: reader.varint() };
  return { digest, mediaType, bytes: size, pushedMs, tagVersion, isReplicated, stamp };
}

function encodeManifest(record: ManifestRecord): Uint8Array {
  const writer = new RecordWriter(manifestVersion);
  writer.media(record.mediaType);
  writer.varint(record.bytes);
  writer.varint(record.pushedMs);
  writer.varint(record.totalBytes);
  writer.text(record.artifactType ?? "");
  const { presence = [] } = record;
  if (presence.length > 1 || presence[0] !== record.pushedMs) {
    for (const timeMs of presence) writer.varint(Math.floor(timeMs));
  }
  return writer.finish();
}

/** Hot path. */
function decodeManifest(bytes: Uint8Array): ManifestRecord {
  const reader = new RecordReader(bytes, manifestVersion);
  const mediaType = reader.media();
  const size = reader.varint();
  const pushedMs = reader.varint();
  const totalBytes = reader.varint();
  const artifactType = reader.text() || null;
  const record = { mediaType, bytes: size, pushedMs, totalBytes, artifactType };
  if (reader.done) return record;
  const presence: number[] = [];
  while (!reader.done) presence.push(reader.varint());
  return { ...record, presence };
}

const unknownManifest: ManifestRecord = {
  mediaType: "application/octet-stream",
  bytes: 0,
  pushedMs: 0,
  totalBytes: 0,
  artifactType: null,
};

/** For lists and sums. A manifest whose link is unreadable has no size, type or push time there. */
export function describeManifest(bytes: Uint8Array): ManifestRecord {
  return readable(bytes, decodeManifest) ?? unknownManifest;
}

/** Reads links as `describeManifest` decodes them. */
export const describedManifests = manifestLinks.withFallback(unknownManifest);
