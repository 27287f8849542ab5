// Invariants that the registry's records satisfy in every snapshot. The checks scan every key, so
// they are only for tests and simulations.

import type { Entry, Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { findBlob } from "../../content/blobs/blob-links.ts";
import { decodeBlob, decodeBlobLink } from "../../content/blobs/blob-records.ts";
import { decodeLocation } from "../../content/blobs/locations.ts";
import { heldBlobs } from "../../content/blobs/manifest-blobs.ts";
import { awaitedBlobKey } from "../../content/gc/gc-keys.ts";
import { isListed } from "../../content/manifests/artifact-visibility.ts";
import { decodeContent, decodeOutline } from "../../content/manifests/content-records.ts";
import {
  chartKey,
  chartsPrefix,
  isChart,
  isIndexed,
  orderKey,
  orderPrefixes,
  orders,
  untaggedKey,
  untaggedPrefix,
} from "../../content/manifests/list-rows.ts";
import { decodeManifest, decodeTag } from "../../content/manifests/manifest-records.ts";
import { findRepository } from "../../content/repositories/repositories.ts";
import { tagRowKey, tagRowsPrefix } from "../../content/tags/tag-rows.ts";
import { type ProjectName, projectOf } from "../../core/project-name.ts";
import { labelKey, labelManifestKey } from "../../features/labels/label-keys.store.ts";
import { findLabel } from "../../features/labels/labels.store.ts";
import { projectIdKey, projectKey } from "../../features/projects/project-keys.store.ts";
import { decodeProject, listPublicProjects } from "../../features/projects/projects.store.ts";
import { manifestPullKey } from "../../features/pulls/pull-keys.store.ts";
import { decodeQuota } from "../../features/quotas/quota-records.store.ts";
import {
  layerIndexKey,
  manifestOfScanKey,
  scanKey,
  scanPrefix,
} from "../../features/scanning/records/scan-keys.store.ts";
import {
  decodeLayerList,
  decodeScanRecord,
  findScanRecord,
} from "../../features/scanning/records/scan-records.store.ts";
import { entryKey, holderOf, unlistedKey } from "../../features/trash/entries/keys.store.ts";
import {
  blobKey,
  contentKey,
  keyPrefixes,
  locationKey,
  manifestKey,
  manifestTagKey,
  outlineKey,
  projectPushTimeKey,
  pushTimeKey,
  readKey,
  referenceKey,
  referenceKinds,
  referrerKey,
  repositoryKey,
  tagKey,
  under,
} from "../keys.ts";
import { decodeJson } from "../record-bytes.ts";
import { scanPages } from "../scan-pages.ts";
import { oneSnapshot } from "../snapshot.ts";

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
  return broken;
}

interface CheckContext {
  readonly reader: Reader;
  readonly check: (holds: boolean, sentence: string) => void;
}

async function checkProjects({ reader, check }: CheckContext): Promise<void> {
  const projects = (await entriesOf(reader, keyPrefixes.project)).map(({ value }) => value);
  const open = projects.map(decodeProject).filter((project) => project.public || project.internal);
  const names = open.map(({ name }) => name).join(" ");
  const listed = (await listPublicProjects(reader)).join(" ");
  check(listed === names, `the list of public projects has ${listed}, not ${names}`);
}

/** Descriptions and pull records are deleted with their repository or manifest. */
async function checkCompanions({ reader, check }: CheckContext): Promise<void> {
  for (const prefix of [keyPrefixes.repositoryDescription, keyPrefixes.repositoryPulls]) {
    for (const { key } of await entriesOf(reader, prefix)) {
      const name = readKey(key).text() as RepositoryName;
      check((await findRepository(reader, name)) !== null, `${prefix} of ${name}, not there`);
    }
  }
  for (const { key } of await entriesOf(reader, keyPrefixes.manifestPull)) {
    const segments = readKey(key);
    const link = manifestKey(segments.text() as RepositoryName, segments.digest());
    check((await reader.get(link)) !== null, "a pull of a manifest that is not there");
  }
}

/** A scan record needs its manifest, and a result needs what its report is read from. */
async function checkScans({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, scanPrefix("record"))) {
    const manifest = manifestOfScanKey(key);
    const name = `${manifest.repository}@${manifest.digest}`;
    const link = await reader.get(manifestKey(manifest.repository, manifest.digest));
    check(link !== null, `the scan record of ${name} has no manifest`);
    const record = decodeScanRecord(value);
    if (record.type === "index" || record.result === null) continue;
    const kind = record.result.feedRevision === null ? "findings" : "layers";
    check(
      (await reader.get(scanKey(kind, manifest))) !== null,
      `the scan of ${name} has no ${kind}`,
    );
  }
  for (const kind of ["layers", "findings"] as const) {
    for (const { key, value } of await entriesOf(reader, scanPrefix(kind))) {
      const manifest = manifestOfScanKey(key);
      const record = await findScanRecord(reader, manifest);
      const result = record?.type === "image" ? record.result : null;
      const isUsed = result !== null && (result.feedRevision === null) === (kind === "findings");
      check(isUsed, `the stored ${kind} of ${manifest.digest} belong to no scan result`);
      for (const layer of kind === "layers" ? decodeLayerList(value).layers : []) {
        check((await reader.get(layerIndexKey(layer))) !== null, `layer ${layer} has no index`);
      }
    }
  }
}

async function checkTags({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, keyPrefixes.tag)) {
    const segments = readKey(key);
    const repository = segments.text() as RepositoryName;
    const tag = segments.text() as Tag;
    const { digest, mediaType, bytes } = decodeTag(value);
    const name = `${repository}:${tag}`;
    const link = await reader.get(manifestKey(repository, digest));
    check(link !== null, `${name} points at a manifest that is not there`);
    check(
      (await reader.get(manifestTagKey(repository, digest, tag))) !== null,
      `${name} is not among the tags of its manifest`,
    );
    if (link === null) continue;
    const record = decodeManifest(link);
    check(
      record.mediaType === mediaType && record.bytes === bytes,
      `${name} differs from its manifest`,
    );
  }
  for (const { key } of await entriesOf(reader, keyPrefixes.manifestTag)) {
    const segments = readKey(key);
    const repository = segments.text() as RepositoryName;
    const digest = segments.digest();
    const tag = segments.text() as Tag;
    const value = await reader.get(tagKey(repository, tag));
    const points = value !== null && decodeTag(value).digest === digest;
    check(points, `${repository}:${tag} is listed for ${digest} and does not point there`);
  }
}

async function checkManifests(context: CheckContext): Promise<void> {
  const { reader, check } = context;
  for (const { key } of await entriesOf(reader, keyPrefixes.manifest)) {
    const segments = readKey(key);
    const of = { repository: segments.text() as RepositoryName, digest: segments.digest() };
    const name = `${of.repository}@${of.digest}`;
    check((await reader.get(repositoryKey(of.repository))) !== null, `${name} has no repository`);
    const project = projectOf(of.repository);
    check(
      project !== null && (await reader.get(projectKey(project))) !== null,
      `${name} has no project`,
    );
    const content = await reader.get(contentKey(of.digest));
    check(content !== null, `${name} has no content`);
    if (content !== null) decodeContent(content);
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
  const value = await reader.get(outlineKey(digest));
  check(value !== null, `${name} has no outline`);
  if (value === null) return;
  const outline = decodeOutline(value);
  const { subject, children, optionalBlobs = [] } = outline;
  const blobs = await heldBlobs(reader, of, outline);
  for (const blob of optionalBlobs) {
    const isAwaited = (await reader.get(awaitedBlobKey(blob, repository, digest))) !== null;
    check(isAwaited !== blobs.includes(blob), `${name} must either hold or await ${blob}`);
  }
  const by = { repository, manifest: digest };
  for (const blob of blobs) {
    check((await reader.get(referenceKey(blob, "blob", by))) !== null, `${name}: ${blob} lacks it`);
    check((await findBlob(reader, repository, blob)) !== null, `${name}: blob ${blob} is gone`);
  }
  for (const child of children.filter((each) => !blobs.includes(each))) {
    check(
      (await reader.get(referenceKey(child, "child", by))) !== null,
      `${name}: ${child} lacks it`,
    );
  }
  const own = referenceKey(digest, "content", { repository, manifest: null });
  check((await reader.get(own)) !== null, `${name} does not refer to its content`);
  if (subject === null) return;
  const listed = await reader.get(referrerKey(repository, subject, digest));
  check(listed !== null, `${name} is not among the referrers of ${subject}`);
}

// Every reference and referrer entry belongs to a linked manifest.
async function checkReferences({ reader, check }: CheckContext): Promise<void> {
  for (const { key } of await entriesOf(reader, keyPrefixes.reference)) {
    const segments = readKey(key);
    const digest = segments.digest();
    const kind = segments.u8();
    if (kind === 1) continue;
    const repository = segments.text() as RepositoryName;
    const holder = holderOf(repository);
    if (holder !== null) {
      const held = kind === 4 ? contentKey(digest) : blobKey(digest);
      const [record, ...entry] = await reader.getMany([
        held,
        entryKey(holder),
        unlistedKey(holder),
      ]);
      check(record !== null, `the recycle bin holds ${digest}, which is gone`);
      check(
        entry.some((value) => value !== null),
        `${digest} is held by ${repository}, which is not there`,
      );
      continue;
    }
    const manifest = kind === 4 ? digest : segments.digest();
    const link = await reader.get(manifestKey(repository, manifest));
    check(
      link !== null,
      `${digest} is referred to by ${repository}@${manifest}, which is not there`,
    );
  }
  for (const { key } of await entriesOf(reader, keyPrefixes.referrer)) {
    const segments = readKey(key);
    const repository = segments.text() as RepositoryName;
    segments.digest();
    const digest = segments.digest();
    const link = await reader.get(manifestKey(repository, digest));
    check(link !== null, `${repository}@${digest} is a referrer and is not there`);
  }
}

// The push-time indexes contain exactly the listed artifacts.
async function checkPushTimes({ reader, check }: CheckContext): Promise<void> {
  let listed = 0;
  for (const { key, value } of await entriesOf(reader, keyPrefixes.manifest)) {
    const segments = readKey(key);
    const of = { repository: segments.text() as RepositoryName, digest: segments.digest() };
    const { repository, digest } = of;
    const outline = await reader.get(outlineKey(digest));
    const isAccessory = outline !== null && decodeOutline(outline).isAccessory;
    const isShown = !isAccessory && (await isListed(reader, of));
    const { pushedMs } = decodeManifest(value);
    const keys = [
      pushTimeKey(repository, pushedMs, digest),
      projectPushTimeKey(repository, pushedMs, digest),
    ];
    const entries = (await reader.getMany(keys)).filter((entry) => entry !== null).length;
    const name = `${repository}@${digest}`;
    check(entries === (isShown ? 2 : 0), `${name} has ${entries} places in the order of pushes`);
    if (isShown) listed += 1;
  }
  for (const prefix of [keyPrefixes.pushTime, keyPrefixes.projectPushTime]) {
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
    ...Object.values(orderPrefixes),
    chartsPrefix,
    untaggedPrefix,
    tagRowsPrefix,
  ]) {
    for (const key of await keysOf(prefix)) rows.add(key);
  }
  const valuesOf = async (prefix: string) =>
    new Map((await entriesOf(reader, prefix)).map(({ key, value }) => [textOf(key), value]));
  const marks = await valuesOf(keyPrefixes.pushTime);
  const pulls = await valuesOf(keyPrefixes.manifestPull);
  /** For each tagged manifest, whether all of its tags have their row. */
  const tagged = new Map<string, boolean>();
  for (const { key, value } of await entriesOf(reader, keyPrefixes.tag)) {
    const segments = readKey(key);
    const [repository, tag] = [segments.text() as RepositoryName, segments.text() as Tag];
    const { digest, pushedMs } = decodeTag(value);
    const hasRow = rows.delete(textOf(tagRowKey({ repository, tag, pushedMs })));
    tagged.set(
      `${repository}@${digest}`,
      hasRow && tagged.get(`${repository}@${digest}`) !== false,
    );
  }
  for (const { key, value } of await entriesOf(reader, keyPrefixes.manifest)) {
    const segments = readKey(key);
    const [repository, digest] = [segments.text() as RepositoryName, segments.digest()];
    const pull = pulls.get(textOf(manifestPullKey(repository, digest))) ?? null;
    const of = { repository, digest, link: decodeManifest(value), pull };
    const hasChartRow = isChart(of.link) && rows.delete(textOf(chartKey(of)));
    if (!isIndexed(marks.get(textOf(pushTimeKey(repository, of.link.pushedMs, digest))))) continue;
    check(hasChartRow === isChart(of.link), `${repository}@${digest} is not among the charts`);
    check(
      tagged.get(`${repository}@${digest}`) ??
        rows.delete(textOf(untaggedKey(of, of.link.pushedMs))),
      `${repository}@${digest} lacks the row of a tag, or of an untagged artifact`,
    );
    for (const order of orders) {
      check(
        rows.delete(textOf(orderKey(order, of))),
        `${repository}@${digest} has no row by ${order}`,
      );
    }
  }
  check(rows.size === 0, `the list index has ${rows.size} surplus rows`);
}

async function checkBlobs({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, keyPrefixes.blobLink)) {
    const segments = readKey(key);
    const repository = segments.text() as RepositoryName;
    const digest = segments.digest();
    const { state } = decodeBlobLink(value);
    const own = await reader.get(referenceKey(digest, "link", { repository, manifest: null }));
    check(own !== null, `the link of ${repository} to ${digest} is no reference`);
    // A link that no longer counts may outlive its blob until garbage collection removes it.
    if (state.type !== "live") continue;
    check((await reader.get(blobKey(digest))) !== null, `${repository} links ${digest}, no blob`);
  }
  for (const { key, value } of await entriesOf(reader, keyPrefixes.blob)) {
    const digest = readKey(key).digest();
    const owner = await reader.get(locationKey(decodeBlob(value).location));
    const named = owner === null ? null : decodeLocation(owner);
    const own = named?.type === "blob" && named.digest === digest;
    check(own, `the location of blob ${digest} names another owner`);
  }
}

/** Both directions of each label assignment exist, and so do the label and the manifest. */
async function checkLabels({ reader, check }: CheckContext): Promise<void> {
  for (const { key, value } of await entriesOf(reader, keyPrefixes.labelName)) {
    const projectId = readKey(key).u32();
    const { id } = decodeJson<{ readonly id: number }>(value, 1);
    check((await findLabel(reader, id)) !== null, `label ${id} has a name and is not there`);
    const isOwned = projectId === 0 || (await reader.get(projectIdKey(projectId))) !== null;
    check(isOwned, `label ${id} is of project ${projectId}, which is not there`);
  }
  for (const { key } of await entriesOf(reader, keyPrefixes.manifestLabel)) {
    const segments = readKey(key);
    const of = { repository: segments.text() as RepositoryName, digest: segments.digest() };
    const id = segments.u32();
    const keys = [labelKey(id), labelManifestKey(id, of), manifestKey(of.repository, of.digest)];
    const isWhole = !(await reader.getMany(keys)).includes(null);
    check(isWhole, `label ${id} on ${of.repository}@${of.digest} dangles`);
  }
  const pairs = (await entriesOf(reader, keyPrefixes.manifestLabel)).length;
  const others = (await entriesOf(reader, keyPrefixes.labelManifest)).length;
  check(pairs === others, `${pairs} labels of manifests, ${others} manifests of labels`);
}

async function checkQuotas({ reader, check }: CheckContext): Promise<void> {
  for (const { project, usedBytes, namedBytes, isEstimate } of await listUsages(reader)) {
    check((await reader.get(projectKey(project))) !== null, `a quota of ${project}, no project`);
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
  const quotas = await entriesOf(reader, keyPrefixes.quota);
  if (quotas.length === 0) return [];
  const named = await namedByProject(reader);
  return quotas.map(({ key, value }) => {
    const project = readKey(key).text() as ProjectName;
    const sizes = [...(named.get(project)?.values() ?? [])];
    return { project, ...decodeQuota(value), namedBytes: sizes.reduce((a, b) => a + b, 0) };
  });
}

/** Maps each project to its referenced content, and that to its size. */
async function namedByProject(reader: Reader): Promise<Map<string, Map<string, number>>> {
  const references = (await entriesOf(reader, keyPrefixes.reference)).flatMap(({ key }) => {
    const segments = readKey(key);
    const digest = segments.digest();
    const kind = segments.u8();
    if (kind !== referenceKinds.blob && kind !== referenceKinds.content) return [];
    return [{ digest, kind, repository: segments.text() as RepositoryName }];
  });
  const values = await reader.getMany(
    references.map(({ digest, kind, repository }) =>
      kind === referenceKinds.blob ? blobKey(digest) : manifestKey(repository, digest),
    ),
  );
  const named = new Map<string, Map<string, number>>();
  for (const [index, { digest, kind, repository }] of references.entries()) {
    const value = values[index] ?? null;
    if (value === null) continue;
    const { bytes } = kind === referenceKinds.blob ? decodeBlob(value) : decodeManifest(value);
    const project = projectOf(repository) ?? "";
    named.set(project, (named.get(project) ?? new Map()).set(`${kind} ${digest}`, bytes));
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
