// Counts range reads of lazy layers as use. A read renews the layer's lease and, if only one image has the
// layer, sets that image's pull time. A shared layer does not tell which of its images is running.

import { type Env, errorMessage, ok } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader, Store } from "@sampan/kv/txn";
import { type Digest, parseManifest } from "@sampan/oci/model";
import { isReadOnly, runTransaction, withSnapshot } from "../../base/index.ts";
import type { BlobOf } from "../blobs/blob-links.ts";
import { type LayerLease, layerLeases, putLease } from "../blobs/layer-leases.ts";
import { findDeletedImage, leaseFor } from "../lazy-pull/kept-layers.store.ts";
import { readContents } from "../manifests/batch-lookups.ts";
import { findOrigin } from "../manifests/lazy-copies.ts";
import type { PullCounter } from "../pulls/pulls.job.ts";
import { listReferring } from "../references.ts";
import { isLazyLayer } from "./piece-hashing.ts";

/** A failure is only logged. Hot path: returns null if the layer was noted recently. */
export type NoteLayerRead = (of: BlobOf) => Promise<unknown> | null;

/** A process notes each layer at most once in this time. */
export const notedMs = 10 * 60_000;
const notedMax = 16_384;
/** A store that is full or cannot commit must not slow down every read. */
const waitMsMax = 1_000;
const retryMs = 30_000;

interface LayerUse {
  readonly lease: LayerLease | null;
  /** The artifacts whose pull time the read sets. */
  readonly images: readonly Digest[];
}

export function createLayerReads(
  env: Env,
  { store, pulls }: { readonly store: Store; readonly pulls: Pick<PullCounter, "note"> },
): NoteLayerRead {
  const noted = new BoundedCache<string, true>({ max: notedMax, clock: env.clock, ttlMs: notedMs });
  const tried = new BoundedCache<string, true>({ max: notedMax, clock: env.clock, ttlMs: retryMs });

  /** Returns false if a later read should try again. */
  async function note(of: BlobOf): Promise<boolean> {
    const use = await withSnapshot(store, (reader) => findUse(reader, of));
    if (use === null) return true;
    for (const image of use.images)
      pulls.note(of.repository, image, { actor: null, tag: null, agoMs: 0 });
    if (use.lease === null || (await isReadOnly(store))) return true;
    const renewed = await runTransaction<null, never>(store, async (transaction) => {
      // A purge may have removed the layer since the snapshot.
      const lease = (await findUse(transaction, of))?.lease;
      if (lease) await putLease(transaction, lease, env.clock.now());
      return ok(null);
    });
    return renewed.ok;
  }

  return (of) => {
    const name = `${of.repository}@${of.digest}`;
    if (noted.has(name) || tried.has(name)) return null;
    tried.set(name, true);
    const noting = note(of).then(
      (isDone) => {
        if (isDone) noted.set(name, true);
      },
      (error: unknown) => {
        env.log.warn("cannot record the use of a layer", {
          layer: name,
          error: errorMessage(error),
        });
      },
    );
    return waitAtMost(env, waitMsMax, noting);
  };
}

/** Returns null for an ordinary layer, which agents also read in ranges. */
async function findUse(reader: Reader, of: BlobOf): Promise<LayerUse | null> {
  const [lease, [image, other]] = await Promise.all([
    leaseFor(reader, of),
    listReferring(reader, of, "blob", 2),
  ]);
  if (lease === null || !(await layerLeases.has(reader, lease))) {
    const manifest = image ?? (lease && (await findDeletedImage(reader, lease)));
    if (manifest === null || !(await marksAsLazy(reader, manifest, of.digest))) return null;
  }
  if (image === undefined || other !== undefined) return { lease, images: [] };
  const origin = await findOrigin(reader, { repository: of.repository, digest: image });
  if (origin === null) return { lease, images: [image] };
  return { lease, images: origin.isPushed ? [image, origin.original] : [origin.original] };
}

async function marksAsLazy(reader: Reader, manifest: Digest, layer: Digest): Promise<boolean> {
  const [content] = await readContents(reader, [manifest]);
  // Reading a manifest from the blob store would delay the response, so its layers count as lazy.
  if (content?.type !== "inline") return content?.type === "location";
  const parsed = parseManifest(content.bytes, null);
  if (!parsed.ok || parsed.value.type !== "image") return false;
  return parsed.value.layers.some((each) => each.digest === layer && isLazyLayer(each));
}
