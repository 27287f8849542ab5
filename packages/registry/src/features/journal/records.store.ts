// Turns the current records of the metadata store into entries of the journal.

import type { Key, Reader } from "@sampan/kv/txn";
import { computeDigest, digestAlgorithm, type RepositoryName, type Tag } from "@sampan/oci/model";
import { decodeBlob } from "../../content/blobs/blob-records.ts";
import { availableBlobs } from "../../content/blobs/optional-blobs.ts";
import { decodeContent, decodeOutline } from "../../content/manifests/content-records.ts";
import { originIn, originKey } from "../../content/manifests/lazy-copies.ts";
import { decodeManifest, decodeTag } from "../../content/manifests/manifest-records.ts";
import { decodeRepository } from "../../content/repositories/repositories.ts";
import { tagStateOf, tombstoneKey } from "../../content/tags/tag-versions.ts";
import type { ProjectName } from "../../core/project-name.ts";
import {
  blobKey,
  contentKey,
  keyPrefixes,
  manifestKey,
  outlineKey,
  readKey,
  repositoryKey,
  tagKey,
  under,
} from "../../meta/keys.ts";
import { ignoreUnreadable, readable, unlessUnreadable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import type { Read } from "../../meta/snapshot.ts";
import { allowsAnonymous } from "../configuration/configuration.store.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { decodeProject, effectiveVisibility } from "../projects/projects.store.ts";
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
  const options = { limit: 1_000, keysOnly: true };
  for (const type of ["project", "blob", "repository", "manifest", "tag"] as const) {
    for await (const page of scanPages(read, under(keyPrefixes[type]), options)) {
      const subjects = page.flatMap(
        ({ key }) => unlessUnreadable(() => subjectAt(type, key)) ?? [],
      );
      yield* readEntries(read, subjects, nowMs);
    }
  }
}

function subjectAt(type: Subject["type"], key: Key): Subject {
  const segments = readKey(key);
  if (type === "project") return { type, project: segments.text() as ProjectName };
  if (type === "blob") return { type, digest: segments.digest() };
  const repository = segments.text() as RepositoryName;
  if (type === "manifest") return { type, repository, digest: segments.digest() };
  return type === "tag" ? { type, repository, tag: segments.text() as Tag } : { type, repository };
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
      return [projectKey(of.project)];
    case "blob":
      return [blobKey(of.digest)];
    case "repository":
      return [repositoryKey(of.repository)];
    case "manifest":
      return [
        manifestKey(of.repository, of.digest),
        contentKey(of.digest),
        originKey(of),
        outlineKey(of.digest),
      ];
    case "tag":
      return [tagKey(of.repository, of.tag), tombstoneKey(of)];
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
      const project = decodeProject(value);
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
      const { location, bytes } = decodeBlob(value);
      return { ...of, location, bytes };
    }
    case "repository": {
      const { state, createdMs } = decodeRepository(value);
      return state.type === "live" ? { ...of, createdMs } : { type: "deletion", of, deletedMs };
    }
    case "manifest":
      return manifestEntryOf(reader, of, value, others);
    case "tag": {
      const { digest, pushedMs, tagVersion, isReplicated } = decodeTag(value);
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
  const { mediaType, bytes, pushedMs } = decodeManifest(link);
  const copyOf = originIn(origin);
  const optional = readable(outline, decodeOutline)?.optionalBlobs;
  const held = optional && { optionalBlobs: await availableBlobs(reader, of.repository, optional) };
  const entry = { ...of, mediaType, bytes, pushedMs, ...held, ...(copyOf && { copyOf }) };
  const { content } = decodeContent(stored);
  if (content.type === "location") return { ...entry, content: { location: content.location } };
  if (computeDigest(content.bytes, digestAlgorithm(of.digest)) !== of.digest) return null;
  return { ...entry, content: { latin1: Buffer.from(content.bytes).toString("latin1") } };
}
