// Pages through the repositories and chart versions of an index. A virtual project merges several lists.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { decodeTag, describeManifest } from "../../content/manifests/manifest-records.ts";
import type { ListedManifest } from "../../content/manifests/manifests.ts";
import { findRepository, listRepositoryNames } from "../../content/repositories/repositories.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { manifestKey, readKey, tagsRange } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { helmTypePrefix, versionOf } from "./chart.core.ts";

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

/** Lists the repositories in a folder of the projects, without the project. */
export async function pagePaths(
  reader: Snapshot,
  projects: readonly ProjectName[],
  folder: string,
  after: string | null,
): Promise<Page<string>> {
  const pages = projects.map(async (project) => {
    const { names } = await listRepositoryNames(reader, {
      project,
      after: `${project}/${after ?? folder}`,
      limit,
    });
    return names
      .map((name) => name.slice(project.length + 1))
      .filter((path) => path.startsWith(folder));
  });
  return merge(await Promise.all(pages), (path) => path);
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
    return (await reader.scan(tagsRange(repository, after), { limit })).map(({ key, value }) => {
      const segments = readKey(key);
      segments.text();
      return { repository, tag: segments.text(), value };
    });
  });
  const page = merge(await Promise.all(pages), ({ tag }) => tag);
  const tags = page.items.flatMap(({ repository, tag, value }) => {
    const version = versionOf(tag);
    const record = readable(value, decodeTag);
    return version === null || record === null ? [] : { repository, version, ...record };
  });
  const values = await reader.getMany(
    tags.map(({ repository, digest }) => manifestKey(repository, digest)),
  );
  const items = tags.flatMap((tag, index) => {
    const record = values[index] && describeManifest(values[index]);
    return record?.artifactType?.startsWith(helmTypePrefix) ? { ...record, ...tag } : [];
  });
  return { ...page, items };
}
