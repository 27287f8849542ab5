// What refers to a digest. References are records, never counters, so two pushes of one layer write
// different keys. The records that all repositories share are written only when they are new or a push
// finds them condemned. Pushes that share base layers therefore do not conflict.

import type { Key, Range, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  byManifest,
  digest,
  empty,
  fields,
  live,
  oneOf,
  type ProjectName,
  RecordReader,
  type RecordState,
  RecordWriter,
  readState,
  repository,
  table,
  under,
  writeState,
} from "../base/index.ts";

export interface BlobLinkRecord {
  readonly state: RecordState;
  readonly linkedMs: number;
}

/** The repository has the blob. Hot path. */
export const blobLinks = table({
  prefix: "Sl",
  key: byManifest,
  value: {
    encode(record: BlobLinkRecord) {
      const writer = new RecordWriter(1);
      writeState(writer, record.state);
      writer.varint(record.linkedMs);
      return writer.finish();
    },
    decode(bytes): BlobLinkRecord {
      const reader = new RecordReader(bytes, 1);
      return { state: readState(reader), linkedMs: reader.varint() };
    },
  },
  name: "the blob",
  repair: { advice: "upload the blob again, or delete the repository" },
});

export interface DigestReference {
  readonly digest: Digest;
  /**
   * - `link`: a blob link of the repository.
   * - `blob`: a manifest of the repository, to its config or a layer.
   * - `child`: an index of the repository, to a child.
   * - `content`: a manifest link of the repository, to its content.
   */
  readonly kind: "link" | "blob" | "child" | "content";
  /** An entry of the recycle bin holds its content under a name that starts with `~`. */
  readonly repository: RepositoryName;
  /** Only the kinds `blob` and `child` have it. */
  readonly manifest?: Digest;
}

const kind = oneOf({ link: 1, blob: 2, child: 3, content: 4 });
const byRepository = fields({ digest, kind, repository });

/** A row of the kind `link` repeats the link, for the grace period of garbage collection. */
export const referenceRows = table<DigestReference, BlobLinkRecord | true>({
  prefix: "Sf",
  key: {
    encode: (id) => byRepository.encode(id) + (id.manifest ? digest.encode(id.manifest) : ""),
    decode(key) {
      const id = byRepository.decode(key);
      return id.kind === "blob" || id.kind === "child" ? { ...id, manifest: key.digest() } : id;
    },
  },
  value: {
    encode: (value) => (value === true ? empty.encode(value) : blobLinks.encode(value)),
    decode: (bytes) => bytes.length === 0 || blobLinks.decode(bytes),
  },
  name: (id) => `the reference of ${id.repository} to ${id.digest}`,
  async repair({ transaction, nowMs }, id) {
    if (id.kind !== "link") return true;
    const link = await blobLinks.readable.get(transaction, id);
    if (link === null && !(await blobLinks.has(transaction, id))) return null;
    return link ?? { state: live, linkedMs: Math.floor(nowMs) };
  },
});

/** Lists up to `limit` manifests of the repository that reference the digest. */
export async function listReferring(
  reader: Reader,
  { digest, repository }: Pick<DigestReference, "digest" | "repository">,
  kind: "blob" | "child",
  limit: number,
): Promise<Digest[]> {
  const range = referenceRows.range({ digest, kind, repository });
  return (await referenceRows.scanIds(reader, range, { limit })).flatMap((id) => id.manifest ?? []);
}

/** The references of one kind to the digest, from the repositories whose names begin with `start`. */
export function referencesFrom(
  digest: Digest,
  kind: DigestReference["kind"],
  start: string,
): Range {
  const all = referenceRows.range({ digest, kind });
  return under(Buffer.from(all.start).toString("latin1") + start);
}

/** Most digests have fewer references, and so need one read. */
const referencesPage = 8;

/** Returns a function that finds the first key in any part of a digest's references of one kind. */
export async function openReferences(
  reader: Reader,
  of: Pick<DigestReference, "digest" | "kind">,
): Promise<(part: Range) => Promise<Key | null>> {
  const known = await reader.scan(referenceRows.range(of), {
    limit: referencesPage,
    keysOnly: true,
  });
  return async (part) => {
    const next = known.find(({ key }) => Buffer.compare(key, part.start) >= 0)?.key;
    if (next !== undefined)
      return part.end === null || Buffer.compare(next, part.end) < 0 ? next : null;
    if (known.length < referencesPage) return null;
    return (await reader.scan(part, { limit: 1, keysOnly: true }))[0]?.key ?? null;
  };
}

export function projectReferencesRange(
  digest: Digest,
  kind: DigestReference["kind"],
  project: ProjectName,
): Range {
  return referencesFrom(digest, kind, `${project}/`);
}

const usersShownMax = 8;

/** Names a record that all repositories share by its users. A push replaces one that has none. */
export function namedByUsers(what: string, kind: "blob" | "content") {
  return async (digest: Digest, reader: Reader): Promise<string | null> => {
    const range = referenceRows.range({ digest, kind });
    const rows = await referenceRows.scanIds(reader, range, { limit: usersShownMax });
    const users = rows.map(({ repository, manifest = digest }) =>
      repository.startsWith("~") ? "the recycle bin" : `${repository}@${manifest}`,
    );
    return users.length === 0 ? null : `${what} ${[...new Set(users)].join(", ")}`;
  };
}

export const pushOrDelete = { advice: "push the image again, or delete it" };
