// Collects manifests into batches. While one batch commits, the blobs of the next are looked up.

import type { Clock } from "@sampan/env";
import {
  computeDigest,
  type Digest,
  digestAlgorithm,
  manifestBytesMax,
  parseManifest,
} from "@sampan/oci/model";
import { type BlobStore, parseBlobLocation, projectOf, readBlobBody } from "../../base/index.ts";
import { blobRecords, type ManifestContent, outlineOf, pushTagsMax } from "../../content/index.ts";
import type { ManifestEntry, TagEntry } from "../journal/entries.core.ts";
import type { Target } from "../target.store.ts";
import type { BlobTable } from "./blob-table.ts";
import type { Deletions } from "./deletions.store.ts";
import { type Found, type Item, linkBlobs, recordBlobs, writeItems } from "./manifests.store.ts";
import { addOutcome, omit, type RebuildReport } from "./report.core.ts";

/** A weight is about one key, or 500 bytes of a manifest. A heavier item is alone in its batch. */
const batchWeightMax = 4_000;
const blobsTogether = 500;
const lookupsTogether = 64;

function weightOf({ entry, outline, tags }: Item): number {
  const blobs = outline.blobs.length + (outline.optionalBlobs?.length ?? 0);
  const labels = (entry.labels?.length ?? 0) + Object.keys(entry.labelledMs ?? {}).length;
  const references = 7 * blobs + 10 * outline.children.length + 16 * tags.length + 5 * labels;
  return 20 + entry.bytes / 500 + references;
}

export function* pagesOf<T>(all: readonly T[], size: number): Generator<T[]> {
  for (let start = 0; start < all.length; start += size) yield all.slice(start, start + size);
}

export interface BatchDeps {
  readonly clock: Clock;
  readonly target: Target;
  readonly blobs: BlobStore;
  readonly table: BlobTable;
  readonly deletions: Deletions;
  /** The stored ID of each label of the journal that has come back. */
  readonly labelIds: Map<number, number>;
  readonly report: RebuildReport;
  readonly isSilent: boolean;
  readonly signal: AbortSignal;
}

/** Returns null if the manifest's bytes are missing or do not match its digest. */
export async function loadItem(blobs: BlobStore, entry: ManifestEntry): Promise<Item | null> {
  let bytes: Buffer;
  let content: ManifestContent;
  if ("latin1" in entry.content) {
    bytes = Buffer.from(entry.content.latin1, "latin1");
    content = { type: "inline", bytes };
  } else {
    const location = parseBlobLocation(entry.content.location);
    if (location === null || entry.bytes > manifestBytesMax) return null;
    if ((await blobs.stat(location))?.bytes !== entry.bytes) return null;
    bytes = await readBlobBody(blobs.body(location, { start: 0, end: entry.bytes }));
    content = { type: "location", location };
  }
  if (computeDigest(bytes, digestAlgorithm(entry.digest)) !== entry.digest) return null;
  const parsed = parseManifest(bytes, entry.mediaType);
  const project = projectOf(entry.repository);
  if (!parsed.ok || project === null) return null;
  const named = outlineOf(parsed.value);
  const outline = { ...named, blobs: [...named.blobs, ...(entry.optionalBlobs ?? [])] };
  return { project, entry, manifest: parsed.value, outline, content, tags: [], isRepeat: false };
}

export class Batches {
  readonly #deps: BatchDeps;
  #items: Item[] = [];
  #weight = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(deps: BatchDeps) {
    this.#deps = deps;
  }

  /** Manifests are written in the order of the calls. */
  async add(loaded: Item, tags: readonly TagEntry[]): Promise<void> {
    const pages = tags.length === 0 ? [[]] : [...pagesOf(tags, pushTagsMax)];
    for (const [index, page] of pages.entries()) {
      const item = { ...loaded, tags: page, isRepeat: index > 0 };
      if (this.#weight + weightOf(item) > batchWeightMax) await this.#startWrite();
      this.#items.push(item);
      this.#weight += weightOf(item);
    }
  }

  async flush(): Promise<void> {
    await this.#startWrite();
    await this.#writing;
  }

  /** Waits for the write in flight, whatever its outcome. */
  async settle(): Promise<void> {
    await this.#writing.catch(() => undefined);
  }

  async #startWrite(): Promise<void> {
    this.#deps.signal.throwIfAborted();
    const all = this.#items;
    const isLarge = this.#weight > batchWeightMax;
    this.#items = [];
    this.#weight = 0;
    const located = await locateBlobs(this.#deps, all);
    const items = all.filter(({ entry, outline, tags }) => {
      const missing = outline.blobs.find((digest) => located.get(digest) === "missing");
      if (missing === undefined) return true;
      const name = tags.length === 0 ? `@${entry.digest}` : `:${tags.map(({ tag }) => tag)}`;
      omit(this.#deps.report, "blob-missing", `${entry.repository}${name} (${missing})`);
      return false;
    });
    const found = blobsOf(items)
      .map((digest) => located.get(digest))
      .filter((each) => typeof each === "object");
    await this.#writing;
    this.#writing = this.#write(items, found, isLarge);
    // The next call throws its failure.
    void this.settle();
  }

  async #write(items: readonly Item[], found: readonly Found[], isLarge: boolean): Promise<void> {
    const { clock, target, report, isSilent, labelIds, deletions } = this.#deps;
    const [first] = items;
    if (first === undefined) return;
    if (isLarge) {
      for (const page of pagesOf(found, blobsTogether))
        await target.write((transaction) => recordBlobs(transaction, page));
      for (const page of pagesOf(first.outline.blobs, blobsTogether))
        await target.write((transaction) => linkBlobs(transaction, first.entry.repository, page));
    }
    const options = {
      nowMs: clock.now(),
      isSilent,
      isDryRun: target.isDryRun,
      labelIds,
      deletions,
    };
    const outcome = await target.write(async (transaction) => {
      if (!isLarge) await recordBlobs(transaction, found);
      return writeItems(transaction, items, options);
    });
    addOutcome(report, outcome);
  }
}

function blobsOf(items: readonly Item[]): Digest[] {
  return [...new Set(items.flatMap(({ outline }) => outline.blobs))];
}

type Located = Found | "recorded" | "missing";

async function locateBlobs(
  { target, blobs, table }: BatchDeps,
  items: readonly Item[],
): Promise<Map<Digest, Located>> {
  const digests = blobsOf(items);
  const records = await target.read((reader) => blobRecords.readable.getMany(reader, digests));

  async function locate(digest: Digest, index: number): Promise<Located> {
    const replaces = records[index]?.location;
    const { bytes, locations } = table.find(digest);
    const others = locations.filter((location) => location !== replaces);
    // Since older metadata recorded it, the blob may have been collected and pushed again.
    if (replaces && (others.length === 0 || (await blobs.stat(replaces)))) return "recorded";
    for (const location of others) {
      if ((await blobs.stat(location))?.bytes === bytes)
        return { digest, location, bytes, replaces };
    }
    return "missing";
  }

  const located = new Map<Digest, Located>();
  for (const page of pagesOf([...digests.entries()], lookupsTogether)) {
    await Promise.all(
      page.map(async ([index, digest]) => located.set(digest, await locate(digest, index))),
    );
  }
  return located;
}
