// Turns the current records of the metadata store into entries of the journal.

import type { Key, Reader } from "@sampan/kv/txn";
import { computeDigest, digestAlgorithm } from "@sampan/oci/model";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { availableBlobs } from "../../content/blobs/optional-blobs.ts";
import { manifestContents, manifestOutlines } from "../../content/manifests/content-records.ts";
import { copyOrigins, originIn } from "../../content/manifests/lazy-copies.ts";
import { manifestLinks, tagRecords } from "../../content/manifests/manifest-records.ts";
import { decodeRepository, repositoryRecords } from "../../content/repositories/repositories.ts";
import { tagStateOf, tombstoneKey } from "../../content/tags/tag-versions.ts";
import { ignoreUnreadable, readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import type { Read } from "../../meta/snapshot.ts";
import type { Table } from "../../meta/table.ts";
import { allowsAnonymous } from "../configuration/configuration.store.ts";
import { effectiveVisibility } from "../projects/projects.store.ts";
import { projectRecords } from "../projects/tables.store.ts";
import { findLocalName } from "../routing/local-names.store.ts";
import type { ManifestEntry, StoredEntry, Subject } from "./entries.core.ts";

/** A manifest's record has up to 256 KiB. */
export const pageSubjects = 128;

type Values = readonly (Uint8Array | null)[];

/** Yields an entry for each of the subjects, in their order. */
export async function* readEntries(
  read: Read,
  subjects: readonly Subject[],
  nowMs: number,
): AsyncGenerator<StoredEntry> {
  for (let start = 0; start < subjects.length; start += pageSubjects) {
    const page = subjects.slice(start, start + pageSubjects);
    yield* await read((reader) => readPage(reader, page, nowMs));
  }
}

/** Yields an entry for every object, in key order. */
export async function* scanEntries(read: Read, nowMs: number): AsyncGenerator<StoredEntry> {
  async function* entriesOf<Id>(
    { range, idOf }: Pick<Table<Id, unknown>, "range" | "idOf">,
    subjectOf: (id: Id) => Subject,
  ): AsyncGenerator<StoredEntry> {
    for await (const page of scanPages(read, range(), { limit: 1_000, keysOnly: true })) {
      yield* readEntries(
        read,
        page.map(({ key }) => subjectOf(idOf(key))),
        nowMs,
      );
    }
  }
  yield* entriesOf(projectRecords, (project) => ({ type: "project", project }));
  yield* entriesOf(blobRecords, (digest) => ({ type: "blob", digest }));
  yield* entriesOf(repositoryRecords, (repository) => ({ type: "repository", repository }));
  yield* entriesOf(manifestLinks, (id) => ({ type: "manifest", ...id }));
  yield* entriesOf(tagRecords, (id) => ({ type: "tag", ...id }));
}

async function readPage(reader: Reader, page: readonly Subject[], nowMs: number) {
  const wanted = page.map((of) => ({ of, keys: keysOf(of) }));
  const values = [...(await reader.getMany(wanted.flatMap(({ keys }) => keys)))];
  const entries = wanted.map(async ({ of, keys }): Promise<StoredEntry> => {
    const entry = entryOf(reader, of, values.splice(0, keys.length), nowMs);
    return (await entry.catch(ignoreUnreadable)) ?? { type: "unreadable", of };
  });
  return Promise.all(entries);
}

function keysOf(of: Subject): Key[] {
  switch (of.type) {
    case "project":
      return [projectRecords.key(of.project)];
    case "blob":
      return [blobRecords.key(of.digest)];
    case "repository":
      return [repositoryRecords.key(of.repository)];
    case "manifest":
      return [
        manifestLinks.key(of),
        manifestContents.key(of.digest),
        copyOrigins.key(of),
        manifestOutlines.key(of.digest),
      ];
    case "tag":
      return [tagRecords.key(of), tombstoneKey(of)];
  }
}

async function entryOf(
  reader: Reader,
  of: Subject,
  [value, ...others]: Values,
  deletedMs: number,
): Promise<StoredEntry | null> {
  if (value == null) {
    const tombstone = of.type === "tag" && tagStateOf(null, others[0] ?? null);
    return { type: "deletion", of, deletedMs, ...(tombstone && { tagVersion: tombstone.version }) };
  }
  switch (of.type) {
    case "project": {
      const project = projectRecords.decode(value);
      const { registryId, virtualOf, createdMs } = project;
      const visibility = effectiveVisibility(
        project,
        project.public && (await allowsAnonymous(reader)),
      );
      if (registryId !== undefined) return { ...of, kind: "proxy-cache", createdMs, visibility };
      const hasLocalName = (await findLocalName(reader, of.project)) !== null;
      return {
        ...of,
        kind: virtualOf === undefined ? "ordinary" : "virtual",
        createdMs,
        hasLocalName,
        visibility,
      };
    }
    case "blob": {
      const { location, bytes } = blobRecords.decode(value);
      return { ...of, location, bytes };
    }
    case "repository": {
      const { state, createdMs } = decodeRepository(value);
      return state.type === "live" ? { ...of, createdMs } : { type: "deletion", of, deletedMs };
    }
    case "manifest":
      return manifestEntryOf(reader, of, value, others);
    case "tag": {
      const { digest, pushedMs, tagVersion, isReplicated } = tagRecords.decode(value);
      return { ...of, digest, pushedMs, tagVersion, ...(isReplicated && { isReplicated }) };
    }
  }
}

/** Returns null for damaged content, which must not replace the journal's good copy. */
async function manifestEntryOf(
  reader: Reader,
  of: Subject & { readonly type: "manifest" },
  link: Uint8Array,
  [stored, origin, outline]: Values,
): Promise<ManifestEntry | null> {
  if (stored == null) return null;
  const { mediaType, bytes, pushedMs } = manifestLinks.decode(link);
  const copyOf = originIn(origin);
  const optional = readable(outline, manifestOutlines.decode)?.optionalBlobs;
  const held = optional && { optionalBlobs: await availableBlobs(reader, of.repository, optional) };
  const entry = { ...of, mediaType, bytes, pushedMs, ...held, ...(copyOf && { copyOf }) };
  const { content } = manifestContents.decode(stored);
  if (content.type === "location") return { ...entry, content: { location: content.location } };
  if (computeDigest(content.bytes, digestAlgorithm(of.digest)) !== of.digest) return null;
  return { ...entry, content: { latin1: Buffer.from(content.bytes).toString("latin1") } };
}
