// Pages through the repositories and chart versions of an index. A virtual project merges several lists.

import type { Range, Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import { inProject, type ProjectName, readable, underAfter } from "../../base/index.ts";
import {
  chartRows,
  describedManifests,
  findRepository,
  isChart,
  type ListedManifest,
  listRepositoryNames,
  listTagsOf,
  tagRecords,
  tagsRange,
} from "../../content/index.ts";
import { versionOf } from "./chart.core.ts";

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Where the next page starts, or null after the last one. */
  readonly after: string | null;
}

const limit = 200;

/** Merges the pages of lists that are ordered by key. If several have a key, the first one wins. */
function merge<Item>(
  pages: readonly (readonly Item[])[],
  keyOf: (item: Item) => string,
): Page<Item> {
  const byKey = new Map(
    pages
      .toReversed()
      .flat()
      .map((item) => [keyOf(item), item]),
  );
  const first = [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, limit);
  return { items: first.map(([, item]) => item), after: first[limit - 1]?.[0] ?? null };
}

export interface Folder {
  readonly projects: readonly ProjectName[];
  /** The projects whose charts all have a row in the list index. */
  readonly indexed: ReadonlySet<ProjectName>;
  readonly folder: string;
}

/** Lists the repositories in a folder of the projects that may have charts, without the project. */
export async function pagePaths(
  reader: Snapshot,
  { projects, indexed, folder }: Folder,
  after: string | null,
): Promise<Page<string>> {
  const pages = projects.map(async (project) => {
    const from = { project, after: `${project}/${after ?? folder}`, limit };
    const names = indexed.has(project)
      ? await listChartRepositories(reader, from)
      : (await listRepositoryNames(reader, from)).names;
    return names
      .map((name) => name.slice(project.length + 1))
      .filter((path) => path.startsWith(folder));
  });
  return merge(await Promise.all(pages), (path) => path);
}

async function listChartRepositories(
  reader: Reader,
  { project, after }: { readonly project: ProjectName; readonly after: string },
): Promise<string[]> {
  const { end } = inProject(chartRows, project);
  const names: string[] = [];
  while (names.length < limit) {
    const { start } = underAfter(chartRows.prefix, names.at(-1) ?? after);
    const rows = await chartRows.scanIds(reader, { start, end }, { limit });
    names.push(...new Set(rows.map(({ repository }) => repository)));
    if (rows.length < limit) break;
  }
  return names;
}

export interface ChartVersion extends ListedManifest {
  readonly version: string;
}

/** Lists the tags that are versions and point at charts, in the order of their text. */
export async function pageVersions(
  reader: Reader,
  sources: readonly RepositoryName[],
  after: string | null,
): Promise<Page<ChartVersion>> {
  const pages = sources.map(async (repository) => {
    if ((await findRepository(reader, repository)) === null) return [];
    const entries = await reader.scan(tagsRange(repository, after), { limit });
    return entries.map(({ key, value }) => ({ ...tagRecords.idOf(key), value }));
  });
  const page = merge(await Promise.all(pages), ({ tag }) => tag);
  return { ...page, items: await versionsAmong(reader, page.items) };
}

/** A repository with more charts, or fewer tags for each, is read tag by tag. */
const fewChartsMax = 1_000;
const tagsPerChartMin = 4;
const tagsOfChartMax = 10;

/** Lists all versions of a repository that has mostly other artifacts. Returns null for any other. */
export async function listFewVersions(
  reader: Reader,
  repository: RepositoryName,
): Promise<ChartVersion[] | null> {
  const keysIn = (range: Range, most: number) =>
    reader.scan(range, { limit: most + 1, keysOnly: true });
  const charts = await keysIn(chartRows.range({ repository }), fewChartsMax);
  if (charts.length > fewChartsMax) return null;
  const tagsMin = charts.length * tagsPerChartMin;
  if ((await keysIn(tagRecords.range({ repository }), tagsMin)).length <= tagsMin) return null;
  if ((await findRepository(reader, repository)) === null) return [];
  const tags: Tag[] = [];
  for (const { key } of charts) {
    const { digest } = chartRows.idOf(key);
    const own = await listTagsOf(reader, repository, { digest, limit: tagsOfChartMax + 1 });
    if (own.length > tagsOfChartMax) return null;
    tags.push(...own);
  }
  const values = await reader.getMany(
    tags.sort().map((tag) => tagRecords.key({ repository, tag })),
  );
  const found = tags.map((tag, index) => ({ repository, tag, value: values[index] ?? null }));
  return versionsAmong(reader, found);
}

async function versionsAmong(
  reader: Reader,
  found: readonly { repository: RepositoryName; tag: string; value: Uint8Array | null }[],
): Promise<ChartVersion[]> {
  const tags = found.flatMap(({ repository, tag, value }) => {
    const version = versionOf(tag);
    const record = readable(value, tagRecords.decode);
    return version === null || record === null ? [] : { repository, version, ...record };
  });
  const records = await describedManifests.getMany(reader, tags);
  return tags.flatMap((tag, index) => {
    const record = records[index];
    return record && isChart(record) ? { ...record, ...tag } : [];
  });
}
