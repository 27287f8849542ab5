// Migration from format 2, which recorded no references to optional blobs (optional-blobs.ts), so that
// garbage collection deleted uploaded foreign layers. Layers that are already marked for deletion are
// made live again, and all are charged to their project's quota.
//
// One manifest may list thousands of blobs. The first step therefore only queues the affected manifests,
// many per transaction, and the second handles one per transaction.

import { IoError } from "@sampan/env";
import { type Transaction, transactionKeysMax } from "@sampan/kv/txn";
import { computeDigest, digestAlgorithm, parseManifest } from "@sampan/oci/model";
import { type BlobLocation, type BlobStore, readBlobBody } from "../../../base/index.ts";
import {
  findManifest,
  manifestLinks,
  manifestOutlines,
  migrationQueue,
  outlineOf,
  trackOptionalBlobs,
} from "../../../content/index.ts";
import type { UpgradeStep, UpgradeStepDeps } from "./step.store.ts";

/** Each may have 256 KiB to read and parse, within the time limit of one transaction. */
const manifestsPage = 100;

export const optionalBlobSteps: readonly UpgradeStep[] = [
  {
    from: 2,
    name: "find images with foreign layers",
    rowKeysMax: transactionKeysMax / manifestsPage,
    table: manifestLinks,
    upgrade: queueIfAffected,
  },
  {
    from: 2,
    name: "protect foreign layers from garbage collection",
    rowKeysMax: transactionKeysMax,
    table: migrationQueue,
    upgrade: addReferences,
  },
];

async function queueIfAffected(transaction: Transaction, key: Uint8Array): Promise<void> {
  const { repository, digest } = manifestLinks.idOf(key);
  const found = await findManifest(transaction, repository, { type: "digest", digest });
  if (found === null) return;
  if (found.content.type === "inline") {
    const manifest = parseManifest(found.content.bytes, found.mediaType);
    if (!manifest.ok || outlineOf(manifest.value).optionalBlobs === undefined) return;
  }
  migrationQueue.put(transaction, { repository, digest }, true);
}

async function addReferences(
  transaction: Transaction,
  key: Uint8Array,
  _value: Uint8Array,
  { blobs }: UpgradeStepDeps,
): Promise<void> {
  const of = migrationQueue.idOf(key);
  const { repository, digest } = of;
  transaction.delete(key);
  const found = await findManifest(transaction, repository, { type: "digest", digest });
  const stored = await transaction.get(manifestOutlines.key(digest));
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

  manifestOutlines.put(transaction, digest, { ...manifestOutlines.decode(stored), optionalBlobs });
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
