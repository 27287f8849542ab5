// Turns the current records of the metadata store into entries of the journal.

import type { Key, Reader } from "@sampan/kv/txn";
import { computeDigest, digestAlgorithm } from "@sampan/oci/model";
import {
  allowsAnonymous,
  effectiveVisibility,
  findLocalName,
  ignoreUnreadable,
  projectRecords,
  projectSetting,
  type Read,
  readable,
  scanPages,
  type Table,
} from "../../base/index.ts";
import {
  availableBlobs,
  blobRecords,
  copyOrigins,
  decodeRepository,
  labelIdsOfMany,
  labelRecords,
  lastArrivalMs,
  manifestContents,
  manifestLinks,
  manifestOutlines,
  originIn,
  repositoryRecords,
  type Subject,
  tagRecords,
  tagStateOf,
  tombstoneKey,
} from "../../content/index.ts";
import type { ManifestEntry, StoredEntry } from "./entries.core.ts";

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
  yield* entriesOf(labelRecords, (id) => ({ type: "label", id }));
  yield* entriesOf(repositoryRecords, (repository) => ({ type: "repository", repository }));
  yield* entriesOf(manifestLinks, (id) => ({ type: "manifest", ...id }));
  yield* entriesOf(tagRecords, (id) => ({ type: "tag", ...id }));
}

async function readPage(reader: Reader, page: readonly Subject[], nowMs: number) {
  const wanted = page.map((of) => ({ of, keys: keysOf(of) }));
  const manifests = page.filter((of) => of.type === "manifest");
  const [[...values], labels] = await Promise.all([
    reader.getMany(wanted.flatMap(({ keys }) => keys)),
    labelIdsOfMany(reader, manifests),
  ]);
  const entries = wanted.map(async ({ of, keys }): Promise<StoredEntry> => {
    const ids = of.type === "manifest" ? labels.shift() : undefined;
    const reading = entryOf(reader, of, values.splice(0, keys.length), nowMs);
    const entry = (await reading.catch(ignoreUnreadable)) ?? { type: "unreadable", of };
    return entry.type === "manifest" && ids !== undefined ? { ...entry, labels: ids } : entry;
  });
  return Promise.all(entries);
}

/** The key of the object's own record comes first. */
export function keysOf(of: Subject): [Key, ...Key[]] {
  switch (of.type) {
    case "project":
      return [projectRecords.key(of.project)];
    case "blob":
      return [blobRecords.key(of.digest)];
    case "label":
      return [labelRecords.key(of.id)];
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
      const { registryId, virtualOf, createdMs, openedMs = 0 } = project;
      const visibility = effectiveVisibility(
        project,
        project.public && (await allowsAnonymous(reader)),
      );
      if (registryId !== undefined) {
        const keepsDeleted = projectSetting(project.metadata, "proxy_cache_local_on_not_found");
        return { ...of, kind: "proxy-cache", createdMs, visibility, openedMs, keepsDeleted };
      }
      const hasLocalName = (await findLocalName(reader, of.project)) !== null;
      return {
        ...of,
        kind: virtualOf === undefined ? "ordinary" : "virtual",
        createdMs,
        hasLocalName,
        visibility,
        openedMs,
      };
    }
    case "blob": {
      const { location, bytes } = blobRecords.decode(value);
      return { ...of, location, bytes };
    }
    case "label": {
      const { condemned, project, name, description, color, createdMs, updatedMs } =
        labelRecords.decode(value);
      if (condemned) return { type: "deletion", of, deletedMs };
      return {
        ...of,
        name,
        description,
        color,
        project: project?.name ?? null,
        createdMs,
        updatedMs,
      };
    }
    case "repository": {
      const { state, createdMs } = decodeRepository(value);
      if (state.type === "live") return { ...of, createdMs };
      // A new branch can inherit the record, and a later time would hide a lost push to the name.
      return { type: "deletion", of, deletedMs: Number(state.atTs >> 18n) };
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
  const record = manifestLinks.decode(link);
  const { mediaType, bytes, pushedMs } = record;
  const arrivedMs = lastArrivalMs(record);
  const copyOf = originIn(origin);
  const optional = readable(outline, manifestOutlines.decode)?.optionalBlobs;
  const held = optional && { optionalBlobs: await availableBlobs(reader, of.repository, optional) };
  const entry = {
    ...of,
    mediaType,
    bytes,
    pushedMs,
    arrivedMs,
    ...held,
    ...(copyOf && { copyOf }),
  };
  const { content } = manifestContents.decode(stored);
  if (content.type === "location") return { ...entry, content: { location: content.location } };
  if (computeDigest(content.bytes, digestAlgorithm(of.digest)) !== of.digest) return null;
  return { ...entry, content: { latin1: Buffer.from(content.bytes).toString("latin1") } };
}
