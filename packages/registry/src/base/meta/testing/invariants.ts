// Invariants that the registry's records satisfy in every snapshot. The checks scan every key, so
// they are only for tests and simulations.

import type { Entry, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  externalFindings,
  layerIndexes,
  layerLists,
  scanRecords,
} from "../../../content/assessments/scan-records.store.ts";
import { findBlob } from "../../../content/blobs/blob-links.ts";
import { blobRecords } from "../../../content/blobs/blob-records.ts";
import { locationOwners } from "../../../content/blobs/locations.ts";
import { heldBlobs } from "../../../content/blobs/manifest-blobs.ts";
import { awaitedBlobs } from "../../../content/gc/tables.ts";
import { findLabel } from "../../../content/labels/labels.store.ts";
import {
  labelManifests,
  labelNames,
  labelRecords,
  manifestLabels,
} from "../../../content/labels/tables.store.ts";
import { isListed } from "../../../content/manifests/artifact-visibility.ts";
import { manifestContents, manifestOutlines } from "../../../content/manifests/content-records.ts";
import {
  chartRows,
  isChart,
  isIndexed,
  orderRowOf,
  orderRows,
  orders,
  projectPushTimeRows,
  pushTimeRows,
  untaggedRows,
} from "../../../content/manifests/list-rows.ts";
import {
  manifestLinks,
  referrerRecords,
  tagRecords,
} from "../../../content/manifests/manifest-records.ts";
import { pullCounts, pullTimes } from "../../../content/pulls/tables.store.ts";
import { quotaRecords } from "../../../content/quotas/tables.store.ts";
import { blobLinks, referenceRows } from "../../../content/references.ts";
import {
  findRepository,
  repositoryDescriptions,
  repositoryRecords,
} from "../../../content/repositories/repositories.ts";
import { tagRows } from "../../../content/tags/tag-rows.ts";
import { manifestTags } from "../../../content/tags/tag-times.ts";
import { holderOf } from "../../../content/trash/entries/keys.store.ts";
import { listedEntries, unlistedEntries } from "../../../content/trash/entries/records.store.ts";
import { type ProjectName, projectOf } from "../../core/project-name.ts";
import { listPublicProjects } from "../../settings/projects/projects.store.ts";
import { projectIds, projectRecords } from "../../settings/projects/tables.store.ts";
import { under } from "../keys.ts";
import { scanPages } from "../scan-pages.ts";
import { oneSnapshot } from "../snapshot.ts";
import { findUndeclared } from "./undeclared.ts";

export { findUndeclared };

/** Returns a sentence for each broken invariant. */
export async function brokenInvariants(reader: Reader): Promise<string[]> {
  const broken: string[] = [];
  const check = (holds: boolean, sentence: string) => {
    if (!holds) broken.push(sentence);
  };
  const context: CheckContext = { reader, check };
  await checkProjects(context);
  await checkCompanions(context);
  await checkTags(context);
  await checkManifests(context);
  await checkPushTimes(context);
  await checkListRows(context);
  await checkBlobs(context);
  await checkQuotas(context);
  await checkLabels(context);
  await checkScans(context);
  for (const key of findUndeclared(await entriesOf(reader, "S")))
    broken.push(`no table has the key ${key}`);
  return broken;
}

interface CheckContext {
  readonly reader: Reader;
  readonly check: (holds: boolean, sentence: string) => void;
}

async function checkProjects({ reader, check }: CheckContext): Promise<void> {
  const projects = (await entriesOf(reader, projectRecords.prefix)).map(({ value }) => value);
  const open = projects
    .map(projectRecords.decode)
    .filter((project) => project.public || project.internal);
  const names = open.map(({ name }) => name).join(" ");
  const listed = (await listPublicProjects(reader)).join(" ");
  check(listed === names, `the list of public projects has ${listed}, not ${names}`);
}

/** Descriptions and pull records are deleted with their repository or manifest. */
async function checkCompanions({ reader, check }: CheckContext): Promise<void> {
  for (const { prefix, idOf } of [repositoryDescriptions, pullCounts]) {
    for (const { key } of await entriesOf(reader, prefix)) {
      const name = idOf(key);
      check((await findRepository(reader, name)) !== null, `${prefix} of ${name}, not there`);
    }
  }
  for (const { key } of await entriesOf(reader, pullTimes.prefix)) {
    const link = manifestLinks.key(pullTimes.idOf(key));
    check((await reader.get(link)) !== null, "a pull of a manifest that is not there");
  }
}

const scanParts = { layers: layerLists, findings: externalFindings };

/** A scan record needs its manifest, and a result needs what its report is read from. */
async function checkScans({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, scanRecords.prefix)) {
    const manifest = scanRecords.idOf(key);
    const name = `${manifest.repository}@${manifest.digest}`;
    const link = await reader.get(manifestLinks.key(manifest));
    check(link !== null, `the scan record of ${name} has no manifest`);
    const record = scanRecords.decode(value);
    if (record.type === "index" || record.result === null) continue;
    const kind = record.result.feedRevision === null ? "findings" : "layers";
    check(await scanParts[kind].has(reader, manifest), `the scan of ${name} has no ${kind}`);
  }
  for (const kind of ["layers", "findings"] as const) {
    for (const { key, value } of await entriesOf(reader, scanParts[kind].prefix)) {
      const manifest = scanParts[kind].idOf(key);
      const record = await scanRecords.get(reader, manifest);
      const result = record?.type === "image" ? record.result : null;
      const isUsed = result !== null && (result.feedRevision === null) === (kind === "findings");
      check(isUsed, `the stored ${kind} of ${manifest.digest} belong to no scan result`);
      for (const layer of kind === "layers" ? layerLists.decode(value).layers : []) {
        check(await layerIndexes.has(reader, layer), `layer ${layer} has no index`);
      }
    }
  }
}

async function checkTags({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, tagRecords.prefix)) {
    const { repository, tag } = tagRecords.idOf(key);
    const { digest, mediaType, bytes } = tagRecords.decode(value);
    const name = `${repository}:${tag}`;
    const link = await reader.get(manifestLinks.key({ repository, digest }));
    check(link !== null, `${name} points at a manifest that is not there`);
    check(
      await manifestTags.has(reader, { repository, digest, tag }),
      `${name} is not among the tags of its manifest`,
    );
    if (link === null) continue;
    const record = manifestLinks.decode(link);
    check(
      record.mediaType === mediaType && record.bytes === bytes,
      `${name} differs from its manifest`,
    );
  }
  for (const { key } of await entriesOf(reader, manifestTags.prefix)) {
    const { repository, digest, tag } = manifestTags.idOf(key);
    const value = await reader.get(tagRecords.key({ repository, tag }));
    const points = value !== null && tagRecords.decode(value).digest === digest;
    check(points, `${repository}:${tag} is listed for ${digest} and does not point there`);
  }
}

async function checkManifests(context: CheckContext): Promise<void> {
  const { reader, check } = context;
  for (const { key } of await entriesOf(reader, manifestLinks.prefix)) {
    const of = manifestLinks.idOf(key);
    const name = `${of.repository}@${of.digest}`;
    check(await repositoryRecords.has(reader, of.repository), `${name} has no repository`);
    const project = projectOf(of.repository);
    check(
      project !== null && (await projectRecords.has(reader, project)),
      `${name} has no project`,
    );
    const content = await reader.get(manifestContents.key(of.digest));
    check(content !== null, `${name} has no content`);
    if (content !== null) manifestContents.decode(content);
    await checkOutline(context, of);
  }
  await checkReferences(context);
}

interface ManifestOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

async function checkOutline({ reader, check }: CheckContext, of: ManifestOf): Promise<void> {
  const { repository, digest } = of;
  const name = `${repository}@${digest}`;
  const value = await reader.get(manifestOutlines.key(digest));
  check(value !== null, `${name} has no outline`);
  if (value === null) return;
  const outline = manifestOutlines.decode(value);
  const { subject, children, optionalBlobs = [] } = outline;
  const blobs = await heldBlobs(reader, of, outline);
  for (const blob of optionalBlobs) {
    const isAwaited = await awaitedBlobs.has(reader, { blob, repository, manifest: digest });
    check(isAwaited !== blobs.includes(blob), `${name} must either hold or await ${blob}`);
  }
  const by = { repository, manifest: digest };
  for (const blob of blobs) {
    check(
      await referenceRows.has(reader, { digest: blob, kind: "blob", ...by }),
      `${name}: ${blob} lacks it`,
    );
    check((await findBlob(reader, repository, blob)) !== null, `${name}: blob ${blob} is gone`);
  }
  for (const child of children.filter((each) => !blobs.includes(each))) {
    check(
      await referenceRows.has(reader, { digest: child, kind: "child", ...by }),
      `${name}: ${child} lacks it`,
    );
  }
  const own = referenceRows.key({ digest, kind: "content", repository });
  check((await reader.get(own)) !== null, `${name} does not refer to its content`);
  if (subject === null) return;
  const listed = await reader.get(referrerRecords.key({ repository, subject, digest }));
  check(listed !== null, `${name} is not among the referrers of ${subject}`);
}

// Every reference and referrer entry belongs to a linked manifest.
async function checkReferences({ reader, check }: CheckContext): Promise<void> {
  for (const { key } of await entriesOf(reader, referenceRows.prefix)) {
    const { digest, kind, repository, manifest = digest } = referenceRows.idOf(key);
    if (kind === "link") continue;
    const holder = holderOf(repository);
    if (holder !== null) {
      const held = kind === "content" ? manifestContents.key(digest) : blobRecords.key(digest);
      const [record, ...entry] = await reader.getMany([
        held,
        listedEntries.key(holder),
        unlistedEntries.key(holder),
      ]);
      check(record !== null, `the recycle bin holds ${digest}, which is gone`);
      check(
        entry.some((value) => value !== null),
        `${digest} is held by ${repository}, which is not there`,
      );
      continue;
    }
    const link = await reader.get(manifestLinks.key({ repository, digest: manifest }));
    check(
      link !== null,
      `${digest} is referred to by ${repository}@${manifest}, which is not there`,
    );
  }
  for (const { key } of await entriesOf(reader, referrerRecords.prefix)) {
    const { repository, digest } = referrerRecords.idOf(key);
    const link = await reader.get(manifestLinks.key({ repository, digest }));
    check(link !== null, `${repository}@${digest} is a referrer and is not there`);
  }
}

// The push-time indexes contain exactly the listed artifacts.
async function checkPushTimes({ reader, check }: CheckContext): Promise<void> {
  let listed = 0;
  for (const { key, value } of await entriesOf(reader, manifestLinks.prefix)) {
    const of = manifestLinks.idOf(key);
    const { repository, digest } = of;
    const outline = await reader.get(manifestOutlines.key(digest));
    const isAccessory = outline !== null && manifestOutlines.decode(outline).isAccessory;
    const isShown = !isAccessory && (await isListed(reader, of));
    const { pushedMs } = manifestLinks.decode(value);
    const keys = [
      pushTimeRows.key({ repository, pushedMs, digest }),
      projectPushTimeRows.key({ project: projectOf(repository) as ProjectName, pushedMs, ...of }),
    ];
    const entries = (await reader.getMany(keys)).filter((entry) => entry !== null).length;
    const name = `${repository}@${digest}`;
    check(entries === (isShown ? 2 : 0), `${name} has ${entries} places in the order of pushes`);
    if (isShown) listed += 1;
  }
  for (const prefix of [pushTimeRows.prefix, projectPushTimeRows.prefix]) {
    const entries = (await entriesOf(reader, prefix)).length;
    check(entries === listed, `${entries} places in the order ${prefix} of ${listed} artifacts`);
  }
}

// The list index has exactly the rows of the artifacts that are marked as indexed.
async function checkListRows({ reader, check }: CheckContext): Promise<void> {
  const textOf = (key: Uint8Array) => Buffer.from(key).toString("latin1");
  const keysOf = async (prefix: string) =>
    (await entriesOf(reader, prefix)).map(({ key }) => textOf(key));
  const rows = new Set<string>();
  for (const prefix of [
    ...orders.map((order) => orderRows[order].prefix),
    chartRows.prefix,
    untaggedRows.prefix,
    tagRows.prefix,
  ]) {
    for (const key of await keysOf(prefix)) rows.add(key);
  }
  const valuesOf = async (prefix: string) =>
    new Map((await entriesOf(reader, prefix)).map(({ key, value }) => [textOf(key), value]));
  const marks = await valuesOf(pushTimeRows.prefix);
  const pulls = await valuesOf(pullTimes.prefix);
  /** For each tagged manifest, whether all of its tags have their row. */
  const tagged = new Map<string, boolean>();
  for (const { key, value } of await entriesOf(reader, tagRecords.prefix)) {
    const { repository, tag } = tagRecords.idOf(key);
    const { digest, pushedMs } = tagRecords.decode(value);
    const hasRow = rows.delete(textOf(tagRows.key({ repository, tag, pushedMs })));
    tagged.set(
      `${repository}@${digest}`,
      hasRow && tagged.get(`${repository}@${digest}`) !== false,
    );
  }
  for (const { key, value } of await entriesOf(reader, manifestLinks.prefix)) {
    const { repository, digest } = manifestLinks.idOf(key);
    const pull = pulls.get(textOf(pullTimes.key({ repository, digest }))) ?? null;
    const of = { repository, digest, link: manifestLinks.decode(value), pull };
    const hasChartRow = isChart(of.link) && rows.delete(textOf(chartRows.key(of)));
    if (
      !isIndexed(
        marks.get(textOf(pushTimeRows.key({ repository, pushedMs: of.link.pushedMs, digest }))),
      )
    )
      continue;
    check(hasChartRow === isChart(of.link), `${repository}@${digest} is not among the charts`);
    check(
      tagged.get(`${repository}@${digest}`) ??
        rows.delete(textOf(untaggedRows.key({ ...of, pushedMs: of.link.pushedMs }))),
      `${repository}@${digest} lacks the row of a tag, or of an untagged artifact`,
    );
    for (const order of orders) {
      check(
        rows.delete(textOf(orderRows[order].key(orderRowOf(order, of)))),
        `${repository}@${digest} has no row by ${order}`,
      );
    }
  }
  check(rows.size === 0, `the list index has ${rows.size} surplus rows`);
}

async function checkBlobs({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, blobLinks.prefix)) {
    const { repository, digest } = blobLinks.idOf(key);
    const { state } = blobLinks.decode(value);
    const own = await reader.get(referenceRows.key({ digest, kind: "link", repository }));
    check(own !== null, `the link of ${repository} to ${digest} is no reference`);
    // A link that no longer counts may outlive its blob until garbage collection removes it.
    if (state.type !== "live") continue;
    check(await blobRecords.has(reader, digest), `${repository} links ${digest}, no blob`);
  }
  for (const { key, value } of await entriesOf(reader, blobRecords.prefix)) {
    const digest = blobRecords.idOf(key);
    const owner = await reader.get(locationOwners.key(blobRecords.decode(value).location));
    const named = owner === null ? null : locationOwners.decode(owner);
    const own = named?.type === "blob" && named.digest === digest;
    check(own, `the location of blob ${digest} names another owner`);
  }
}

/** Both directions of each label assignment exist, and so do the label and the manifest. */
async function checkLabels({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, labelNames.prefix)) {
    const { projectId } = labelNames.idOf(key);
    const { id } = labelNames.decode(value);
    check((await findLabel(reader, id)) !== null, `label ${id} has a name and is not there`);
    const isOwned = projectId === 0 || (await projectIds.has(reader, projectId));
    check(isOwned, `label ${id} is of project ${projectId}, which is not there`);
  }
  for (const { key } of await entriesOf(reader, manifestLabels.prefix)) {
    const { labelId: id, ...of } = manifestLabels.idOf(key);
    const keys = [
      labelRecords.key(id),
      labelManifests.key({ labelId: id, ...of }),
      manifestLinks.key(of),
    ];
    const isWhole = !(await reader.getMany(keys)).includes(null);
    check(isWhole, `label ${id} on ${of.repository}@${of.digest} dangles`);
  }
  const pairs = (await entriesOf(reader, manifestLabels.prefix)).length;
  const others = (await entriesOf(reader, labelManifests.prefix)).length;
  check(pairs === others, `${pairs} labels of manifests, ${others} manifests of labels`);
}

async function checkQuotas({ reader, check }: CheckContext): Promise<void> {
  for (const { project, usedBytes, namedBytes, isEstimate } of await listUsages(reader)) {
    check(await projectRecords.has(reader, project), `a quota of ${project}, no project`);
    const isRight = isEstimate || usedBytes === namedBytes;
    check(isRight, `${project} uses ${namedBytes} bytes, not ${usedBytes}`);
  }
}

export interface NaiveUsage {
  readonly project: ProjectName;
  readonly hardBytes: number;
  /** The usage in the quota record. */
  readonly usedBytes: number;
  /** The usage recomputed from everything that the project's manifests reference. */
  readonly namedBytes: number;
  readonly isEstimate: boolean;
}

/** Returns the usage of every project that has a limit. */
export async function listUsages(reader: Reader): Promise<NaiveUsage[]> {
  const quotas = await entriesOf(reader, quotaRecords.prefix);
  if (quotas.length === 0) return [];
  const named = await namedByProject(reader);
  return quotas.map(({ key, value }) => {
    const project = quotaRecords.idOf(key);
    const sizes = [...(named.get(project)?.values() ?? [])];
    return { project, ...quotaRecords.decode(value), namedBytes: sizes.reduce((a, b) => a + b, 0) };
  });
}

/** Maps each project to its referenced content, and that to its size. */
async function namedByProject(reader: Reader): Promise<Map<string, Map<string, number>>> {
  const references = (await entriesOf(reader, referenceRows.prefix))
    .map(({ key }) => referenceRows.idOf(key))
    .filter(({ kind }) => kind === "blob" || kind === "content");
  const values = await reader.getMany(
    references.map(({ digest, kind, repository }) =>
      kind === "blob" ? blobRecords.key(digest) : manifestLinks.key({ repository, digest }),
    ),
  );
  const named = new Map<string, Map<string, number>>();
  for (const [index, { digest, kind, repository }] of references.entries()) {
    const value = values[index] ?? null;
    if (value === null) continue;
    const { bytes } = kind === "blob" ? blobRecords.decode(value) : manifestLinks.decode(value);
    const project = projectOf(repository) ?? "";
    named.getOrInsertComputed(project, () => new Map()).set(`${kind} ${digest}`, bytes);
  }
  return named;
}

const scanEntries = 1_000;

/** Returns all entries with the key prefix. */
export async function entriesOf(reader: Reader, prefix: string): Promise<Entry[]> {
  const all: Entry[] = [];
  for await (const page of scanPages(oneSnapshot(reader), under(prefix), { limit: scanEntries })) {
    all.push(...page);
  }
  return all;
}
