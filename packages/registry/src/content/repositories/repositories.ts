// Repository records. The first manifest push creates the record.
//
//   repository   version ‖ state ‖ createdMs:varint
//
// A deleted repository is condemned first, because a push in flight may have seen it live and still
// commit. The record is removed only when no such push can remain.

import { forEachConcurrently } from "@sampan/env/async";
import type { Range, Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  inProject,
  json,
  live,
  type ProjectName,
  RecordReader,
  type RecordState,
  RecordWriter,
  type RepositoryFilter,
  readable,
  readState,
  repository,
  table,
  underAfter,
  writeState,
} from "../../base/index.ts";

const repositoryVersion = 1;

export interface Repository {
  readonly name: RepositoryName;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
}

export interface RepositoryPage {
  readonly repositories: readonly Repository[];
  readonly more: boolean;
}

export interface RepositoryRecord {
  readonly state: RecordState;
  readonly createdMs: number;
}

export const repositoryRecords = table({
  prefix: "Sr",
  key: repository,
  value: {
    encode(record: RepositoryRecord) {
      const writer = new RecordWriter(repositoryVersion);
      writeState(writer, record.state);
      writer.varint(record.createdMs);
      return writer.finish();
    },
    decode(bytes): RepositoryRecord {
      const reader = new RecordReader(bytes, repositoryVersion);
      return { state: readState(reader), createdMs: reader.varint() };
    },
  },
  name: "the repository",
  repair: ({ nowMs }) => ({ state: live, createdMs: Math.floor(nowMs) }),
});

const prefixBytes = repositoryRecords.prefix.length;

/**
 * A description has its own record, because it may be long and lists scan the repository's. It is
 * deleted in the transaction that deletes the repository.
 */
export const repositoryDescriptions = table({
  prefix: "SB",
  key: repository,
  value: json<{ readonly text: string }>(),
  name: "the description of",
  repair: "delete",
});

/** The repositories of one project, or of all if `project` is null. `after` may be any text. */
export function repositoriesRange(project: ProjectName | null, after: string | null): Range {
  const rest = underAfter(repositoryRecords.prefix, after);
  if (project === null) return rest;
  const own = inProject(repositoryRecords, project);
  return Buffer.compare(own.start, rest.start) > 0 ? own : { start: rest.start, end: own.end };
}

/** A repository whose record is unreadable counts as live, so that it is served and can be deleted. */
const unknownRepository: RepositoryRecord = { state: live, createdMs: 0 };

export const anyRepositories = repositoryRecords.withFallback(unknownRepository);

export function decodeRepository(bytes: Uint8Array): RepositoryRecord {
  return readable(bytes, repositoryRecords.decode) ?? unknownRepository;
}

/** Returns null if nothing has been pushed to the repository or it was deleted. */
export async function findRepository(
  reader: Reader,
  name: RepositoryName,
): Promise<Repository | null> {
  const record = await anyRepositories.get(reader, name);
  return record?.state.type === "live" ? { name, createdMs: record.createdMs } : null;
}

export interface RepositoryCursor {
  /** Null lists all projects. */
  readonly project: ProjectName | null;
  /** The list starts after this name, which may be any text. Null starts at the beginning. */
  readonly after: string | null;
  /** 0 to 10,000. */
  readonly limit: number;
}

/** Lists repositories in lexical order. */
export async function listRepositories(
  reader: Snapshot,
  page: RepositoryCursor,
): Promise<RepositoryPage> {
  const { names, records, more } = await listLive(reader, page);
  const repositories = names.map((name, index) => {
    const { createdMs } = decodeRepository(Buffer.from(records[index] ?? "", "latin1"));
    return { name, createdMs };
  });
  return { repositories, more };
}

/** Like `listRepositories`, but returns only the names. */
export async function listRepositoryNames(
  reader: Snapshot,
  page: RepositoryCursor,
): Promise<{ readonly names: readonly RepositoryName[]; readonly more: boolean }> {
  return await listLive(reader, page);
}

export interface FilteredProject {
  readonly name: ProjectName;
  readonly repositories: RepositoryFilter;
}

const filteredTogether = 1_000;

/** Yields the names that pass the filter in lexical order. It reads all names of the project. */
export async function* filteredNames(
  reader: Snapshot,
  { name: project, repositories }: FilteredProject,
  start: string | null = null,
): AsyncGenerator<RepositoryName> {
  for (let after = start; !repositories.none;) {
    const { names, more } = await listLive(reader, { project, after, limit: filteredTogether });
    yield* names.filter(repositories.has);
    if (!more) return;
    after = names.at(-1) ?? null;
  }
}

export interface RepositoryCount {
  /** Null lists all projects. */
  readonly projects: readonly FilteredProject[] | null;
  /** Lists only names that contain this substring, or all if null. */
  readonly part: string | null;
  readonly skip: number;
  /** 0 to 10,000. */
  readonly limit: number;
}

/** Returns the total count and one page at any offset, in lexical order. */
export async function pageRepositories(
  reader: Snapshot,
  count: RepositoryCount,
): Promise<{ readonly repositories: readonly Repository[]; readonly total: number }> {
  const { names, total } = await pageRepositoryNames(reader, count);
  const records = await anyRepositories.getMany(reader, names);
  const repositories = names.map((name, index) => ({
    name,
    createdMs: records[index]?.createdMs ?? 0,
  }));
  return { repositories, total };
}

const countsAtOnce = 32;

/** Like `pageRepositories`, but returns only the names. */
export async function pageRepositoryNames(
  reader: Snapshot,
  { projects, part, skip, limit }: RepositoryCount,
): Promise<{ readonly names: readonly RepositoryName[]; readonly total: number }> {
  const ranges = (projects ?? [null]).map((project) => ({
    project,
    range: repositoriesRange(project?.name ?? null, null),
  }));
  // The order does not matter for a plain count, so its reads share their round trips.
  if (limit > 0) ranges.sort((a, b) => Buffer.compare(a.range.start, b.range.start));
  const bytes = part === null ? null : Buffer.from(part, "utf8");
  const which = {
    valueStart: liveStart,
    ...(bytes === null ? {} : { keyPart: { from: prefixBytes, bytes } }),
  };
  const keys: Uint8Array[] = [];
  let total = 0;
  await forEachConcurrently(ranges, limit > 0 ? 1 : countsAtOnce, async ({ project, range }) => {
    if (project !== null && !project.repositories.all) {
      for await (const name of filteredNames(reader, project)) {
        if (!name.includes(part ?? "")) continue;
        if (total >= skip && keys.length < limit) keys.push(repositoryRecords.key(name));
        total += 1;
      }
      return;
    }
    const window = { skip: Math.max(0, skip - total), limit: limit - keys.length };
    const counted = await reader.count(range, { ...which, ...window });
    keys.push(...counted.keys);
    total += counted.total;
  });
  return { names: keys.map(repositoryRecords.idOf), total };
}

interface LivePage {
  readonly names: RepositoryName[];
  /** The record of each name, as a latin1 string. */
  readonly records: string[];
  readonly more: boolean;
}

// Hot path.
async function listLive(reader: Snapshot, page: RepositoryCursor): Promise<LivePage> {
  const names: RepositoryName[] = [];
  const records: string[] = [];
  if (page.limit === 0) return { names, records, more: false };
  let { after } = page;
  // Condemned repositories are rare, so one scan almost always fills the page.
  for (;;) {
    const limit = page.limit + 1 - names.length;
    const range = repositoriesRange(page.project, after);
    const { keys, values } = await reader.scanLatin1(range, { limit });
    for (const [index, key] of keys.entries()) {
      const record = values[index] ?? "";
      if (!isLiveRepository(record)) continue;
      if (names.length === page.limit) return { names, records, more: true };
      names.push(nameIn(key));
      records.push(record);
    }
    const last = keys.at(-1);
    if (last === undefined || keys.length < limit) return { names, records, more: false };
    after = nameIn(last);
  }
}

/** A key of that range is the prefix, the name (which is ASCII) and a zero byte. */
function nameIn(key: string): RepositoryName {
  return key.slice(prefixBytes, -1) as RepositoryName;
}

/** The first two bytes of a live record: its version and state. */
const liveStart = Uint8Array.of(repositoryVersion, 0);

// Checks the version and state bytes first, and decodes the record only if they differ.
function isLiveRepository(record: string): boolean {
  if (record.charCodeAt(0) === repositoryVersion && record.charCodeAt(1) === 0) return true;
  return decodeRepository(Buffer.from(record, "latin1")).state.type === "live";
}
