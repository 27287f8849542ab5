// Streams index.yaml. Each step reads on its own snapshot, so a slow client holds only a page of names.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { allowedRepositories, type Identity, type ReachableProject } from "../../access/index.ts";
import {
  type BlobStore,
  cacheLimit,
  isoTime,
  type ProjectName,
  projectOf,
  withSnapshot,
} from "../../base/index.ts";
import { createArtifactContent, type ListIndex, parseConfig } from "../../content/index.ts";
import { findMembers, findSources } from "../../remote/index.ts";
import { chartBlobsOf, isFullVersion } from "./chart.core.ts";
import { contentLines, tagLines, yamlOf } from "./index-yaml.core.ts";
import {
  type ChartVersion,
  listFewVersions,
  type Page,
  pagePaths,
  pageVersions,
} from "./listing.store.ts";

/** A chart with more metadata is listed without it. */
const configBytesMax = 64 * 1024;
const cachedCharsMax = 16 * 1024 * 1024;
/** Concurrent reads for all indexes together. Further ones wait. */
const readsMax = 8;

interface Described {
  /** The version in Chart.yaml. */
  readonly version: string;
  readonly lines: string;
}

export function createChartIndex(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore; readonly listIndex: ListIndex },
) {
  const content = createArtifactContent(env, deps);
  const reads = new Semaphore(readsMax);
  const read = <T>(body: (reader: Snapshot) => Promise<T>) =>
    reads.run(1, () => withSnapshot(deps.store, body));
  const byDigest = new BoundedCache<string, Described>({
    max: cacheLimit(cachedCharsMax),
    sizeOf: ({ version, lines }, digest) => digest.length + version.length + lines.length,
  });

  async function describe(reader: Reader, listed: ChartVersion): Promise<Described | null> {
    const blobs = await content.manifest(reader, listed, chartBlobsOf);
    if (blobs === null) return null;
    const bytes =
      blobs.config.size > configBytesMax
        ? new Uint8Array()
        : await content.blob(reader, blobs.config);
    const config = bytes && parseConfig(bytes);
    const version = typeof config?.["version"] === "string" ? config["version"] : "";
    const described = { version, lines: contentLines(config, blobs.archive.digest) };
    if (bytes !== null) byDigest.set(listed.digest, described);
    return described;
  }

  async function* pages<Item>(
    next: (reader: Snapshot, after: string | null) => Promise<Page<Item>>,
  ) {
    let after: string | null = null;
    do {
      const page: Page<Item> = await read((reader) => next(reader, after));
      yield [...page.items];
      after = page.after;
    } while (after !== null);
  }

  async function* entriesOf(
    name: string,
    sources: readonly RepositoryName[],
    indexed: ReadonlySet<ProjectName | null>,
  ): AsyncGenerator<string> {
    let heading = `  ${yamlOf(name)}:\n`;
    const entryOf = async (listed: ChartVersion) => {
      const { version, digest, pushedMs } = listed;
      const described = byDigest.get(digest) ?? (await read((reader) => describe(reader, listed)));
      // A tag such as 1.2 is usually an alias of 1.2.3.
      if (described === null || !(isFullVersion(version) || version === described.version))
        return "";
      return tagLines(name, version, isoTime(pushedMs)) + described.lines;
    };
    // Among several sources, the tag of an image may hide that of a chart.
    const [only] =
      sources.length === 1 ? sources.filter((each) => indexed.has(projectOf(each))) : [];
    const few = only && (await read((reader) => listFewVersions(reader, only)));
    const all = few ? [few] : pages((reader, after) => pageVersions(reader, sources, after));
    for await (const versions of all) {
      while (versions.length > 0) {
        const entries = (await Promise.all(versions.splice(0, readsMax).map(entryOf))).join("");
        if (entries === "") continue;
        yield heading + entries;
        heading = "";
      }
    }
  }

  return async function* index(
    identity: Identity,
    project: ReachableProject,
    folder: string,
  ): AsyncGenerator<string> {
    const members = await read((reader) => membersFor(reader, identity, project));
    const projects = members.map(({ name }) => name);
    const indexed = new Set<ProjectName>();
    for (const name of projects) {
      if (await read((reader) => deps.listIndex.hasCharts(reader, name))) indexed.add(name);
    }
    const isAllowed = (source: RepositoryName) =>
      members.some(
        ({ name, repositories }) => name === projectOf(source) && repositories.has(source),
      );
    const sourcesOf = async (path: string) =>
      project.virtualOf === undefined
        ? [`${project.name}/${path}` as RepositoryName]
        : (await read((reader) => findSources(reader, project, path))).filter(isAllowed);
    let heading = "entries:\n";
    yield "apiVersion: v1\n";
    for await (const paths of pages((reader, after) =>
      pagePaths(reader, { projects, indexed, folder }, after),
    )) {
      for (const path of paths.filter(project.repositories.hasPath)) {
        if (!members.some(({ repositories }) => repositories.hasPath(path))) continue;
        for await (const entries of entriesOf(
          path.slice(folder.length),
          await sourcesOf(path),
          indexed,
        )) {
          yield heading + entries;
          heading = "";
        }
      }
    }
    yield `${heading && "entries: {}\n"}generated: ${yamlOf(isoTime(env.clock.now()))}\n`;
  };
}

/** Returns the projects that hold the charts, each with the repositories that the caller can pull. */
async function membersFor(
  reader: Reader,
  identity: Identity,
  project: ReachableProject,
): Promise<ReachableProject[]> {
  if (project.virtualOf === undefined) return [project];
  const members = (await findMembers(reader, project)).map(async (member) => ({
    ...member,
    repositories: await allowedRepositories(reader, identity, member, "repository:pull"),
  }));
  return (await Promise.all(members)).filter(({ repositories }) => !repositories.none);
}
