// Migration from format 2, which recorded no references to optional blobs (optional-blobs.ts), so that
// garbage collection deleted uploaded foreign layers. Layers that are already marked for deletion are
// made live again, and all are charged to their project's quota.
//
// One manifest may list thousands of blobs. The first step therefore only queues the affected manifests,
// many per transaction, and the second handles one per transaction.

import { IoError } from "@sampan/env";
import { type Range, type Transaction, transactionKeysMax } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { computeDigest, digestAlgorithm, parseManifest } from "@sampan/oci/model";
import type { BlobLocation, BlobStore } from "../../blobs/blobs.ts";
import { readBlobBody } from "../../blobs/whole-body.ts";
import { trackOptionalBlobs } from "../../content/blobs/optional-blobs.ts";
import { migrationQueueKey, migrationQueueRange } from "../../content/gc/gc-keys.ts";
import {
  decodeOutline,
  encodeOutline,
  outlineOf,
} from "../../content/manifests/content-records.ts";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { findManifest } from "../../content/manifests/manifests.ts";
import type { KeyReader } from "../../meta/key-segments.ts";
import {
  allManifestsRange,
  keyAfter,
  outlineKey,
  readFeatureKey,
  readKey,
} from "../../meta/keys.ts";
import type { UpgradeStep, UpgradeStepDeps } from "./upgrade-step.store.ts";

/** Each may have 256 KiB to read and parse, within the time limit of one transaction. */
const manifestsPage = 100;

export const optionalBlobSteps: readonly UpgradeStep[] = [
  {
    from: 2,
    name: "find images with foreign layers",
    rowKeysMax: transactionKeysMax / manifestsPage,
    range: allManifestsRange,
    upgrade: queueIfAffected,
  },
  {
    from: 2,
    name: "protect foreign layers from garbage collection",
    rowKeysMax: transactionKeysMax,
    range: queueAfter,
    upgrade: addReferences,
  },
];

function queueAfter(after: Uint8Array | null): Range {
  const all = migrationQueueRange();
  return after === null ? all : { start: keyAfter(after), end: all.end };
}

function manifestIn(segments: KeyReader): ManifestOf {
  return { repository: segments.text() as RepositoryName, digest: segments.digest() };
}

async function queueIfAffected(transaction: Transaction, key: Uint8Array): Promise<void> {
  const { repository, digest } = manifestIn(readKey(key));
  const found = await findManifest(transaction, repository, { type: "digest", digest });
  if (found === null) return;
  if (found.content.type === "inline") {
    const manifest = parseManifest(found.content.bytes, found.mediaType);
    if (!manifest.ok || outlineOf(manifest.value).optionalBlobs === undefined) return;
  }
  transaction.put(migrationQueueKey(repository, digest), Buffer.alloc(0));
}

async function addReferences(
  transaction: Transaction,
  key: Uint8Array,
  _value: Uint8Array,
  { blobs }: UpgradeStepDeps,
): Promise<void> {
  const of = manifestIn(readFeatureKey(key));
  const { repository, digest } = of;
  transaction.delete(key);
  const found = await findManifest(transaction, repository, { type: "digest", digest });
  const stored = await transaction.get(outlineKey(digest));
  if (found === null || stored === null) return;
  const { content, mediaType } = found;
  const bytes =
    content.type === "inline" ? content.bytes : await readStored(blobs, content.location);
  // A manifest whose bytes are lost or damaged cannot be pulled, and must not prevent the start.
  if (bytes === null || computeDigest(bytes, digestAlgorithm(digest)) !== digest) return;
  const manifest = parseManifest(bytes, mediaType);
  if (!manifest.ok) return;
  const { optionalBlobs } = outlineOf(manifest.value);
  if (optionalBlobs === undefined) return;

  transaction.put(outlineKey(digest), encodeOutline({ ...decodeOutline(stored), optionalBlobs }));
  await trackOptionalBlobs(transaction, of, optionalBlobs);
}

async function readStored(
  blobs: BlobStore | null,
  location: BlobLocation,
): Promise<Uint8Array | null> {
  if (blobs === null) {
    throw new IoError("unavailable", "cannot migrate a large manifest without the blob store");
  }
  const stat = await blobs.stat(location);
  return stat === null ? null : readBlobBody(blobs.body(location, { start: 0, end: stat.bytes }));
}
