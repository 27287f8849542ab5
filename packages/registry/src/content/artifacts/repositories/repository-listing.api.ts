// The sort and filter fields of repositories.

import type { Snapshot } from "@sampan/kv/txn";
import { parseDigest } from "@sampan/oci/model";
import { batchesOf, type Listing, numberOf } from "../../../access/index.ts";
import { findProjects, type ProjectName, projectOf } from "../../../base/index.ts";
import { listBlobRepositories } from "../../blobs/blob-links.ts";
import { countPushes } from "../../manifests/push-times.ts";
import { readPullCounts } from "../../pulls/pulls.store.ts";
import {
  type FilteredProject,
  findRepository,
  listRepositories,
  pageRepositories,
  type Repository,
} from "../../repositories/repositories.ts";
import type { SizeState } from "./measured-sizes.store.ts";
import { readDescriptions } from "./repository-descriptions.store.ts";
import { readUpdateTimes } from "./update-times.store.ts";

/** The optional properties are read only if they are needed. */
interface CountedRepository extends Repository {
  readonly pullCount?: number;
  readonly artifactCount?: number;
  readonly updatedMs?: number;
}

export interface ListedRepository extends CountedRepository {
  /** Read only for a sort by size. It is null if the caller may not see the size. */
  readonly size?: SizeState | null;
  /** The blob by which the repository was found. */
  readonly blobDigest?: string;
}

/** A description may have 64 KiB, and each count of artifacts is a read of its own. */
const batchItems = 100;

/** A search by blob considers this many of its repositories. A client needs one to mount from. */
const holdersMax = 1_000;

export interface SizeSort {
  readonly isDescending: boolean;
  read(repositories: readonly Repository[]): Promise<(SizeState | null)[]>;
}

/** If `projects` is null, lists the repositories of all projects. */
export function repositoriesOf(
  reader: Snapshot,
  projects: readonly FilteredProject[] | null,
  sizes: SizeSort,
): Listing<ListedRepository> {
  // Repositories without a size come last in both directions.
  const noSize = sizes.isDescending ? -1 : Number.MAX_SAFE_INTEGER;
  const sorts = {
    name: ({ name }: ListedRepository) => name,
    creation_time: ({ createdMs }: ListedRepository) => createdMs,
    update_time: ({ updatedMs }: ListedRepository) => updatedMs ?? 0,
    pull_count: ({ pullCount }: ListedRepository) => pullCount ?? 0,
    artifact_count: ({ artifactCount }: ListedRepository) => artifactCount ?? 0,
  };
  const listing: Listing<ListedRepository> = {
    order: "name",
    searched: "name",
    isLowerCase: true,
    sorts: {
      ...sorts,
      // Harbor's IDs increase over time; ours are hashes.
      repository_id: sorts.creation_time,
      size: ({ size }) => size?.measured?.bytes ?? noSize,
    },
    fields: [
      ...Object.keys(sorts).filter((field) => field !== "name"),
      "repository_id",
      "project_id",
      "description",
      "blob_digest",
    ],
    filtered: async (repositories, conditions) => {
      const needs = (name: string) => conditions.some(({ field }) => field === name);
      const needed = (field: string) => (needs(field) ? repositories.map(({ name }) => name) : []);
      const descriptions = await readDescriptions(reader, needed("description"));
      const ids = await projectIdsOf(reader, needs("project_id") ? repositories : []);
      return repositories.map((repository, index) => ({
        ...Object.fromEntries(Object.entries(sorts).map(([key, of]) => [key, of(repository)])),
        repository_id: numberOf(repository.name),
        project_id: ids[index] ?? null,
        description: descriptions[index] ?? null,
        blob_digest: repository.blobDigest ?? null,
      }));
    },
    page: async (page) => {
      const found = await pageRepositories(reader, { projects, ...page });
      return { items: found.repositories, total: found.total };
    },
    async *scan({ part, fields, conditions }) {
      const blob = conditions.find(({ field }) => field === "blob_digest");
      const all = part === null ? scanAll(reader, projects) : batchesOf(listing, part);
      const batches = blob?.type === "is" ? [await findHolders(reader, projects, blob.value)] : all;
      for await (const found of batches) {
        for (let start = 0; start < found.length; start += batchItems) {
          const batch = found.slice(start, start + batchItems);
          const [counted, states] = await Promise.all([
            withCounts(reader, batch, fields),
            fields.has("size") ? sizes.read(batch) : null,
          ]);
          yield states
            ? counted.map((each, at) => ({ ...each, size: states[at] ?? null }))
            : counted;
        }
      }
    },
  };
  return listing;
}

async function findHolders(
  reader: Snapshot,
  projects: readonly FilteredProject[] | null,
  blobDigest: string,
): Promise<ListedRepository[]> {
  const digest = parseDigest(blobDigest);
  const names = digest.ok ? await listBlobRepositories(reader, digest.value, holdersMax) : [];
  const visible = new Map<ProjectName | null, FilteredProject>(
    projects?.map((each) => [each.name, each]),
  );
  const found = await Promise.all(
    names
      .filter((name) => projects === null || visible.get(projectOf(name))?.repositories.has(name))
      .map((name) => findRepository(reader, name)),
  );
  return found.flatMap((repository) => (repository === null ? [] : { ...repository, blobDigest }));
}

async function* scanAll(
  reader: Snapshot,
  projects: readonly FilteredProject[] | null,
): AsyncGenerator<readonly Repository[]> {
  for (const project of projects ?? [null]) {
    for (let after: string | null = null; ;) {
      const page = await listRepositories(reader, {
        project: project?.name ?? null,
        after,
        limit: batchItems,
      });
      yield page.repositories.filter(({ name }) => project?.repositories.has(name) ?? true);
      if (!page.more) break;
      after = page.repositories.at(-1)?.name ?? null;
    }
  }
}

/** Adds the counts and times that `fields` names. */
export async function withCounts(
  reader: Snapshot,
  repositories: readonly Repository[],
  fields: ReadonlySet<string>,
): Promise<readonly Required<CountedRepository>[]> {
  const names = repositories.map(({ name }) => name);
  const needsPushes = fields.has("update_time") || fields.has("artifact_count");
  const [pulls, changes, pushes] = await Promise.all([
    fields.has("pull_count") ? readPullCounts(reader, names) : [],
    fields.has("update_time") ? readUpdateTimes(reader, names) : [],
    Promise.all(needsPushes ? names.map((it) => countPushes(reader, it)) : []),
  ]);
  return repositories.map((repository, index) => ({
    ...repository,
    pullCount: pulls[index] ?? 0,
    artifactCount: pushes[index]?.count ?? 0,
    updatedMs: Math.max(repository.createdMs, pushes[index]?.newestMs ?? 0, changes[index] ?? 0),
  }));
}

/** Returns the ID of each repository's project, or 0 if there is none. */
export async function projectIdsOf(
  reader: Snapshot,
  repositories: readonly Repository[],
): Promise<number[]> {
  const names = repositories.map(({ name }) => projectOf(name));
  const projects = await findProjects(reader, [...new Set(names.filter((name) => name !== null))]);
  const ids = new Map<ProjectName | null, number>(projects.map(({ name, id }) => [name, id]));
  return names.map((name) => ids.get(name) ?? 0);
}
