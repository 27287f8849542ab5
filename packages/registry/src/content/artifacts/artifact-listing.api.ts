// The sort and filter fields of artifacts.

import type { Snapshot } from "@sampan/kv/txn";
import { parseDigest, type RepositoryName } from "@sampan/oci/model";
import {
  type Condition,
  comparatorOf,
  type Filtered,
  type Listing,
  matcherOf,
  numberOf,
  type ScanRequest,
  scanBatch,
  scanMatching,
  sortedPage,
} from "../../access/index.ts";
import type { ModelFormat, RepositoryFilter } from "../../base/index.ts";
import { withoutGenerated } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { readModelFormats } from "../manifests/model-formats.ts";
import { type Artifact, listByPushTime, readArtifacts } from "../manifests/push-times.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { isBeingDeleted } from "../repositories/repository-removal.ts";
import { findTagged } from "../tags/tags.ts";
import { withoutAccessories } from "./accessories/accessories.store.ts";
import { typeOf } from "./artifact.api.ts";
import type { Visitor } from "./artifact-scan.store.ts";
import {
  findLabelled,
  onlyListed,
  scanManifests,
  visitLabels,
  visitTags,
} from "./artifact-scan.store.ts";
import { type ArtifactSource, findInRange, pageByIndex } from "./list-index/indexed-lists.api.ts";

export interface ListedArtifact extends Artifact {
  /** Read only if the request sorts or filters by it. Null if the artifact was never pulled. */
  readonly pulledMs?: number | null;
  /** Read only if the request sorts or filters by type. */
  readonly format?: ModelFormat | null;
}

type Field = (artifact: ListedArtifact) => string | number;

const columns: Readonly<Record<string, Field>> = {
  push_time: ({ pushedMs }) => pushedMs,
  size: ({ totalBytes }) => totalBytes,
  digest: ({ digest }) => digest,
  type: ({ artifactType, format = null }) => typeOf(artifactType, format),
  media_type: ({ artifactType, mediaType }) => artifactType ?? mediaType,
  artifact_type: ({ artifactType, mediaType }) => artifactType ?? mediaType,
  manifest_media_type: ({ mediaType }) => mediaType,
  repository_name: ({ repository }) => repository,
  repository_id: ({ repository }) => numberOf(repository),
};

const nameOf = ({ repository, digest }: ManifestOf) => `${repository}@${digest}`;

export function artifactsOf(source: ArtifactSource, projectId: number): Listing<ListedArtifact> {
  const { reader, scope } = source;
  const filters: Readonly<Record<string, (artifact: ListedArtifact) => Filtered[string]>> = {
    ...columns,
    id: (artifact) => numberOf(nameOf(artifact)),
    pull_time: ({ pulledMs }) => pulledMs ?? null,
    project_id: () => projectId,
    base: () => "*",
  };
  return {
    order: "-push_time",
    searched: null,
    sorts: {
      ...columns,
      // Harbor's IDs increase over time; ours are hashes.
      id: ({ pushedMs }) => pushedMs,
      pull_time: ({ pulledMs }) => pulledMs ?? 0,
    },
    fields: [...Object.keys(filters), "tags", "labels"],
    filteredByScan: ["tags", "labels"],
    filtered: (artifacts, conditions) =>
      artifacts.map((artifact) =>
        Object.fromEntries(
          conditions.map(({ field }) => [field, filters[field]?.(artifact) ?? null]),
        ),
      ),
    page: async (page) => {
      const { artifacts, total } = await listByPushTime(reader, scope, page);
      return { items: artifacts, total };
    },
    indexed: (request) => pageByIndex(source, request),
    scan: (request) => scanArtifacts(source, request),
  };
}

/** Leaves out the repositories outside the filter and those being deleted. Every page then takes a scan. */
export function withinRepositories(
  reader: Snapshot,
  listing: Listing<ListedArtifact>,
  repositories: RepositoryFilter,
): Listing<ListedArtifact> {
  async function* scan(request: ScanRequest): AsyncGenerator<readonly ListedArtifact[]> {
    for await (const batch of scanMatching(listing, request)) {
      const hidden = new Set<RepositoryName>();
      for (const name of new Set(batch.map(({ repository }) => repository))) {
        if (!repositories.has(name) || (await isBeingDeleted(reader, name))) hidden.add(name);
      }
      yield batch.filter(({ repository }) => !hidden.has(repository));
    }
  }
  const scanAll = () => scan({ part: null, conditions: [], fields: new Set() });
  const compare = comparatorOf(listing.order, listing.sorts);
  return {
    ...listing,
    scan,
    indexed: async () => null,
    page: (page) => sortedPage(scanAll, compare, page),
  };
}

async function* scanArtifacts(
  source: ArtifactSource,
  { conditions, fields }: ScanRequest,
): AsyncGenerator<readonly ListedArtifact[]> {
  const { reader, scope } = source;
  const tagConditions = conditions.filter(({ field }) => field === "tags");
  const isUntagged = (each: Condition) => each.type === "is" && each.value === "nil";
  const tagTests = tagConditions.filter((each) => !isUntagged(each)).flatMap(testsOf);
  const labelTests = conditions.filter(({ field }) => field === "labels").flatMap(testsOf);
  const found = "repository" in scope ? await lookUp(reader, scope.repository, conditions) : null;

  for await (const manifests of found ?? scanNarrowly(source, conditions)) {
    // `base=*` also lists the untagged children of indexes.
    let batch = await (fields.has("base") ? onlyNonAccessories : onlyListed)(reader, manifests);
    const tags = (visit: Visitor<string>) => visitTags(reader, batch, visit);
    if (tagConditions.some(isUntagged)) {
      const tagged = new Set(await passing(batch, [() => true], tags));
      batch = batch.filter((artifact) => !tagged.has(artifact));
    }
    batch = await passing(batch, tagTests, tags);
    batch = await passing(batch, labelTests, (visit) => visitLabels(reader, batch, visit));
    const pulls = fields.has("pull_time") ? await pullTimes.readable.getMany(reader, batch) : null;
    const formats = fields.has("type")
      ? await readModelFormats(reader, batch, source.formats)
      : null;
    yield pulls === null && formats === null
      ? batch
      : batch.map((artifact, index) => ({
          ...artifact,
          pulledMs: pulls?.[index] ?? null,
          format: formats?.[index] ?? null,
        }));
  }
}

/** The most artifacts that a label or a range selects for a scan. With more, it reads all. */
const selectedMax = 10_000;

/** Yields batches in the order of `scanManifests`, without what a label or a range rules out. */
async function* scanNarrowly(
  source: ArtifactSource,
  conditions: readonly Condition[],
): AsyncGenerator<readonly Artifact[]> {
  const { reader, scope } = source;
  const [label] = conditions.flatMap((each) => {
    if (each.field !== "labels") return [];
    const required = each.type === "is" ? [each.value] : each.type === "all" ? each.values : [];
    return required.filter((id) => /^\d{1,9}$/.test(id));
  });
  let selected =
    label !== undefined && "repository" in scope
      ? await findLabelled(reader, scope.repository, { id: Number(label), limit: selectedMax })
      : null;
  // The ordered rows leave out the children of indexes.
  if (!conditions.some(({ field }) => field === "base")) {
    selected ??= await findInRange(source, conditions, selectedMax);
  }
  if (selected === null) return yield* scanManifests(reader, scope);
  selected.sort((a, b) =>
    (a.repository === b.repository ? a.digest < b.digest : a.repository < b.repository) ? -1 : 1,
  );
  while (selected.length > 0) yield await readArtifacts(reader, selected.splice(0, scanBatch));
}

async function onlyNonAccessories(
  reader: Snapshot,
  manifests: readonly Artifact[],
): Promise<readonly Artifact[]> {
  const digests = manifests.map(({ digest }) => digest);
  const others = new Set(await withoutAccessories(reader, digests));
  return withoutGenerated(
    reader,
    manifests.filter(({ digest }) => others.has(digest)),
  );
}

type Test = (value: string | number) => boolean;

/** Returns tests that must each be passed by at least one tag or label of an artifact. */
function testsOf(condition: Condition): readonly Test[] {
  const { field } = condition;
  if (condition.type === "all") {
    return condition.values.flatMap((value) => testsOf({ field, type: "is", value }));
  }
  if (condition.type === "is" && condition.value === "*") return [() => true];
  // Unlike its other searches, Harbor's search for a tag is case-sensitive.
  if (condition.type === "has") return [(value) => String(value).includes(condition.value)];
  const isMatch = matcherOf([condition]);
  return [(value) => isMatch({ [field]: value })];
}

/** Returns the artifacts for which each test passes on some visited value. No value is retained. */
async function passing(
  batch: readonly Artifact[],
  tests: readonly Test[],
  visitAll: (visit: Visitor<string | number>) => Promise<void>,
): Promise<readonly Artifact[]> {
  if (tests.length === 0) return batch;
  const open = new Map(batch.map((artifact) => [nameOf(artifact), tests]));
  await visitAll((of, value) => {
    const left = open.get(nameOf(of))?.filter((test) => !test(value));
    if (left !== undefined) open.set(nameOf(of), left);
  });
  return batch.filter((artifact) => open.get(nameOf(artifact))?.length === 0);
}

/** More candidates than this are found faster by a scan. */
const candidatesMax = scanBatch / 10;

/**
 * Finds a digest or a rare tag without a scan. Returns one batch per candidate, because their tags are
 * far apart, or null if a scan is needed.
 */
async function lookUp(
  reader: Snapshot,
  repository: RepositoryName,
  conditions: readonly Condition[],
): Promise<readonly (readonly Artifact[])[] | null> {
  for (const condition of conditions) {
    if (condition.type !== "is" && condition.type !== "has") continue;
    const { field, type, value } = condition;
    if (field === "digest" && type === "is") {
      const digest = parseDigest(value);
      return digest.ok ? [await readArtifacts(reader, [{ repository, digest: digest.value }])] : [];
    }
    if (field !== "tags" || (type === "is" && (value === "*" || value === "nil"))) continue;
    const tagged = await findTagged(reader, repository, { part: value, limit: candidatesMax });
    if (tagged.total > candidatesMax) continue;
    const manifests = tagged.digests.toSorted().map((digest) => ({ repository, digest }));
    return (await readArtifacts(reader, manifests)).map((artifact) => [artifact]);
  }
  return null;
}
